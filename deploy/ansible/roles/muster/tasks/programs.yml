---
# A program must be on its hosts before a configuration that names it is active, or the first job would drain the node.
- name: Make the directory of the site's programs
  ansible.builtin.file:
    path: /etc/slurm
    state: directory
    mode: "0755"
  when: muster__programs | length > 0

- name: Install the site's programs
  ansible.builtin.copy:
    content: "{{ muster__files[item] }}"
    dest: /etc/slurm/{{ item }}
    mode: "{{ muster__modes[item] }}"
    group: "{{ muster__slurm_group.stdout or omit }}"
  loop: "{{ muster__programs }}"
