# What follows from the inventory.
ansible_pipelining: true
ansible_python_interpreter: auto_silent

batch: "{{ inventory_dir }}/certificates"
address: "{{ gongji_address | default(ansible_host) | default(inventory_hostname) }}"
join_addresses: "{{ gongji_join | default([]) }}"
node_addresses: "{{ groups.nodes | map('extract', hostvars, 'address') | map('regex_replace', '$', ':7701') | list }}"
ledger_addresses: "{{ node_addresses + join_addresses }}"
member: "{{ gongji_node }}={{ address }}:7700,{{ address }}:7701"
is_voter: "{{ gongji_voter | default(join_addresses == []) | bool }}"
data_dir: "/var/lib/gongji/{{ gongji_node | int % 1000000 }}"
backup_folder: "{{ gongji_backup_folder | default('/srv/backup') }}"
operator_host: "{{ groups.backups[0] }}"
operator_name: "{{ gongji_operator | default('operator/' ~ gongji_province if join_addresses else 'operator') }}"
as_operator: env GONGJI_CERTS=/etc/gongji/backup GONGJI_LANG=en gongji

# The programs, by their groups. `unit` is also the user, and `stem` names the files of the certificate.
programs:
  nodes:
    kind: node
    unit: gongji
    certs: /etc/gongji/certs
    holder: "node/{{ gongji_node | default('') }}"
    stem: node
    check: gongji config check %s
  backups:
    kind: backup
    unit: gongji-backup
    certs: /etc/gongji/backup
    holder: "{{ operator_name }}"
    stem: "{{ operator_name | replace('/', '-') }}"
  gateways:
    kind: gateway
    unit: gongji-gateway
    certs: /etc/gongji/gateway
    holder: "gateway/{{ gongji_province }}"
    stem: "gateway-{{ gongji_province }}"
    check: gongji gateway --check --config %s
    monitor_port: 7706
    health: readyz
  bridges:
    kind: bridge
    unit: gongji-bridge
    certs: /etc/gongji/bridge/certs
    holder: "bridge/{{ gongji_province }}"
    stem: "bridge-{{ gongji_province }}"
    monitor_port: 7705
    # It is ready only after the province's changeover.
    health: livez
  desks:
    kind: desk
    unit: gongji-desk
    certs: /etc/gongji/desk
    holder: "desk/{{ gongji_province }}"
    stem: "desk-{{ gongji_province }}"
    check: gongji desk --check --certs /etc/gongji/desk --config %s
    monitor_port: 7708
    health: readyz
own_programs: "{{ programs | dict2items | selectattr('key', 'in', group_names) | map(attribute='value') | list }}"
program_files: "{{ lookup('ansible.builtin.vars', 'gongji_' ~ program.kind ~ '_files', default={}) }}"

# These need tasks/inspect.yml on all nodes.
node_facts:
  id: "{{ gongji_node }}"
  address: "{{ address }}"
  member: "{{ member }}"
  is_voter: "{{ is_voter }}"
  has_cluster: "{{ 'has_cluster' in inspection.stdout_lines }}"
  has_any_cluster: "{{ 'has_any_cluster' in inspection.stdout_lines }}"
all_nodes: "{{ groups.nodes | map('extract', hostvars, 'node_facts') | list }}"
new_nodes: "{{ all_nodes | rejectattr('has_cluster') | list }}"
founds: "{{ join_addresses == [] and new_nodes == all_nodes }}"
