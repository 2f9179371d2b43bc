---
# A cluster for training: four hosts with eight NVIDIA GPUs each, two small nodes for other work, SSH and Prometheus.
# It has not run on real GPUs; muster-kubernetes(7) says what has.
#
#     helm install lab deploy/helm/muster --wait -f deploy/helm/gpu-values.yaml
image: registry.example.org/muster:1

config: |
  MaxNodeCount=1024
  SlurmdTimeout=60
  GresTypes=gpu
  AccountingStorageTRES=gres/gpu
  DefMemPerCPU=2000
  Prolog=/etc/slurm/prolog.sh
  NodeSet=small Feature=small
  NodeSet=h100 Feature=h100
  PartitionName=cpu Nodes=small Default=YES
  # Without cgroups a job can open all GPUs of its node, so jobs get whole nodes.
  PartitionName=gpu Nodes=h100 OverSubscribe=EXCLUSIVE DefMemPerCPU=10000
configFiles:
  gres.conf: |
    NodeName=lab-h100-[0-1023] AutoDetect=nvml
  prolog.sh: |
    #!/bin/sh
    [ -z "$SLURM_JOB_GPUS" ] || nvidia-smi -L >/dev/null

users:
  - name: ann
    uid: 2001
    sshKeys: []  # the lines of her ~/.ssh/id_ed25519.pub

home:
  storageClass: shared  # one whose volumes several hosts can mount
  size: 1Ti

node:
  replicas: 2
  cpus: 4
  memoryMiB: 8000
  conf: Feature=small

nodeSets:
  h100:
    replicas: 4
    # Leave some of the host to Kubernetes and its daemons.
    cpus: 96
    memoryMiB: 960000
    reservedMemoryMiB: 2000
    gpus: 8
    conf: Feature=h100
    pod:
      # Remove this line if NVIDIA's runtime is the hosts' default.
      runtimeClassName: nvidia
      tolerations:
        - {key: nvidia.com/gpu, operator: Exists, effect: NoSchedule}

login:
  ssh:
    enabled: true
    serviceType: LoadBalancer

serviceMonitor:
  enabled: true
  labels: {release: prometheus}
