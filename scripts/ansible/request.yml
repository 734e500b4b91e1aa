# Installs the package on new hosts, makes their keys, and collects all signing requests in one folder.
- name: Check the inventory
  ansible.builtin.import_playbook: check.yml

- name: Request the certificates
  hosts: nodes:backups:gateways:bridges:desks:loaders
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Look for the program
      ansible.builtin.stat:
        path: /usr/bin/gongji
        get_checksum: false
      register: installed

    - name: Install the package on a new host
      ansible.builtin.import_tasks: tasks/package.yml
      when: not installed.stat.exists

    - name: Make the keys
      ansible.builtin.command:
        cmd: runuser -u {{ item.unit }} -- gongji cert request {{ item.holder }} --out {{ item.certs }}
        creates: "{{ item.certs }}/{{ item.stem }}.key"
      loop: "{{ own_programs }}"
      loop_control: { label: "{{ item.holder }}" }

    - name: Fetch the requests
      ansible.builtin.fetch:
        src: "{{ item.certs }}/{{ item.stem }}.csr"
        dest: "{{ batch }}/{{ inventory_hostname }}-{{ item.holder | replace('/', '-') }}.csr"
        flat: true
      loop: "{{ own_programs }}"
      loop_control: { label: "{{ item.holder }}" }

- name: List the requests
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Work on this machine
      delegate_to: localhost
      when: inventory_hostname == ansible_play_hosts_all[0] and not ansible_check_mode
      block:
        - name: Make your own keys
          ansible.builtin.command:
            argv: [gongji, cert, request, "{{ item }}", --out, "{{ user_keys }}"]
            creates: "{{ user_keys }}/{{ item | replace('/', '-') }}.key"
          loop: "{{ users }}"

        - name: Add their requests
          ansible.builtin.copy:
            src: "{{ user_keys }}/{{ item | replace('/', '-') }}.csr"
            dest: "{{ batch }}/"
            mode: "0644"
          loop: "{{ users }}"

        - name: Write the list for the authority
          ansible.builtin.template:
            src: requests.txt.j2
            dest: "{{ batch }}/requests.txt"
            mode: "0644"

        - name: Show the fingerprint
          ansible.builtin.debug:
            msg: >-
              Send {{ batch }} to the authority, and tell it this fingerprint by telephone:
              {{ (lookup('ansible.builtin.file', batch ~ '/requests.txt', rstrip=false) | hash('sha256'))[:32] }}
