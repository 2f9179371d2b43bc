---
# Runs muster__unit with muster__options, and restarts it if these or muster__stamp have changed. Jobs survive that.
- name: Write the options of {{ muster__unit }}
  ansible.builtin.copy:
    content: |
      # Written by the Ansible role muster, which replaces this file. Settings: {{ muster__stamp | hash('sha256') }}
      {{ muster__options }}
    dest: "{{ muster__options_dir }}/{{ muster__options_file }}"
    mode: "0644"

- name: Start or restart {{ muster__unit }}
  ansible.builtin.shell: |
    set -e
    unit={{ muster__unit }} options={{ muster__options_dir }}/{{ muster__options_file }}
    if ! cmp -s $options {{ muster__state_dir }}/$unit || ! systemctl --quiet is-active $unit || ! systemctl --quiet is-enabled $unit; then
      systemctl daemon-reload
      systemctl enable $unit
      systemctl restart $unit
      cp $options {{ muster__state_dir }}/$unit
      echo started
    fi
  register: muster__start
  changed_when: muster__start.stdout != ''
