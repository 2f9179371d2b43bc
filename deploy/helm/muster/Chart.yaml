---
apiVersion: v2
name: muster
description: A Slurm-compatible cluster with replicated controllers, nodes, a login pod and the web page
type: application
version: 0.8.0
# munged runs as a sidecar container.
kubeVersion: ">=1.29.0-0"
