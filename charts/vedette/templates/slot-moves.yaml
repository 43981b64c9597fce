{{- /*
One job drains the pods that an upgrade removes, and the other fills those that it adds, or changes the number of shards in them.
Their names differ, because Argo CD and Kustomize keep one object for a name.

The first job needs an answer from the cluster. So an upgrade that is known to remove no shard goes without it, and can repair a
cluster that is down. A rollback always needs it, because it uses the hooks as they were rendered for its revision.

Argo CD renders each sync as an installation, and runs the first job each time. That job learns from the ConfigMap, which the sync
has not changed yet, whether there is a cluster and whether it shrinks.
*/}}
{{- if ne .Values.mode "group" }}
{{- $isSharded := eq .Values.mode "sharded" }}
{{- $name := include "vedette.name" . }}
{{- $members := include "vedette.members" . }}
{{- $first := lookup "apps/v1" "StatefulSet" .Release.Namespace (printf "%s-shard0" $name) }}
{{- $surplus := lookup "apps/v1" "StatefulSet" .Release.Namespace (printf "%s-shard%d" $name (int .Values.shards)) }}
{{- $mayShrink := and .Release.IsUpgrade (or (empty $first) (not (empty $surplus))) }}
{{- if $isSharded }}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $mayShrink = and .Release.IsUpgrade (or (empty $set) (gt (dig "spec" "replicas" 0 $set | int) (int .Values.members))) }}
{{- end }}
{{- $hooks := dict "before" (ternary "pre-upgrade,pre-rollback" "pre-rollback" $mayShrink) "after" "post-upgrade,post-rollback" }}
{{- $readsList := not .Release.IsUpgrade }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-members
  labels: {{- include "vedette.labels" . | nindent 4 }}
data:
  members: {{ quote $members }}
  {{- if $isSharded }}
  shards: {{ int .Values.shards | quote }}
  {{- end }}
{{- range $moment, $hook := $hooks }}
{{- $isBefore := eq $moment "before" }}
{{- $setsCount := and $isSharded (not $isBefore) }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-slots{{ if $isBefore }}-before{{ end }}
  labels: {{- include "vedette.labels" $ | nindent 4 }}
  annotations:
    helm.sh/hook: {{ $hook }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    argocd.argoproj.io/hook: {{ ternary "PreSync" "PostSync" $isBefore }}
    argocd.argoproj.io/hook-delete-policy: BeforeHookCreation,HookSucceeded
spec:
  backoffLimit: 2
  template:
    metadata:
      labels:
        {{- include "vedette.podLabels" $ | nindent 8 }}
        app.kubernetes.io/component: slots
      {{- with $.Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "vedette.pod" $ | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: vedette
          {{- include "vedette.container" $ | nindent 10 }}
          command: [vedette, group, {{ ternary "reshard" "rebalance" $setsCount }}]
          args:
            - {{ splitList "," $members | first }}
            - --members={{ $members }}
            - --only={{ $moment }}
            {{- if $setsCount }}
            - --shards={{ int $.Values.shards }}
            {{- end }}
            - --password-file=/secrets/password
            {{- if $.Values.tls.existingSecret }}
            - --tls
            - --cacert=/secrets/ca.crt
            {{- end }}
          resources: {{- toYaml $.Values.proxyResources | nindent 12 }}
          {{- if and $isBefore $readsList }}
          env: [{ name: VEDETTE_FORMER_MEMBERS_FILE, value: /former/members }]
          volumeMounts:
            - { name: former, mountPath: /former, readOnly: true }
            {{- include "vedette.secretsMount" $ | nindent 12 }}
      volumes:
        - { name: former, configMap: { name: {{ $name }}-members, optional: true } }
        {{- /* The first sync may make the Secrets after this job. */}}
        {{- $secrets := include "vedette.secretsVolume" $ | fromYamlArray }}
        {{- range (first $secrets).projected.sources }}{{ $_ := set .secret "optional" true }}{{ end }}
        {{- toYaml $secrets | nindent 8 }}
          {{- else }}
          volumeMounts: {{- include "vedette.secretsMount" $ | nindent 12 }}
      volumes: {{- include "vedette.secretsVolume" $ | nindent 8 }}
          {{- end }}
{{- end }}
{{- end }}
