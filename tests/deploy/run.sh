#!/usr/bin/env bash
# Deploys the example inventory with the commands of the manual, in containers with systemd: run.sh [restore|upgrade]
#   restore    from empty hosts to a payment and a backup. Then all nodes are destroyed, and restored
#   upgrade    from 0.4.0 to this version, with new certificates, while a hospital pays
# Needs root, and Debian's debootstrap, systemd-container and openssh-client. Without them, the exit code is 77.
# GONGJI_TEST_BIN names a program that is built already. GONGJI_TEST_OLD names that of 0.4.0, unless scripts/upgrade.sh has built it.
set -euo pipefail
cd "$(dirname "$0")/../.."
source=$PWD scenario=${1:-restore} release=6cad4b8e
image=$source/target/deploy/debian packages=$source/target/deploy

if [ "${2:-}" != --inside ]; then
  if [ "$(id -u)" != 0 ] || ! type debootstrap systemd-nspawn ssh >/dev/null 2>&1; then
    echo "needs root, debootstrap, systemd-container and openssh-client"
    exit 77
  fi
  scripts/ansible.sh
  export DPKG_DEB_COMPRESSOR_LEVEL=0
  mkdir -p "$packages"
  if [ ! -d "$image" ]; then
    debootstrap --variant=minbase --include=systemd-sysv,dbus,sudo,iproute2,openssh-server,python3 bookworm "$image.new" >/dev/null
    mv "$image.new" "$image"
  fi
  scripts/package.sh 0.6.0 ${GONGJI_TEST_BIN:+--program "$GONGJI_TEST_BIN"}
  cp target/package/gongji_0.6.0_"$(dpkg --print-architecture)".deb "$packages/new.deb"
  if [ "$scenario" = upgrade ] && [ ! -e "$packages/old.deb" ]; then
    rm -rf "$packages/old"
    git clone --quiet --shared --no-checkout . "$packages/old"
    git -C "$packages/old" checkout --quiet $release
    "$packages/old/scripts/package.sh" --program "${GONGJI_TEST_OLD:-$source/target/upgrade/$release/gongji}"
    mv "$packages"/old/target/package/*.deb "$packages/old.deb"
  fi
  # Nothing leads out of this network.
  exec unshare --net tests/deploy/run.sh "$scenario" --inside
fi

step() { echo "== $SECONDS s: $*"; }
fail() { echo "FAILED: $*" >&2; exit 1; }
wait_for() { # command...: waits until it succeeds, for two minutes at most
  local end=$((SECONDS + 120))
  until "$@"; do
    [ "$SECONDS" -lt "$end" ] || fail "waited in vain for: $*"
    sleep 0.2
  done
}
in_manual() { grep --no-filename --max-count=1 -- "^$1" "$source/docs/${2:-deploy}.md" || fail "the manual has no command: $1"; }
follow() { # beginning: runs the command of the manual that begins so
  local command
  command=$(in_manual "$1")
  echo "\$ $command"
  eval "$command" >said 2>&1
}
play() { follow "ansible-playbook .*/$1.yml" || fail "$(tail -n 40 said)"; }
refused() { # playbook, reason
  ! follow "ansible-playbook .*/$1.yml" || fail "$1.yml has not refused: $2"
  grep -q "$2" said || fail "$(tail -n 40 said)"
}
operator() { on 4 env GONGJI_CERTS=/etc/gongji/backup GONGJI_ADDR="$GONGJI_ADDR" gongji "$@"; }
id_of() { echo "$1" | gongji person ids --person-key person.key; }
has_quota() { gongji query relation "$relation" -o json | grep -q "\"unused\":\"$(printf %d.%02d $(($1 / 100)) $(($1 % 100)))\""; }
has_spent() { [ "$(curl --silent --noproxy '*' http://10.0.32.9:8080/spent)" = "$1" ]; }
pay() { "$source/tests/deploy/parties.py" pay "$1" >>paid; }
is_revoked() { ! gongji query policy --certs stolen --addr "10.0.32.$1:7701" >said 2>&1 && grep -qi revoked said; }

# Every payment that the hospital has heard of is in the ledger and in the book, once.
check_books() {
  local fen=$(($(wc -l <paid) * 10))
  wait_for has_quota $((500000 - fen))
  wait_for has_spent $fen
  echo "hospital, ledger and book agree on $((fen / 10)) payments"
}

# Boots the hosts of the nodes. The desk's has a certificate for browsers.
boot_nodes() {
  for host in 1 2 3; do boot $host "$image"; done
  mkdir -p host3/etc/gongji/desk/tls
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=desk \
    -keyout host3/etc/gongji/desk/tls/server.key -out host3/etc/gongji/desk/tls/server.crt 2>/dev/null
}

certify() {
  play request
  local fingerprint
  fingerprint=$(grep -o 'telephone: [0-9a-f]*' said | cut -d ' ' -f 2)
  follow 'gongji cert sign-batch'
  grep -q "fingerprint: $fingerprint" said || fail "the authority sees another fingerprint than $fingerprint"
}

client() { # folder, name...
  gongji cert request "$2" --out "$1" && gongji cert sign "$1"/*.csr "${@:2}" && cp ca/ca.crt "$1"
} >/dev/null 2>&1

# The nation opens two areas, and a daughter gives her father 5,000 yuan in the app.
open_scheme() {
  local from daughter
  client others national province/32 platform
  from=$(date -d '+15 seconds' --iso-8601=seconds) daughter=$(id_of TEST-ID-0001)
  gongji scheme areas --province 32 | gongji submit >/dev/null
  gongji scheme policy 2026-10 --from 2099-01-01 | sed "s/2099[^\"]*/$from/" | gongji submit
  for area in 320100 320500; do gongji send set-area-open --caller national --area $area --from "$from"; done
  gongji send set-account-keeping --caller province:32 --province 32 --outside --effective "$from"
  gongji send register-institution --caller province:32 --institution H32050000001 --kind hospital --area 320500 --wallet-open
  until [ "$(date +%s)" -gt "$(date -d "$from" +%s)" ]; do sleep 1; done
  relation=$(gongji send enrol-and-propose --caller "person:$daughter" --donor "$daughter" --beneficiary "$(id_of TEST-ID-0002)" \
    --kinship parent --donor-enrolment-insurance employee --donor-enrolment-area 320100 --beneficiary-enrolment-insurance resident \
    --beneficiary-enrolment-area 320500 -o json | sed 's/.*"relation":"\([0-9-]*\)".*/\1/')
  gongji send set-quota --caller "person:$daughter" --relation "$relation" --amount 5000
  wait_for has_quota 500000
}

deploy() {
  step "deploy"
  follow 'gongji cert ca'
  follow 'gongji person new-key'
  id_of TEST-ID-0001 >donor
  cp ca/ca.crt staff-ca.crt
  echo made-up-token >H32050000001.secret
  certify
  play deploy
  on 4 journalctl --unit gongji-backup --output cat | grep -A 4 '^saved'
  ! grep -r 'PRIVATE KEY' certificates || fail "a key has left its host"
  open_scheme >/dev/null
  pay 4
  check_books
}

scenario_restore() {
  deploy
  step "a second run changes nothing"
  for playbook in request deploy; do
    play $playbook
    ! grep 'changed=[1-9]' said || fail "$(grep -B 3 '^changed' said)"
  done
  if type promtool >/dev/null; then
    sed "s|/etc/|$PWD/host4/etc/|" host4/etc/prometheus/gongji/prometheus.yml >prometheus.yml
    promtool check config prometheus.yml | grep '4 rule files'
  fi

  step "mistakes"
  sed -i.good 's/32000003/32000002/' inventory.yml
  refused deploy 'several hosts have 32000002'
  sed 's/32000003/32000009/' inventory.yml.good >inventory.yml
  refused deploy 'does not have the data of node 32000009'
  mv inventory.yml.good inventory.yml

  step "a revocation"
  client stolen reader/32
  gongji query policy --certs stolen >/dev/null
  gongji cert revoke reader/32
  cp ca/ca.crl host1/etc/gongji/certs/ && chmod 644 host1/etc/gongji/certs/ca.crl
  for host in 1 2 3; do wait_for is_revoked $host; done
  pay 20
  check_books
  # The first run may have begun before the last payment.
  on 4 systemctl start gongji-backup && on 4 systemctl start gongji-backup

  step "all nodes are destroyed"
  for host in 1 2 3; do destroy $host; done
  boot_nodes
  sed -i 's/3200000\([123]\)/3200001\1/' inventory.yml
  certify
  # The list must come from the backup.
  rm certificates/ca.crl
  refused deploy 'no other is founded'
  cp -r host4/srv/backup host1/srv/
  on 1 chown -R gongji /srv/backup
  on 1 sh -c "$(in_manual 'sudo -u gongji gongji restore')"
  play deploy
  operator status
  check_books
  for host in 1 2 3; do wait_for is_revoked $host; done
  pay 4
  check_books
}

scenario_upgrade() {
  cp "$packages/old.deb" .
  sed -i 's/, gongji_node/, gongji_package: old.deb&/' inventory.yml
  deploy
  pay 50000 &
  local hospital=$! first
  sed -i 's/, gongji_package: old.deb//' inventory.yml

  step "no upgrade while a voter is down"
  on 3 systemctl stop gongji
  refused upgrade 'keeps its quorum'
  on 3 systemctl start gongji

  step "upgrade"
  play upgrade
  gongji upgrade finalize
  for host in 1 2 3; do
    ! on $host sh -c 'ls -l /proc/[0-9]*/exe' 2>/dev/null | grep 'gongji.*deleted' || fail "host $host runs an old program"
  done

  step "renew all certificates, and revoke the former ones"
  cp -r certificates former
  follow 'gongji cert sign-batch'
  play renew
  while read -r file name _; do
    gongji cert revoke "$name" --serial "$(openssl x509 -noout -serial -in "former/${file%csr}crt" | cut -d = -f 2 | tr A-F a-f)" >/dev/null
  done <certificates/requests.txt
  cp ca/ca.crl certificates/
  play renew
  play deploy
  ! grep 'changed=[1-9]' said || fail "$(grep -B 3 '^changed' said)"
  touch stop
  wait $hospital || fail "a settlement has had no aid"
  check_books

  step "the first backup and the archived log lead to the last payment"
  on 4 systemctl start gongji-backup && on 4 systemctl start gongji-backup
  first=$(find host4/srv/backup -name '*.backup' | sort | head -n 1)
  gongji backup verify --from "$first" --log host4/srv/backup --scratch . \
    --until "$(gongji query relation "$relation" -o json | sed 's/.*"header":{[^}]*index":"\([0-9]*\)".*/\1/')"
}

finish() {
  local code=$? host
  if [ $code != 0 ]; then
    for host in "${!init_of[@]}"; do on "$host" journalctl --no-pager --lines 15 --unit 'gongji*' || true; done
  fi
  destroy_all
  pkill --parent $$ || true
  rm -rf "$folder"
}

# shellcheck source=tests/deploy/hosts.sh
. tests/deploy/hosts.sh
folder=$(mktemp -d)
cd "$folder"
trap finish EXIT
# The operator's machine has the package, too.
dpkg-deb --extract "$packages/new.deb" installed
cp "$packages/new.deb" gongji_0.6.0_amd64.deb
export PLAYBOOKS=$PWD/installed/usr/share/doc/gongji/packaging/ansible PATH=$PWD/installed/usr/bin:$source/target/ansible/bin:$PATH
export ANSIBLE_PRIVATE_KEY_FILE=$PWD/ssh-key ANSIBLE_SSH_CONTROL_PATH_DIR=$PWD/ssh LC_ALL=C.UTF-8
export ANSIBLE_SSH_COMMON_ARGS="-o UserKnownHostsFile=$PWD/known-hosts"
export GONGJI_ADDR=10.0.32.1:7701,10.0.32.2:7701,10.0.32.3:7701 GONGJI_CERTS=$PWD/others
follow 'cp .*inventory.example.yml'
start_network
"$source/tests/deploy/parties.py" serve 2>/dev/null &
boot_nodes
boot 4 "$image"
"scenario_$scenario"
step passed
