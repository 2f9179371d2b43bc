---
# A join token gives the cluster's key and cannot be revoked. So it is made just before its use, lasts only as long as the wait
# for this controller, and no task that has it may be logged.
- name: Join one controller
  when:
    - inventory_hostname == muster__turn
    - muster__name not in (muster__list.stdout | from_json).controllers | map(attribute='name')
  block:
    - name: Get a join token for {{ muster__turn }}
      ansible.builtin.command: muster controller token --ttl {{ [[muster_wait_seconds | int, 60] | max, 86400] | min }}
      register: muster__token
      changed_when: false
      failed_when: false
      delegate_to: "{{ muster__source }}"
      no_log: true

    - name: Join {{ muster__turn }}
      ansible.builtin.command:
        cmd: muster controller join -
        stdin: "{{ muster__token.stdout }}"
      register: muster__join
      changed_when: true
      failed_when: false
      when: muster__token.rc == 0
      no_log: true

    - name: Report why it could not join
      ansible.builtin.fail:
        msg: "{{ muster__join.stderr | default(muster__token.stderr) }}"
      when: muster__join.rc | default(1) != 0
