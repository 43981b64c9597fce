{{/* Older releases lack the value, and `--reuse-values` does not add it. */}}
{{- define "vedette.application" -}}
{{ .Values.nameOverride | default "vedette" }}
{{- end -}}

{{/* Short enough for the suffixes, because the name of a StatefulSet may have 52 characters. */}}
{{- define "vedette.name" -}}
{{- $own := printf "%s-%s" .Release.Name (include "vedette.application" .) -}}
{{- $name := and (not .Values.nameOverride) (contains "vedette" .Release.Name) | ternary .Release.Name $own | replace "." "-" -}}
{{- /* The name of a Service begins with a letter. */ -}}
{{- $name = regexReplaceAll "^[0-9]" $name "v${0}" -}}
{{- if gt (len $name) 42 -}}
{{- printf "%s-%s" (trunc 35 $name) (empty .Values.nameOverride | ternary .Release.Name $own | sha256sum | trunc 6) -}}
{{- else -}}
{{- $name -}}
{{- end -}}
{{- end -}}

{{- define "vedette.host" -}}
{{ include "vedette.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{- define "vedette.metricsSecret" -}}
{{ .Values.metrics.existingSecret | default (printf "%s-metrics-token" (include "vedette.name" .)) }}
{{- end -}}

{{- define "vedette.passwordSecret" -}}
{{ .Values.password.existingSecret | default (include "vedette.name" .) }}
{{- end -}}

{{/* Other directives get another name. So a mistake in them does not reach the members that an upgrade has not restarted yet. */}}
{{- define "vedette.configMap" -}}
{{ include "vedette.name" . }}-config-{{ sha256sum .Values.config | trunc 8 }}
{{- end -}}

{{/* The names of the StatefulSets, with commas. Each shard has its own, so that its members are spread and restarted one by one. */}}
{{- define "vedette.sets" -}}
{{- $name := include "vedette.name" . -}}
{{- if eq .Values.mode "cluster" -}}
{{- range $shard := until (int .Values.shards) }}{{ if $shard }},{{ end }}{{ $name }}-shard{{ $shard }}{{ end -}}
{{- else -}}
{{- $name -}}
{{- end -}}
{{- end -}}

{{- define "vedette.setSize" -}}
{{ eq .Values.mode "cluster" | ternary 3 (int .Values.members) }}
{{- end -}}

{{/* The list of `vedette serve --members`. */}}
{{- define "vedette.members" -}}
{{- $domain := printf "%s-members.%s.svc.%s" (include "vedette.name" .) .Release.Namespace .Values.clusterDomain -}}
{{- $names := list -}}
{{- range $set := include "vedette.sets" . | splitList "," -}}
{{- range $index := include "vedette.setSize" $ | int | until -}}
{{- $names = append $names (printf "%s-%d.%s" $set $index $domain) -}}
{{- end -}}
{{- end -}}
{{- join "," $names -}}
{{- end -}}

{{- define "vedette.selector" -}}
app.kubernetes.io/name: {{ include "vedette.application" . | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{/* Without the chart's version, which would restart the pods when nothing else has changed. */}}
{{- define "vedette.podLabels" -}}
{{ include "vedette.selector" . }}
{{- with .Values.labels }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{- define "vedette.labels" -}}
{{ include "vedette.podLabels" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" | trunc 63 | trimAll "-_." | quote }}
{{- end -}}

{{/* Members that need no role keep the namespace's default account, which may have secrets for images. */}}
{{- define "vedette.makesServiceAccount" -}}
{{- $account := .Values.serviceAccount | default dict -}}
{{- if and (not $account.existingName) (or $account.annotations (and .Values.backup.place (not .Values.backup.existingSecret))) }}yes{{ end -}}
{{- end -}}

{{- define "vedette.serviceAccount" -}}
{{- if include "vedette.makesServiceAccount" . }}{{ include "vedette.name" . }}{{ else }}{{ with (.Values.serviceAccount | default dict).existingName }}{{ . }}{{ end }}{{ end -}}
{{- end -}}

{{/*
Not empty if Argo CD renders the chart. It names all kinds of the target cluster, but gives no access to it. With access, even an empty list is an object.
A plain `helm template` knows no kinds. A dry run may know them, but then lacks Helm's built-in apps/v1beta1, which no cluster serves.
*/}}
{{- define "vedette.isArgo" -}}
{{- $apis := .Capabilities.APIVersions }}
{{- $hasKinds := or ($apis.Has "argoproj.io/v1alpha1/Application") (and ($apis.Has "v1/Secret") ($apis.Has "apps/v1beta1")) }}
{{- if and $hasKinds (not (lookup "v1" "Service" .Release.Namespace "")) }}yes{{ end }}
{{- end -}}
