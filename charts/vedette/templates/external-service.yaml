{{- /* Older releases lack the value, and `--reuse-values` does not add it. */}}
{{- $service := .Values.externalService | default dict }}
{{- if $service.type }}
{{- $isLimited := or .Values.networkPolicy.enabled (and (eq $service.type "LoadBalancer") $service.loadBalancerSourceRanges) }}
{{- if and .Values.clientsWithoutPassword (not $isLimited) }}
{{- fail "With clientsWithoutPassword, externalService would open the data to anybody. Limit it with loadBalancerSourceRanges or networkPolicy." }}
{{- end }}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "vedette.name" . }}-external
  labels:
    {{- include "vedette.labels" . | nindent 4 }}
    app.kubernetes.io/component: external-clients
  {{- with $service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $service.type }}
  {{- if and (eq $service.type "LoadBalancer") $service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{- toYaml $service.loadBalancerSourceRanges | nindent 4 }}
  {{- end }}
  selector:
    {{- include "vedette.selector" . | nindent 4 }}
    app.kubernetes.io/component: proxy
  ports:
    - name: redis
      port: 6379
      targetPort: redis
      {{- with $service.nodePort }}
      nodePort: {{ int . }}
      {{- end }}
{{- end }}
