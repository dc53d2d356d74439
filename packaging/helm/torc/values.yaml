# The values of the Torc chart. docs/operating/kubernetes.md has the procedures that use them.

image:
  # Required. Build packaging/docker/Dockerfile, and push it to your own registry.
  repository: ''
  # Default: the version of the chart.
  tag: ''
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The name of the StatefulSet and the Service. Default: RELEASE-torc, or RELEASE if that contains "torc". The volumes
# are found by this name, so it must never change.
fullnameOverride: ''

# The number of nodes, at least 3. Run `torc remove` before you lower it. Ignored with autoscaling.
replicaCount: 3
# The number of nodes that store each key when the ring is created. To change it later, run `torc replicas`, and leave
# this value as it is.
replicationFactor: 3
# With "any", a new pod joins the ring by itself. With "added", it waits for `torc add`.
admit: any
# The databases that may be sharded when the ring gets more nodes than replicas, or by the autoscaler, such as [0].
# Further nodes add no space or throughput for an unsharded database: docs/using/databases.md.
mayShard: []

# Each node's budget for memtables, indexes and caches. The data may be far larger. With null, Torc chooses it.
memory: 1gb
# Allow at least 1Gi more than `memory`, for the Node.js runtime, large values, client buffers and scripts.
resources:
  requests: { cpu: '1', memory: 2Gi }
  limits: { memory: 2Gi }

# Each node's volume. The volumes are kept when the ring shrinks, and when the release is uninstalled.
persistence:
  size: 20Gi
  # Default: the cluster's default class.
  storageClass: ''

# Eviction, for a ring that is a cache. A new value here overrides an earlier CONFIG SET, unless it is the default.
cache:
  # The limit on each node's live data, which is on its volume and not in memory, such as 10gb. Default: none.
  maxmemory: ''
  # Which keys are evicted at the limit, or before the volume fills. With noeviction, writes fail instead.
  policy: noeviction

auth:
  # The password of the user `default`. Default: a random one, which upgrades keep.
  password: ''
  # Further users, as the text of an ACL file.
  acl: ''
  # Your own secret, in place of `password` and `acl`, and their keys in it. One of the keys may be empty.
  existingSecret: ''
  passwordKey: password
  aclKey: ''
  # Your own secret with the key `peer-secret`, which nodes without TLS use to authenticate each other.
  # Default: a random one.
  existingPeerSecret: ''

# TLS for clients and between nodes. Clients need a password, but no certificate.
tls:
  enabled: false
  # Your own secret with ca.crt, and POD.crt and POD.key for each pod. Default: generated, and valid for ten years.
  existingSecret: ''
  # Further host names or IP addresses for generated certificates, such as that of a load balancer.
  extraHosts: []

backup:
  enabled: false
  schedule: 0 2 * * *
  # Default: the time zone of the control plane.
  timeZone: ''
  # s3://bucket/prefix
  location: ''
  # The number of backups to keep.
  keep: 7
  # Takes a recovery point every five seconds, instead of a backup on the schedule.
  follow:
    enabled: false
    # The time to keep restorable.
    keep: 7d
  # Encryption: a secret with the file backup.key. Start in a new location.
  keySecret: ''
  region: ''
  # The URL of storage other than Amazon S3.
  endpoint: ''
  # Access by role, such as eks.amazonaws.com/role-arn. The service account is named NAME-backup.
  serviceAccountAnnotations: {}
  # Access by key: a secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. All its keys become environment variables.
  existingSecret: ''
  # The Torc user of the job, whose password must be TORC_PASSWORD in that secret. Default: the user `default`.
  user: ''
  resources:
    requests: { cpu: 500m, memory: 512Mi }
    limits: { memory: 1Gi }

# Every pod serves metrics on port 9464. These values tell Prometheus about it.
metrics:
  # Adds prometheus.io annotations to the pods.
  annotations: false
  # Needs the Prometheus operator. The job is named like the StatefulSet.
  serviceMonitor:
    enabled: false
    interval: 30s
    labels: {}

# docs/operating/autoscaling.md describes the policy and its defaults.
autoscaling:
  enabled: false
  minNodes: 3
  maxNodes: 9
  # Further settings of the policy file, such as { every: 30s, grow: { disk: 60% } }.
  policy: {}

# The HTTP interface and the live page, on port 8080.
http:
  enabled: false
  # Host names besides those of the Service, such as that of an ingress.
  extraHosts: []

# Further settings of `torc start`, such as { max-connections: 20000 }: docs/reference/configuration.md.
settings: {}

service:
  type: ClusterIP
  # PreferSameZone connects clients to pods in their own zone. Kubernetes 1.31 to 1.33 call it PreferClose.
  trafficDistribution: ''
  annotations: {}
clusterDomain: cluster.local
# Whether the pods have IPv6 addresses instead of IPv4 addresses.
ipv6: false

# Whether each pod needs its own machine. Use "preferred" or null only for trials: Torc assumes that pods fail
# independently.
podAntiAffinity: required
nodeAffinity: {}
nodeSelector: {}
tolerations: []
# Spreads the pods over zones, and each key's replicas too. The latter needs the label topology.kubernetes.io/zone on
# the pods, which Kubernetes sets from 1.35 on.
zoneAware: true
# These replace the constraint that `zoneAware` adds.
topologySpreadConstraints: []
priorityClassName: ''
podAnnotations: {}
podLabels: {}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }

# Renders files for `kubectl apply`, such as those in packaging/kubernetes. They have no namespace, no replica count and
# no labels of Helm, and include the autoscaler's resources even if it is off.
plainManifest: false
