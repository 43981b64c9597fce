{{- /* Upgrades that the schema cannot judge, because they depend on the running release. */}}
{{- $name := include "vedette.name" . }}
{{- $group := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $cluster := lookup "apps/v1" "StatefulSet" .Release.Namespace (printf "%s-shard0" $name) }}
{{- if eq .Values.mode "group" | ternary $cluster $group }}
{{- fail "mode cannot be changed. Install another release, and move the data to it." }}
{{- end }}
{{- /* A StatefulSet removes its last pods and restarts the next one together, before the group has let them go. */}}
{{- if and $group (lt (int .Values.members) (int $group.spec.replicas)) }}
{{- fail (printf "A group cannot shrink, because it could lose its majority. Keep members at %d or more." (int $group.spec.replicas)) }}
{{- end }}
{{- with or $group $cluster }}
{{- $hasTls := eq (first .spec.template.spec.containers).readinessProbe.httpGet.scheme "HTTPS" }}
{{- if eq $hasTls (empty $.Values.tls.existingSecret) }}
{{- fail "Members with and without TLS cannot reach each other. Uninstall the release, which keeps the data, and install it again." }}
{{- end }}
{{- end }}
