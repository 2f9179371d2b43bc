---
- name: Start the installed controllers
  ansible.builtin.systemd:
    name: musterd
    state: started
    enabled: true

- name: Find the controllers whose packages change
  ansible.builtin.package:
    name: "{{ muster__packages }}"
    use: "{{ muster_package_manager }}"
  check_mode: true
  register: muster__package_plan

- name: Try the new version
  ansible.builtin.include_tasks: try_version.yml
  when: muster__package_plan is changed and not ansible_check_mode
