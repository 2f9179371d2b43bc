---
# The name that deploy/build-image printed, or the one under which you pushed the image. Required.
image: ""
imagePullPolicy: IfNotPresent
imagePullSecrets: []

# Ends this helm upgrade with muster adopt --apply. Until then, an upgraded cluster keeps its old behavior and can go back.
adopt: false

# A Secret with munge.key and cluster.pem. Without one, the chart makes both at the first installation and keeps them.
existingSecret: ""

# Lines of slurm.conf. The chart writes the cluster's name, the controllers, and what dynamic nodes and the probes need.
config: |
  MaxNodeCount=1024
  SlurmdTimeout=60
  DefMemPerCPU=500
  PartitionName=debug Nodes=ALL Default=YES
# Options of SlurmctldParameters besides reconfig_on_restart.
slurmctldParameters: []
# Other files beside slurm.conf, from name to text.
configFiles:
  cgroup.conf: |
    CgroupPlugin=disabled

# Accounts in all pods, such as {name: ann, uid: 2001}. Each gets a group of the same ID and a directory in /home.
users: []

# The volume of /home, which the login pod and the nodes share.
home:
  existingClaim: ""
  storageClass: ""
  accessMode: ReadWriteMany
  size: 10Gi

controller:
  # 1, 3 or 5. It is fixed at the installation.
  replicas: 3
  storageClass: ""
  size: 10Gi
  resources:
    requests: {cpu: 500m, memory: 1Gi}
  # Fields of the pod's spec, such as nodeSelector, tolerations or affinity. They replace the chart's.
  pod: {}

node:
  replicas: 2
  # What a node offers to jobs. Its container requests the same, and is limited to that memory and reservedMemoryMiB.
  cpus: 1
  memoryMiB: 1000
  reservedMemoryMiB: 200
  # Further keys of its node line, such as Feature=fast.
  conf: ""
  # Merged into the container's resources, for example limits for nvidia.com/gpu.
  resources: {}
  securityContext: {}
  volumes: []
  volumeMounts: []
  pod: {}

login:
  resources: {}
  volumes: []
  volumeMounts: []
  pod: {}

web:
  replicas: 1
  # Options of muster-web.
  args: []
  resources: {}
  pod: {}
