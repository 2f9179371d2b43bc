---
# The new muster-web may refuse the old options, and the old one may not know the new options. It starts again at the end of the run.
- name: Find the web servers whose packages change
  ansible.builtin.package:
    name: "{{ muster__packages }}"
    use: "{{ muster_package_manager }}"
  check_mode: true
  register: muster__web_plan

- name: Stop those whose options change too
  ansible.builtin.shell: |
    set -e
    if systemctl --quiet is-active muster-web && ! grep -qxF {{ muster__web_options | quote }} {{ muster__options_dir }}/muster-web; then
      systemctl stop muster-web
      echo stopped
    fi
  register: muster__web_stop
  changed_when: muster__web_stop.stdout != ''
  when: muster__web_plan is changed
