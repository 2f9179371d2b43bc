---
# Upgrades or restarts (muster__action) each controller on which muster__due holds, the leader last. Any failure ends the run.
- name: Check that all voters are up
  ansible.builtin.import_tasks: caught_up.yml
  run_once: true
  any_errors_fatal: true

- name: Put the leader last
  ansible.builtin.set_fact:
    muster__order: "{{ candidates | reject('match', leader) | list + candidates | select('match', leader) | list }}"
  vars:
    candidates: "{{ groups.muster_controllers | select('in', ansible_play_hosts) | list }}"
    leader: >-
      {{ ((muster__before.stdout | from_json).controllers | selectattr('role', 'eq', 'leader') | first).name | regex_escape }}([.]|$)
  run_once: true

- name: Take the controllers in turn
  ansible.builtin.include_tasks: turn.yml
  loop: "{{ muster__order }}"
  loop_control:
    loop_var: muster__turn
