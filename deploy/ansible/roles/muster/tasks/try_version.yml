---
# Installs nothing. With status 127, the new musterd does not run before its dependencies are installed, and its package checks instead.
# With status 3, it names settings that have had no effect so far either.
- name: Check the installed files with the new musterd
  ansible.builtin.shell: |
    set -e
    rm -rf trial && mkdir -m 755 trial && cd trial
    trap 'cd .. && rm -rf trial' EXIT
    {% if muster__uses_apt %}
    apt-get -qq download {{ packages }}
    find . -maxdepth 1 -name '*.deb' -exec dpkg-deb -x {} . ';'
    {% else %}
    dnf -qy upgrade --downloadonly --destdir "$PWD" {{ packages }}
    find . -maxdepth 1 -name 'muster-*.rpm' -exec sh -c 'rpm2archive - <"$0" | tar -xz' {} ';'
    {% endif %}
    usr/sbin/musterd -t || {
      status=$?
      [ $status -ne 3 ] || exit 0
      echo "Nothing is upgraded. Correct the inventory, and run the role with the old muster_version first." >&2
      exit $status
    }
  args:
    chdir: "{{ muster__state_dir }}"
  vars:
    packages: "{{ ['muster-client', 'muster-controller'] | product([muster__version_suffix]) | map('join') | map('quote') | join(' ') }}"
  register: muster__trial
  failed_when: muster__trial.rc not in [0, 127]
  changed_when: false
