---
- name: Read the MUNGE key of the source, which gets one if its package made none
  ansible.builtin.shell: |
    [ -e /etc/munge/munge.key ] || { mungekey --create && chown munge: /etc/munge/munge.key; } || exit
    base64 -w0 /etc/munge/munge.key
  delegate_to: "{{ muster__source }}"
  register: muster__munge_key
  changed_when: false
  run_once: true
  no_log: true

# The key is binary, which the module copy does not keep intact.
- name: Install the MUNGE key, and run munged with it
  ansible.builtin.shell:
    cmd: |
      set -e
      key=$(cat)
      if [ "$(base64 -w0 /etc/munge/munge.key)" != "$key" ]; then
        echo "$key" | base64 -d | install -o munge -g munge -m 600 /dev/stdin /etc/munge/munge.key.new
        systemctl stop munge
        mv /etc/munge/munge.key.new /etc/munge/munge.key
      fi
      systemctl --quiet is-active munge && systemctl --quiet is-enabled munge || { systemctl enable --now munge; echo started; }
    stdin: "{{ muster__munge_key.stdout }}"
  register: muster__munge
  changed_when: muster__munge.stdout != ''
  no_log: true
