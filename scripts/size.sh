#!/usr/bin/env bash
# Measures a large ledger (node/cli/examples/size.rs).
#   scripts/size.sh PERSONS            one node: start, payments and snapshot, with an empty file cache
#   scripts/size.sh PERSONS audit      the same, and an audit
#   scripts/size.sh PERSONS cluster    three nodes under 1500 payments a second, while a fourth joins over 200 Mbit/s
#   scripts/size.sh PERSONS STEP...    three nodes, and these steps in turn:
#       scrub     payments with and without the scrubber
#       round     the time of a round of the scrubber
#       gap       the bytes that a node reads after it has missed 1000 entries
#       memory    the most memory of an audit, of `restore` and of `backup verify`
#       merger    payments while the area of a tenth of the persons is merged, and the statements of both months.
#                 It sets the clocks ahead with libfaketime, so it comes last
# DIR: the folder for the data (default: target/size). The ledger of so many persons stays there for the next run.
# MIB: the memory of a node (default: 4096). ENTRIES: entries of 1000 payments (2000). DURATION: seconds of load (600).
# BUILT: a folder that has the program and the example already.
# It needs root, to empty the file cache and to make hosts, and for the steps curl and GNU time.
set -euo pipefail
. "$(dirname "$0")/help.sh"
cd "$(dirname "$0")/.."
persons=${1:?how many persons?} mib=${MIB:-4096} dir=${DIR:-target/size}
made=$dir/$persons run=$dir/run
gongji=${BUILT:-target/release}/gongji size=${BUILT:-target/release}/examples/size
nodes=(32000001 41000001 11000001 44000001) processes=()

# Starts the node of a host, and waits until it listens: start HOST [FLAG...]
start() {
  local node=${nodes[$1 - 1]} enter=()
  [ -z "${GONGJI_TEST_HOSTS:-}" ] || enter=(ip netns exec "host$1")
  rm -f "$run/$1.out"
  "${enter[@]}" "$gongji" start "${@:2}" --node "$node" --data-dir "$run/$1" --certs "$run/certs/$node" \
    --listen-peer "10.0.0.$1:7700" --listen-api "10.0.0.$1:7701" --listen-console "127.0.0.$1:7703" \
    --state-memory "${mib}MiB" >"$run/$1.out" 2>>"$run/$1.log" &
  processes[$1]=$!
  until grep -qs '^ready' "$run/$1.out"; do kill -0 $! && sleep 0.1; done
}

stop() {
  kill "${processes[$1]}" && wait "${processes[$1]}"
}

# Waits until all nodes have applied the same entries.
settle() {
  until "$gongji" status --output json | python3 -c '
import json, sys
applied = {node.get("applied_index") for node in json.load(sys.stdin)["nodes"]}
sys.exit(len(applied) > 1 or None in applied)'; do sleep 0.2; done
}

# Starts all voters again: restart [FLAG...]
restart() {
  for host in 1 2 3; do stop "$host"; done
  for host in 1 2 3; do start "$host" "$@"; done
  until "$gongji" query policy >/dev/null 2>&1; do sleep 0.2; done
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

# Forms a cluster of three voters.
form() {
  export GONGJI_CERTS=$run/certs GONGJI_ADDR=10.0.0.1:7701 GONGJI_LANG=en
  "$gongji" cert local "$run/certs" "${nodes[@]}" >/dev/null
  local joining=()
  start 1 --copied
  for host in 2 3; do start "$host" --new; done
  for host in 2 3; do join "$host" & joining+=($!); done
  for process in "${joining[@]}"; do wait "$process"; done
  for host in 2 3; do "$gongji" cluster promote "${nodes[host - 1]}" >/dev/null; done
}

step_cluster() {
  start 4 --new
  sync && echo 3 >/proc/sys/vm/drop_caches
  join 4 &
  "$size" load "$GONGJI_ADDR" "$persons" 1500 "${DURATION:-600}"
  wait $!
  while "$gongji" status | grep 'digest at' >/dev/null; do sleep 1; done
  for process in "${processes[@]}"; do grep VmHWM "/proc/$process/status"; done
}

# The value of a metric of the first node.
metric() {
  curl --silent --show-error --fail --cacert "$run/certs/ca.crt" https://127.0.0.1:7703/metrics |
    awk -v name="$1" '$1 == name { printf "%.0f", $2 }'
}

# The scrubber begins a minute after the start of a node. Every run follows the same warm-up, in which the work of the start ends.
step_scrub() {
  for pause in 0 45 45 0 0 45; do
    restart
    sleep "$pause"
    "$size" load "$GONGJI_ADDR" "$persons" 1500 15 >/dev/null
    echo "$("$size" load "$GONGJI_ADDR" "$persons" 1500 35 | tail -n 1); scrubbed: $(metric gongji_scrub_read_bytes_total) bytes"
  done
}

step_round() {
  restart
  local begun=$((SECONDS + 60)) ended=0
  while [ "$ended" = 0 ]; do sleep 2 && ended=$(metric gongji_scrub_last_timestamp_seconds); done
  echo "a round of the scrubber: $((SECONDS - begun)) s, $(metric gongji_scrub_read_bytes_total) bytes"
}

# Lets the third node miss 1000 entries: miss [FLAG...]
miss() {
  restart "$@"
  stop 3
  "$size" load "$GONGJI_ADDR" "$persons" 50 20 >/dev/null
  start 3 "$@"
  local before
  before=$(awk '/^rchar/ { print $2 }' "/proc/${processes[3]}/io")
  settle
  awk -v before="$before" '/^rchar/ { printf "%d bytes read at the start, and %d to catch up\n", before, $2 - before }' "/proc/${processes[3]}/io"
}

step_gap() {
  echo -n "a gap that the log covers: " && miss
  echo -n "a gap behind a snapshot: " && miss --raft-snapshot-entries 300 --raft-keep-entries 10
  grep -o 'bytes=.*' "$run/3.log" | tail -n 1
}

step_memory() {
  measured() { command time --format "$1: %e s, at most %M KiB" "$gongji" "${@:2}" >/dev/null; }
  restart
  mkdir "$run/backup" && "$gongji" backup save --out "$run/backup" >/dev/null
  measured restore restore --from "$run/backup" --data-dir "$run/restored" --node 11000002=10.0.0.9:7700,10.0.0.9:7701
  measured "audit of a stopped node" audit --data-dir "$run/restored"
  measured verify backup verify --from "$run/backup"
}

# Starts the voters with their clocks at a moment, which all later commands share: travel TIME
travel() {
  local library=(/usr/lib/*/faketime/libfaketimeMT.so.1)
  FAKETIME=+$(($(date --date "$1" +%s) - $(env -u LD_PRELOAD date +%s)))
  export FAKETIME LD_PRELOAD=${library[0]} FAKETIME_DONT_FAKE_MONOTONIC=1
  restart
}

national() {
  echo "{\"caller\":{\"national\":{}},$1}" | "$gongji" submit >/dev/null
}

step_merger() {
  local first months=()
  first=$(TZ=Asia/Shanghai date +%Y-%m-01)
  for later in 0 1 2; do months+=("$(date --date "$first + $later months" +%Y-%m)"); done
  national '"register_area":{"area":"410000"}'
  national "\"set_area_open\":{\"area\":\"410000\",\"from\":\"${months[1]}-01T00:00:00+08:00\"}"
  national "\"merge_area\":{\"area\":\"410100\",\"pool\":\"410000\",\"month\":\"${months[1]}\",\"file\":\"YB-1\"}"
  travel "${months[1]}-01T00:00:00+08:00 - 100 seconds"
  "$size" aid "$GONGJI_ADDR" "$persons" 500 180
  travel "${months[2]}-02T00:00:00+08:00"
  for month in "${months[@]::2}"; do
    national "\"close_period\":{\"month\":\"$month\"}"
    until "$gongji" query clearing "$month" >/dev/null 2>&1; do sleep 1; done
    "$gongji" query positions "$month"
    for province in 41 32; do "$gongji" statement build "$month" --province "$province" --out "$run/statements"; done
    "$gongji" statement diff "$run/statements/gongji-$month-"{41,32}-details.csv
    for area in 410100 410000; do
      echo "clearing lines of $area in $month: $("$gongji" query clearing "$month" | grep --count --word-regexp "$area")"
    done
  done
  "$gongji" audit
}

if [ "${2:-}" = --inside ]; then
  if [ -z "${GONGJI_TEST_HOSTS:-}" ]; then
    ip link set lo up
    for host in 1 2 3; do ip address add "10.0.0.$host" dev lo; done
  fi
  form
  for step in "${@:3}"; do "step_$step"; done
  exec "$gongji" status
fi

[ -n "${BUILT:-}" ] || cargo build --quiet --release -p gongji --bin gongji --example size
if [ ! -d "$made" ]; then
  mkdir -p "$dir" && rm -rf "$made.new"
  "$size" make "$made.new" "$persons"
  echo "the first start builds the indexes:"
  "$size" open "$made.new" "$mib"
  mv "$made.new" "$made"
fi
rm -rf "$run" && mkdir "$run" && cp -a "$made" "$run/1"
case ${2:-} in
  "" | audit)
    sync && echo 3 >/proc/sys/vm/drop_caches
    "$size" pay "$run/1" "$mib" "$persons" "${ENTRIES:-2000}"
    sync && echo 3 >/proc/sys/vm/drop_caches
    "$size" "${2:-open}" "$run/1" "$mib"
    ;;
  cluster) GONGJI_TEST_HOSTS="0 0 0 0:200mbit" scripts/hosts.sh scripts/size.sh "$persons" --inside cluster ;;
  # Nothing leads out of these namespaces, and the nodes end with them.
  *) unshare --net --pid --mount-proc --kill-child scripts/size.sh "$persons" --inside "${@:2}" ;;
esac
rm -rf "$run"
