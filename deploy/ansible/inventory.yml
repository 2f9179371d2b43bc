---
# An example. roles/muster/defaults/main.yml describes all variables.
all:
  vars:
    muster_repository_url: http://packages.example.org/muster
    muster_repository_key: muster.asc
    muster_cluster_name: lab
    muster_config: |
      DefMemPerCPU=4000
  children:
    muster_controllers:
      hosts:
        head[1:3]:
    muster_nodes:
      hosts:
        n[1:2]:
      vars:
        muster_node: CPUs=32 RealMemory=250000
    muster_login:
      hosts:
        login:
    muster_web:
      hosts:
        login:
