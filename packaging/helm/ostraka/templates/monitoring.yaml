{{- $name := include "ostraka.name" . }}
{{- $monitoring := .Values.monitoring | default dict }}
{{- $labels := merge (include "ostraka.labels" . | fromYaml) ($monitoring.labels | default dict) }}
{{- if $monitoring.serviceMonitor }}
{{- $server := include "ostraka.server" . | fromJson }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  # The headless Services list every pod once, whether it is ready or not.
  selector:
    matchLabels:
      app.kubernetes.io/instance: {{ $name | quote }}
      app.kubernetes.io/component: peers
  endpoints:
    - port: http
      path: /metrics
      scheme: {{ $server.scheme }}
      # The alert rules need one job per cluster, whose name begins with "ostraka".
      relabelings:
        - {action: replace, targetLabel: job, replacement: "ostraka/{{ .Release.Namespace }}/{{ $name }}"}
      {{- if .Values.tls.secretName }}
      tlsConfig:
        # Prometheus connects to IP addresses, which the certificates do not list.
        serverName: {{ $name }}.{{ .Release.Namespace }}.svc
        ca:
          secret: {name: {{ $monitoring.clientSecretName | default .Values.tls.secretName | quote }}, key: ca.crt}
        {{- if $monitoring.clientSecretName }}
        cert:
          secret: {name: {{ $monitoring.clientSecretName | quote }}, key: tls.crt}
        keySecret: {name: {{ $monitoring.clientSecretName | quote }}, key: tls.key}
        {{- else if $server.needsClientCertificates }}
        {{- fail "set monitoring.clientSecretName to a Secret with a client certificate for Prometheus" }}
        {{- end }}
      {{- end }}
{{- end }}
{{- if $monitoring.alertRules }}
---
# files/alerts.yml is a copy of packaging/prometheus/alerts.yml.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{- toYaml $labels | nindent 4 }}
spec: {{- .Files.Get "files/alerts.yml" | trim | nindent 2 }}
{{- end }}
