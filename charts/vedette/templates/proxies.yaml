{{- $isCluster := eq .Values.mode "cluster" }}
{{- $name := printf "%s-proxy" (include "vedette.name" .) }}
{{- $selector := printf "%s\napp.kubernetes.io/component: proxy" (include "vedette.selector" .) }}
{{- /* Loopback is included, for `kubectl port-forward`. */}}
{{- $env := dict "VEDETTE_BIND" (dict "value" "0.0.0.0") "TMPDIR" (dict "value" "/dev/shm") }}
{{- if $isCluster }}
{{- /* The first three shards always stay, so a change of `shards` restarts no proxy and disconnects no client. */}}
{{- $env = set $env "VEDETTE_MEMBERS" (dict "value" (slice (include "vedette.members" . | splitList ",") 0 9 | join ",")) }}
{{- end }}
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
      containers:
        - name: vedette
          {{- include "vedette.container" . | nindent 10 }}
          command: [vedette, serve, --proxy-only]
          env: {{- include "vedette.env" (list . $env) | nindent 12 }}
          ports:
            - { name: redis, containerPort: 6379 }
            - { name: http, containerPort: 8379 }
          {{- include "vedette.probes" . | nindent 10 }}
          lifecycle:
            # New connections arrive until all nodes have taken this pod out of the Service.
            preStop: { sleep: { seconds: 5 } }
          resources: {{- toYaml .Values.proxyResources | nindent 12 }}
          volumeMounts: {{- include "vedette.secretsMount" . | nindent 12 }}
      volumes: {{- include "vedette.secretsVolume" . | nindent 8 }}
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
