#!/usr/bin/env bash
# Installs the Debian package on a new Debian system without a network, with the commands of the manual. The node joins a
# cluster, is upgraded, crashes, misses its disk, and is removed. A desk runs beside it. systemd runs in a container for this.
# Needs root, and Debian's packages debootstrap and systemd-container. Without them, the exit code is 77.
# GONGJI_TEST_BIN names a program that is built already. Otherwise, the package's program is built.
set -eu
. "$(dirname "$0")/help.sh"
cd "$(dirname "$0")/.."
if [ "$(id -u)" != 0 ] || ! type debootstrap systemd-nspawn >/dev/null 2>&1; then
  echo "needs root, debootstrap and systemd-container"
  exit 77
fi

step() { echo "== $*"; }
fail() { echo "FAILED: $*"; exit 1; }
wait_for() { # command...: waits until it succeeds, for a minute at most
  local end=$((SECONDS + 60))
  until "$@"; do
    [ "$SECONDS" -lt "$end" ] || fail "waited in vain for: $*"
    sleep 0.1
  done
}
follow() { # beginning: runs the command of the page that begins so
  local command
  command=$(sed 's/^ *//' /srv/README.md | grep --fixed-strings --max-count=1 -- "$1") || fail "the page has no command: $1"
  echo "\$ $command"
  eval "$command"
}
# True if the cluster is well, and the node has no note behind its version.
is_well() { gongji status --addr 10.0.11.1:7701 >status && grep -Eq '^ *32000001 .* learner .* [0-9.]+ *$' status; }
pid() { systemctl show --property MainPID --value gongji; }
is_new() { [ "$(pid)" != 0 ] && [ "$(pid)" != "$1" ] && systemctl --quiet is-active gongji; }
desk_is_ready() { (exec 3<>/dev/tcp/127.0.0.1/7708 && printf 'GET /readyz HTTP/1.0\r\n\r\n' >&3 && grep -q ' 200 ' <&3) 2>/dev/null; }
ours() { find / -xdev \( -path /srv -o -path /proc -o -path /var/lib/dpkg \) -prune -o -name '*gongji*' -print | sort | xargs; }

# Everything that happens on the new system.
operate() {
  cd /srv
  export GONGJI_CERTS=/srv/operator
  step "install"
  follow 'apt install ./gongji_0.8.0'
  systemd-analyze verify --man=no gongji.service gongji-bridge.service gongji-gateway.service gongji-desk.service \
    gongji-{load,bridge-compare}.{service,timer}
  sudo -u gongji-bridge gongji-bridge --version

  step "the demo, which needs no other files"
  gongji demo --exit >demo || fail "$(tail demo)"
  grep 'checks held' demo

  step "a cluster of three other provinces"
  ip netns add others
  ip link add lan type veth peer name lan netns others
  ip address add 10.0.32.1/16 dev lan
  ip link set lan up
  ip -n others link set lo up
  ip -n others link set lan up
  gongji cert ca
  gongji cert request operator
  gongji cert sign operator/operator.csr operator
  cp ca/ca.crt operator
  voters=()
  for province in 11 41 44; do
    node=${province}000001 at=10.0.$province.1
    gongji cert request "node/$node" --out "$province"
    gongji cert sign "$province/node.csr" "node/$node"
    cp ca/ca.crt "$province"
    ip -n others address add "$at/16" dev lan
    ip netns exec others gongji start --new --node "$node" --data-dir "$province/data" --certs "$province" --listen-peer "$at:7700" \
      --listen-api "$at:7701" --listen-console "$at:7703" >"$province/ready" 2>"$province/log" &
    voters+=(--voter "$node=$at:7700,$at:7701")
    wait_for grep -q ^ready "$province/ready"
  done
  gongji cluster init --addr 10.0.11.1:7701 "${voters[@]}"

  step "a new node"
  follow 'sudo -u gongji gongji cert request node/32000001'
  cp /etc/gongji/certs/node.csr .
  follow 'gongji cert sign node.csr node/32000001'
  cp ca/ca.crt .
  follow 'install -m 644 node.crt ca.crt'
  follow 'sudo -u gongji gongji cert show'
  sed -i 's/^#province/province/' /etc/gongji/node.toml
  follow 'sudo -u gongji gongji start --config /etc/gongji/node.toml --new' >ready &
  wait_for grep -q ^ready ready
  pkill -INT -u gongji
  wait %%
  follow 'systemctl enable --now gongji'
  follow 'gongji cluster add-learner --addr 10.0.11.1:7701 --wait 32000001'
  is_well || fail "$(cat status)"
  cat status

  step "an upgrade leaves the node running"
  before=$(pid)
  # needrestart restarts everything else that has changed.
  export NEEDRESTART_MODE=a
  follow 'apt install ./gongji_0.9.0'
  [ "$(pid)" = "$before" ] || fail "the upgrade has restarted the node"
  follow 'systemctl restart gongji'
  is_new "$before" || fail "the node runs as before"
  is_well || fail "$(cat status)"

  step "a desk"
  follow 'sudo -u gongji-desk gongji cert request desk/32'
  cp /etc/gongji/desk/desk-32.csr .
  follow 'gongji cert sign desk-32.csr desk/32'
  follow 'install -m 644 desk-32.crt ca.crt'
  sed -i s/127.0.0.1/10.0.11.1/ /etc/default/gongji-desk
  cp /etc/gongji/desk{.example,}.toml
  # Nobody signs in, so any certificates will do.
  gongji cert ca --out staff
  gongji person new-key --out person.key
  for copy in 11/node.crt:tls/server.crt 11/node.key:tls/server.key staff/ca.crt:tls/{staff,proxy}-ca.crt person.key:secrets/person.key; do
    install -D -o gongji-desk -m 600 "${copy%:*}" "/etc/gongji/desk/${copy#*:}"
  done
  follow 'sudo -u gongji-desk gongji desk --config'
  follow 'systemctl enable --now gongji-desk'
  wait_for desk_is_ready
  systemctl reload gongji-desk
  systemctl kill --signal KILL gongji-desk
  wait_for desk_is_ready

  step "the daily job"
  follow 'sudo -u gongji-load gongji cert request loader/32'
  cp /etc/gongji/load/loader-32.csr .
  follow 'gongji cert sign loader-32.csr loader/32'
  follow 'install -m 644 loader-32.crt ca.crt'
  follow 'install -o gongji-load -m 600 person.key'
  sed -i s/127.0.0.1/10.0.11.1/ /etc/default/gongji-load
  follow 'systemctl enable --now gongji-load.timer'
  gongji cert request national --out national
  gongji cert sign national/national.csr national
  cp ca/ca.crt national
  gongji scheme start --province 32 --person-key person.key --certs national --addr 10.0.11.1:7701
  useradd --groups gongji-load exporter
  sudo -u exporter sh -c 'cd /var/lib/gongji-load; umask 027; printf "institution,area,status\nH32050000001,320500,normal\n" >institutions.csv; touch institutions.csv.ok'
  # A run of the timer may have begun before the marker.
  systemctl start gongji-load && systemctl start gongji-load
  ls /var/lib/gongji-load/loaded/*/institutions.csv
  ! sudo -u exporter ls /var/lib/gongji-load/loaded || fail "the sender may read the exports"
  userdel exporter

  step "a crash"
  before=$(pid)
  systemctl kill --signal KILL gongji
  wait_for is_new "$before"

  step "a disk that is not mounted"
  systemctl stop gongji
  mv /var/lib/gongji/1 /srv/disk
  ! systemctl start gongji || fail "the node has started without its data"
  [ "$(systemctl show --property ExecMainStatus,ActiveState --value gongji | xargs)" = "9 failed" ] || fail "$(systemctl status gongji)"
  mv /srv/disk /var/lib/gongji/1
  systemctl start gongji
  is_well || fail "$(cat status)"

  step "remove, and install again"
  apt remove gongji
  ! pgrep -u gongji,gongji-desk || fail "the node or the desk still runs"
  ! systemctl --quiet is-active gongji-load.timer || fail "the timer still runs"
  follow 'apt install ./gongji_0.9.0'
  follow 'systemctl enable --now gongji'
  is_well || fail "$(cat status)"

  step "purge"
  apt purge gongji
  [ "$(ours)" = "/etc/gongji /var/lib/gongji /var/lib/gongji-desk /var/lib/gongji-load" ] || fail "purging has left $(ours)"
  [ -e /var/lib/gongji/1/VERSION ] && [ -e /etc/gongji/certs/node.key ] || fail "purging has deleted data or keys"
  [ -e /var/lib/gongji-desk/items.redb ] || fail "purging has deleted the desk's items"
  rm -r /var/lib/gongji /var/lib/gongji-desk /var/lib/gongji-load /etc/gongji
  follow 'apt install ./gongji_0.9.0'
  apt purge gongji
  [ -z "$(ours)$(getent passwd gongji gongji-bridge gongji-gateway gongji-desk gongji-load)" ] || fail "purging has left $(ours)"
}

folder=$(mktemp -d)
root=$folder/root
# Ends the container with everything in it.
trap 'kill $(jobs -p) 2>/dev/null; wait; rm -rf "$folder"' EXIT
step "build two versions of the package"
for version in 0.9.0 0.8.0; do
  scripts/package.sh $version ${GONGJI_TEST_BIN:+--program "$GONGJI_TEST_BIN"}
done
step "make a new system"
codename=$(. /etc/os-release && echo "$VERSION_CODENAME")
debootstrap --variant=minbase --include=systemd-sysv,sudo,procps,iproute2,needrestart "$codename" "$root" >"$folder/log" || fail "$(tail "$folder/log")"
cp target/package/gongji_0.8.0_"$(dpkg --print-architecture)".deb "$root/srv"
cat docs/operator/{install,upgrade,cluster,operation,backup,desk}.md docs/province/load.md >"$root/srv/README.md"
mv target/package/gongji_0.9.0_* "$root/srv"
echo 'APT::Get::Assume-Yes "true"; Dpkg::Use-Pty "false"; quiet "2";' >"$root/etc/apt/apt.conf.d/yes"
echo "127.0.0.1 $(hostname)" >>"$root/etc/hosts"
# Without systemd on this machine, there is nothing to register the container with.
options=()
[ -d /run/systemd/system ] || options=(--register=no --keep-unit)
systemd-nspawn "${options[@]}" --quiet --private-network --directory "$root" --boot >"$folder/log" 2>&1 </dev/null &
system=$(wait_for pgrep --parent $!)
inside() { nsenter --target "$system" --all env --ignore-environment HOME=/root PATH=/usr/sbin:/usr/bin:/sbin:/bin "$@"; }
wait_for inside systemctl is-active --quiet multi-user.target 2>/dev/null
inside bash -euc "$(declare -f); operate" || { inside journalctl --no-pager --lines 50 --unit gongji --unit gongji-desk --unit gongji-load; exit 1; }
echo "== passed"
