# Proves that the inventory's nodes are members of the intended cluster, in their roles. It changes nothing.
- name: Check the membership
  hosts: all
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Ask the cluster
      ansible.builtin.import_tasks: tasks/membership.yml

    - name: Stop unless the nodes are members as intended
      ansible.builtin.fail:
        msg: "{{ membership.stderr_lines + membership.stdout_lines + ['Then run the playbook again.'] }}"
      when: membership.rc | default(0) != 0
