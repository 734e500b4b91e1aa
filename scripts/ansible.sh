#!/usr/bin/env bash
# Installs Ansible in target/ansible. With --lint, it also lints the playbooks, and tests the check of an inventory
# and the installation of a long revocation list.
set -eu
. "$(dirname "$0")/help.sh"
cd "$(dirname "$0")/.."
PATH=$PWD/target/ansible/bin:$PATH
export LC_ALL=C.UTF-8
{ [ -x target/ansible/bin/pip ] || python3 -m venv target/ansible; } &&
  pip install --quiet --disable-pip-version-check ansible-core==2.19.15 ansible-lint==27.1.0 || exit 77
[ "${1:-}" = --lint ] || exit 0

folder=$(mktemp -d)
trap 'rm -r "$folder"' EXIT
cp -R scripts/ansible/. "$folder"
cd "$folder"
ansible-lint --offline --strict --profile production --nocolor .

touch gongji_0.8.0_amd64.deb person.key H32050000001.secret {staff,platform,book}-ca.crt
check() { sed "$1" inventory.example.yml >inventory.yml && ansible-playbook -i inventory.yml check.yml >said 2>&1; }
{ check '' && ansible-playbook -i inventory.national.yml check.yml >said 2>&1; } || { cat said; exit 1; }
if check 's/10.0.32.2/10.0.32.1/; s/host3: {[^}]*}/host1: {}/; /gongji_join/d; s/gongji_province/gongji_provinse/; s/role = "counter"/role = counter/; s/^monitors/monitor/; s/: staff-ca/: staff/; /gongji_load_key/d'; then
  echo "a wrong inventory has passed"
  exit 1
fi
for mistake in 'several hosts have 10.0.32.1' 'either gongji_join' 'no variable gongji_provinse' 'is not TOML' 'the group monitor ' 'staff.crt, which' 'gongji_load_key must' \
  'host1: a host with a node'; do
  grep -q "$mistake" said || { cat said; echo "not named: $mistake"; exit 1; }
done

# The list is as long as the longest that nodes record. A script stands in for `gongji cert show`.
mkdir certs certificates
echo certificate >certificates/localhost-auditor.crt
head -c 1M /dev/zero | base64 >certificates/ca.crl
printf '#!/bin/sh\necho " auditor "\n' >gongji
chmod +x gongji
cat >long-list.yml <<END
- hosts: localhost
  gather_facts: false
  tasks: [import_tasks: tasks/certificates.yml]
END
PATH=$PWD:$PATH ansible-playbook long-list.yml >said 2>&1 --extra-vars "{stage: install, batch: $PWD/certificates, authority: authority,
  revoked: \"{{ lookup('file', batch ~ '/ca.crl') }}\", own_programs: [{certs: $PWD/certs, stem: auditor, holder: auditor}]}" || { cut -c -300 said; exit 1; }
cmp certificates/ca.crl certs/ca.crl
