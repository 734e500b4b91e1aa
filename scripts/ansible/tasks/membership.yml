# Runs `gongji cluster check` once. Its output has the commands that are missing.
- name: Compare the members with the inventory
  ansible.builtin.command: "{{ as_operator }} cluster check --addr {{ (join_addresses or node_addresses) | join(',') }} {{ member_flags }}"
  delegate_to: "{{ operator_host }}"
  register: membership
  # A node may be starting, or an election under way.
  until: membership.rc != 5
  retries: 10
  delay: 2
  check_mode: false
  changed_when: false
  failed_when: false
  when: inventory_hostname == ansible_play_hosts_all[0]
