# What follows from the inventory.
ansible_pipelining: true

batch: "{{ inventory_dir }}/certificates"
address: "{{ gongji_address | default(ansible_host) | default(inventory_hostname) }}"
join_addresses: "{{ gongji_join | default([]) }}"
node_addresses: "{{ groups.nodes | map('extract', hostvars, 'address') | map('regex_replace', '$', ':7701') | list }}"
ledger_addresses: "{{ node_addresses + join_addresses }}"
member: "{{ gongji_node }}={{ address }}:7700,{{ address }}:7701"
# The national operator decides on the vote of a node that joins, unless the inventory says what it should be.
role: "{{ 'member' if join_addresses and gongji_voter is undefined else 'voter' if gongji_voter | default(true) else 'learner' }}"
member_flag: --{{ role }} {{ member }}
member_flags: "{{ groups.nodes | map('extract', hostvars, 'member_flag') | join(' ') }}"
data_dir: "/var/lib/gongji/{{ gongji_node | int % 1000000 }}"
backup_folder: "{{ gongji_backup_folder | default('/srv/backup') }}"
operator_host: "{{ (groups.backups | default([]) + groups.nodes) | first }}"
is_national: "{{ hostvars[operator_host].operator_name is not match('operator/[0-9]') }}"
users: "{{ gongji_users | default([]) }}"
user_keys: "{{ inventory_dir }}/keys"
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
    check: gongji gateway --check --certs /etc/gongji/gateway --config %s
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
  loaders:
    kind: load
    unit: gongji-load
    certs: /etc/gongji/load
    holder: "loader/{{ gongji_province }}"
    stem: "loader-{{ gongji_province }}"
own_groups: "{{ group_names + (['backups'] if inventory_hostname == operator_host else []) }}"
own_programs: "{{ programs | dict2items | selectattr('key', 'in', own_groups) | map(attribute='value') | list }}"
program_files: "{{ lookup('ansible.builtin.vars', 'gongji_' ~ program.kind ~ '_files', default={}) }}"

# What tasks/inspect.yml has found. A host that this run leaves out may have a cluster, or its backups.
findings: "{{ inspection.stdout_lines | default(['has_cluster']) }}"
all_findings: "{{ groups.nodes | map('extract', hostvars, 'findings') | flatten }}"
founds: "{{ join_addresses == [] and 'has_cluster' not in all_findings and hostvars[operator_host].earlier is defined }}"
