{{- /* The identity of the members, to which a cloud can give a role for backups. */}}
{{- $account := .Values.serviceAccount | default dict }}
{{- if include "vedette.makesServiceAccount" . }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "vedette.name" . }}
  labels: {{- include "vedette.labels" . | nindent 4 }}
  {{- with $account.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
automountServiceAccountToken: false
{{- end }}
