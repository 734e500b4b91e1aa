# Founds or joins a cluster, and starts all services. Run it again after each change of the inventory.
- name: Install the certificates
  ansible.builtin.import_playbook: certificates.yml

- name: Guard existing data
  hosts: backups
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Look for backups
      ansible.builtin.find:
        paths: "{{ backup_folder }}"
        patterns: "*.backup"
      register: earlier

    - name: Refuse to found a cluster where there was one
      ansible.builtin.assert:
        that: not founds or (earlier.matched == 0 and 'has_any_cluster' not in all_findings)
        fail_msg: There are data or backups of a cluster, so no other is founded. Restore it as docs/operator/restore.md says, or set gongji_join.
        quiet: true

    - name: Refuse to found a cluster where others may have one
      ansible.builtin.assert:
        that: not founds or gongji_found | default(others == [])
        fail_msg: >-
          The authority has certified the nodes {{ others | join(', ') }}, so there may be a cluster already. Set gongji_join.
          Only the national operator sets gongji_found.
        quiet: true
      vars:
        certified: "{{ lookup('ansible.builtin.file', batch ~ '/nodes.txt').split() if (batch ~ '/nodes.txt') is file else [] }}"
        others: "{{ certified | difference(groups.nodes | map('extract', hostvars, 'gongji_node') | map('string')) }}"

- name: Prepare the nodes
  hosts: nodes
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    program: "{{ programs.nodes }}"
  tasks:
    - name: Write the settings
      ansible.builtin.import_tasks: tasks/settings.yml

    - name: Create the data directory
      ansible.builtin.shell:
        cmd: |
          set -e
          systemd-run --unit gongji-new --collect --service-type notify --uid gongji --property UMask=0077 \
            /usr/bin/gongji start --config /etc/gongji/node.toml --new
          systemctl stop gongji-new
        creates: "{{ data_dir }}/VERSION"

    # Nodes that were all down wait for one another.
    - name: Start the stopped nodes together
      ansible.builtin.import_tasks: tasks/start.yml
      when: "'runs' not in inspection.stdout_lines"

- name: Restart the nodes that have new settings, one at a time
  hosts: nodes
  gather_facts: false
  become: true
  any_errors_fatal: true
  serial: 1
  vars:
    program: "{{ programs.nodes }}"
  tasks:
    - name: Restart the node
      ansible.builtin.import_tasks: tasks/start.yml
      when: "'runs' in inspection.stdout_lines"

- name: Form the cluster
  hosts: backups:nodes
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Found it, or add the new nodes
      ansible.builtin.import_tasks: tasks/members.yml
      when: is_national and inventory_hostname == ansible_play_hosts_all[0]
      delegate_to: "{{ operator_host }}"

- name: Check the membership
  ansible.builtin.import_playbook: members.yml

- name: Back the cluster up
  hosts: backups
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Start the backups
      ansible.builtin.import_tasks: tasks/backups.yml

- name: Deploy the gateways, one at a time
  hosts: gateways
  gather_facts: false
  become: true
  any_errors_fatal: true
  serial: 1
  vars:
    program: "{{ programs.gateways }}"
  tasks:
    - name: Write the settings
      ansible.builtin.import_tasks: tasks/settings.yml

    - name: Start the gateway
      ansible.builtin.import_tasks: tasks/start.yml

- name: Deploy the bridges
  hosts: bridges
  gather_facts: false
  become: true
  any_errors_fatal: true
  serial: 1
  vars:
    program: "{{ programs.bridges }}"
  tasks:
    - name: Write the settings
      ansible.builtin.import_tasks: tasks/settings.yml

    - name: Start the bridge
      ansible.builtin.import_tasks: tasks/start.yml

    - name: Schedule the comparison
      ansible.builtin.import_tasks: tasks/compare.yml

- name: Deploy the desks, one at a time
  hosts: desks
  gather_facts: false
  become: true
  any_errors_fatal: true
  serial: 1
  vars:
    program: "{{ programs.desks }}"
  tasks:
    - name: Write the settings
      ansible.builtin.import_tasks: tasks/settings.yml

    - name: Create the store of a new desk
      ansible.builtin.command:
        cmd: runuser -u gongji-desk -- {{ program.check | replace('%s', '/etc/gongji/desk.toml') }} --new
        creates: /etc/gongji/deployed/gongji-desk
      environment: { GONGJI_ADDR: "{{ ledger_addresses | join(',') }}" }

    - name: Start the desk
      ansible.builtin.import_tasks: tasks/start.yml

- name: Deploy the daily job
  hosts: loaders
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Start the daily job
      ansible.builtin.import_tasks: tasks/load.yml

- name: Configure Prometheus
  hosts: monitors
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Make the folder
      ansible.builtin.file:
        path: /etc/prometheus/gongji
        state: directory
        mode: "0755"

    - name: Copy the alerts and the authority
      ansible.builtin.copy:
        src: "{{ item }}"
        dest: /etc/prometheus/gongji/
        mode: "0644"
      loop: "{{ query('ansible.builtin.fileglob', playbook_dir ~ '/../../docs/monitoring/*alerts.yml') + [batch ~ '/ca.crt'] }}"

    - name: Write the scrape configuration
      ansible.builtin.template:
        src: prometheus.yml.j2
        dest: /etc/prometheus/gongji/prometheus.yml
        mode: "0644"
