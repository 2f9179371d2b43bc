---
- name: Fetch the identity provider's keys
  ansible.builtin.systemd:
    name: muster-jwks.service
    state: started
  changed_when: false

- name: Enable the timer that fetches them
  ansible.builtin.systemd:
    name: muster-jwks.timer
    state: started
    enabled: true
