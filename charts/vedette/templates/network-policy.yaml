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
        {{- else if eq .Values.mode "sharded" }}
        {{- /* Shards that an upgrade removes serve until they are drained. A range would include the ports of the cluster bus. */}}
        {{- $former := lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-members" (include "vedette.name" .)) | dig "data" "shards" "0" }}
        # For clients of Redis Cluster.
        {{- range max .Values.shards $former | int | until }}
        - port: {{ add 16379 (mul 20 .) }}
        {{- end }}
        {{- end }}
    - from: {{- toYaml .Values.networkPolicy.monitors | nindent 8 }}
      ports:
        - port: 8379
{{- end }}
