---
# A missing parent may be a file system that is not mounted. That of the default is created below.
- name: Check the parent of the directory for the backups
  ansible.builtin.shell: |
    parent=$(dirname {{ muster_backup_dir | quote }})
    [ "$parent" != /var/backups ] || exit 0
    [ -d "$parent" ] || { echo "$parent, the parent of muster_backup_dir, does not exist; create or mount it" >&2; exit 1; }
  changed_when: false
  check_mode: false
  when: muster_backup_timer | bool

- name: Make /var/backups, which RHEL lacks
  ansible.builtin.command:
    argv: [mkdir, -m, "755", /var/backups]
    creates: /var/backups
  when: muster_backup_timer | bool and muster_backup_dir.startswith('/var/backups/')
