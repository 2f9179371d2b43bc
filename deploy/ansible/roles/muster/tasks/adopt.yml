---
# A restarted agent needs a moment to report its release.
- name: Wait until the release can be adopted
  ansible.builtin.command: muster adopt --plan --json
  register: muster__adoption
  until: muster__adoption.rc == 0
  retries: 5
  delay: 2
  changed_when: false
  check_mode: false
  delegate_to: "{{ muster__source }}"
  run_once: true

- name: Adopt it
  when: plan.feature_version < plan.new_feature_version
  vars:
    plan: "{{ (muster__adoption.stdout | from_json).adoptions[0] }}"
  run_once: true
  block:
    - name: Show what changes
      ansible.builtin.debug:
        msg: "{{ plan.change | default([]) }}"

    - name: Raise the feature version
      ansible.builtin.command: muster adopt --apply
      changed_when: true
      delegate_to: "{{ muster__source }}"
