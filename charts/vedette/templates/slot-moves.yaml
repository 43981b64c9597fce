{{- /*
One job empties the shards that an upgrade removes, and the other fills those that it adds. They have the same name, so that
Helm removes a job that still runs for an earlier upgrade.

The first job needs an answer from the cluster. So an upgrade that is known to remove no shard goes without it, and can mend a
cluster that is down. A rollback always needs it, because it uses the hooks as they were rendered for its revision.
*/}}
{{- if eq .Values.mode "cluster" }}
{{- $name := include "vedette.name" . }}
{{- $members := include "vedette.members" . }}
{{- $first := lookup "apps/v1" "StatefulSet" .Release.Namespace (printf "%s-shard0" $name) }}
{{- $surplus := lookup "apps/v1" "StatefulSet" .Release.Namespace (printf "%s-shard%d" $name (int .Values.shards)) }}
{{- $mayShrink := and .Release.IsUpgrade (or (empty $first) (not (empty $surplus))) }}
{{- $hooks := dict "before" (ternary "pre-upgrade,pre-rollback" "pre-rollback" $mayShrink) "after" "post-upgrade,post-rollback" }}
{{- range $moment, $hook := $hooks }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-slots
  labels: {{- include "vedette.labels" $ | nindent 4 }}
  annotations:
    helm.sh/hook: {{ $hook }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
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
          command: [vedette, group, rebalance]
          args:
            - {{ splitList "," $members | first }}
            - --members={{ $members }}
            - --only={{ $moment }}
            - --password-file=/secrets/password
            {{- if $.Values.tls.existingSecret }}
            - --tls
            - --cacert=/secrets/ca.crt
            {{- end }}
          resources: {{- toYaml $.Values.proxyResources | nindent 12 }}
          volumeMounts: {{- include "vedette.secretsMount" $ | nindent 12 }}
      volumes: {{- include "vedette.secretsVolume" $ | nindent 8 }}
{{- end }}
{{- end }}
