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
    mode: "{{ '0755' if muster__files[item].startswith('#!') else '0644' }}"
  loop: "{{ muster__programs }}"
