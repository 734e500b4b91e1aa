#!/usr/bin/env bash
# Measures a large ledger (node/gongji/examples/size.rs). docs/hardware.md has the figures.
#   scripts/size.sh PERSONS            one node: start, payments and snapshot, with an empty file cache
#   scripts/size.sh PERSONS audit      the same, and an audit
#   scripts/size.sh PERSONS cluster    three nodes under 1500 payments a second, while a fourth joins over 200 Mbit/s
# DIR: the folder for the data (default: target/size). The ledger of so many persons stays there for the next run.
# MIB: the memory of a node (default: 4096). ENTRIES: entries of 1000 payments (2000). DURATION: seconds of load (600).
# It needs root, to empty the file cache and to make hosts.
set -euo pipefail
cd "$(dirname "$0")/.."
persons=${1:?how many persons?} mib=${MIB:-4096} dir=${DIR:-target/size}
made=$dir/$persons run=$dir/run
gongji=target/nightly/gongji size=target/nightly/examples/size
nodes=(32000001 41000001 11000001 44000001)

# Starts the node of a host, and waits until it listens: start HOST [FLAG]
start() {
  local node=${nodes[$1 - 1]}
  ip netns exec "host$1" "$gongji" start "${@:2}" --node "$node" --data-dir "$run/$1" --certs "$run/certs/$node" \
    --listen-peer "10.0.0.$1:7700" --listen-api "10.0.0.$1:7701" --state-memory "${mib}MiB" >"$run/$1.out" 2>"$run/$1.log" &
  processes+=($!)
  until grep -qs '^ready' "$run/$1.out"; do kill -0 $! && sleep 0.1; done
}

# Adds the node of a host, and waits until it has caught up: join HOST
join() {
  local begun=$SECONDS tries=0
  # The command waits for ten minutes at most, and fails while another node is being added. It can be repeated.
  until "$gongji" cluster add-learner --wait "${nodes[$1 - 1]}=10.0.0.$1:7700,10.0.0.$1:7701" >/dev/null; do
    [ $((++tries)) -lt 8 ] || return 1
  done
  echo "node $1 has joined in $((SECONDS - begun)) s: $(grep -o 'bytes=.*' "$run/$1.log" | tail -n 1)"
}

if [ "${2:-}" = --on-hosts ]; then
  export GONGJI_CERTS=$run/certs GONGJI_ADDR=10.0.0.1:7701
  "$gongji" cert local "$run/certs" "${nodes[@]}" >/dev/null
  processes=() joining=()
  start 1 --copied
  for host in 2 3 4; do start "$host" --new; done
  for host in 2 3; do join "$host" & joining+=($!); done
  for process in "${joining[@]}"; do wait "$process"; done
  for host in 2 3; do "$gongji" cluster promote "${nodes[host - 1]}" >/dev/null; done
  sync && echo 3 >/proc/sys/vm/drop_caches
  join 4 &
  "$size" load "$GONGJI_ADDR" "$persons" 1500 "${DURATION:-600}"
  wait $!
  while "$gongji" --lang en status | grep --quiet 'digest at'; do sleep 1; done
  for process in "${processes[@]}"; do grep VmHWM "/proc/$process/status"; done
  exec "$gongji" status
fi

[ -n "${BUILT:-}" ] || cargo build --quiet --profile nightly -p gongji --bin gongji --example size
if [ ! -d "$made" ]; then
  mkdir -p "$dir" && rm -rf "$made.new"
  "$size" make "$made.new" "$persons"
  echo "the first start builds the indexes:"
  "$size" open "$made.new" "$mib"
  mv "$made.new" "$made"
fi
rm -rf "$run" && mkdir "$run" && cp -a "$made" "$run/1"
if [ "${2:-}" = cluster ]; then
  GONGJI_TEST_HOSTS="0 0 0 0:200mbit" scripts/hosts.sh scripts/size.sh "$persons" --on-hosts
else
  sync && echo 3 >/proc/sys/vm/drop_caches
  "$size" pay "$run/1" "$mib" "$persons" "${ENTRIES:-2000}"
  sync && echo 3 >/proc/sys/vm/drop_caches
  if [ "${2:-}" = audit ]; then "$size" audit "$run/1" "$mib"; else "$size" open "$run/1" "$mib"; fi
fi
rm -rf "$run"
