---
- name: Take the turn of one controller
  when: inventory_hostname == muster__turn and muster__due | bool
  any_errors_fatal: true
  block:
    - name: Upgrade {{ muster__turn }}
      ansible.builtin.package:
        name: "{{ muster__packages }}"
        use: "{{ muster_package_manager }}"
      when: muster__action == 'upgrade'

    - name: Restart {{ muster__turn }}
      ansible.builtin.systemd:
        name: musterd
        state: restarted
      when: muster__action == 'restart'

    - name: Wait for the controller
      ansible.builtin.import_tasks: caught_up.yml
