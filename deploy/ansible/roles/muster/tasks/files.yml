---
- name: Compare the files with the installed ones
  ansible.builtin.copy:
    content: "{{ muster__files[item] }}"
    dest: /etc/slurm/{{ item }}
    mode: "{{ muster__modes[item] }}"
    group: "{{ muster__slurm_group.stdout or omit }}"
  loop: "{{ muster__files | list }}"
  check_mode: true
  register: muster__file_plan

- name: Find the files of the last run
  ansible.builtin.find:
    paths: "{{ muster__state_dir }}"
    recurse: true
  register: muster__found

# A file that is refused never reaches /etc/slurm, where it could keep a controller from starting.
- name: Replace the files
  when: not ansible_check_mode and (muster__file_plan is changed or former | sort != muster__files | sort)
  vars:
    former: "{{ muster__found.files | map(attribute='path') | select('search', '/installed/') | map('basename') | list }}"
  block:
    - name: Empty the directory for the check
      ansible.builtin.shell: rm -rf new && mkdir -m 755 new
      args:
        chdir: "{{ muster__state_dir }}"
      changed_when: false

    - name: Write the files there
      ansible.builtin.copy:
        content: "{{ muster__files[item] }}"
        dest: "{{ muster__state_dir }}/new/{{ item }}"
        mode: "{{ muster__modes[item] }}"
        group: "{{ muster__slurm_group.stdout or omit }}"
      loop: "{{ muster__files | list }}"
      changed_when: false

    - name: Check the files
      ansible.builtin.command: musterd -t -f {{ muster__state_dir }}/new/slurm.conf
      register: muster__check
      # With status 3, the next task accepts the settings that the cluster has already.
      failed_when: muster__check.rc != 0 and (muster__check.rc != 3 or muster__is_new)
      changed_when: false

    # The cluster also refuses what does not fit its jobs. If it is down, the new files may be what it needs to start.
    - name: Ask the cluster whether it would accept them
      ansible.builtin.shell: if scontrol ping >/dev/null 2>&1; then scontrol reconfigure --plan >/dev/null; fi
      environment:
        SLURM_CONF: "{{ muster__state_dir }}/new/slurm.conf"
      changed_when: false
      throttle: 1
      when: not muster__is_new

    # The directory previous keeps what the files replace, until they are active.
    - name: Install the files, and remove those that the inventory no longer has
      ansible.builtin.shell: |
        set -e
        if [ ! -d previous ]; then
          rm -rf saved && mkdir saved
          for name in {{ former | union(muster__files | list) | map('quote') | join(' ') }}; do
            [ ! -e "/etc/slurm/$name" ] || cp -p "/etc/slurm/$name" saved
          done
          mv saved previous
        fi
        {% for name in former | difference(muster__files | list) %}
        rm -f /etc/slurm/{{ name | quote }}
        {% endfor %}
        cp -p new/* /etc/slurm
        rm -rf installed
        mv new installed
      args:
        chdir: "{{ muster__state_dir }}"
      changed_when: true
