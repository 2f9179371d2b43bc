---
- name: Upgrade the controllers whose packages change
  when:
    - not ansible_check_mode
    - muster__installed_controllers | intersect(ansible_play_hosts) | map('extract', hostvars, 'muster__package_plan')
      | selectattr('changed') | list | length > 0
  block:
    # Every installed controller asks. With run_once, a reinstalled first controller would skip the check for all.
    - name: Read the active configuration
      ansible.builtin.command: scontrol show config
      register: muster__active_config
      changed_when: false
      when: "'hold_feature_version' in muster_slurmctld_parameters | join(',') | lower"

    # The configuration is written after the packages, and by then the feature version would have risen.
    - name: Check that the hold is already active
      ansible.builtin.assert:
        that: "'hold_feature_version' in muster__active_config.stdout | lower"
        fail_msg: hold_feature_version is not active yet; run the role with it once before you raise muster_version.
        quiet: true
      when: muster__active_config is not skipped

    - name: Prepare the place for the backups
      ansible.builtin.import_tasks: backup_dir.yml
      when: muster_backup_timer | bool or inventory_hostname == muster__source

    - name: Take a backup
      ansible.builtin.shell: |
        backup={{ (muster_backup_dir ~ '/before-' ~ muster__version) | quote }}
        {{ muster__as_slurm }} test -e "$backup/BACKUP" || muster backup "$backup"
      register: muster__backup
      changed_when: muster__backup.stdout != ''
      when: inventory_hostname == muster__source

    - name: Install the packages on one controller at a time
      ansible.builtin.include_tasks: in_turn.yml
      vars:
        muster__action: upgrade
        muster__due: "{{ muster__package_plan is changed }}"
