# Names the mistakes in the inventory, and connects to no host. Every other playbook begins with this.
- name: Check the inventory
  hosts: localhost:all
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Check groups, values, files and settings
      ansible.builtin.command:
        argv:
          - "{{ ansible_playbook_python }}"
          - "{{ playbook_dir }}/check_inventory.py"
          # A key on the wrong host holds up no upgrade, renewal or restore, because it is there already.
          - "{{ 'deployed' if is_deployed | default(false) else 'new' }}"
        stdin: "{{ lookup('ansible.builtin.template', 'inventory.json.j2') }}"
      delegate_to: localhost
      when: inventory_hostname == ansible_play_hosts_all[0]
      check_mode: false
      changed_when: false
