---
- name: Start the first controller of a new cluster, and those whose packages had been removed
  ansible.builtin.systemd:
    name: musterd
    state: started
    enabled: true
  when: inventory_hostname not in muster__installed_controllers and inventory_hostname in muster__starting_controllers

- name: List the members
  ansible.builtin.command: muster controller list --json
  register: muster__list
  until: muster__list.rc == 0
  retries: "{{ muster__retries }}"
  delay: 2
  changed_when: false
  check_mode: false
  delegate_to: "{{ muster__source }}"
  run_once: true

- name: Join the other controllers
  ansible.builtin.import_tasks: join_all.yml

- name: Activate the configuration
  ansible.builtin.shell: |
    set -e
    if [ "$(cat {{ muster__state_dir }}/activated)" != {{ stamp }} ] || ! muster config diff >/dev/null; then
      scontrol reconfigure
      echo {{ stamp }} | tee {{ muster__state_dir }}/activated
    fi
  vars:
    stamp: "{{ muster__files | to_json(sort_keys=true) | hash('sha256') }}"
  register: muster__activation
  changed_when: muster__activation.stdout != ''
  failed_when: false
  run_once: true

# A job that started after the check can still make the cluster refuse the files.
- name: Bring back the previous files if the new ones were refused
  ansible.builtin.shell: |
    set -e
    {% if muster__activation.rc != 0 %}
    if [ -e previous/slurm.conf ]; then
      cp -p previous/* /etc/slurm
      for name in $(ls installed); do
        [ -e "previous/$name" ] || rm -f "/etc/slurm/$name"
      done
      rm -rf installed && mv previous installed
      echo restored
    fi
    {% endif %}
    rm -rf previous
  args:
    chdir: "{{ muster__state_dir }}"
  register: muster__restore
  changed_when: muster__restore.stdout != ''
  when: not ansible_check_mode

- name: Report why they were refused
  ansible.builtin.fail:
    msg: "{{ muster__activation.stderr }}"
  when: not ansible_check_mode and muster__activation.rc != 0
  run_once: true

- name: Find the controllers that were started with other settings
  ansible.builtin.copy:
    content: "{{ muster__start_settings }}"
    dest: "{{ muster__state_dir }}/musterd"
    mode: "0644"
  check_mode: true
  register: muster__restart_plan

- name: Restart them one at a time
  ansible.builtin.include_tasks: in_turn.yml
  vars:
    muster__action: restart
    muster__due: "{{ muster__restart_plan is changed and inventory_hostname in muster__installed_controllers }}"
  when:
    - not ansible_check_mode
    - muster__installed_controllers | intersect(ansible_play_hosts) | map('extract', hostvars, 'muster__restart_plan')
      | selectattr('changed') | list | length > 0

- name: Record the controllers' settings
  ansible.builtin.copy:
    content: "{{ muster__start_settings }}"
    dest: "{{ muster__state_dir }}/musterd"
    mode: "0644"
  when: muster__restart_plan is changed

- name: Set up the backup timer
  ansible.builtin.import_tasks: backup.yml
