# shellcheck shell=bash
# Empty Debian hosts with systemd and SSH. Host 32.1 has the address 10.0.32.1, and lets in only the key in the folder 32.
# run.sh reads this file in a network of its own.
declare -A init_of=()
cgroups=()

# on HOST COMMAND...
on() { nsenter --target "${init_of[$1]}" --all env --ignore-environment HOME=/root PATH=/usr/sbin:/usr/bin:/sbin:/bin "${@:2}"; }

start_network() {
  ip link set lo up
  ip link add lan type bridge
  ip address add 10.0.32.9/16 dev lan
  ip link set lan up
}

# boot HOST IMAGE
boot() {
  local root=$PWD/host$1 tree own=()
  cp -a "$2" "$root"
  mkdir -p "${1%.*}"
  [ -e "${1%.*}/ssh-key" ] || ssh-keygen -q -t ed25519 -N '' -f "${1%.*}/ssh-key"
  install -D -m 600 "${1%.*}/ssh-key.pub" "$root/root/.ssh/authorized_keys"
  echo "10.0.$1 $(cat "$root/etc/ssh/ssh_host_ed25519_key.pub")" >>known-hosts
  # Each systemd needs a control group to itself.
  for tree in /sys/fs/cgroup{,/unified,/systemd}; do
    [ ! -e "$tree/cgroup.procs" ] || own+=("$(mktemp -d "$tree/gongji-test-XXXXXX")")
  done
  cgroups+=("${own[@]}")
  (
    for tree in "${own[@]}"; do chmod 755 "$tree" && echo $BASHPID >"$tree/cgroup.procs"; done
    exec systemd-nspawn --register=no --keep-unit --quiet --network-bridge lan --directory "$root" --boot
  ) >"host$1.log" 2>&1 </dev/null &
  init_of[$1]=$(wait_for pgrep --parent $! --exact systemd)
  wait_for on "$1" systemctl is-active --quiet multi-user.target 2>/dev/null
  on "$1" ip address add "10.0.$1/16" dev host0
  on "$1" ip link set host0 up
}

# destroy HOST
destroy() {
  local container
  container=$(ps -o ppid= "${init_of[$1]}")
  kill -KILL "${init_of[$1]}"
  wait $((container)) || true
  unset "init_of[$1]"
  ip link delete "vb-host$1" 2>/dev/null || true
  rm -rf "host$1" "${1%.*}"/ssh/*
}

destroy_all() {
  local host
  for host in "${!init_of[@]}"; do destroy "$host"; done
  [ ${#cgroups[@]} -eq 0 ] || find "${cgroups[@]}" -depth -type d -delete
}
