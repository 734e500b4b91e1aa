# Founds or joins a cluster, and starts all services. Run it again after each change of the inventory.
- name: Install the certificates
  ansible.builtin.import_playbook: renew.yml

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
        that: not founds or (earlier.matched == 0 and all_nodes | selectattr('has_any_cluster') | list == [])
        fail_msg: There are data or backups of a cluster, so no other is founded. Restore it as docs/backup.md says, or set gongji_join.
        quiet: true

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

- name: Form the cluster, and back it up
  hosts: backups
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Found or join
      ansible.builtin.import_tasks: tasks/members.yml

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

    - name: Start the desk
      ansible.builtin.import_tasks: tasks/start.yml

- name: Configure Prometheus
  hosts: monitors
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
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
