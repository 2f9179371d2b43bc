---
- name: Read the controllers' configuration
  ansible.builtin.command: cat /etc/slurm/slurm.conf
  register: muster__installed_conf
  changed_when: false
  failed_when: false
  check_mode: false
  delegate_to: "{{ muster__source }}"
  run_once: true

- name: Refuse to add or change a node without the controllers
  ansible.builtin.assert:
    that: muster__has_controllers or new_nodes | length == 0
    fail_msg: >-
      The controllers do not have the inventory's line for {{ new_nodes | join(', ') }}, and this run does not change them.
      Use --limit muster_controllers,{{ ansible_limit }}
    quiet: true
  vars:
    new_lines: "{{ muster__files['slurm.conf'].splitlines() | difference(muster__installed_conf.stdout_lines) }}"
    new_nodes: >-
      {{ new_lines | join('\n') | regex_findall('(?m)^NodeName=([^ ]+)')
         | intersect(ansible_play_hosts | map('extract', hostvars, 'inventory_hostname_short') | list) }}
  run_once: true

- name: List the files of the last run
  ansible.builtin.find:
    paths: "{{ muster__state_dir }}/installed"
  register: muster__sent
  delegate_to: "{{ muster__source }}"
  run_once: true

- name: Refuse to activate a program that some nodes would lack
  ansible.builtin.assert:
    that: not muster__has_controllers or new_programs | length == 0 or left_out | length == 0
    fail_msg: >-
      The nodes need {{ new_programs | join(', ') }}, but --limit leaves out {{ left_out[:10] | join(', ') }}. Run the playbook without it.
    quiet: true
  vars:
    new_programs: "{{ muster__node_programs | difference(muster__sent.files | map(attribute='path') | map('basename') | list) }}"
    left_out: "{{ groups.muster_nodes | default([]) | difference(ansible_play_hosts_all) }}"
  run_once: true
