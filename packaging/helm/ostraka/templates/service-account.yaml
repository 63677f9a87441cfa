{{- if (.Values.serviceAccount).create }}
# An identity for object stores. The server never calls the Kubernetes API.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "ostraka.serviceAccount" . | quote }}
  labels: {{- include "ostraka.labels" . | nindent 4 }}
  {{- with .Values.serviceAccount.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
automountServiceAccountToken: false
{{- end }}
