{{- $name := include "vedette.name" . }}
{{- $isCluster := eq .Values.mode "cluster" }}
{{- $stopWait := include "vedette.stopWaitSeconds" . | int }}
{{- range $shard, $set := include "vedette.sets" . | splitList "," }}
{{- $own := "app.kubernetes.io/component: member" }}
{{- /*
Loopback is for `kubectl exec` and `port-forward`. The variables are sorted, and one can refer only to those before it.
An emptyDir for temporary files would make `kubectl drain` refuse the pod.
*/}}
{{- $env := dict
  "MEMBER_IP" (dict "valueFrom" (dict "fieldRef" (dict "fieldPath" "status.podIP")))
  "TMPDIR" (dict "value" "/data")
  "VEDETTE_DIR" (dict "value" "/data")
  "VEDETTE_CONFIG" (dict "value" "/config/redis.conf")
  "VEDETTE_BIND" (dict "value" "$(MEMBER_IP),127.0.0.1")
  "VEDETTE_MARKER_FILE" (dict "valueFrom" (dict "configMapKeyRef" (dict "name" (printf "%s-marker" $name) "key" "path" "optional" true)))
  "VEDETTE_MACHINE" (dict "valueFrom" (dict "fieldRef" (dict "fieldPath" "spec.nodeName")))
  "VEDETTE_ZONE" (dict "valueFrom" (dict "fieldRef" (dict "fieldPath" "metadata.labels['topology.kubernetes.io/zone']"))) }}
{{- if $isCluster }}
{{- $own = printf "%s\nvedette/shard: \"%d\"" $own $shard }}
{{- /* The list is not part of the pod, so a change of `shards` restarts none. Only older images need VEDETTE_MEMBERS. */}}
{{- $env = merge $env (dict
  "VEDETTE_MEMBERS" (dict "valueFrom" (dict "configMapKeyRef" (dict "name" (printf "%s-members" $name) "key" "members")))
  "VEDETTE_MEMBERS_FILE" (dict "value" "/list/members")
  "VEDETTE_SHARD" (dict "value" (toString $shard))) }}
{{- end }}
{{- if eq $.Values.mode "sharded" }}
{{- $env = set $env "VEDETTE_SHARDS" (include "vedette.shardCount" $ | fromYaml) }}
{{- end }}
{{- if $.Values.discoveryWithoutPassword }}
{{- $env = set $env "VEDETTE_DISCOVERY_WITHOUT_PASSWORD" (dict "value" "yes") }}
{{- end }}
{{- with $.Values.externalReplicas }}
{{- if .existingSecret }}
{{- $source := dict "secretKeyRef" (dict "name" .existingSecret "key" (.key | default "password")) }}
{{- $env = set $env "VEDETTE_EXTERNAL_REPLICA_PASSWORD" (dict "valueFrom" $source) }}
{{- end }}
{{- with .user }}
{{- $env = set $env "VEDETTE_EXTERNAL_REPLICA_USER" (dict "value" .) }}
{{- end }}
{{- end }}
{{- if $.Values.clientsWithoutPassword }}
{{- $env = set $env "VEDETTE_CLIENTS_WITHOUT_PASSWORD" (dict "value" "yes") }}
{{- end }}
{{- if $.Values.storage.ephemeral }}
{{- $env = set $env "VEDETTE_EPHEMERAL" (dict "value" "yes") }}
{{- end }}
{{- with $stopWait }}
{{- $env = set $env "VEDETTE_STOP_WAIT" (dict "value" (printf "%ds" .)) }}
{{- end }}
{{- with $.Values.backup.encryptTo }}
{{- $env = set $env "VEDETTE_BACKUP_ENCRYPT_TO" (dict "value" (join "," .)) }}
{{- end }}
{{- with $.Values.backup.place }}
{{- $env = set $env "VEDETTE_BACKUP" (dict "value" .) }}
{{- end }}
{{- $selector := printf "%s\n%s" (include "vedette.selector" $) $own }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $set }}
  labels: {{- include "vedette.labels" $ | nindent 4 }}
spec:
  serviceName: {{ $name }}-members
  replicas: {{ include "vedette.setSize" $ }}
  # No member becomes ready alone. Updates go one by one, but do not wait for a member that is down: VEDETTE_STOP_WAIT does.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- $selector | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "vedette.podLabels" $ | nindent 8 }}
        {{- $own | nindent 8 }}
      {{- with $.Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- with include "vedette.serviceAccount" $ }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      {{- include "vedette.pod" $ | nindent 6 }}
      terminationGracePeriodSeconds: {{ add $stopWait 60 }}
      topologySpreadConstraints: {{- include "vedette.memberSpread" (list $ $set $selector) | nindent 8 }}
      containers:
        - name: vedette
          {{- include "vedette.container" $ | nindent 10 }}
          command: [vedette, serve]
          env: {{- include "vedette.env" (list $ $env) | nindent 12 }}
          {{- if and $.Values.backup.place $.Values.backup.existingSecret }}
          envFrom: [{ secretRef: { name: {{ quote $.Values.backup.existingSecret }} } }]
          {{- end }}
          ports:
            - { name: redis, containerPort: 6379 }
            - { name: http, containerPort: 8379 }
          {{- include "vedette.probes" $ | nindent 10 }}
          resources: {{- toYaml $.Values.resources | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: config, mountPath: /config, readOnly: true }
            - { name: marker, mountPath: /marker, readOnly: true }
            {{- if $isCluster }}
            - { name: list, mountPath: /list, readOnly: true }
            {{- end }}
            {{- include "vedette.secretsMount" $ | nindent 12 }}
      volumes:
        - { name: config, configMap: { name: {{ include "vedette.configMap" $ }} } }
        - { name: marker, configMap: { name: {{ $name }}-marker, optional: true } }
        {{- if $isCluster }}
        - { name: list, configMap: { name: {{ $name }}-members } }
        {{- end }}
        {{- include "vedette.secretsVolume" $ | nindent 8 }}
  {{- if $.Values.storage.ephemeral }}
        - { name: data, emptyDir: { sizeLimit: {{ $.Values.storage.size }} } }
  {{- else }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $.Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ $.Values.storage.size }} }
  {{- end }}
---
{{ include "vedette.budget" (list $ $set $selector) }}
{{- end }}
