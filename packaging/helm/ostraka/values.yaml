# See docs/guides/containers.md.

# Before you lower this number, remove each surplus pod with `ostraka node remove`.
replicas: 3

image:
  repository: "" # required: an image built from the Containerfile
  tag: "" # default: the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: []

auth:
  # Required: a Secret with the keys `password` and `peer-secret` (at least 16 characters).
  secretName: ""

tls:
  # A Secret with `ca.crt`, and `POD.crt` and `POD.key` for every pod. Empty: no TLS.
  secretName: ""

storage:
  size: 10Gi
  className: "" # default: the default storage class

resources:
  requests:
    cpu: "1"
    memory: 2Gi
  limits:
    memory: 2Gi

# With `true`, two pods never share a Kubernetes node, and a pod without a free one stays pending.
requireDistinctNodes: true
nodeSelector: {}
tolerations: []
podAnnotations: {}

clusterDomain: cluster.local

# Further flags of `ostraka server`, such as --log-format=json.
extraArgs: []
