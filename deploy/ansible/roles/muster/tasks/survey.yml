---
- name: Check the variables
  ansible.builtin.assert:
    that: item.holds
    fail_msg: "{{ item.remedy }}"
    quiet: true
  loop:
    - holds: "{{ groups.muster_controllers | default([]) | length > 0 }}"
      remedy: The group muster_controllers is empty; put one, three or five hosts into it.
    # A task with run_once is skipped for all hosts if it does not apply to the first.
    - holds: "{{ ansible_play_hosts[0] in controllers or controllers | intersect(ansible_play_hosts) | length == 0 }}"
      remedy: The play must list the controllers first; begin its hosts with muster_controllers, as site.yml does.
    - holds: "{{ muster_repository_url | length > 0 and muster_repository_key | length > 0 }}"
      remedy: Set muster_repository_url and muster_repository_key.
    - holds: "{{ muster_config is not search('(?im)^ *(ClusterName|SlurmctldHost|SlurmUser|SlurmctldParameters|MusterKeyDir) *=') }}"
      remedy: muster_config has a key that the role writes; use the variable for it in defaults/main.yml.
    - holds: "{{ groups.muster_nodes | default([]) | map('extract', hostvars) | map(attribute='muster_node', default='') is all }}"
      remedy: Set muster_node in the inventory for every host of muster_nodes, for example to CPUs=32 RealMemory=250000.
    - holds: "{{ muster_config_files | reject('match', '[A-Za-z0-9_][A-Za-z0-9_.+-]*$') | list | length == 0 }}"
      remedy: A name in muster_config_files has a directory or an unusual character; use letters, digits and _ . + -
    - holds: "{{ damaged_scripts | length == 0 }}"
      remedy: >-
        In muster_config_files, {{ damaged_scripts | join(', ') }} cannot run, because of CRLF line ends or a byte order mark;
        save it as plain Unix text.
    - holds: "{{ muster_node_files is subset(muster_config_files | list) }}"
      remedy: >-
        muster_node_files has {{ muster_node_files | difference(muster_config_files | list) | join(', ') }}; add it to muster_config_files.
    - holds: "{{ muster_file_modes is subset(muster_config_files | list) }}"
      remedy: >-
        muster_file_modes has {{ muster_file_modes | list | difference(muster_config_files | list) | join(', ') }};
        add it to muster_config_files.
    - holds: "{{ muster_file_modes.values() | map('string') | reject('match', '0[0-7]{3}$') | list | length == 0 }}"
      remedy: Write each mode in muster_file_modes with four digits and in quotes, as in "0600".
    - holds: "{{ muster_backup_dir is match('/') }}"
      remedy: muster_backup_dir is {{ muster_backup_dir }}; give an absolute path.
    - holds: "{{ (muster_web_tls_certificate | length > 0) == (muster_web_tls_key | length > 0) }}"
      remedy: Set both muster_web_tls_certificate and muster_web_tls_key, or neither.
  vars:
    controllers: "{{ groups.muster_controllers | default([]) }}"
    damage: '\ufeff#!|#!.*\r'
    damaged_scripts: "{{ muster_config_files | dict2items | selectattr('value', 'match', damage) | map(attribute='key') | list }}"
  loop_control:
    label: variables
  run_once: true

- name: Check that tokens cross no network in clear text
  ansible.builtin.assert:
    that: muster_web_tls_key | length > 0 or muster_web_options is search('--behind-tls-proxy|--tls-cert') or exposed | length == 0
    fail_msg: >-
      muster_web_listen has {{ exposed | join(' ') }}, which is not a loopback address. Set muster_web_tls_certificate and
      muster_web_tls_key, or add --behind-tls-proxy to muster_web_options if a proxy adds TLS.
    quiet: true
  vars:
    exposed: "{{ muster_web_listen.split() | reject('match', 'unix:|localhost:|127[.]|.::1]:') | list }}"
  when: muster__is_web
  any_errors_fatal: true

- name: Find the host's name and package manager
  ansible.builtin.setup:
    gather_subset: ["!all", "!min", platform, pkg_mgr]
  when: ansible_facts.hostname is not defined or ansible_facts.pkg_mgr is not defined

- name: Check the host's name
  ansible.builtin.assert:
    that: ansible_facts.hostname == muster__name
    fail_msg: The host calls itself {{ ansible_facts.hostname }}; name it so in the inventory, and give its address in ansible_host.
    quiet: true
  when: muster__is_controller or muster__is_node

# This asks all controllers, also those that --limit leaves out. With run_once, one that is down would end the run.
- name: Find the controllers that have the cluster's key, and their versions
  ansible.builtin.shell: |
    [ -e {{ muster_key_dir | quote }}/cluster.secret ] || exit 10
    if rpm --quiet -q muster-controller 2>/dev/null; then
      rpm -q --queryformat '%{VERSION}' muster-controller
    elif [ -e /usr/sbin/musterd ]; then
      dpkg-query -W -f '${Version}' muster-controller
    fi
  delegate_to: "{{ item }}"
  loop: "{{ groups.muster_controllers }}"
  register: muster__survey
  failed_when: muster__survey.rc not in [0, 10]
  changed_when: false
  check_mode: false
  ignore_unreachable: true
  when: inventory_hostname == ansible_play_hosts[0]

# The source is the controller from which the others get the keys. A reinstalled first controller must not be it.
- name: Choose the source of the keys, and the version
  ansible.builtin.set_fact:
    muster__started: "{{ now().timestamp() }}"
    muster__is_new: "{{ with_key | length == 0 }}"
    muster__source: "{{ (installed + with_key) | map(attribute='item') | first | default(groups.muster_controllers[0]) }}"
    muster__reachable_controllers: "{{ reachable | map(attribute='item') | list }}"
    muster__keyless_controllers: "{{ reachable | rejectattr('rc', 'eq', 0) | map(attribute='item') | list }}"
    muster__installed_controllers: "{{ installed | map(attribute='item') | list }}"
    muster__starting_controllers: "{{ with_key | map(attribute='item') | list or groups.muster_controllers[:1] }}"
    muster__version: "{{ muster_version or installed | map(attribute='stdout') | first | default('') }}"
    muster__conf_servers: "{{ lookup('ansible.builtin.template', 'conf-servers.j2').split() | join(',') }}"
  vars:
    reachable: "{{ muster__survey.results | selectattr('rc', 'defined') | list }}"
    with_key: "{{ reachable | selectattr('rc', 'eq', 0) | list }}"
    installed: "{{ with_key | selectattr('stdout') | list }}"
  run_once: true

- name: Refuse to start a second cluster beside one that cannot be reached
  ansible.builtin.assert:
    that: groups.muster_controllers | difference(ansible_play_hosts) | length == 0
    fail_msg: >-
      No reachable controller has a cluster key. A new cluster needs all controllers, but this run lacks
      {{ groups.muster_controllers | difference(ansible_play_hosts) | join(', ') }}.
    quiet: true
  when: muster__is_new
  run_once: true

# Each controller looks for itself, because it may have its own muster_backup_dir.
# A few nodes are enough to tell, and --limit may leave all of them out.
- name: Look for the remains of a cluster whose controllers have all been reinstalled
  ansible.builtin.shell: |
    backups={{ muster_backup_dir | quote }}
    # NFS with root_squash shows the backups only to their owner, whose account this host may not have yet.
    visible=$backups
    until [ -e "$visible" ]; do visible=$(dirname "$visible"); done
    {
      ls -d {{ muster_key_dir | quote }}/cluster.pub "$backups"/*/BACKUP
      setpriv $(stat -L -c '--reuid %u --regid %g' "$visible") --clear-groups sh -c 'ls -d "$0"/*/BACKUP' "$backups"
    } 2>/dev/null | { ! read -r file || echo {{ item | quote }}:"$file"; }
  delegate_to: "{{ item }}"
  loop: "{{ [inventory_hostname] | union(nodes if inventory_hostname == groups.muster_controllers[0] else []) }}"
  vars:
    nodes: "{{ (groups.muster_nodes | default([]))[:5] }}"
  register: muster__remains
  changed_when: false
  check_mode: false
  ignore_unreachable: true
  when: muster__is_new and muster__is_controller

- name: Refuse to replace that cluster with an empty one
  ansible.builtin.assert:
    that: remains | length == 0
    fail_msg: >-
      No controller has a cluster key, but these files belong to an earlier cluster: {{ remains | join(', ') }}.
      To get it back, run muster restore on the first controller, as backup-and-recovery.md describes.
      To start an empty cluster, move the backups away and remove {{ muster_key_dir }} on all hosts.
    quiet: true
  vars:
    results: "{{ groups.muster_controllers | map('extract', hostvars, ['muster__remains', 'results']) | flatten }}"
    remains: "{{ results | map(attribute='stdout', default='') | select | unique | list }}"
  when: muster__is_new
  run_once: true

- name: Compose the files
  ansible.builtin.set_fact:
    muster__files: "{{ muster_config_files | combine({'slurm.conf': lookup('ansible.builtin.template', 'slurm.conf.j2')}) }}"
  run_once: true

- name: Find the programs that other hosts run, and who may read each file
  ansible.builtin.set_fact:
    muster__modes: "{{ lookup('ansible.builtin.template', 'modes.j2') | from_yaml }}"
    muster__login_programs: "{{ lookup('ansible.builtin.template', 'programs.j2', template_vars=login).split() | unique }}"
    muster__node_programs: >-
      {{ (lookup('ansible.builtin.template', 'programs.j2', template_vars=node).split() + muster_node_files) | unique }}
  vars:
    login: {program_keys: "{{ muster__login_keys }}"}
    node: {program_keys: "{{ muster__login_keys + muster__node_keys }}"}
  run_once: true

- name: Check that --limit leaves out no host that the change needs
  ansible.builtin.include_tasks: limit.yml
  when: not muster__is_new and ansible_limit is defined

- name: Make the role's directory
  ansible.builtin.file:
    path: "{{ muster__state_dir }}"
    state: directory
    mode: "0755"
