---
# The directory programs has an empty file for each program that the role has installed on this host. Without the controllers
# in this run, the active configuration may still name an old program.
- name: Record the site's programs, and remove those that the inventory no longer has
  ansible.builtin.shell: |
    set -e
    mkdir -p programs && cd programs
    {% if muster__has_controllers %}
    for name in *; do
      case /{{ muster__programs | join('/') }}/ in
      */"$name"/*) ;;
      *) [ ! -e "$name" ] || { rm -f "/etc/slurm/$name" "$name" && echo "removed $name"; } ;;
      esac
    done
    {% endif %}
    {% for name in muster__programs %}
    touch {{ name }}
    {% endfor %}
  args:
    chdir: "{{ muster__state_dir }}"
  register: muster__removal
  changed_when: muster__removal.stdout != ''
