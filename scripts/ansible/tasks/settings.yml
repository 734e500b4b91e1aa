# Writes the settings of `program`, and the files that they name.
- name: Make the folders for the files of the {{ program.kind }}
  ansible.builtin.file:
    path: /etc/gongji/{{ program.kind }}/{{ item }}
    state: directory
    owner: "{{ program.unit }}"
    recurse: true
  loop: "{{ program_files | map('dirname') | select | unique }}"

- name: Copy the files of the {{ program.kind }}
  ansible.builtin.copy:
    src: "{{ [inventory_dir, item.value] | path_join }}"
    dest: /etc/gongji/{{ program.kind }}/{{ item.key }}
    owner: "{{ program.unit }}"
    mode: "0600"
  loop: "{{ program_files | dict2items }}"
  diff: false

- name: Write the settings of the {{ program.kind }}
  ansible.builtin.template:
    src: settings.toml.j2
    dest: /etc/gongji/{{ program.kind }}.toml
    group: "{{ program.unit }}"
    mode: "0640"
    validate: "{{ program.check | default(omit) }}"
  environment: { GONGJI_ADDR: "{{ ledger_addresses | join(',') }}" }

- name: Name the nodes for the {{ program.kind }}
  ansible.builtin.lineinfile:
    path: /etc/default/{{ program.unit }}
    regexp: ^GONGJI_ADDR=
    line: GONGJI_ADDR={{ ledger_addresses | join(',') }}
  when: program.kind in ['gateway', 'desk']
