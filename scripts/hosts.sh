#!/usr/bin/env bash
# Makes hosts with delays and thin lines on this machine, and tests a cluster on them (tests/tests/hosts.rs).
#   scripts/hosts.sh               32 nodes under 1500 payments a second for ten minutes; the leader is killed each minute
#   scripts/hosts.sh COMMAND...    runs this command instead. `ip netns exec hostN` enters host N, which is 10.0.0.N
# GONGJI_TEST_HOSTS has a word for each host: its delay to the backbone in milliseconds, one way, and perhaps the speed of
# its line, as in "2 10 30 24:1mbit". Commands and clients run on the backbone, at 10.0.0.254.
# GONGJI_TEST_BIN names a program that is built already.
# It needs root, iproute2 and Python. The exit code is 77 without them.
set -eu
. "$(dirname "$0")/help.sh" "${1:-}" # Later arguments belong to the command.

if [ "${1:-}" != --inside ]; then
  { hash ip python3 && [ -c /dev/net/tun ]; } || { echo "hosts need iproute2, Python and /dev/net/tun"; exit 77; }
  # Nothing leads out of these namespaces. They vanish with all their processes when the first one ends.
  apart=(unshare --net --mount --pid --mount-proc --kill-child)
  "${apart[@]}" true || { echo "namespaces need root"; exit 77; }
  script=$(realpath "$0")
  if [ $# -eq 0 ]; then
    cd "$(dirname "$script")/.."
    [ -n "${GONGJI_TEST_BIN:-}" ] || cargo build --quiet --release -p gongji
    export GONGJI_TEST_BIN=${GONGJI_TEST_BIN:-$PWD/target/release/gongji}
    cargo test --quiet --workspace --test system --no-run
    set -- cargo test --quiet --offline --workspace --test system hosts:: -- --ignored --nocapture
  fi
  # Delays from 2 to 30 ms, mixed, so that the voters at the front are near and far.
  usual=$(for n in {0..30}; do echo -n "$((2 + n * 11 % 29)) "; done)24:1mbit
  GONGJI_TEST_HOSTS=${GONGJI_TEST_HOSTS:-$usual} exec "${apart[@]}" "$script" --inside "$@"
fi
shift
[ $$ -eq 1 ] || { echo "--inside is for the script itself"; exit 2; }

read -ra hosts <<<"$GONGJI_TEST_HOSTS"
# The names of the hosts are files there.
mount -t tmpfs hosts /run
# Real lines do not wait for a processor.
coproc nice -n -20 "$(dirname "$0")/../tests/lines.py" "${hosts[@]}"
read -r _ <&"${COPROC[0]}" || exit 2

# Prints the commands for `ip` that set up an interface: interface NUMBER
interface() {
  echo "link set line$1 name eth0 txqueuelen 10000"
  echo "address add 10.0.0.$1/24 dev eth0"
  echo "link set eth0 up"
  echo "link set lo up"
}

interface 254 | ip -batch -
for n in $(seq ${#hosts[@]}); do
  ip netns add "host$n"
  ip link set "line$n" netns "host$n"
  interface "$n" | ip -netns "host$n" -batch -
done
echo up >&"${COPROC[1]}"
# Without exec, because the first process of a namespace gets no Ctrl-C.
"$@"
