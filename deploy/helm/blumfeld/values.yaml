# See docs/operations/kubernetes.md. Changing `replicas`, `newCluster` or `stopped` does not restart pods.

# Required: the name and tag of the image that you built with `make image` and pushed.
image: ""
imagePullPolicy: "" # if empty, the default of Kubernetes is used
imagePullSecrets: [] # global.imagePullSecrets is added

# When you lower this, the surplus pods drain their brokers before they exit.
replicas: 3
# Lets pod 0 bootstrap a cluster if its volume is empty and no other pod responds.
# Set this to false once multiple pods are running.
newCluster: true
# A Secret with the keys join-secret and console-password. If empty, the chart creates one.
existingSecret: ""
# Resources are named RELEASE, or RELEASE-blumfeld in a dependency that sets `enabled`. Set the overrides at install time:
# changing them switches to different volumes.
nameOverride: "" # names them RELEASE-NAME
fullnameOverride: "" # names them NAME
namespaceOverride: ""
clusterDomain: cluster.local
commonLabels: {}
commonAnnotations: {}
# Ordinals of pods that start without running the broker, for commands such as recover-quorum.
stopped: []
# Allow an upgrade that restarts the pods while one is not ready.
forceUpdate: false
# Additional host names for the console, such as an Ingress host.
consoleHosts: []

# Broker properties, for example `num.partitions: 6`.
properties: {}
# Additional broker flags, for example --durable or --log-level=info.
flags: []

# A cluster file with topics, users and so on, as for `blumfeld --init`. Each pod creates what is missing when it starts.
init:
  # file: the cluster file, as text (--set-file init.file=cluster.yaml) or as a map
  files: {} # the text of the files that it refers to, by relative path
  configMap: "" # alternatively or in addition, an existing ConfigMap with these files; may be a template
  items: [] # maps keys of that ConfigMap to paths, as in a volume; by default, each key is a file
  key: cluster.yaml # the name of the cluster file
  secret: "" # Secret whose keys become environment variables and files, for passwords; may be a template

storage:
  size: 10Gi
  className: "" # if empty, the default storage class is used

# Tiered storage; see docs/operations/object-stores.md.
tier:
  url: "" # s3://BUCKET/PREFIX, or file:///DIRECTORY on a `volumes` entry shared by all pods
  secret: "" # Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY; for web identity, set `serviceAccountName` instead
  caSecret: "" # Secret with ca.crt, if the object store's certificate is issued by a private CA

tls:
  secret: "" # Secret with tls.crt and tls.key; enables TLS for all clients; pods reload it when it changes
  keystore: "" # alternatively, a Secret entry with both the key and the certificates
  truststore: ca.crt # Secret entry that commands in the pods trust; tls.crt stands in for a missing ca.crt

users:
  secret: "" # Secret that maps user names to passwords; enables SCRAM-SHA-512 and ACLs
  admins: [admin] # users from the Secret to create as super users; commands run in the pods use the first
  others: [] # users from the Secret to create without any permissions

# External access through one Service per pod. In `host` and `annotations`, {id} is replaced by the pod ordinal.
outside:
  host: "" # host name for external clients, such as kafka-{id}.example.com; enables the Services
  type: LoadBalancer # or NodePort
  port: 9094 # load balancer port; with NodePort, each pod uses this port plus its ordinal
  annotations: {}
  insecure: false # allow external access without TLS or authentication
  minServices: 0 # create at least this many Services, for pods that are draining or added with kubectl scale

networkPolicy:
  enabled: false
  from: [{ podSelector: {} }] # peers that may connect, including Prometheus; by default, all pods in the namespace
  outsideFrom: [] # peers that may connect to the external listener; if empty, all

# These two require the Prometheus Operator.
serviceMonitor:
  enabled: false
  labels: {}
  interval: "" # if empty, the default of Prometheus is used
  user: "" # required with users.secret: the user that scrapes, which needs Describe on the cluster, topics and groups
  tlsConfig: {} # overrides fields of the generated TLS configuration
prometheusRule:
  enabled: false # the rules cover all clusters that a Prometheus scrapes, so enable them in one release
  labels: {}

rbac:
  create: true # lets the pods read the size of their StatefulSet; without it, you must drain brokers yourself

resources:
  requests: { cpu: 250m, memory: 512Mi }
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch # otherwise every startup walks all files and makes the node's keys group-readable
  seccompProfile: { type: RuntimeDefault }
# The grace period of a pod is the sum of these three values.
terminationGracePeriodSeconds: 120 # for the broker's shutdown
stopWaitSeconds: 300 # for a restarting pod to wait until the pods with lower ordinals are in sync
drainWaitSeconds: 2592000 # for a surplus pod to drain its broker (30 days)
# ScheduleAnyway prefers to spread pods across zones and hosts; DoNotSchedule requires it.
spread: ScheduleAnyway
podAnnotations: {}
podLabels: {}
priorityClassName: ""
serviceAccountName: "" # must already exist
# Additional pod and container settings, in standard Kubernetes syntax.
env: []
volumes: []
volumeMounts: []
nodeSelector: {}
tolerations: []
affinity: {}
