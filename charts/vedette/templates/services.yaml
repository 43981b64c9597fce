{{- $isGroup := eq .Values.mode "group" }}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "vedette.name" . }}
  labels:
    {{- include "vedette.labels" . | nindent 4 }}
    app.kubernetes.io/component: clients
    vedette/name: {{ include "vedette.name" . }}
spec:
  selector:
    {{- include "vedette.selector" . | nindent 4 }}
    app.kubernetes.io/component: {{ eq .Values.mode "cluster" | ternary "member" "proxy" }}
  ports:
    - { name: redis, port: 6379, targetPort: redis }
    - { name: http, port: 8379, targetPort: http }
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "vedette.name" . }}-members
  labels:
    {{- include "vedette.labels" . | nindent 4 }}
    app.kubernetes.io/component: members
    vedette/name: {{ include "vedette.name" . }}
spec:
  clusterIP: None
  # Members need each other's names to become ready, and to switch over while they stop.
  publishNotReadyAddresses: true
  selector:
    {{- include "vedette.selector" . | nindent 4 }}
    app.kubernetes.io/component: member
  ports:
    - { name: redis, port: 6379 }
    - { name: http, port: 8379 }
    - { name: peers, port: 9379 }
    - { name: server, port: 16379 }
    {{- if $isGroup }}
    - { name: sentinel, port: 26379 }
    {{- end }}
