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
  # A Secret with `ca.crt` and the pods' certificates. Empty: no TLS.
  secretName: ""
  # per-pod: `POD.crt` and `POD.key` for every pod. cert-manager: `tls.crt` and `tls.key` for all.
  layout: per-pod
  requireClientCertificates: false

encryption:
  # A Secret with the key `master.key`. A volume is encrypted from its first start or not at all.
  secretName: ""

audit:
  enabled: false # writes /data/audit/audit.log, on the data volume

backup:
  url: "" # such as s3://BUCKET/PREFIX. Empty: no scheduled backups
  every: 1h
  keep: "" # such as 7d. Empty: all restore points are kept
  continuous: "" # such as 6h, for point-in-time restore

etcd:
  enabled: false # needs tls.requireClientCertificates
  clientNames: [] # required: the common names of the clients' certificates
  keyspace: "" # default: `etcd`, which the cluster creates

# One more pod, which votes and by default gets no replica of any keyspace.
witness:
  enabled: false
  zone: "" # required: its topology.kubernetes.io/zone. The other pods avoid that zone
  storage:
    size: 10Gi
    className: ""
  resources:
    requests:
      cpu: 250m
      memory: 1Gi
    limits:
      memory: 1Gi
  nodeSelector: {}
  tolerations: []
  flags: {}

# Objects for the Prometheus Operator.
monitoring:
  serviceMonitor: false
  alertRules: false
  labels: {} # by which your Prometheus selects the two objects
  clientSecretName: "" # a Secret with Prometheus's `tls.crt`, `tls.key` and `ca.crt`

networkPolicy:
  enabled: false
  clientsFrom: [] # sources for Redis and etcd, as in a NetworkPolicy. Empty: all
  httpFrom: [] # sources for HTTP. Empty: only the release's pods

serviceAccount:
  create: false
  name: "" # default: the release's name with `create`, otherwise the namespace's default account
  annotations: {}

# Pods that keep their volumes but do not run the server, such as [db-1] or [all].
# A running pod enters or leaves this mode when you delete it.
maintenance: []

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
ipFamilyPolicy: "" # of the clients' Services, such as PreferDualStack

# Flags of `ostraka server`, such as {log-format: json, lease-reads: "off"}. They replace the chart's
# flags, and "" removes one.
flags: {}
# The same as a list, such as [--log-format=json]. It overrides `flags`.
extraArgs: []

# As env, envFrom, volumes and volumeMounts in a Pod.
extraEnv: []
extraEnvFrom: []
extraVolumes: []
extraVolumeMounts: []
