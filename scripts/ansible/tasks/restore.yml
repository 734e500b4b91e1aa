# Restores the backups into a node's data directory. They travel through this machine, unless `from` names a folder on the node.
- name: Ask whether the cluster still runs
  ansible.builtin.command: "{{ as_operator }} query policy --addr {{ ledger_addresses | join(',') }}"
  delegate_to: "{{ operator_host }}"
  register: answer
  changed_when: false
  failed_when: false

- name: Refuse to restore a cluster that runs
  ansible.builtin.assert:
    that: answer.rc != 0
    fail_msg: The cluster still answers. Replace this node, or have all nodes stopped first.
    quiet: true

- name: Copy the backups, and restore them
  vars:
    packed: /var/tmp/gongji-backups.tar
    unpacked: /var/lib/gongji/backups
  block:
    - name: Copy the backups
      when: from is undefined
      block:
        - name: Pack them
          ansible.builtin.shell: |
            set -eu
            rm -f {{ packed }}
            (umask 077; set -C; tar --create --exclude 'gongji-*' --directory {{ backup_folder }} . >{{ packed }})
            chown "${SUDO_USER:-root}" {{ packed }}
          args: { chdir: / }
          delegate_to: "{{ operator_host }}"
          changed_when: true

        # With `become`, the file would have to fit into memory.
        - name: Fetch them
          ansible.builtin.fetch:
            src: "{{ packed }}"
            dest: "{{ inventory_dir }}/restore/"
            flat: true
          delegate_to: "{{ operator_host }}"
          become: false

        - name: Make an empty folder for them
          ansible.builtin.shell: rm -rf {{ unpacked }} && install -d -o gongji -m 700 {{ unpacked }}
          changed_when: true

        - name: Unpack them
          ansible.builtin.unarchive:
            src: "{{ inventory_dir }}/restore/{{ packed | basename }}"
            dest: "{{ unpacked }}"
            owner: gongji

    - name: Restore them
      ansible.builtin.command: >-
        runuser -u gongji -- gongji restore --from {{ from | default(unpacked) }} --data-dir {{ data_dir }} --node {{ member }}
        {{ restore_flags | default('') }}
      register: restoring
      changed_when: true

    - name: Show what is lost, and the message for the provinces
      ansible.builtin.debug:
        var: restoring.stdout_lines
  always:
    - name: Delete the copies
      ansible.builtin.file:
        path: "{{ item.path }}"
        state: absent
      delegate_to: "{{ item.host }}"
      become: "{{ item.host != 'localhost' }}"
      loop:
        - { host: "{{ operator_host }}", path: "{{ packed }}" }
        - { host: localhost, path: "{{ inventory_dir }}/restore" }
        - { host: "{{ inventory_hostname }}", path: "{{ unpacked }}" }
