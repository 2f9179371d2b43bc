---
# A join token gives the cluster's key to one host. So it is made just before its use, lasts only as long as the wait
# for this controller, and no task that has it may be logged.
- name: Join one controller
  when:
    - inventory_hostname == muster__turn
    - member | length == 0 or is_reinstalled | bool
  vars:
    member: "{{ (muster__list.stdout | from_json).controllers | selectattr('name', 'eq', muster__name) | list }}"
    # A member without the cluster's key has lost its disk. One that answers is never removed.
    is_reinstalled: "{{ inventory_hostname in muster__keyless_controllers and member | map(attribute='role') | list == ['down'] }}"
  block:
    - name: Remove the member that was lost with the disk of {{ muster__turn }}
      ansible.builtin.command: muster controller remove {{ muster__name }}
      changed_when: true
      delegate_to: "{{ muster__source }}"
      when: is_reinstalled | bool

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
