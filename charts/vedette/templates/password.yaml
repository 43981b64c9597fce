{{- if not .Values.password.existingSecret }}
{{- $name := include "vedette.name" . }}
{{- $kept := lookup "v1" "Secret" .Release.Namespace $name | dig "data" .Values.password.key "" }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "vedette.labels" . | nindent 4 }}
  annotations:
    # The password stays as long as the volumes.
    helm.sh/resource-policy: keep
data:
  {{ quote .Values.password.key }}: {{ $kept | default (randAlphaNum 32 | b64enc) | quote }}
{{- end }}
