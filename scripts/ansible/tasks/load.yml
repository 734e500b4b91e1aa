# Sets the daily job up, and leaves it to its timer.
- name: Make the folder of the pseudonymisation key
  ansible.builtin.file:
    path: /etc/gongji/load/secrets
    state: directory
    owner: gongji-load
    mode: "0700"

- name: Copy the pseudonymisation key
  ansible.builtin.copy:
    src: "{{ [inventory_dir, gongji_load_key] | path_join }}"
    dest: /etc/gongji/load/secrets/person.key
    owner: gongji-load
    mode: "0600"
  diff: false

- name: Write the settings of the daily job
  ansible.builtin.copy:
    content: |
      # Ansible writes this file from the inventory.
      GONGJI_ADDR={{ ledger_addresses | join(',') }}
      GONGJI_CERTS=/etc/gongji/load
      LOAD_FLAGS={{ gongji_load_flags | default('') }}
    dest: /etc/default/gongji-load
    mode: "0644"

- name: Start the timer of the daily job
  ansible.builtin.systemd:
    name: gongji-load.timer
    state: started
    enabled: true
