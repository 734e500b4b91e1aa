# Starts `program`, or restarts it if its binary or its settings have changed since this last did. It decides by the files, so
# the next run finishes an interrupted one.
- name: Compare with what runs as the {{ program.kind }}
  ansible.builtin.shell:
    cmd: |
      set -o pipefail
      cd /etc/gongji
      sum=$(cat /usr/bin/gongji {{ program.kind }}.toml /etc/default/{{ program.unit }} {{ own_files | join(' ') }} 2>/dev/null | cksum)
      echo "$sum"
      if ! systemctl --quiet is-active {{ program.unit }}; then echo stopped
      elif ! grep -qsx "$sum" deployed/{{ program.unit }}; then echo outdated
      else echo current; fi
    executable: /bin/bash
  vars:
    own_files: "{{ program_files | map('regex_replace', '^', program.kind ~ '/') | map('quote') }}"
  register: running
  check_mode: false
  changed_when: false

# A new version may refuse the settings with which the old one runs.
- name: Check the settings before the restart of the {{ program.kind }}
  ansible.builtin.command: "{{ program.check | default('') | replace('%s', '/etc/gongji/' ~ program.kind ~ '.toml') }}"
  environment: { GONGJI_ADDR: "{{ ledger_addresses | join(',') }}" }
  changed_when: false
  when: program.check is defined and 'outdated' in running.stdout_lines

- name: Wait until the cluster keeps its quorum without this node
  ansible.builtin.command: "{{ as_operator }} status --output json --addr {{ hostvars[inventory_hostname].address }}:7701"
  delegate_to: "{{ operator_host }}"
  vars:
    report: "{{ status.stdout | default('{}', true) | from_json }}"
    learners: "{{ report.nodes | default([]) | selectattr('role', 'eq', 'ROLE_LEARNER') | map(attribute='node') }}"
    is_spare: "{{ report.margin.spare | default(0) >= 1 or learners | select('eq', gongji_node | string) | length > 0 }}"
  register: status
  until: is_spare
  retries: 30
  delay: 1
  changed_when: false
  failed_when: not is_spare
  when: program.kind == 'node' and 'outdated' in running.stdout_lines and 'has_cluster' in inspection.stdout_lines

- name: Start the {{ program.kind }}
  ansible.builtin.systemd:
    name: "{{ program.unit }}"
    state: "{{ 'restarted' if 'outdated' in running.stdout_lines else 'started' }}"
    enabled: true

- name: Wait for the health check of the {{ program.kind }}
  ansible.builtin.uri:
    url: http://127.0.0.1:{{ program.monitor_port }}/{{ program.health }}
    use_proxy: false
  register: health
  until: health.status == 200
  retries: 60
  delay: 1
  when: program.health is defined

- name: Wait until the restarted node serves
  ansible.builtin.command: "{{ as_operator }} status --local --output json --addr {{ hostvars[inventory_hostname].address }}:7701"
  delegate_to: "{{ operator_host }}"
  register: status
  until: "'FITNESS_FIT' in status.stdout"
  retries: 300
  delay: 2
  changed_when: false
  failed_when: "'FITNESS_FIT' not in status.stdout"
  when: program.kind == 'node' and 'outdated' in running.stdout_lines and 'has_cluster' in inspection.stdout_lines

- name: Note what runs as the {{ program.kind }}
  ansible.builtin.shell: |
    mkdir -p /etc/gongji/deployed
    echo {{ running.stdout_lines[0] }} >/etc/gongji/deployed/{{ program.unit }}
    {{ 'touch /etc/gongji/deployed/node-' ~ gongji_node if program.kind == 'node' else '' }}
  changed_when: true
  when: "'current' not in running.stdout_lines"
