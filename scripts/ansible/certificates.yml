# Installs the certificates and the revocation list that the authority has sent back. A part of deploy.yml and renew.yml.
- name: Check the inventory
  ansible.builtin.import_playbook: check.yml

- name: Inspect the nodes
  hosts: nodes
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Inspect the node
      ansible.builtin.import_tasks: tasks/inspect.yml

- name: Install the certificates
  hosts: nodes:backups:gateways:bridges:desks:loaders
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Read the certificates
      ansible.builtin.set_fact:
        authority: "{{ lookup('ansible.builtin.file', batch ~ '/ca.crt') }}"
        revoked: "{{ lookup('ansible.builtin.file', batch ~ '/ca.crl') if (batch ~ '/ca.crl') is file else '' }}"

    # A wrong certificate, or a list that revokes the voters, would take the quorum away. So all hosts check theirs first.
    - name: Check the certificates against the keys, and then install them
      ansible.builtin.include_tasks: tasks/certificates.yml
      loop: [check, install]
      loop_control: { loop_var: stage }

    - name: Put your own certificates beside their keys
      ansible.builtin.copy:
        src: "{{ batch }}/{{ item }}.crt"
        dest: "{{ user_keys }}/"
        mode: "0644"
      loop: "{{ users | map('replace', '/', '-') + ['ca'] }}"
      delegate_to: localhost
      become: false
      when: users != [] and inventory_hostname == operator_host
