# Gives the gateways new settings while there is no cluster, as before a restore.
- name: Check the inventory
  ansible.builtin.import_playbook: check.yml

- name: Restart the gateways, one at a time
  hosts: gateways
  gather_facts: false
  become: true
  any_errors_fatal: true
  serial: 1
  vars:
    program: "{{ programs.gateways | combine({'health': 'livez'}) }}"
  tasks:
    - name: Write the settings
      ansible.builtin.import_tasks: tasks/settings.yml

    - name: Start the gateway
      ansible.builtin.import_tasks: tasks/start.yml
