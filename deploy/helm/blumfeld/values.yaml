# See docs/operations/kubernetes.md. A change of `replicas`, `newCluster` or `stopped` restarts no pod.

# Required: the name and tag under which you have pushed the result of `make image`.
image: ""
imagePullSecrets: []

# Raise it at any time. Before you lower it, drain the last pods.
replicas: 3
# Pod 0 begins a cluster if its volume is empty and no other pod answers. Set this to false once several pods run.
newCluster: true
# A Secret with the keys join-secret and console-password. Without it, the chart creates one.
existingSecret: ""
# The name of the objects, instead of that of the release. Choose it at the installation: another name has other volumes.
fullnameOverride: ""
# The numbers of the pods that start without their broker, for commands such as recover-quorum.
stopped: []
# Allow an upgrade that restarts the pods while one is not ready.
forceUpdate: false
# Further host names of the console, such as that of an Ingress.
consoleHosts: []

# Broker properties, for example `num.partitions: 6`.
properties: {}
# Further flags of the broker, for example --log-level=info.
flags: []

storage:
  size: 10Gi
  className: "" # the default class

# Tiered storage; see docs/operations/object-stores.md.
tier:
  url: "" # s3://BUCKET/PREFIX, or file:///FOLDER on one of `volumes` that all pods share
  secret: "" # with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY; web identity needs `serviceAccountName` instead
  caSecret: "" # with ca.crt, if the store's certificate comes from your own authority

tls:
  secret: "" # with tls.crt and tls.key; it turns TLS on for all clients
  keystore: "" # instead, the entry that has both the key and the certificates; pods then follow its changes
  truststore: ca.crt # the entry with the authority, for commands in the pods

users:
  secret: "" # its keys are users and its values their passwords; it turns SCRAM-SHA-512 and ACLs on
  admins: [admin] # these keys become super users; commands in the pods log in as the first
  others: [] # these keys become users without rights

# A Service for each pod. In `host` and `annotations`, {id} stands for the number of the pod.
outside:
  host: "" # the name that clients outside use, for example kafka-{id}.example.com; it turns the Services on
  type: LoadBalancer # or NodePort
  port: 9094 # of each load balancer; with NodePort, of pod 0, and each further pod has the next one
  annotations: {}
  insecure: false # allow it without TLS or without users

resources:
  requests: { cpu: 250m, memory: 512Mi }
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch # otherwise each start visits all files, and opens the node's keys to the group
  seccompProfile: { type: RuntimeDefault }
terminationGracePeriodSeconds: 120
# Before that time, a pod that must stop waits so long for pods that are not ready.
stopWaitSeconds: 300
# ScheduleAnyway prefers different zones and machines, and DoNotSchedule insists on them.
spread: ScheduleAnyway
podAnnotations: {}
podLabels: {}
priorityClassName: ""
serviceAccountName: "" # an existing one
# Further entries for the pod and its container, in the form of Kubernetes.
env: []
volumes: []
volumeMounts: []
nodeSelector: {}
tolerations: []
affinity: {}
