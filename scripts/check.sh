#!/usr/bin/env bash
# Checks the ledger's rules and a real cluster. After `cargo run -- demo`, it builds only the tests of the rules.
#   scripts/check.sh            both parts. The exit code is 0 only if everything has passed
#   scripts/check.sh rules      plays the test scripts of the rules, and the examples in docs/rules/
#   scripts/check.sh cluster    starts three nodes, kills the leader while hospitals pay, brings it back, and audits all three
# GONGJI: the program (default: target/debug/gongji, built when missing). PORT: the first of 30 ports (default: 7810).
set -euo pipefail
. "$(dirname "$0")/help.sh"
GONGJI=$(realpath -m "${GONGJI:-$(dirname "$0")/../target/debug/gongji}")
cd "$(dirname "$0")/.."
export GONGJI GONGJI_LANG=en PORT=${PORT:-7810}

passed() { echo "ok: $*"; }
fail() {
  echo "FAILED: $*" >&2
  exit 1
}

# Repeats a command until it succeeds, for 30 seconds at most: wait_until WHAT COMMAND...
wait_until() {
  local deadline=$((SECONDS + 30))
  until "${@:2}"; do
    [ $SECONDS -lt $deadline ] || fail "waited in vain until $1"
    sleep 0.2
  done
}

# Prints the first value of a field of the JSON on the standard input: field NAME
field() { grep --only-matching "\"$1\":[^,}]*" | sed -n '1s/.*://p' | tr -d '"'; }

# Prints the number of a node's payments, which the sixth invariant of the audit counts: payments ADDRESS
payments() { "$GONGJI" audit --addr "$1" -o json | grep --only-matching '"number":6,[^}]*' | field checked; }

# Succeeds if a node has at least so many payments: has_payments ADDRESS COUNT
has_payments() {
  local count
  count=$(payments "$1") && [ "$count" -ge "$2" ]
}

# Audits each node, and succeeds if all have the same digest. A node that is still behind has another one.
nodes_agree() {
  local address report digests=()
  for address in "${addresses[@]}"; do
    report=$("$GONGJI" audit --addr "$address" -o json) || fail "the audit of $address: $report"
    digests+=("$(field digest <<<"$report")")
  done
  digest=${digests[0]}
  [ -n "$digest" ] && [ "${digests[*]}" = "$digest $digest $digest" ]
}

# Stops all processes and deletes their data. After a failure, it first shows the end of each log.
clean_up() {
  local code=$?
  [ $code -eq 0 ] || tail -n 5 "$DIR"/*.log >&2 || true
  [ -z "$load" ] || kill "$load" 2>/dev/null || true
  scripts/cluster.sh clean
  exit $code
}

check_rules() {
  # The profile `dev` is that of the demo. The usual one for tests optimises the code, which takes much longer.
  env -u UPDATE_GOLDENFILES -u SCRIPT cargo test --profile dev --package ledger --test ledger -- scripts:: rules:: ||
    fail "the tests of the rules"
  passed "the ledger gives the answers of its test scripts, and of the examples in docs/rules/"
}

check_cluster() {
  local started leader number survivor before confirmed stored
  [ -x "$GONGJI" ] || cargo build
  # On many systems, /tmp is in memory, which a node refuses.
  DIR=$(mktemp -d -p /var/tmp gongji-check-XXXXXX) load=
  export DIR
  trap clean_up EXIT
  trap 'exit 130' INT TERM

  started=$(scripts/cluster.sh start 2>"$DIR/start.log") || fail "the cluster did not start at the ports from $PORT on"
  eval "$(scripts/cluster.sh env)"
  IFS=, read -ra addresses <<<"$GONGJI_ADDR"
  passed "three nodes of $("$GONGJI" --version) have formed a cluster"

  "$GONGJI" bench --addr "$GONGJI_ADDR" --mix bill=100 --couples 50 --rate 50 --seconds 20 --warm-up 0 -o json \
    >"$DIR/load.json" 2>"$DIR/load.log" &
  load=$!
  wait_until "hospitals pay" has_payments "${addresses[0]}" 50

  leader=$("$GONGJI" status -o json | field leader)
  number=$(grep --line-number "^ready node=$leader " <<<"$started" | cut -d : -f 1)
  survivor=${addresses[number % 3]}
  scripts/cluster.sh kill "$number" >/dev/null
  before=$(payments "$survivor")
  wait_until "payments go on without the leader" has_payments "$survivor" $((before + 50))
  passed "the leader $leader was killed while hospitals paid, and the two other nodes have taken further payments"

  scripts/cluster.sh start >/dev/null 2>"$DIR/start.log" || fail "the killed node did not start again"
  wait "$load" || fail "the payments: $(<"$DIR/load.json")"
  load=
  grep --quiet '"refused":{}' "$DIR/load.json" || fail "payments were refused: $(<"$DIR/load.json")"
  wait_until "all nodes have the same digest" nodes_agree
  # The ledger may have more, because `bench` does not count the answers that come after its end.
  confirmed=$(field 'done' <"$DIR/load.json")
  stored=$(payments "${addresses[number - 1]}")
  [ "$stored" -ge "$confirmed" ] || fail "$confirmed payments were confirmed, but the ledger has only $stored"
  passed "the killed node is back, and has $stored payments, for $confirmed that the hospitals saw confirmed"
  passed "each node passes gongji audit, and all have the digest ${digest:0:8}"
}

case $* in
  '') check_rules; check_cluster ;;
  rules) check_rules ;;
  cluster) check_cluster ;;
  *) usage >&2; exit 2 ;;
esac
echo "all checks have passed in $SECONDS s"
