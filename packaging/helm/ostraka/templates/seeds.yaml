{{- $name := include "ostraka.name" . }}
{{- $port := (include "ostraka.server" . | fromJson).ports.peer }}
{{- $pods := list }}
{{- $seeds := list }}
{{- range until (int .Values.replicas) }}
{{- $pods = append $pods (printf "%s-%d" $name .) }}
{{- $seeds = append $seeds (printf "%s-%d.%s:%s" $name . (include "ostraka.domain" $) $port) }}
{{- end }}
{{- if (.Values.witness).enabled }}
{{- $witness := dict "Values" .Values "Release" .Release "isWitness" true }}
{{- $pod := printf "%s-witness-0" $name }}
{{- $seed := printf "%s.%s:%s" $pod (include "ostraka.domain" $witness) (include "ostraka.server" $witness | fromJson).ports.peer }}
{{- $pods = append $pods $pod }}
{{- /* The first seeds become the voters, and the witness must be one of them. */}}
{{- $seeds = concat (list (first $seeds) $seed) (rest $seeds) }}
{{- end }}
{{- if gt (len $seeds) 256 }}
{{- fail "replicas: a cluster has at most 256 seeds, including the witness" }}
{{- end }}
{{- $stopped := .Values.maintenance | default list }}
{{- range $stopped }}
{{- if not (has . (append $pods "all")) }}
{{- fail (printf "maintenance: %s is not a pod of this release; expected all, or a name such as %s" . (first $pods)) }}
{{- end }}
{{- end }}
# These lists are outside the pod template, so that a change restarts no pod.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-seeds
  labels: {{- include "ostraka.labels" . | nindent 4 }}
data:
  # Every pod is a seed, so no new cluster forms while any pod may have data.
  seeds: {{ join "," $seeds | quote }}
  maintenance: {{ ternary $pods $stopped (has "all" $stopped) | join " " | quote }}
