---
# This covers the whole inventory, also what --limit leaves out, and changes nothing.
- name: Check every controller and node of the inventory
  muster_check:
    controllers: "{{ groups.muster_controllers | map('extract', hostvars, 'inventory_hostname_short') | list }}"
    nodes: "{{ groups.muster_nodes | default([]) | map('extract', hostvars, 'inventory_hostname_short') | list }}"
    wait_seconds: "{{ muster_wait_seconds }}"
    run_seconds: "{{ (now().timestamp() - muster__started | float) | int }}"
  delegate_to: "{{ muster__source }}"
  run_once: true
  any_errors_fatal: true

- name: Check the hosts of the other controllers
  muster_check:
  delegate_to: "{{ item }}"
  loop: "{{ muster__reachable_controllers | difference([muster__source]) }}"
  run_once: true
  any_errors_fatal: true
