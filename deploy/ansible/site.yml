---
- name: Install, configure and upgrade Muster
  hosts: muster_controllers:muster_nodes:muster_login:muster_web
  become: true
  gather_facts: false
  roles:
    - muster
