# The inventory of the national agency, which founds the cluster. inventory.example.yml explains more, and is for provinces.
all:
  vars:
    gongji_province: 11
    gongji_package: gongji_0.8.0_amd64.deb
    # Once provinces have voters, replace this by gongji_join with their addresses and your own.
    gongji_found: true
    gongji_operator: operator
    gongji_users: [operator, staff/national/wang.fang]
    ansible_user: root

nodes:
  hosts:
    host1: { ansible_host: 10.0.11.1, gongji_node: 11000001, gongji_voter: true }

# One host, which should be no node.
backups:
  hosts:
    host4: { ansible_host: 10.0.11.4 }
  # vars:
  #   gongji_backup_folder: /srv/backup
  #   gongji_backup_flags: --full-every 7 --keep 35
  #   gongji_backup_test_flags: --scratch /srv/scratch

monitors:
  hosts: { host4: {} }
