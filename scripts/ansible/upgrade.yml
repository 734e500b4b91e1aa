# Installs the inventory's package with the settings of gateways, bridge and desk, and restarts one service at a time. It stops
# at the first one that is not healthy.
- name: Check the inventory
  ansible.builtin.import_playbook: check.yml
  vars: { is_deployed: true }

- name: Upgrade the host of the backups, which test-restores what the nodes will write
  hosts: backups
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Install the package
      ansible.builtin.import_tasks: tasks/package.yml

- name: Upgrade the nodes, one at a time
  hosts: nodes
  gather_facts: false
  become: true
  any_errors_fatal: true
  serial: 1
  vars:
    program: "{{ programs.nodes }}"
  tasks:
    - name: Inspect the node
      ansible.builtin.import_tasks: tasks/inspect.yml

    - name: Install the package
      ansible.builtin.import_tasks: tasks/package.yml

    - name: Restart the node
      ansible.builtin.import_tasks: tasks/start.yml

- name: Upgrade the gateways, one at a time
  hosts: gateways
  gather_facts: false
  become: true
  any_errors_fatal: true
  serial: 1
  vars:
    program: "{{ programs.gateways }}"
  tasks:
    - name: Install the package
      ansible.builtin.import_tasks: tasks/package.yml

    - name: Write the settings
      ansible.builtin.import_tasks: tasks/settings.yml

    - name: Start the gateway
      ansible.builtin.import_tasks: tasks/start.yml

- name: Upgrade the bridges
  hosts: bridges
  gather_facts: false
  become: true
  any_errors_fatal: true
  serial: 1
  vars:
    program: "{{ programs.bridges }}"
  tasks:
    - name: Install the package
      ansible.builtin.import_tasks: tasks/package.yml

    - name: Write the settings
      ansible.builtin.import_tasks: tasks/settings.yml

    - name: Start the bridge
      ansible.builtin.import_tasks: tasks/start.yml

    - name: Schedule the comparison
      ansible.builtin.import_tasks: tasks/compare.yml

- name: Upgrade the desks, one at a time
  hosts: desks
  gather_facts: false
  become: true
  any_errors_fatal: true
  serial: 1
  vars:
    program: "{{ programs.desks }}"
  tasks:
    - name: Install the package
      ansible.builtin.import_tasks: tasks/package.yml

    - name: Write the settings
      ansible.builtin.import_tasks: tasks/settings.yml

    - name: Start the desk
      ansible.builtin.import_tasks: tasks/start.yml

# A host that is new in this group has no certificate yet, so only deploy.yml starts the timer. The package restarts it.
- name: Upgrade the daily job
  hosts: loaders
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Install the package
      ansible.builtin.import_tasks: tasks/package.yml

- name: Check the membership
  ansible.builtin.import_playbook: members.yml
