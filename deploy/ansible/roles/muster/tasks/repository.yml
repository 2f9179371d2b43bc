---
- name: Make the directory of rpm's keys
  ansible.builtin.file:
    path: /etc/pki/rpm-gpg
    state: directory
    mode: "0755"
  when: not muster__uses_apt

- name: Install the repository's key
  ansible.builtin.copy:
    src: "{{ muster_repository_key }}"
    dest: "{{ '/etc/apt/keyrings/' if muster__uses_apt else '/etc/pki/rpm-gpg/' }}muster.asc"
    mode: "0644"

- name: Add the apt repository
  ansible.builtin.copy:
    content: |
      deb [signed-by=/etc/apt/keyrings/muster.asc] {{ muster_repository_url }} ./
    dest: /etc/apt/sources.list.d/muster.list
    mode: "0644"
  when: muster__uses_apt

- name: Read apt's indexes
  ansible.builtin.command: apt-get update --quiet
  changed_when: false
  check_mode: false
  when: muster__uses_apt

- name: Add the dnf repository
  ansible.builtin.yum_repository:
    name: muster
    description: Muster
    baseurl: "{{ muster_repository_url }}"
    gpgcheck: true
    repo_gpgcheck: true
    gpgkey: file:///etc/pki/rpm-gpg/muster.asc
    metadata_expire: "0"
  when: not muster__uses_apt
