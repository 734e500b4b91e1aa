# Finds out which data a node has, and stops if the inventory contradicts them.
- name: Inspect the data of the node
  ansible.builtin.shell: |
    if systemctl --quiet is-active gongji; then echo runs; fi
    if grep -qsx 'node {{ gongji_node }}' {{ data_dir }}/VERSION; then echo has_directory; fi
    if grep -qs '^cluster [0-9a-f]' {{ data_dir }}/VERSION; then echo has_cluster; fi
    if grep -qs '^cluster [0-9a-f]' /var/lib/gongji/VERSION /var/lib/gongji/*/VERSION; then echo has_any_cluster; fi
    if [ -e /etc/gongji/deployed/node-{{ gongji_node }} ] || systemctl --quiet is-enabled gongji; then echo was_deployed; fi
  register: inspection
  check_mode: false
  changed_when: false

- name: Refuse to replace a node, or to begin it again without its data
  ansible.builtin.assert:
    that: "'has_directory' in inspection.stdout_lines or inspection.stdout_lines | intersect(['runs', 'was_deployed']) == []"
    fail_msg: >-
      {{ data_dir }} does not have the data of node {{ gongji_node }}. Correct gongji_node, or mount the disk.
      If the data are lost, disable the service, and give the node a new id.
    quiet: true
  when: not is_restoring | default(false)
