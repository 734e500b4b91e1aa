# Runs the backup service once, so that a mistake shows at once, and then leaves it to its timer.
- name: Make the folder of the backups
  ansible.builtin.file:
    path: "{{ backup_folder }}"
    state: directory
    owner: gongji-backup
    mode: "0700"

- name: Write the settings of the backups
  ansible.builtin.copy:
    content: |
      # Ansible writes this file from the inventory.
      GONGJI_ADDR={{ ledger_addresses | join(',') }}
      GONGJI_CERTS=/etc/gongji/backup
      BACKUP_FOLDER={{ backup_folder }}
      BACKUP_FLAGS={{ gongji_backup_flags | default('') }}
      TEST_FLAGS={{ gongji_backup_test_flags | default('') }}
    dest: /etc/default/gongji-backup
    mode: "0644"

- name: Start the timer
  ansible.builtin.systemd:
    name: gongji-backup.timer
    state: started
    enabled: true

- name: Wait for a verified backup
  ansible.builtin.systemd:
    name: gongji-backup.service
    state: started
  changed_when: false
