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

- name: Upgrade them
  when:
    - not ansible_check_mode
    - muster__installed_controllers | intersect(ansible_play_hosts) | map('extract', hostvars, 'muster__package_plan')
      | selectattr('changed') | list | length > 0
  block:
    - name: Check the place for the backups
      ansible.builtin.import_tasks: backup_parent.yml

    - name: Make the directory for the backup
      ansible.builtin.file:
        path: "{{ muster_backup_dir }}"
        state: directory
        owner: slurm
        mode: "0700"
      when: inventory_hostname == muster__source

    - name: Take a backup
      ansible.builtin.command:
        argv: [muster, backup, "{{ muster_backup_dir }}/before-{{ muster__version }}"]
        creates: "{{ muster_backup_dir }}/before-{{ muster__version }}/BACKUP"
      when: inventory_hostname == muster__source

    - name: Install the packages on one controller at a time
      ansible.builtin.include_tasks: in_turn.yml
      vars:
        muster__action: upgrade
        muster__due: "{{ muster__package_plan is changed }}"
