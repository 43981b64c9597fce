{{- /* Upgrades that the schema cannot judge, because they depend on the running release. */}}
{{- $name := include "vedette.name" . }}
{{- /* All charts of a release share the object .Release, so a copy sees the names of the others there. */}}
{{- $claim := printf "vedette/%s" (include "vedette.application" .) }}
{{- if ne (get .Release $claim | default .Template.BasePath) .Template.BasePath }}
{{- fail "Two copies of this chart in one release would share their pods and data. Give each a nameOverride of its own." }}
{{- end }}
{{- $_ := set .Release $claim .Template.BasePath }}
{{- $group := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $cluster := lookup "apps/v1" "StatefulSet" .Release.Namespace (printf "%s-shard0" $name) }}
{{- $formerMode := .Values.mode }}
{{- if $cluster }}
{{- $formerMode = "cluster" }}
{{- else if $group }}
{{- $formerMode = toJson $group.spec.template.spec.containers | contains "VEDETTE_SHARDS" | ternary "sharded" "group" }}
{{- end }}
{{- if ne .Values.mode $formerMode }}
{{- fail "mode cannot be changed. Install another release, and move the data to it." }}
{{- end }}
{{- /* Members without VEDETTE_STOP_WAIT stop immediately, so these checks stand in for their own. */}}
{{- range $set := include "vedette.sets" . | splitList "," }}
{{- with lookup "apps/v1" "StatefulSet" $.Release.Namespace $set }}
{{- $size := int .spec.replicas }}
{{- $hasty := list }}
{{- $unready := list }}
{{- range $index := until $size }}
{{- $podName := printf "%s-%d" $set $index }}
{{- $pod := lookup "v1" "Pod" $.Release.Namespace $podName }}
{{- $isReady := false }}
{{- range dig "status" "conditions" list $pod }}
{{- if and (eq .type "Ready") (eq .status "True") }}{{ $isReady = true }}{{ end }}
{{- end }}
{{- if $isReady }}
{{- if not (toJson $pod.spec.containers | contains "VEDETTE_STOP_WAIT") }}{{ $hasty = append $hasty $podName }}{{ end }}
{{- else if lt (add1 $index) $size }}
{{- /* The last member restarts first, and the rollout then waits for it. */}}
{{- $unready = append $unready $podName }}
{{- end }}
{{- end }}
{{- if and $hasty (lt (include "vedette.setSize" $ | int) $size) }}
{{- fail (printf "These members stop without waiting, so the group could lose its majority. First upgrade with members=%d, a current image and stopWaitSeconds above 0." $size) }}
{{- end }}
{{- if and $hasty $unready (include "vedette.stopWaitSeconds" $ | int) }}
{{- fail (printf "%s is not ready, and the upgrade would stop another member. Fix it first, or set stopWaitSeconds=0 to accept an outage." (first $unready)) }}
{{- end }}
{{- end }}
{{- end }}
{{- with or $group $cluster }}
{{- $hasTls := eq (first .spec.template.spec.containers).readinessProbe.httpGet.scheme "HTTPS" }}
{{- if eq $hasTls (empty $.Values.tls.existingSecret) }}
{{- fail "Members with and without TLS cannot reach each other. Uninstall the release, which keeps the data, and install it again." }}
{{- end }}
{{- end }}
