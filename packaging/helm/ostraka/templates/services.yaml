{{- $name := include "ostraka.name" . }}
# Gives each pod its DNS name. Pods must find each other before any of them is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-peers
  labels: {{- include "ostraka.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "ostraka.selector" . | nindent 4 }}
  ports:
    - {name: peer, port: 7379, targetPort: peer}
---
# For clients. Any ready pod serves any command.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "ostraka.labels" . | nindent 4 }}
spec:
  selector: {{- include "ostraka.selector" . | nindent 4 }}
  ports:
    - {name: redis, port: 6379, targetPort: redis}
    - {name: http, port: 8379, targetPort: http}
