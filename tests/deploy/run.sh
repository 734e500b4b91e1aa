#!/usr/bin/env bash
# Deploys the example inventories with the commands of the manual, in containers with systemd: run.sh [restore|upgrade]
#   restore    three operators, from empty hosts to a payment. Then a voter dies, and then the cluster
#   upgrade    an inventory of 0.7.0 goes to this version, with new certificates, while a hospital pays
# Needs root, micromamba, and Debian's debootstrap, systemd-container and openssh-client. Without them, the exit code is 77.
# GONGJI_TEST_BIN names a program that is built already. GONGJI_TEST_OLD names that of 0.7.0, unless scripts/upgrade.sh has built it.
set -euo pipefail
. "$(dirname "$0")/../../scripts/help.sh"
cd "$(dirname "$0")/../.."
source=$PWD scenario=${1:-restore} release=4aea93b0
image=$source/target/deploy/debian packages=$source/target/deploy

if [ "${2:-}" != --inside ]; then
  if [ "$(id -u)" != 0 ] || ! type debootstrap systemd-nspawn ssh micromamba >/dev/null 2>&1; then
    echo "needs root, micromamba, debootstrap, systemd-container and openssh-client"
    exit 77
  fi
  scripts/ansible.sh
  export DPKG_DEB_COMPRESSOR_LEVEL=0
  mkdir -p "$packages"
  if [ ! -d "$image" ]; then
    debootstrap --variant=minbase --include=systemd-sysv,dbus,sudo,iproute2,openssh-server,python3 bookworm "$image.new" >/dev/null
    mv "$image.new" "$image"
  fi
  # Henan has the oldest versions that the manual names.
  [ -d "$packages/python3.7" ] || micromamba create --yes --quiet --prefix "$packages/python3.7" --channel conda-forge python=3.7
  [ -x "$packages/ansible-2.14/bin/ansible" ] || {
    micromamba create --yes --quiet --prefix "$packages/ansible-2.14" --channel conda-forge python=3.9 pip
    "$packages/ansible-2.14/bin/pip" install --quiet ansible-core==2.14.18
  }
  scripts/package.sh 0.8.0 ${GONGJI_TEST_BIN:+--program "$GONGJI_TEST_BIN"}
  cp target/package/gongji_0.8.0_"$(dpkg --print-architecture)".deb "$packages/new.deb"
  if [ "$scenario" = upgrade ] && [ ! -e "$packages/$release.deb" ]; then
    rm -rf "$packages/old"
    git clone --quiet --shared --no-checkout . "$packages/old"
    git -C "$packages/old" checkout --quiet $release
    "$packages/old/scripts/package.sh" --program "${GONGJI_TEST_OLD:-$source/target/upgrade/$release/gongji}"
    mv "$packages"/old/target/package/*.deb "$packages/$release.deb"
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
in_manual() { # beginning: prints the command that begins so
  grep --max-count=1 -- "^$1" <(sed -z 's/\\\n//g; s/\n  */\n/g' "$source/docs/operator/deploy.md") || fail "the manual has no command: $1"
}
at() ( # office, command: runs it in the folder of that office, with its SSH key
  cd "$1"
  path=$PATH
  [ "$1" != 41 ] || path=$packages/ansible-2.14/bin:$PATH
  PATH=$path ANSIBLE_PRIVATE_KEY_FILE=$PWD/ssh-key ANSIBLE_SSH_CONTROL_PATH_DIR=$PWD/ssh eval "${*:2}"
)
attempt() { # office, beginning of a command of the manual, further flags
  local command
  command="$(in_manual "$2") ${*:3}" || exit
  echo "$1\$ $command" | tee --append commands
  at "$1" "$command" >said 2>&1 </dev/null
}
follow() { attempt "$@" || fail "$(tail -n 40 said)"; }
play() { follow "$1" "ansible-playbook .*/$2.yml" "${@:3}"; }
refused() { # office, playbook, reason
  ! attempt "$1" "ansible-playbook .*/$2.yml" || fail "$2.yml has not refused: $3"
  grep -q "$3" said || fail "$(tail -n 40 said)"
}
is_unchanged() { ! grep 'changed=[1-9]' said || fail "$(grep -B 3 '^changed' said)"; }
has_quota() { gongji query relation "$RELATION" -o json | grep "\"unused\":\"$(printf %d.%02d $(($1 / 100)) $(($1 % 100)))\"" >/dev/null; }
has_spent() { [ "$(curl --silent --noproxy '*' http://10.0.32.9:8080/spent)" = "$1" ]; }
pay() { "$source/tests/deploy/parties.py" pay "$1" >>paid; }
# The first run may have begun before the last payment.
archive() { on "$1" systemctl start gongji-backup && on "$1" systemctl start gongji-backup; }

# Every payment that the hospital has heard of is in the ledger and in the book, once.
check_books() {
  local fen=$(($(wc -l <paid) * 10))
  wait_for has_quota $((500000 - fen))
  wait_for has_spent $fen
  echo "hospital, ledger and book agree on $((fen / 10)) payments"
}

certify() { # office
  play "$1" request
  local fingerprint
  fingerprint=$(grep -o 'telephone: [0-9a-f]*' said | cut -d ' ' -f 2)
  follow "$1" 'gongji cert sign-batch' --ca ../ca
  grep -q "fingerprint: $fingerprint" said || fail "the authority sees another fingerprint than $fingerprint"
  ! grep -r 'PRIVATE KEY' "$1/certificates" || fail "a key has left its host"
}

client() { # folder, name...
  gongji cert request "$2" --out "$1" && gongji cert sign "$1"/*.csr "${@:2}" && cp ca/ca.crt "$1"
} >/dev/null 2>&1

self_signed() { # host, the files without their endings
  mkdir -p "$(dirname "$2")"
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$1" -addext "subjectAltName=IP:10.0.$1" \
    -addext basicConstraints=CA:FALSE -keyout "$2.key" -out "$2.crt" 2>/dev/null
}

# Makes the authority, and the files that Jiangsu's inventory names.
prepare() { # the host of the desk
  follow . 'gongji cert ca'
  follow . 'gongji person new-key'
  eval "$(in_manual 'read -r DAUGHTER' | tee --append commands)"
  echo "$DAUGHTER" >donor
  echo made-up-token >H32050000001.secret
  cp person.key H32050000001.secret 32/
  cp ca/ca.crt 32/staff-ca.crt
  cp parties.crt 32/platform-ca.crt
  cp parties.crt 32/book-ca.crt
  self_signed "$1" "host$1/etc/gongji/desk/tls/server"
  client others auditor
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
for office in 11 32 41; do mkdir $office && ln -s "$packages/new.deb" $office/gongji_0.8.0_amd64.deb; done
export PLAYBOOKS=$PWD/installed/usr/share/doc/gongji/packaging/ansible PATH=$PWD/installed/usr/bin:$source/target/ansible/bin:$PATH
export LC_ALL=C.UTF-8
export ANSIBLE_SSH_COMMON_ARGS="-o UserKnownHostsFile=$PWD/known-hosts"
export GONGJI_ADDR=10.0.32.1:7701 GONGJI_CERTS=$PWD/others
start_network
self_signed 32.9 parties
"$source/tests/deploy/parties.py" serve 2>/dev/null &
# shellcheck source=/dev/null
. "$source/tests/deploy/$scenario.sh"
step passed
