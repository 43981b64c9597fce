{{- $isCluster := eq .Values.mode "cluster" }}
{{- $name := printf "%s-proxy" (include "vedette.name" .) }}
{{- $selector := printf "%s\napp.kubernetes.io/component: proxy" (include "vedette.selector" .) }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- include "vedette.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.proxies }}
  strategy:
    rollingUpdate: { maxUnavailable: 0, maxSurge: 100% }
  selector:
    matchLabels: {{- $selector | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "vedette.podLabels" . | nindent 8 }}
        app.kubernetes.io/component: proxy
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "vedette.pod" . | nindent 6 }}
      topologySpreadConstraints:
        {{- /* The pods of the former revision do not count, because they are about to go. */}}
        {{- range include "vedette.evenSpread" $selector | fromYamlArray }}
        - {{ set . "matchLabelKeys" (list "pod-template-hash") | toYaml | indent 10 | trim }}
        {{- end }}
      {{- include "vedette.proxy" . | nindent 6 }}
---
{{ include "vedette.budget" (list . $name $selector) }}
{{- if $isCluster }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels:
    {{- include "vedette.labels" . | nindent 4 }}
    app.kubernetes.io/component: proxies
    vedette/name: {{ include "vedette.name" . }}
spec:
  selector: {{- $selector | nindent 4 }}
  ports:
    - { name: redis, port: 6379, targetPort: redis }
    - { name: http, port: 8379, targetPort: http }
{{- end }}
