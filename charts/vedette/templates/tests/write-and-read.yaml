{{- /* Takes the root, the name of the container, and the command. */}}
{{- define "vedette.testStep" -}}
{{- $root := first . -}}
- name: {{ index . 1 }}
  {{- include "vedette.container" $root | nindent 2 }}
  command:
    - vedette-cli
    - -e
    - -c
    - -t
    - '30'
    - -h
    - {{ include "vedette.host" $root }}
    - --password-file
    - /secrets/password
    {{- if $root.Values.tls.existingSecret }}
    - --tls
    - --cacert
    - /secrets/ca.crt
    {{- end }}
  args: {{ last . | toJson }}
  env:
    - name: VALUE
      valueFrom: { fieldRef: { fieldPath: metadata.uid } }
  resources: {{- toYaml $root.Values.proxyResources | nindent 4 }}
  volumeMounts: {{- include "vedette.secretsMount" $root | nindent 4 }}
{{- end -}}

{{- $check := "return assert(redis.call('GETDEL', KEYS[1]) == ARGV[1], 'the key has another value') and 'OK'" -}}
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "vedette.name" . }}-test
  labels:
    {{- include "vedette.labels" . | nindent 4 }}
    app.kubernetes.io/component: test
  annotations:
    {{- $hook := dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
    {{- merge $hook .Values.podAnnotations | toYaml | nindent 4 }}
spec:
  {{- include "vedette.pod" . | nindent 2 }}
  restartPolicy: Never
  initContainers: {{- include "vedette.testStep" (list . "write" (list "SET" "vedette:helm-test" "$(VALUE)" "EX" "600")) | nindent 4 }}
  containers: {{- include "vedette.testStep" (list . "read" (list "EVAL" $check "1" "vedette:helm-test" "$(VALUE)")) | nindent 4 }}
  volumes: {{- include "vedette.secretsVolume" . | nindent 4 }}
