---
- name: Prepare the place for the backups
  ansible.builtin.import_tasks: backup_dir.yml
  when: muster_backup_timer | bool

- name: Make the directory for the backup unit's settings
  ansible.builtin.file:
    path: /etc/systemd/system/muster-backup.service.d
    state: directory
    mode: "0755"

# /etc/default/muster-backup remains the administrator's file, and overrides this one.
- name: Tell the timer where the backups go
  ansible.builtin.copy:
    content: |
      # Written by the Ansible role muster, which replaces this file.
      [Service]
      Environment={{ ('MUSTER_BACKUP_DIR=' ~ muster_backup_dir) | replace('%', '%%') | to_json(ensure_ascii=false) }}
    dest: /etc/systemd/system/muster-backup.service.d/directory.conf
    mode: "0644"

- name: Have systemd read that
  ansible.builtin.shell: |
    [ "$(systemctl show --value --property NeedDaemonReload muster-backup.service)" = no ] || systemctl daemon-reload
  changed_when: false

- name: Enable the backup timer
  ansible.builtin.systemd:
    name: muster-backup.timer
    state: started
    enabled: true
  when: muster_backup_timer | bool
