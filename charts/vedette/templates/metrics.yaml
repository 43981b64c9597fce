{{- if .Values.metrics.enabled }}
{{- $name := include "vedette.name" . }}
{{- $labels := merge (include "vedette.labels" . | fromYaml) .Values.metrics.labels }}
{{- $services := dict "clients" $name }}
{{- if and .Values.backup.place (eq .Values.mode "group") }}
{{- $services = set $services "members" (printf "%s-members" $name) }}
{{- end }}
{{- range $component, $service := $services }}
{{- with $ }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $service }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "vedette.selector" . | nindent 6 }}
      app.kubernetes.io/component: {{ $component }}
  endpoints:
    - port: http
      authorization:
        credentials: { name: {{ include "vedette.passwordSecret" . | quote }}, key: {{ quote .Values.password.key }} }
      {{- with .Values.tls.existingSecret }}
      scheme: https
      tlsConfig:
        serverName: {{ include "vedette.host" $ }}
        ca: { secret: { name: {{ quote . }}, key: ca.crt } }
      {{- end }}
      {{- if eq .Values.mode "cluster" }}
      # Each member reports on the whole cluster, so those of one shard are enough.
      relabelings:
        - { action: keep, sourceLabels: [__meta_kubernetes_pod_label_vedette_shard], regex: '0' }
      {{- end }}
      {{- if eq $component "members" }}
      # The proxies report all the rest.
      metricRelabelings:
        - { action: keep, sourceLabels: [__name__], regex: vedette_backup_.* }
      {{- end }}
{{- end }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{- toYaml $labels | nindent 4 }}
spec: {{- .Files.Get "files/alerts.yml" | fromYaml | toYaml | nindent 2 }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard
  labels: {{- merge $labels (dict "grafana_dashboard" "1") | toYaml | nindent 4 }}
data:
  vedette.json: {{ .Files.Get "files/grafana-dashboard.json" | quote }}
{{- end }}
