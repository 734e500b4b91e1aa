# Installs new certificates and the revocation list. The programs take them without a restart.
- name: Install the certificates
  ansible.builtin.import_playbook: certificates.yml
  vars: { is_deployed: true }

- name: Check the membership
  ansible.builtin.import_playbook: members.yml
