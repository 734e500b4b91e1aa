# Restores the cluster from its backups, if the inventory is the national one. Then lets all nodes join the restored cluster.
# It can be repeated. A province whose gongji_join does not begin with a restored node names one: -e restored=10.0.11.1:7701
- name: Install the certificates
  ansible.builtin.import_playbook: certificates.yml
  vars: { is_deployed: true, is_restoring: true }

- name: Write the settings of the nodes
  hosts: nodes
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    program: "{{ programs.nodes }}"
  tasks:
    - name: Write the settings
      ansible.builtin.import_tasks: tasks/settings.yml

- name: Restore the first node
  hosts: nodes[0]
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    program: "{{ programs.nodes }}"
  tasks:
    - name: Restore the backups, unless the node has data
      ansible.builtin.import_tasks: tasks/restore.yml
      when: is_national and restored is undefined and 'has_cluster' not in inspection.stdout_lines

    - name: Start the node
      ansible.builtin.import_tasks: tasks/start.yml
      when: is_national and restored is undefined and 'runs' not in inspection.stdout_lines

- name: Let the nodes join the restored cluster
  hosts: nodes
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    founder: "{{ restored | default((node_addresses if is_national else join_addresses) | first) }}"
  tasks:
    - name: Ask for the restored cluster
      ansible.builtin.command: "{{ as_operator }} status --local --output json --addr {{ founder }}"
      delegate_to: "{{ operator_host }}"
      register: status
      until: "'FITNESS_FIT' in status.stdout"
      retries: 30
      delay: 2
      changed_when: false
      failed_when: "'FITNESS_FIT' not in status.stdout"

    # A ledger has the id of its first cluster.
    - name: Refuse a cluster that no restore has made
      ansible.builtin.assert:
        that: (status.stdout | from_json).cluster != (status.stdout | from_json).ledger
        fail_msg: >-
          No restore has made the cluster at {{ founder }}. The national operator has all nodes stopped, moves the data directory
          of her first node aside, and runs this playbook.
        quiet: true

    # A node that stays as it is starts again.
    - name: Give the node a directory in that cluster
      ansible.builtin.shell: |
        set -eu
        if grep -qsx 'cluster {{ (status.stdout | from_json).cluster }}' {{ data_dir }}/VERSION; then exit 0; fi
        systemctl stop gongji
        runuser -u gongji -- gongji rejoin --config /etc/gongji/node.toml --addr {{ founder }} ||
          { {{ 'systemctl start gongji;' if 'runs' in inspection.stdout_lines else '' }} exit 1; }
      register: rejoined
      changed_when: rejoined.stdout != ""

- name: Start all services
  ansible.builtin.import_playbook: deploy.yml
  vars: { is_deployed: true }
