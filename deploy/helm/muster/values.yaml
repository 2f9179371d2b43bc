---
# The name that deploy/build-image printed, or the one under which you pushed the image. Required.
image: ""
imagePullPolicy: IfNotPresent
imagePullSecrets: []

# A Secret with munge.key, cluster.pem and, for SSH, ssh_host_key. Without one, the chart makes them once and keeps them.
existingSecret: ""

# Lines of slurm.conf. The chart writes the cluster's name, the controllers, and what dynamic nodes and the probes need.
# Your value replaces all lines below, so keep MaxNodeCount and a partition. Without cgroups, partitions have ExclusiveUser=YES.
config: |
  MaxNodeCount=1024
  SlurmdTimeout=60
  DefMemPerCPU=500
  PartitionName=debug Nodes=ALL Default=YES
# Options of SlurmctldParameters besides reconfig_on_restart. With hold_feature_version, an upgraded cluster can go back.
slurmctldParameters: []
# Other files beside slurm.conf, from name to text. They are executable, so `config` can have Prolog=/etc/slurm/NAME.
configFiles:
  cgroup.conf: |
    CgroupPlugin=disabled

# Accounts in all pods, such as {name: ann, uid: 2001}. Each gets a group of the same ID and a directory in /home.
# sshKeys lists the public keys with which the user can log in.
users: []

# Accounts from a directory service. Every pod gets an SSSD sidecar if you set one of these.
sssd:
  # The text of sssd.conf.
  config: ""
  # A Secret with sssd.conf. Its other files, such as certificates, are in /etc/sssd/secret.
  existingSecret: ""

# The DNS domain of the Kubernetes cluster.
clusterDomain: cluster.local

# Has the Prometheus operator scrape the controllers.
serviceMonitor:
  enabled: false
  # Those that your Prometheus selects, such as {release: prometheus}.
  labels: {}

# The volume of /home, which the login pod and the nodes share.
home:
  existingClaim: ""
  storageClass: ""
  accessMode: ReadWriteMany
  size: 10Gi

# Daily backups with the keys. Each controller writes into a directory of its own on this volume.
backup:
  enabled: false
  # How many each controller keeps.
  keep: 7
  existingClaim: ""
  storageClass: ""
  accessMode: ReadWriteMany
  size: 50Gi

# For single sign-on: the controllers fetch the identity provider's keys every minute. `config` then needs AuthAltParameters with
# jwks=/var/lib/muster/jwks.json, jwks_issuer and jwks_audience.
fetchJwks: false

controller:
  # 1, 3 or 5. It is fixed at the installation.
  replicas: 3
  storageClass: ""
  size: 10Gi
  resources:
    requests: {cpu: 500m, memory: 1Gi}
  volumes: []
  volumeMounts: []
  # Fields of the pod's spec, such as nodeSelector, tolerations or affinity. They replace the chart's.
  pod: {}

node:
  replicas: 2
  # What a node offers to jobs. Its container requests the same, and is limited to that memory and reservedMemoryMiB.
  cpus: 1
  memoryMiB: 1000
  reservedMemoryMiB: 200
  # The container gets this many of the Kubernetes resource gpuResource, and the node line gets Gres=gpu:N unless `conf` has a Gres.
  gpus: 0
  gpuResource: nvidia.com/gpu
  # Further keys of its node line, such as Feature=fast.
  conf: ""
  # Merged into the container's resources, for example limits for network devices.
  resources: {}
  securityContext: {}
  volumes: []
  volumeMounts: []
  pod: {}

# Further sets of nodes, such as {gpu: {replicas: 4, gpus: 8}}, whose nodes are called RELEASE-gpu-0 and so on. A set takes the
# keys of `node`, and has the value of `node` for each key that it leaves out.
nodeSets: {}

# Lets kubectl drain and autoscalers evict nodes that run jobs. The chart then needs no access to the Kubernetes API.
evictBusyNodes: false

login:
  ssh:
    enabled: false
    # The type and annotations of the Service RELEASE-login.
    serviceType: ClusterIP
    annotations: {}
    # Lines of sshd_config, which take precedence over the chart's. For example, PasswordAuthentication yes checks passwords with SSSD.
    config: ""
  resources: {}
  volumes: []
  volumeMounts: []
  pod: {}

web:
  replicas: 1
  # Set this if an ingress or another proxy adds TLS. Otherwise only kubectl port-forward reaches the server, which has no TLS.
  behindTlsProxy: false
  # Options of muster-web.
  args: []
  resources: {}
  pod: {}
