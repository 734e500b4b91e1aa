# For the national operator: founds the cluster, or adds the nodes that it lacks. It changes no member.
- name: Found the cluster
  ansible.builtin.command: "{{ as_operator }} cluster init --addr {{ first_voter }} {{ member_flags }}"
  vars:
    first_voter: "{{ member_flags | regex_findall('--voter [^,]+,([^ ]+)') | first }}"
  changed_when: true
  when: founds

- name: Ask the cluster
  ansible.builtin.import_tasks: membership.yml

- name: Add the new nodes
  ansible.builtin.command: "{{ as_operator }} {{ item.split(' ', 1)[1] }}"
  loop: "{{ membership.stdout_lines | default([]) | select('match', 'gongji cluster (add-learner|promote) ') }}"
  changed_when: true
  when: item is search('add-learner') or ('--wait ' ~ item.split()[3] ~ '=') in membership.stdout
