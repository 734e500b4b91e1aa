# On the operator's host: founds the cluster, or adds the nodes that it lacks. It never demotes or removes one.
- name: Found the cluster
  ansible.builtin.command: >-
    {{ as_operator }} cluster init --addr {{ (all_nodes | selectattr('is_voter') | first).address }}:7701
    {% for node in all_nodes %} --{{ 'voter' if node.is_voter else 'learner' }} {{ node.member }}{% endfor %}
  changed_when: true
  when: founds

- name: Add the new nodes
  ansible.builtin.shell: |
    set -eu
    export GONGJI_ADDR={{ member_addresses | join(',') }}
    {{ as_operator }} cluster add-learner --wait {{ item.member }}
    {{ as_operator ~ ' cluster promote ' ~ item.id if item.is_voter else '' }}
  vars:
    member_addresses: "{{ all_nodes | selectattr('has_cluster') | map(attribute='address') | map('regex_replace', '$', ':7701') + join_addresses }}"
  loop: "{{ new_nodes }}"
  changed_when: true
  when: not founds and operator_name is not match('operator/[0-9]')

- name: Stop until the national operator has added them
  ansible.builtin.fail:
    msg: "Ask for this command, and then run the playbook again: gongji cluster add-learner --wait {{ item.member }}"
  loop: "{{ new_nodes }}"
  when: not founds and operator_name is match('operator/[0-9]')
