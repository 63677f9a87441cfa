{{- $name := include "ostraka.name" . }}
{{- range $isWitness := ternary (list false true) (list false) (not (empty (.Values.witness).enabled)) }}
{{- with dict "Values" $.Values "Release" $.Release "Chart" $.Chart "isWitness" $isWitness }}
{{- $ports := (include "ostraka.server" . | fromJson).ports }}
# Gives each pod its DNS name. Pods must find each other before any of them is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "ostraka.peers" . }}
  labels: {{- include "ostraka.labels" . | nindent 4 }}
    app.kubernetes.io/component: peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "ostraka.selector" . | nindent 4 }}
  ports:
    - {name: peer, port: {{ $ports.peer }}, targetPort: peer}
    - {name: http, port: {{ $ports.http }}, targetPort: http}
---
{{- end }}
{{- end }}
# For clients. Any ready pod serves any command.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "ostraka.labels" . | nindent 4 }}
spec:
  {{- with .Values.ipFamilyPolicy }}
  ipFamilyPolicy: {{ . }}
  {{- end }}
  selector: {{- include "ostraka.selector" . | nindent 4 }}
  ports:
    - {name: redis, port: 6379, targetPort: redis}
    - {name: http, port: 8379, targetPort: http}
{{- if (.Values.etcd).enabled }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-etcd
  labels: {{- include "ostraka.labels" . | nindent 4 }}
spec:
  {{- with .Values.ipFamilyPolicy }}
  ipFamilyPolicy: {{ . }}
  {{- end }}
  selector: {{- include "ostraka.selector" . | nindent 4 }}
  ports:
    - {name: etcd, port: 2379, targetPort: etcd}
{{- end }}
