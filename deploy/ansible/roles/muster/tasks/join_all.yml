---
- name: Take the new controllers in turn
  ansible.builtin.include_tasks: join.yml
  loop: "{{ groups.muster_controllers }}"
  loop_control:
    loop_var: muster__turn
