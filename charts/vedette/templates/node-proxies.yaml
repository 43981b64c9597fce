{{- /* Older releases lack the values, and `--reuse-values` does not add them. */}}
{{- $values := .Values.nodeProxies | default dict }}
{{- if $values.enabled }}
{{- $name := printf "%s-local" (include "vedette.name" .) }}
{{- $selector := printf "%s\napp.kubernetes.io/component: node-proxy" (include "vedette.selector" .) }}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ $name }}
  labels: {{- include "vedette.labels" . | nindent 4 }}
spec:
  # A node without a ready proxy would drop its connections, so the new pod starts before the old one stops.
  # The new pod of a dead node never becomes ready, and would use up a smaller surge.
  updateStrategy:
    rollingUpdate: { maxUnavailable: 0, maxSurge: 100% }
  selector:
    matchLabels: {{- $selector | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "vedette.podLabels" . | nindent 8 }}
        app.kubernetes.io/component: node-proxy
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- /* These pods belong where the applications are, whatever the placement of the members is. */}}
      {{- omit (include "vedette.pod" . | fromYaml) "nodeSelector" "tolerations" "affinity" | toYaml | nindent 6 }}
      nodeSelector: {{- merge (dict "kubernetes.io/os" "linux") ($values.nodeSelector | default dict) | toYaml | nindent 8 }}
      tolerations: {{ kindIs "slice" $values.tolerations | ternary $values.tolerations (list (dict "operator" "Exists")) | toJson }}
      {{- include "vedette.proxy" . | nindent 6 }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels:
    {{- include "vedette.labels" . | nindent 4 }}
    app.kubernetes.io/component: node-proxies
    vedette/name: {{ include "vedette.name" . }}
spec:
  internalTrafficPolicy: Local
  selector: {{- $selector | nindent 4 }}
  ports:
    - { name: redis, port: 6379, targetPort: redis }
    - { name: http, port: 8379, targetPort: http }
{{- end }}
