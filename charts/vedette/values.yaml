# `group`: one master with replicas, behind proxies, for any client.
# `sharded`: the same pods, but the data are divided into `shards`, so that a member uses several cores. Raise its `resources`.
# `cluster`: three pods for each shard. Redis Cluster clients use the Service NAME, and any other client NAME-proxy, a name that a TLS
# certificate then needs too.
# The mode cannot be changed after installation.
mode: group
# For several instances in one parent chart: the objects get the name RELEASE-THIS. Choose it at installation, because another
# name begins with empty volumes.
nameOverride: ''

# The number of members. Three tolerate one failure, and five tolerate two. With `sharded` each shard runs on three of them.
members: 3
# The proxies of a group or of a cluster.
proxies: 2
# An additional proxy on each node, behind the Service NAME-local. A pod reaches the one of its own node, so the failure of another
# node breaks none of its connections. With TLS the certificate needs that name too. An upgrade that replaces these pods closes each
# connection between two commands.
nodeProxies:
  enabled: false
  # The nodes of your applications. Empty: all nodes, also tainted ones.
  nodeSelector: {}
  # The default also tolerates the taint of a dead node, so `helm --wait` waits for that node. To avoid this, list only
  # the taints that your applications tolerate, or give [].
  tolerations: [{ operator: Exists }]
# For clients outside of Kubernetes: the Service NAME-external, with only the proxies' port 6379. With TLS the certificate needs
# the name that they use, and with `networkPolicy` its `clients` need an ipBlock.
externalService:
  # LoadBalancer or NodePort. Empty: no such Service.
  type: ''
  # For example those that make a cloud's load balancer internal.
  annotations: {}
  # The networks that may use the load balancer. Empty: all.
  loadBalancerSourceRanges: []
  # 0: Kubernetes chooses one.
  nodePort: 0
# At least 1 for `sharded`, and 3 for `cluster`. A change restarts no pod; a job moves the data, also at `helm rollback`. With
# `cluster` the new member list first takes about two minutes to reach the pods. In a service mesh the job needs a native sidecar, because
# it ends only when all its containers do. Shards are spread over zones if pods have the label topology.kubernetes.io/zone, which
# Kubernetes adds from 1.35 on, and otherwise over nodes.
shards: 3
# With `sharded` and `cluster`: whether the proxies split commands whose keys are in several slots, which is not atomic.
# null: all but MSET, which gets CROSSSLOT. true: MSET too. false: none.
splitCommands: null

image:
  # The image that you have built from the Dockerfile, without its tag.
  repository: vedette
  # Empty: the chart's appVersion.
  tag: ''
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

# Resources of each member. `maxmemory` is 55% of the memory limit beyond 220 MB, or beyond 380 MB with `backup`.
resources:
  requests: { cpu: 100m }
  limits: { memory: 1Gi }
# Resources of each proxy, and of the pods that test a release or move slots.
proxyResources:
  requests: { cpu: 50m, memory: 128Mi }
  limits: { memory: 512Mi }

# The volume of each member. Kubernetes refuses a later change here; enlarge the claims themselves.
storage:
  size: 8Gi
  # Empty: the default class.
  className: ''
  # For a cache: an emptyDir in place of the volume. When all pods are replaced together, the group starts empty without asking.
  # `kubectl drain` then needs --delete-emptydir-data.
  ephemeral: false

password:
  # A Secret with the client password. Empty: the chart generates one, and keeps it. Argo CD needs a name here.
  existingSecret: ''
  key: password
# An ACL user with which the proxies log in, so that their pods do not get the password above (docs/clients.md). Empty: they get it.
# Create that user first, for example in `config`.
proxyUser:
  name: ''
  # A Secret with that user's password.
  existingSecret: ''
  key: password
# Accepts unauthenticated clients. Members and admin commands still need the password. See also `networkPolicy`.
clientsWithoutPassword: false
# Lets Sentinel clients find the master without authenticating. Data access still needs credentials.
discoveryWithoutPassword: false

# The credentials with which members repoint replicas outside the group after a failover.
externalReplicas:
  # A Secret with their password. Members read it at startup. Empty: no authentication.
  existingSecret: ''
  key: password
  # Empty: the default user.
  user: ''

tls:
  # A Secret with tls.crt, tls.key and ca.crt, as cert-manager writes it. All connections then use TLS. Choose it at the installation.
  # The certificate needs the names NAME.NAMESPACE.svc.cluster.local and *.NAME-members.NAMESPACE.svc.cluster.local.
  # NAME is that of the Service: RELEASE-vedette, or RELEASE if that contains "vedette".
  existingSecret: ''

backup:
  # The backup location, s3://BUCKET/PREFIX, where the members archive every write. Empty: no backups.
  place: ''
  # Public keys of age (age1...), for which the backups are encrypted. Keep the private keys outside of the cluster.
  encryptTo: []
  # A Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and with AWS_REGION or AWS_ENDPOINT_URL if the storage needs them.
  # Members read it at startup. Empty: they use the role of their service account, or of their node.
  existingSecret: ''

# The members' service account. The chart creates one with the Service's name if it has annotations, or if `backup` has no Secret.
serviceAccount:
  # For example eks.amazonaws.com/role-arn.
  annotations: {}
  # An account to use instead.
  existingName: ''

# How long one command may block a master before it is replaced. 0: the default of `--busy-timeout`, 30 seconds.
busyTimeoutSeconds: 0

# Additional redis.conf directives, one per line. They go into a ConfigMap, so give `user` lines hashed passwords.
config: ''
# Additional environment variables of `vedette serve`, such as VEDETTE_DOWN_AFTER, VEDETTE_BACKUP_KEEP or VEDETTE_LOG_FORMAT.
# Without IPv4 set VEDETTE_BIND to "::".
env: {}

networkPolicy:
  enabled: false
  # The peers that may use the client ports, as in the `from` of a NetworkPolicy.
  clients: [{ podSelector: {} }]
  # The peers that may read the metrics and the dashboard. Add a namespaceSelector for a Prometheus in another namespace.
  monitors: [{ podSelector: {} }]

metrics:
  # A ServiceMonitor and a PrometheusRule for the Prometheus Operator, and a ConfigMap with the dashboard for Grafana's sidecar.
  enabled: false
  # Also scrapes each server as an instance of its own, POD.NAMESPACE, for dashboards made for redis_exporter.
  perServer: false
  # A Secret with the key `token`, which Prometheus uses in place of the password. Empty: the chart generates one. Argo CD needs a name here.
  existingSecret: ''
  # The labels by which your Prometheus selects them.
  labels: {}

# Whether a node may hold so many members of a group or shard that its failure stops the writes.
# `auto`: only if the cluster has fewer than three nodes. Drained and tainted nodes count, so a member waits for its drained node.
# `never`: not even then. Choose it if nodes are removed before their replacements join.
# `allowed`: whenever fewer than three nodes are schedulable. Argo CD needs this if members share a node and cannot move.
# To separate members that share a node, delete one of the pods when another node is free, and its volume if that is tied to the node.
sharedNodes: auto
# How long a member keeps serving after its pod is deleted, while its group needs it. 0: only for a member that is starting, and 25 at most.
stopWaitSeconds: 86400

# Placement of all pods but `nodeProxies`. Members and proxies are spread over nodes and zones in any case.
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ''

# Labels for all objects, and annotations for all pods.
labels: {}
podAnnotations: {}
# Set the ids to null where the platform assigns them.
podSecurityContext: { runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000 }
clusterDomain: cluster.local
