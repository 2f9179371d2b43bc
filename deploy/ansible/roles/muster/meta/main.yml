---
galaxy_info:
  author: Muster maintainers
  description: Installs, configures and upgrades a Muster cluster
  license: Apache-2.0
  min_ansible_version: "2.14"
