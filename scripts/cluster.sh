#!/bin/sh
# Three real nodes on this machine, for trying things by hand.
#   scripts/cluster.sh start         starts three nodes; forms the cluster the first time
#   scripts/cluster.sh start --roles the same, but your shell gets only an operator's certificate, not one for all roles
#   scripts/cluster.sh cert DIR NAME then makes a folder with the certificate of one role, such as staff/32/li.na or gateway/32
#   scripts/cluster.sh env           prints the settings for your shell: eval "$(scripts/cluster.sh env)"
#   scripts/cluster.sh status        shows them
#   scripts/cluster.sh kill N        kills node N (1, 2 or 3) hard, with kill -9; `start` brings it back
#   scripts/cluster.sh stop          stops them; their data stays
#   scripts/cluster.sh clean         stops them and deletes their data
# GONGJI: the program (default: target/debug/gongji, built when missing). DIR: data and certificates (default:
# /var/tmp/gongji-cluster). PORT: the nodes listen at ports from this one on (default: 7710).
set -eu
. "$(dirname "$0")/help.sh"
called_in=$PWD
cd "$(dirname "$0")/.."
GONGJI=${GONGJI:-target/debug/gongji}
DIR=${DIR:-/var/tmp/gongji-cluster}
PORT=${PORT:-7710}
[ -x "$GONGJI" ] || cargo build

node() { case $1 in 1) echo 11000001 ;; 2) echo 32000001 ;; 3) echo 41000001 ;; *) echo "no node $1: 1, 2 or 3" >&2; exit 2 ;; esac; }
peer() { echo "127.0.0.1:$((PORT + 10 * $1 - 10))"; }
api() { echo "127.0.0.1:$((PORT + 10 * $1 - 9))"; }
console() { echo "127.0.0.1:$((PORT + 10 * $1 - 7))"; }
alive() { [ -f "$DIR/$1.pid" ] && kill -0 "$(cat "$DIR/$1.pid")" 2>/dev/null; }
ADDR="$(api 1),$(api 2),$(api 3)"
export GONGJI_CERTS="$DIR/certs"

start_node() {
    alive "$1" && return
    new=
    [ -d "$DIR/$1" ] || new=--new
    : >"$DIR/$1.out"
    "$GONGJI" start $new --node "$(node "$1")" --data-dir "$DIR/$1" --listen-peer "$(peer "$1")" --listen-api "$(api "$1")" \
        --listen-console "$(console "$1")" --certs "$DIR/certs/$(node "$1")" >"$DIR/$1.out" 2>>"$DIR/$1.log" </dev/null &
    echo $! >"$DIR/$1.pid"
    for _ in $(seq 100); do
        grep -qs '^ready' "$DIR/$1.out" && { cat "$DIR/$1.out"; return; }
        alive "$1" || break
        sleep 0.1
    done
    echo "node $1 did not start; the end of $DIR/$1.log:" >&2
    tail -n 5 "$DIR/$1.log" >&2
    exit 1
}

stop_node() { if alive "$1"; then kill "-$2" "$(cat "$DIR/$1.pid")"; fi; }

issue() { # folder, name
    "$GONGJI" cert request "$2" --out "$1" >/dev/null
    "$GONGJI" cert sign --ca "$DIR/ca" "$1"/*.csr "$2" >/dev/null
    cp "$DIR/ca/ca.crt" "$1"
}

# Unlike `gongji cert local`, this keeps the authority, so that it can sign more certificates.
make_authority() {
    [ ! -d "$DIR/ca" ] || return 0
    [ ! -d "$DIR/certs" ] || { echo "$DIR has a cluster without roles; scripts/cluster.sh clean deletes it" >&2; exit 2; }
    "$GONGJI" cert ca --out "$DIR/ca" >/dev/null
    issue "$DIR/certs" operator
    for n in 1 2 3; do issue "$DIR/certs/$(node $n)" "node/$(node $n)"; done
}

case ${1:-} in
start)
    mkdir -p "$DIR"
    [ "${2:-}" != --roles ] || make_authority
    [ -d "$DIR/ca" ] || "$GONGJI" cert local "$DIR/certs" "$(node 1)" "$(node 2)" "$(node 3)"
    for n in 1 2 3; do start_node $n; done
    if [ ! -f "$DIR/formed" ]; then
        "$GONGJI" cluster init --addr "$(api 1)" \
            --voter "$(node 1)=$(peer 1),$(api 1)" --voter "$(node 2)=$(peer 2),$(api 2)" --voter "$(node 3)=$(peer 3),$(api 3)"
        touch "$DIR/formed"
    fi
    echo 'for your shell: eval "$(scripts/cluster.sh env)"' ;;
cert)
    [ $# -eq 3 ] && [ -d "$DIR/ca" ] || { echo "after scripts/cluster.sh start --roles: scripts/cluster.sh cert DIR NAME" >&2; exit 2; }
    issue "$(cd "$called_in" && realpath -m "$2")" "$3" ;;
env) echo "export GONGJI_CERTS=$GONGJI_CERTS GONGJI_ADDR=$ADDR DIR=$DIR PATH=$PWD/scripts:$(realpath "$(dirname "$GONGJI")"):\$PATH" ;;
status) "$GONGJI" status --addr "$ADDR" ;;
kill)
    node "${2:-}" >/dev/null
    stop_node "$2" KILL
    while alive "$2"; do sleep 0.1; done
    echo "node $2 is killed; scripts/cluster.sh start brings it back" ;;
stop | clean)
    for n in 1 2 3; do stop_node $n TERM; done
    for n in 1 2 3; do while alive $n; do sleep 0.1; done; done
    if [ "$1" = clean ]; then rm -rf "$DIR"; fi ;;
*) usage; exit 2 ;;
esac
