# values.yaml -- the settings of the chart, with their defaults. See docs/kubernetes.md.
# A value that a released chart lacks also needs its default in files/added-values.yaml.

# The image that you built from conf/Dockerfile. An empty tag means the chart's appVersion.
image:
  repository: quorum
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The number of shards, from 1 to 64. Before you lower it, drain and remove the highest shards.
shards: 3

# The number of nodes in each shard. Before you lower it, remove the highest nodes of every shard.
replicas: 3

# How many nodes bootstrap each shard; the others join them. Never change it after the installation.
# Lower it only for a shard of fewer than three nodes: a sole founder that loses its volume starts
# a new, empty cluster.
founders: 3

# A Secret that you create before the installation, and the keys to read from it.
auth:
  secretName: quorum
  # The password of the user 'default'. With "", clients need no password.
  passwordKey: password
  # The cluster secret, of 16 to 128 characters. With "", nodes do not ask each other for one.
  clusterSecretKey: cluster-secret

# TLS for Redis clients, for HTTP, and between nodes. The plain ports are then closed, except for the
# probes. Decide this before the installation.
tls:
  enabled: false
  # A Secret with the keys tls.crt, tls.key and ca.crt. All nodes use this certificate.
  secretName: quorum-tls
  # Whether clients need a certificate too.
  authClients: false
  # Patterns of which a node's certificate must match one. Default: the names of this release's pods.
  peerNames: []

# How the nodes of each shard are spread. 'required' leaves a pod pending rather than place it badly.
# Each is required, preferred or none. Required zones need three zones, and Kubernetes 1.28 to enforce
# that number. Required machines need a machine for each node of a shard.
spread:
  zones: preferred
  machines: preferred

# A node detects its memory limit, and refuses writes before the data outgrows it (docs/memory.md).
resources:
  requests: {cpu: 250m, memory: 1Gi}
  limits: {memory: 1Gi}

# The volume of each node. Kubernetes does not allow a change of these in an existing StatefulSet.
storage:
  size: 10Gi
  className: "" # "" means the default class

# Options of conf/quorum.conf for every node, for example 'maxmemory: 700mb' or 'maxdata: 10gb'.
# A Job applies changes of cluster-wide options. Such an option keeps its value when you remove it
# here.
options:
  # Port 6379 serves Redis Cluster clients.
  cluster-enabled: "yes"
  # This port serves all other Redis clients, for any key. The Service has it too, unless it is 0.
  plain-port: 6380

# A Job that spreads the slots evenly after the installation, and whenever 'shards' changes.
rebalance:
  enabled: true

# A hook that stops an upgrade or a rollback if it would delete a pod that is still a member.
scaleDownCheck:
  enabled: true

# A hook that stops an upgrade unless every voter is ready.
readyCheck:
  enabled: true

# RollingUpdate restarts the pods after a change, even if another node of the shard fails meanwhile.
# With OnDelete, a pod changes only when you delete it.
updateStrategy: RollingUpdate

# The archiver, which continuously copies snapshots and the log. It runs if url or claimName is set.
archive:
  # Either s3://bucket/prefix, and a Secret with AWS_ACCESS_KEY_ID and the other AWS_ variables. The
  # keys of that Secret are also files in /credentials, for example for AWS_CA_BUNDLE.
  url: ""
  credentialsSecret: ""
  # A ServiceAccount that you have created, whose IAM role (IRSA or EKS Pod Identity) replaces the
  # keys. The Secret is then optional. 'backup' and 'restore' take this value too.
  # serviceAccountName: quorum-archive
  # Or a PersistentVolumeClaim that you have created, and a directory in it.
  claimName: ""
  path: archive
  # A Secret whose key 'key' holds the encryption key. With "", nothing is encrypted.
  encryptionSecret: ""
  # The time between full snapshots, and how many of them to keep. With keep 0, nothing is deleted.
  every: 1d
  keep: 7
  resources:
    requests: {cpu: 100m, memory: 128Mi}

# A CronJob that takes full backups. It exists if url or claimName is set. The first five values
# work as in 'archive'.
backup:
  url: ""
  credentialsSecret: ""
  claimName: ""
  path: backups
  encryptionSecret: ""
  schedule: "0 3 * * *"
  # How many backups to keep. With 0, nothing is deleted.
  keep: 7

# If url or claimName is set, 'helm install' restores the data before it starts the nodes. Upgrades
# ignore this. The first five values work as in 'archive'; path may also name a backup file.
restore:
  url: ""
  credentialsSecret: ""
  claimName: ""
  path: archive
  encryptionSecret: ""
  # The time to restore, such as 2026-12-21T17:00:00Z, or a SHARD:INDEX that quorumctl log prints.
  # With "", the newest point.
  until: ""
  # The ID of the cluster to restore, if the archive has several.
  cluster: ""

# Resources of the Jobs and the hooks.
jobResources:
  requests: {cpu: 50m, memory: 64Mi}

# Keeps other pods off the Raft port.
networkPolicy:
  enabled: true

# Needs the Prometheus Operator.
serviceMonitor:
  enabled: false
  interval: 15s
  labels: {} # those by which your Prometheus selects its ServiceMonitors

# The DNS domain of the Kubernetes cluster.
clusterDomain: cluster.local

podAnnotations: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""
