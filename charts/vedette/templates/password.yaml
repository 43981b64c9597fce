{{- /* A hook is not part of a revision. So `helm uninstall` keeps the password, and a rollback does not bring a former one back. */}}
{{- if not .Values.password.existingSecret }}
{{- $name := include "vedette.name" . }}
{{- $kept := lookup "v1" "Secret" .Release.Namespace $name }}
{{- if not $kept }}
{{- if include "vedette.isArgo" . }}
{{- fail (printf "Argo CD would generate another password at each sync. Name a Secret in password.existingSecret. A release that runs already has the Secret %s." $name) }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "vedette.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-weight: '-1'
data:
  {{ quote .Values.password.key }}: {{ randAlphaNum 32 | b64enc | quote }}
{{- else if not (dig "data" .Values.password.key "" $kept) }}
{{- fail (printf "The Secret %s has no key %s. Correct password.key, or set password.existingSecret." $name .Values.password.key) }}
{{- end }}
{{- end }}
