---
- name: Install the certificate and its key
  ansible.builtin.copy:
    src: "{{ item.value }}"
    dest: /etc/muster/web.{{ item.key }}
    mode: "0600"
  loop: "{{ {'cert': muster_web_tls_certificate, 'key': muster_web_tls_key} | dict2items }}"
  diff: false
  register: muster__tls
  when: muster_web_tls_key | length > 0

- name: Hand them to the service, which has no account of its own
  when: muster_web_tls_key | length > 0
  block:
    - name: Make the directory for the unit's settings
      ansible.builtin.file:
        path: /etc/systemd/system/muster-web.service.d
        state: directory
        mode: "0755"

    - name: Write the unit's credentials
      ansible.builtin.copy:
        content: |
          [Service]
          LoadCredential=cert:/etc/muster/web.cert
          LoadCredential=key:/etc/muster/web.key
        dest: /etc/systemd/system/muster-web.service.d/tls.conf
        mode: "0644"

- name: Run muster-web
  ansible.builtin.include_tasks: daemon.yml
  vars:
    muster__unit: muster-web
    muster__options_file: muster-web
    muster__options: "{{ muster__web_options }}"
    muster__stamp: "{{ muster__start_settings }} {{ muster__tls.results | map(attribute='checksum', default='') | join }}"
