# The inventory of a province. Copy it into a folder of your own, from which its paths count. docs/operator/deploy.md is the manual.
# Lines with # show defaults or examples. Only `nodes` is required. One host may be in several groups, but none with a node or with
# backups gets the pseudonymisation key.
all:
  vars:
    gongji_province: 32
    # A deb or an RPM package. A host can have its own.
    gongji_package: gongji_0.8.0_amd64.deb
    # Nodes of the national cluster, as its operator names them to you.
    gongji_join: ["10.0.11.1:7701"]
    gongji_found: false
    # Certificates for your own commands. Their keys stay in the folder `keys` beside this file.
    gongji_users: [operator/32, staff/32/li.na]
    # Ansible connects to `ansible_host`. Set `gongji_address` for a host that the programs reach at another address.
    ansible_user: root

nodes:
  hosts:
    host1: { ansible_host: 10.0.32.1, gongji_node: 32000001 }
  # vars:
  #   gongji_voter: true # or false. Without it, either role passes
  #   gongji_node_settings: |
  #     [state]
  #     memory = "8GiB"

# For your own backups of the whole ledger, add the group `backups` of inventory.national.yml.

# Settings are those of /etc/gongji/NAME.example.toml, less what the playbooks know: province, office, folders, nodes, listen
# and [monitor]. Files are copied below /etc/gongji/NAME/. Make the keys for your own TLS on their hosts.
gateways:
  hosts: { host2: { ansible_host: 10.0.32.2 }, host3: { ansible_host: 10.0.32.3 } }
  vars:
    gongji_gateway_files:
      secrets/person.key: person.key
      secrets/H32050000001: H32050000001.secret
      tls/platform-ca.crt: platform-ca.crt
    gongji_gateway_settings: |
      # Behind a proxy that has the TLS, replace these two lines by: plain = true
      tls_cert_file = "/etc/gongji/gateway/tls/server.crt"
      tls_key_file = "/etc/gongji/gateway/tls/server.key"
      upstream = "https://10.0.32.9:8443"
      upstream_ca_file = "/etc/gongji/gateway/tls/platform-ca.crt"
      person_key_file = "/etc/gongji/gateway/secrets/person.key"
      [institution.H32050000001]
      signature = "tif"
      secret_file = "/etc/gongji/gateway/secrets/H32050000001"

bridges:
  hosts: { host2: {} }
  vars:
    gongji_bridge_files:
      tls/book-ca.crt: book-ca.crt
    gongji_bridge_settings: |
      [book]
      url = "https://10.0.32.9:8443/gongji"
      ca_file = "/etc/gongji/bridge/tls/book-ca.crt"
      cert_file = "/etc/gongji/bridge/tls/client.crt"
      key_file = "/etc/gongji/bridge/tls/client.key"

desks:
  hosts: { host2: {} }
  vars:
    gongji_desk_files:
      secrets/person.key: person.key
      tls/staff-ca.crt: staff-ca.crt
    gongji_desk_settings: |
      tls_cert_file = "/etc/gongji/desk/tls/server.crt"
      tls_key_file = "/etc/gongji/desk/tls/server.key"
      person_key_file = "/etc/gongji/desk/secrets/person.key"
      [certificates]
      ca_file = "/etc/gongji/desk/tls/staff-ca.crt"
      [staff."li.na"]
      name = "李娜"
      office = "320500"
      role = "counter"
      # Each clerk needs an approver, as for gifts above 5000.00.
      [staff."zhao.lei"]
      name = "赵磊"
      office = "32"
      role = "approver"

# One host, which loads the exports that are put into /var/lib/gongji-load. docs/province/load.md says how to deliver them.
loaders:
  hosts: { host2: {} }
  vars:
    gongji_load_key: person.key
    # gongji_load_flags: --known-only --keep 35

# Hosts with Prometheus. They get /etc/prometheus/gongji/prometheus.yml, with the alerts.
monitors:
  hosts: { host2: {} }
