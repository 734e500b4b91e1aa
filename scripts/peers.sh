#!/usr/bin/env bash
# Compares gongji with other systems, each with three replicas and real syncs on this machine: scripts/peers.sh [ROUNDS]
# It needs Debian's postgresql and etcd-server, curl and jq, and a user other than root. GONGJI names an optimised program.
# TigerBeetle takes part if TIGERBEETLE names its program.
set -euo pipefail
. "$(dirname "$0")/help.sh"
cd "$(dirname "$0")/.."
[ -n "${GONGJI:-}" ] || cargo build --quiet --profile dist --package gongji
GONGJI=$(realpath "${GONGJI:-target/dist/gongji}")
folder=$(mktemp -d -p /var/tmp) seconds=4
postgres=(/usr/lib/postgresql/*/bin)
export GONGJI GONGJI_LANG=en DIR=$folder/gongji PATH=$PATH:${postgres[-1]} PGHOST=127.0.0.1 PGPORT=25430 PGDATABASE=postgres
trap 'pkill -KILL -f "$folder/" || true; rm -rf "$folder"' EXIT

start_postgres() { # accounts, memory
  initdb --auth trust "$folder/pg0"
  printf '%s\n' "max_connections = 300" "shared_buffers = $2" "unix_socket_directories = ''" \
    "synchronous_standby_names = 'ANY 1 (*)'" >>"$folder/pg0/postgresql.conf"
  for replica in 0 1 2; do
    [ $replica = 0 ] || pg_basebackup --checkpoint fast --write-recovery-conf --pgdata "$folder/pg$replica"
    pg_ctl --pgdata "$folder/pg$replica" --options "-p $((PGPORT + replica))" --log "$folder/pg.log" start
  done
  psql --command "CREATE TABLE account (id int PRIMARY KEY, fen bigint CHECK (fen >= 0));
    CREATE TABLE payment (request uuid PRIMARY KEY, payer int, payee int, fen bigint);
    INSERT INTO account SELECT generate_series(1, $1), 1000000; ANALYZE"
  # One statement records a request id, and moves its money.
  cat >"$folder/pay.sql" <<END
\set payer random(1, $(($1 / 2)))
\set payee random($(($1 / 2 + 1)), $1)
WITH new AS (INSERT INTO payment VALUES (gen_random_uuid(), :payer, :payee, 1) ON CONFLICT DO NOTHING RETURNING *)
UPDATE account SET fen = account.fen + CASE id WHEN payer THEN -new.fen ELSE new.fen END FROM new WHERE id IN (payer, payee);
END
} >/dev/null

stop_postgres() {
  for replica in 2 1 0; do pg_ctl --silent --pgdata "$folder/pg$replica" stop; done
  rm -rf "$folder"/pg[012]
}

gongji_throughput() { # options...
  "$GONGJI" bench --dir "$folder" "$@" 2>&1 | awk '/^per second/ { print $3 }'
}

postgres_throughput() { # clients
  pgbench --no-vacuum --protocol prepared --client "$1" --time "$seconds" --file "$folder/pay.sql" | awk '/^tps/ { print int($3) }'
}

tigerbeetle_throughput() { # batch, clients
  local replica file processes=() addresses=--addresses=25460,25461,25462
  for replica in 0 1 2; do
    file=$folder/$replica.tigerbeetle
    "$TIGERBEETLE" format --cluster=0 --replica-count=3 --replica=$replica "$file"
    "$TIGERBEETLE" start $addresses --cache-grid=512MiB "$file" &
    processes+=($!)
  done >"$folder/tigerbeetle.log" 2>&1
  "$TIGERBEETLE" benchmark $addresses --clients="$2" --transfer-batch-count="$1" \
    --transfer-count=$(($1 < 1000 ? 200000 : 1000000)) 2>&1 | awk '/^load accepted/ { print $4 }'
  kill "${processes[@]}"
  wait "${processes[@]}" || true
  rm "$folder"/*.tigerbeetle
}

throughput() { # clients, mode
  echo "transactions a second, $1 clients, $2: gongji $(gongji_throughput --clients "$1" --mode "$2" --seconds $seconds)," \
    "PostgreSQL $(postgres_throughput "$1")"
}

# Each system's own benchmark sends the batches. The largest one of TigerBeetle has 8189 transfers.
batch_throughput() { # batch
  local theirs=$(($1 < 8189 ? $1 : 8189))
  echo "transactions a second, batches of $1: gongji $(gongji_throughput --batch "$1" --seconds 8)," \
    "TigerBeetle $(tigerbeetle_throughput $theirs 1) with one client, $(tigerbeetle_throughput $theirs 8) with eight"
}

# Prints the milliseconds from a signal until a write succeeds. Each attempt has a quarter of a second.
pause_after() { # signal, process, command...
  local began=${EPOCHREALTIME/./}
  kill "-$1" "$2"
  until timeout 0.25 "${@:3}" >/dev/null 2>&1; do sleep 0.02; done
  echo $(((${EPOCHREALTIME/./} - began) / 1000))
}

gongji_failover() { # signal
  local addresses leader
  scripts/cluster.sh start >/dev/null 2>&1
  eval "$(scripts/cluster.sh env)"
  IFS=, read -ra addresses <<<"$GONGJI_ADDR"
  sleep 2
  leader=$("$GONGJI" status -o json | jq '.leader as $leader | [.nodes[].node] | sort | index($leader)')
  pause_after "$1" "$(cat "$DIR/$((leader + 1)).pid")" "$GONGJI" send set-calendar --year 2099 --addr "${addresses[(leader + 1) % 3]}"
  pkill -KILL -f "$DIR/"
  rm -rf "$DIR"
}

etcd_failover() { # signal
  local member processes=() url=http://127.0.0.1:254 write=(curl --silent --fail --noproxy '*' --data '{"key": "YQ=="}')
  for member in 0 1 2; do
    etcd --name $member --data-dir "$folder/etcd/$member" --{listen,advertise}-client-urls="${url}4$member" \
      --{listen,initial-advertise}-peer-urls="${url}5$member" --initial-cluster "0=${url}50,1=${url}51,2=${url}52" >/dev/null 2>&1 &
    processes+=($!)
  done
  until "${write[@]}" "${url}40/v3/kv/put" >/dev/null; do sleep 0.1; done
  sleep 2
  for member in 0 1 2; do
    if curl --silent --noproxy '*' "${url}4$member/metrics" | grep '^etcd_server_is_leader 1' >/dev/null; then break; fi
  done
  pause_after "$1" "${processes[member]}" "${write[@]}" "${url}4$(((member + 1) % 3))/v3/kv/put"
  pkill -KILL -f "$folder/etcd/"
  rm -rf "$folder/etcd"
} 2>/dev/null

start_postgres 10000 512MB
for _ in $(seq "${1:-3}"); do
  throughput 1 unary
  throughput 256 unary
  throughput 256 stream
  [ -z "${TIGERBEETLE:-}" ] || for batch in 100 1000 8190; do batch_throughput $batch; done
  echo "failover after a crash, ms: gongji $(gongji_failover KILL), etcd $(etcd_failover KILL)"
  echo "failover from a frozen leader, ms: gongji $(gongji_failover STOP), etcd $(etcd_failover STOP)"
done
stop_postgres

start_postgres 400000 16MB
for _ in $(seq "${1:-3}"); do
  ours=$(gongji_throughput --clients 256 --mode unary --seconds 8 --couples 200000 --node-flag=--state-memory=16MiB)
  echo "transactions a second, 256 clients, 400,000 persons in 16 MiB: gongji $ours, PostgreSQL $(seconds=8 postgres_throughput 256)"
done
stop_postgres
