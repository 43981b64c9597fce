{{/* The settings of every pod. */}}
{{- define "vedette.pod" -}}
automountServiceAccountToken: false
{{- /* A Service with the name "vedette" would set VEDETTE_PORT. */}}
enableServiceLinks: false
{{- /* Node is then not process 1, which has to reap orphans and ignores a SIGTERM while it starts. */}}
shareProcessNamespace: true
{{- $context := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") }}
securityContext: {{- mergeOverwrite $context .Values.podSecurityContext | toYaml | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- range $key, $value := pick .Values "nodeSelector" "tolerations" "affinity" "priorityClassName" }}
{{- with $value }}
{{ $key }}: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
{{- end -}}

{{/* The settings of every container. */}}
{{- define "vedette.container" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end -}}

{{/* The secrets are files, because those are read again when they change. */}}
{{- define "vedette.secretsVolume" -}}
- name: secrets
  projected:
    defaultMode: 0440
    sources:
      - secret:
          name: {{ include "vedette.passwordSecret" . | quote }}
          items: [{ key: {{ quote .Values.password.key }}, path: password }]
      {{- if .Values.metrics.enabled }}
      - secret:
          name: {{ include "vedette.metricsSecret" . | quote }}
          items: [{ key: token, path: metrics-token }]
      {{- end }}
      {{- with .Values.tls.existingSecret }}
      - secret:
          name: {{ quote . }}
          items:
            - { key: tls.crt, path: tls.crt }
            - { key: tls.key, path: tls.key }
            - { key: ca.crt, path: ca.crt }
      {{- end }}
{{- end -}}

{{- define "vedette.secretsMount" -}}
- { name: secrets, mountPath: /secrets, readOnly: true }
{{- end -}}

{{/* The variables of `vedette serve`, and of the commands of `kubectl exec`. Takes the root, and the sources of further variables by their names. */}}
{{- define "vedette.env" -}}
{{- $root := first . -}}
{{- $texts := dict "VEDETTE_PASSWORD_FILE" "/secrets/password" -}}
{{- if $root.Values.tls.existingSecret -}}
{{- $texts = merge $texts (dict "VEDETTE_CERT" "/secrets/tls.crt" "VEDETTE_CERT_KEY" "/secrets/tls.key" "VEDETTE_CACERT" "/secrets/ca.crt" "VEDETTE_CLIENT_CACERT" "/secrets/ca.crt") -}}
{{- end -}}
{{- if $root.Values.metrics.enabled -}}
{{- $_ := set $texts "VEDETTE_METRICS_TOKEN_FILE" "/secrets/metrics-token" -}}
{{- end -}}
{{- if eq $root.Values.mode "cluster" -}}
{{- $_ := set $texts "VEDETTE_CLUSTER" "yes" -}}
{{- else -}}
{{- $_ := set $texts "VEDETTE_MEMBERS" (include "vedette.members" $root) -}}
{{- end -}}
{{- with $root.Values.busyTimeoutSeconds -}}
{{- $_ := set $texts "VEDETTE_BUSY_TIMEOUT" (printf "%ds" (int .)) -}}
{{- end -}}
{{- if kindIs "bool" $root.Values.splitCommands -}}
{{- $_ := set $texts "VEDETTE_SPLIT_COMMANDS" (ternary "yes" "no" $root.Values.splitCommands) -}}
{{- end -}}
{{- $sources := last . -}}
{{- range $name, $value := merge $texts $root.Values.env -}}
{{- $_ := set $sources $name (dict "value" (kindIs "string" $value | ternary $value (toJson $value))) -}}
{{- end -}}
{{- $variables := list -}}
{{- range $name, $source := $sources -}}
{{- $variables = append $variables (merge (dict "name" $name) $source) -}}
{{- end -}}
{{- toYaml $variables -}}
{{- end -}}

{{/* A container that hangs does not get the long grace period of a member's pod. */}}
{{- define "vedette.probes" -}}
{{- $scheme := empty .Values.tls.existingSecret | ternary "HTTP" "HTTPS" -}}
startupProbe:
  httpGet: { path: /live, port: http, scheme: {{ $scheme }} }
  periodSeconds: 1
  timeoutSeconds: 5
  failureThreshold: 300
  terminationGracePeriodSeconds: 30
livenessProbe:
  httpGet: { path: /live, port: http, scheme: {{ $scheme }} }
  periodSeconds: 10
  timeoutSeconds: 5
  failureThreshold: 6
  terminationGracePeriodSeconds: 30
readinessProbe:
  httpGet: { path: /ready, port: http, scheme: {{ $scheme }} }
  periodSeconds: 2
  timeoutSeconds: 5
  failureThreshold: 2
{{- end -}}

{{/* Older releases lack the value, and `--reuse-values` does not add it. */}}
{{- define "vedette.stopWaitSeconds" -}}
{{ kindIs "invalid" .Values.stopWaitSeconds | ternary 86400 .Values.stopWaitSeconds | int }}
{{- end -}}

{{/* Takes the root, the name, and the labels of the pods. */}}
{{- define "vedette.budget" -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ index . 1 }}
  labels: {{- include "vedette.labels" (first .) | nindent 4 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- last . | nindent 6 }}
{{- end -}}

{{/* The count matters only at the formation. It is not part of a pod, so a change restarts none. */}}
{{- define "vedette.shardCount" -}}
valueFrom:
  configMapKeyRef: { name: {{ include "vedette.name" . }}-members, key: shards }
{{- end -}}

{{/* The container and the volumes of a pod with a proxy. */}}
{{- define "vedette.proxy" -}}
{{- /* Loopback is included, for `kubectl port-forward`. */}}
{{- $env := dict "VEDETTE_BIND" (dict "value" "0.0.0.0") "TMPDIR" (dict "value" "/dev/shm") }}
{{- /* The only writable directory. It outlives the container, so a restart knows its group and the members' addresses. */}}
{{- $env = set $env "VEDETTE_DIR" (dict "value" "/dev/shm") }}
{{- $secrets := . }}
{{- with (.Values.proxyUser | default dict).name }}
{{- $env = set $env "VEDETTE_USER" (dict "value" .) }}
{{- $login := dict "existingSecret" (required "proxyUser needs an existingSecret" $.Values.proxyUser.existingSecret) "key" ($.Values.proxyUser.key | default "password") }}
{{- $secrets = dict "Release" $.Release "Chart" $.Chart "Values" (set (deepCopy $.Values) "password" $login) }}
{{- end }}
{{- if eq .Values.mode "cluster" }}
{{- /* The first three shards always stay, so a change of `shards` restarts no proxy and disconnects no client. */}}
{{- $env = set $env "VEDETTE_MEMBERS" (dict "value" (slice (include "vedette.members" . | splitList ",") 0 9 | join ",")) }}
{{- else if eq .Values.mode "sharded" }}
{{- /* Tells `vedette discover` in this pod that there is no Sentinel port. */}}
{{- $env = set $env "VEDETTE_SHARDS" (include "vedette.shardCount" . | fromYaml) }}
{{- end -}}
containers:
  - name: vedette
    {{- include "vedette.container" . | nindent 4 }}
    command: [vedette, serve, --proxy-only]
    env: {{- include "vedette.env" (list . $env) | nindent 6 }}
    ports:
      - { name: redis, containerPort: 6379 }
      - { name: http, containerPort: 8379 }
    {{- include "vedette.probes" . | nindent 4 }}
    lifecycle:
      # New connections arrive until all nodes have taken this pod out of the Service.
      preStop: { sleep: { seconds: 5 } }
    resources: {{- toYaml .Values.proxyResources | nindent 6 }}
    volumeMounts: {{- include "vedette.secretsMount" . | nindent 6 }}
volumes: {{- include "vedette.secretsVolume" $secrets | nindent 2 }}
{{- end -}}
