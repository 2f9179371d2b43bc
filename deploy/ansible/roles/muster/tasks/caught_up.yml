---
- name: Wait until there is a leader and no voter is down
  ansible.builtin.command: muster controller list --json
  register: muster__before
  until:
    - muster__before.rc == 0
    - "'leader' in (muster__before.stdout | from_json).controllers | map(attribute='role')"
    - (muster__before.stdout | from_json).controllers | selectattr('voter') | rejectattr('role', 'in', ['leader', 'follower'])
      | list | length == 0
  retries: "{{ muster__retries }}"
  delay: 2
  changed_when: false

- name: Wait until all voters have what the leader had then
  ansible.builtin.command: muster controller list --json
  register: muster__after
  until:
    - muster__after.rc == 0
    - (muster__after.stdout | from_json).controllers | selectattr('voter') | map(attribute='pos', default=0) | min
      >= (muster__before.stdout | from_json).controllers | map(attribute='pos', default=0) | max
  retries: "{{ muster__retries }}"
  delay: 2
  changed_when: false
