{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "vedette.name" . }}
  labels: {{- include "vedette.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "vedette.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {{- include "vedette.selector" . | nindent 14 }}
    - from: {{- toYaml .Values.networkPolicy.clients | nindent 8 }}
      ports:
        - port: 6379
        {{- if eq .Values.mode "group" }}
        # For Sentinel clients.
        - port: 16379
        - port: 26379
        {{- end }}
    - from: {{- toYaml .Values.networkPolicy.monitors | nindent 8 }}
      ports:
        - port: 8379
{{- end }}
