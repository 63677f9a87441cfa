# Three replicas of a shard tolerate one failure, however many pods there are.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "ostraka.name" . }}
  labels: {{- include "ostraka.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector: {{- include "ostraka.allPods" . | nindent 4 }}
