{{- if .Values.metrics.enabled }}
{{- $name := include "vedette.name" . }}
{{- $labels := merge (include "vedette.labels" . | fromYaml) .Values.metrics.labels }}
{{- $services := dict "clients" $name }}
{{- if and .Values.backup.place (ne .Values.mode "cluster") }}
{{- $services = set $services "members" (printf "%s-members" $name) }}
{{- end }}
{{- if eq .Values.mode "cluster" }}
{{- $services = set $services "proxies" (printf "%s-proxy" $name) }}
{{- end }}
{{- if (.Values.nodeProxies | default dict).enabled }}
{{- $services = set $services "node-proxies" (printf "%s-local" $name) }}
{{- end }}
{{- if .Values.metrics.perServer }}
{{- $services = set $services "servers" (printf "%s-servers" $name) }}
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
      {{- /* Not the label `instance`, which Argo CD may replace on a Service by the name of its application. */}}
      vedette/name: {{ $name }}
      app.kubernetes.io/component: {{ eq $component "servers" | ternary "members" $component }}
  endpoints:
    - port: http
      # During a change the Secret has two lines, which a bearer token cannot hold.
      basicAuth:
        username: { name: {{ $name }}-metrics, key: username }
        password: { name: {{ include "vedette.metricsSecret" . | quote }}, key: token }
      {{- with .Values.tls.existingSecret }}
      scheme: https
      tlsConfig:
        serverName: {{ include "vedette.host" $ }}
        ca: { secret: { name: {{ quote . }}, key: ca.crt } }
      {{- end }}
      {{- if hasSuffix "proxies" $component }}
      params: { scope: [proxy] }
      # The alerts match a proxy with its group by the job.
      relabelings:
        - { action: replace, targetLabel: job, replacement: {{ quote $name }} }
      # An older image ignores the scope.
      metricRelabelings:
        - { action: keep, sourceLabels: [__name__], regex: vedette_proxy_.* }
      {{- else if eq $component "servers" }}
      params: { scope: [member] }
      # Dashboards for redis_exporter select by the instance alone, so it must differ from those of the other jobs.
      relabelings:
        - { action: replace, targetLabel: job, replacement: {{ quote $service }} }
        - { action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name, __meta_kubernetes_namespace], separator: '.' }
      metricRelabelings:
        - { action: keep, sourceLabels: [__name__], regex: redis_.* }
      {{- else if eq .Values.mode "cluster" }}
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
{{- $tokenName := include "vedette.metricsSecret" . }}
{{- if not (or .Values.metrics.existingSecret (lookup "v1" "Secret" .Release.Namespace $tokenName)) }}
{{- if include "vedette.isArgo" . }}
{{- fail "Argo CD would generate another token for the metrics at each sync. Name a Secret with the key token in metrics.existingSecret." }}
{{- end }}
---
# A hook, like the password, so that a rollback does not bring a former token back.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $tokenName }}
  labels: {{- include "vedette.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-weight: '-1'
data:
  token: {{ randAlphaNum 32 | b64enc | quote }}
{{- end }}
---
# The Prometheus Operator takes a user's name only from a Secret.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-metrics
  labels: {{- include "vedette.labels" . | nindent 4 }}
data:
  username: {{ b64enc "default" }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{- toYaml $labels | nindent 4 }}
{{- /* Each release has its own rules, which see only its own series. A job has the name of its Service. */}}
{{- $scope := printf "namespace=%q,job=%q" .Release.Namespace $name }}
{{- $backupScope := printf "namespace=%q,job=%q" .Release.Namespace ($services.members | default $name) }}
{{- $alerts := .Files.Get "files/alerts.yml" | fromYaml }}
{{- range $alerts.groups }}
{{- range $rule := .rules }}
{{- $ownScope := contains "vedette_backup_" .expr | ternary $backupScope $scope }}
{{- $scoped := regexReplaceAll `\b((?:vedette|redis)_\w+|up)\b(?:\{([^}]*)\})?` .expr (printf "${1}{%s,${2}}" $ownScope) }}
{{- $_ := set $rule "expr" (replace ",}" "}" $scoped) }}
{{- end }}
{{- end }}
spec: {{- toYaml $alerts | nindent 2 }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard
  labels: {{- merge $labels (dict "grafana_dashboard" "1") | toYaml | nindent 4 }}
data:
  {{- /* Grafana's sidecar puts the dashboards of all releases into one folder, so each has its own file, uid and title. */}}
  {{- $place := printf "%s.%s" $name .Release.Namespace }}
  {{- $dashboard := .Files.Get "files/grafana-dashboard.json" | replace "$namespace" .Release.Namespace | replace "$job" $name | fromJson }}
  {{- $variables := list }}
  {{- range $dashboard.templating.list }}
  {{- if not (has .name (list "namespace" "job")) }}{{ $variables = append $variables . }}{{ end }}
  {{- end }}
  {{- $own := dict "uid" (printf "vedette-%s" (sha256sum $place | trunc 16)) "title" (printf "Vedette %s" $place) "templating" (dict "list" $variables) }}
  {{ $place }}.json: {{ mergeOverwrite $dashboard $own | toJson | quote }}
{{- end }}
