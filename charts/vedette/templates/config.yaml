apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "vedette.configMap" . }}
  labels: {{- include "vedette.labels" . | nindent 4 }}
data:
  redis.conf: {{ quote .Values.config }}
