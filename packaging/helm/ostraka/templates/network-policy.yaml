{{- if (.Values.networkPolicy).enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "ostraka.name" . }}
  labels: {{- include "ostraka.labels" . | nindent 4 }}
spec:
  podSelector: {{- include "ostraka.allPods" . | nindent 4 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector: {{- include "ostraka.allPods" . | nindent 12 }}
    # A rule without `from` admits every source.
    - ports:
        - port: redis
        {{- if (.Values.etcd).enabled }}
        - port: etcd
        {{- end }}
      {{- with .Values.networkPolicy.clientsFrom }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- with .Values.networkPolicy.httpFrom }}
    - ports:
        - port: http
      from: {{- toYaml . | nindent 8 }}
    {{- end }}
{{- end }}
