---
# The order is that of deploy/docs/upgrading.md. New settings come after the packages, because an old version may refuse them.
- name: Check the inventory and find the cluster
  ansible.builtin.import_tasks: survey.yml

- name: Add the repository
  ansible.builtin.import_tasks: repository.yml

- name: Check whether the controllers can be upgraded
  ansible.builtin.import_tasks: upgrade_check.yml
  when: inventory_hostname in muster__installed_controllers
  any_errors_fatal: true

- name: Prepare the web servers for an upgrade
  ansible.builtin.import_tasks: web_upgrade.yml
  when: muster__is_web and not muster__is_new

- name: Upgrade the controllers
  ansible.builtin.import_tasks: upgrade.yml
  when: inventory_hostname in muster__installed_controllers
  any_errors_fatal: true

- name: Install the packages
  ansible.builtin.package:
    name: "{{ muster__packages }}"
    use: "{{ muster_package_manager }}"
  when: inventory_hostname not in muster__installed_controllers

- name: Find the group that may read SlurmUser's programs
  ansible.builtin.command: id -g slurm
  register: muster__slurm_group
  changed_when: false
  failed_when: false
  check_mode: false

- name: Set up MUNGE
  ansible.builtin.import_tasks: munge.yml

- name: Write the configuration
  ansible.builtin.import_tasks: files.yml
  when: muster__is_controller
  any_errors_fatal: true

- name: Send the site's programs to the other hosts
  ansible.builtin.import_tasks: programs.yml
  when: not muster__is_controller

- name: Start the controllers and activate the configuration
  ansible.builtin.import_tasks: controllers.yml
  when: muster__is_controller
  any_errors_fatal: true

- name: Follow the identity provider's keys
  ansible.builtin.import_tasks: jwks.yml
  when: muster__is_controller and muster_jwks_timer | bool

- name: Remove old programs from the other hosts
  ansible.builtin.import_tasks: old_programs.yml
  when: not muster__is_controller

- name: Run the agent
  ansible.builtin.include_tasks: daemon.yml
  when: muster__is_node
  vars:
    muster__unit: muster-agent
    muster__options_file: slurmd
    muster__options: SLURMD_OPTIONS="{{ '' if muster__is_controller else '--conf-server ' ~ muster__conf_servers }}"
    muster__stamp: "{{ muster__start_settings }} {{ muster_node }}"

- name: Fetch the configuration on other hosts
  ansible.builtin.include_tasks: daemon.yml
  when: not muster__is_controller and not muster__is_node
  vars:
    muster__unit: sackd
    muster__options_file: sackd
    muster__options: SACKD_OPTIONS="--conf-server {{ muster__conf_servers }}"
    muster__stamp: "{{ muster__conf_servers }}"

- name: Wait until the other hosts reach the cluster
  ansible.builtin.command: sinfo --noheader --summarize
  register: muster__sinfo
  until: muster__sinfo.rc == 0
  retries: "{{ muster__retries }}"
  delay: 2
  changed_when: false
  when: not muster__is_controller and not muster__is_node

- name: Serve the web page
  ansible.builtin.import_tasks: web.yml
  when: muster__is_web

- name: Check the cluster
  ansible.builtin.import_tasks: check.yml
  when: not ansible_check_mode
