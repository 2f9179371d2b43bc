---
# SlurmUser tries first, because NFS with root_squash refuses root. A missing parent may be a file system that is not mounted, so
# the timer needs it to exist, except for /var/backups, which RHEL lacks.
- name: Make the directory for the backups
  ansible.builtin.shell: |
    set -e
    dir={{ muster_backup_dir | quote }}
    parent=$(dirname "$dir")
    if {{ muster__as_slurm }} test -d "$dir" -a -w "$dir"; then
      exit 0
    fi
    if [ -L "${dir%/}" ] && [ "$(stat -c %u "${dir%/}")" != 0 ]; then
      echo "$dir is a link that root does not own; set muster_backup_dir to the directory itself" >&2
      exit 1
    fi
    {% if muster_backup_timer | bool %}
    if [ "$parent" != /var/backups ] && [ ! -d "$parent" ] && ! {{ muster__as_slurm }} test -d "$parent"; then
      echo "$parent, the parent of muster_backup_dir, does not exist; create or mount it" >&2
      exit 1
    fi
    {% endif %}
    {% if not ansible_check_mode %}
    {{ muster__as_slurm }} mkdir -m 700 "$dir" 2>/dev/null || install -d -m 700 -o slurm "$dir"
    {% endif %}
    echo "made $dir"
  register: muster__backup_dir
  changed_when: muster__backup_dir.stdout != ''
  check_mode: false
