{{- $name := include "ostraka.name" . }}
{{- $domain := printf "%s-peers.%s.svc.%s" $name .Release.Namespace .Values.clusterDomain }}
{{- $seeds := list }}
{{- range until (int .Values.replicas) }}
{{- $seeds = append $seeds (printf "%s-%d.%s:7379" $name . $domain) }}
{{- end }}
# Every pod is a seed, so no new cluster forms while any pod may have data. The list is outside the
# pod template, so that scaling restarts no pod.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-seeds
  labels: {{- include "ostraka.labels" . | nindent 4 }}
data:
  seeds: {{ join "," $seeds | quote }}
