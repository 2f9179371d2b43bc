---
# A missing parent may be a file system that is not mounted.
- name: Check the parent of the directory for the backups
  ansible.builtin.shell: |
    parent=$(dirname {{ muster_backup_dir | quote }})
    [ -d "$parent" ] || { echo "$parent, the parent of muster_backup_dir, does not exist; create or mount it" >&2; exit 1; }
  changed_when: false
  check_mode: false
  when: muster_backup_timer | bool

- name: Make the directory for the backups
  ansible.builtin.file:
    path: "{{ muster_backup_dir }}"
    state: directory
    owner: slurm
    mode: "0700"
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
