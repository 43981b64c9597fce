{{- /*
The members' --marker-file. Pods cannot write here, so an upgrade records that it has seen a ready member, which proves that the group has
formed. The variable with the path is part of the ConfigMap, so that the change restarts no pod.
*/}}
{{- $name := printf "%s-marker" (include "vedette.name" .) }}
{{- $firstSet := include "vedette.sets" . | splitList "," | first }}
{{- $isReady := lookup "apps/v1" "StatefulSet" .Release.Namespace $firstSet | dig "status" "readyReplicas" 0 }}
{{- if or $isReady (lookup "v1" "ConfigMap" .Release.Namespace $name) }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "vedette.labels" . | nindent 4 }}
data:
  path: /marker/formed
  formed: The group of this release has formed.
{{- end }}
