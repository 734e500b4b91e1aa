#!/bin/sh
# Scripts as others have written them for the command line of 0.1.0. They change only by a step that the changelog
# names. GONGJI_ADDR and GONGJI_CERTS name a ledger and certificates that may act for everybody.
set -u
files=$(dirname "$0")/files failed=0
wrong() { echo "$*"; tail -n 5 said; failed=1; }
run() { # exit code, command...
  code=$1
  shift
  "$@" >out 2>said </dev/null
  is=$?
  [ $is = "$code" ] || wrong "$* ended with $is, not $code"
}
has() { for word; do grep -q -e "$word" out || wrong "no $word in $(head -c 600 out)"; done; }
field() { grep -o "\"$1\":\"[^\"]*\"" out | head -n "${2:-1}" | tail -n 1 | cut -d '"' -f 4; }
uuid() { cat /proc/sys/kernel/random/uuid; }
# Since 0.7.0, `submit` demands a request id for an amount. This gives one to each such line of the standard input.
with_ids() {
  while read -r line; do
    id=$(printf %012x "$(date +%s)000" | sed 's/^.\{8\}/&-/')-7$(uuid | cut -c 16-)
    echo "$line" | sed "/\"amount\"/s/^{/{\"request_id\":\"$id\",/"
  done
}
hospital=H41010000001

# Each command is still understood with its arguments.
while read -r line; do
  # shellcheck disable=SC2086
  run 0 $line --help
done <"$files/commands.txt"

# Each verb is still understood with the fields that it needs: 3 means that a rule refused one.
with_ids <"$files/lines.jsonl" >lines.jsonl
run 3 gongji submit --forecast --file lines.jsonl
[ "$(grep -c '"forecast":true' out)" = "$(grep -c . "$files/lines.jsonl")" ] || wrong 'some lines have no result'
! grep -q MALFORMED out || wrong 'a line is malformed'

# A family's file, and what it says.
daughter=$(uuid) father=$(uuid)
with_ids > family.jsonl <<END
{"caller":{"agency":"320500"},"enrol_person":{"person":"$daughter","insurance":"INSURANCE_EMPLOYEE","area":"320500"}}
{"caller":{"agency":"410100"},"enrol_person":{"person":"$father","insurance":"INSURANCE_RESIDENT","area":"410100"}}
{"caller":{"agency":"320500"},"credit_account":{"person":"$daughter","amount":"500.00","period":"2026-11"}}
{"caller":{"person":"$daughter"},"activate_wallet":{"person":"$daughter"}}
{"caller":{"person":"$father"},"activate_wallet":{"person":"$father"}}
{"caller":{"person":"$daughter"},"propose_relation":{"donor":"$daughter","beneficiary":"$father","kinship":"KINSHIP_PARENT"}}
END
run 0 gongji submit --file family.jsonl
has '"line":6,"request_id":"[^"]*","outcome":"OUTCOME_DONE","index":"[0-9]*","place":[0-9]*,"repeated":false,"events":\['
relation=$(field relation)
run 0 gongji submit --file family.jsonl --batch 7 --deadline 20s
has '"line":6.*"repeated":true'
with_ids > bill.jsonl <<END
{"caller":{"person":"$father"},"accept_relation":{"relation":"$relation"}}
{"caller":{"person":"$daughter"},"set_quota":{"relation":"$relation","amount":"300.00"}}
{"caller":{"institution":"$hospital"},"settle":{"beneficiary":"$father","institution":"$hospital","amount":"98.60","reference":"$father"}}
{"caller":{"institution":"$hospital"},"settle":{"beneficiary":"$father","institution":"$hospital","amount":"900.00","all_or_nothing":true}}
END
run 3 gongji submit --file bill.jsonl
has '"cash":"0.00"' '"line":4.*"outcome":"OUTCOME_REFUSED","reason":"REASON_NOT_COVERED".*"text":".*"hint":".*"possible":{"missing":'
payment=$(field payment) request=$(field request_id 3) month=$(TZ=CST-8 date +%Y-%m) day=$(TZ=CST-8 date +%F)
echo '{"caller":{"person":7}}' >wrong.jsonl
run 2 gongji submit --file wrong.jsonl
has '"outcome":"OUTCOME_MALFORMED","reason":"REASON_INVALID_ARGUMENT","field":"[^"]*","problem":"'

# Questions, for programs.
run 0 gongji query balances "$father" -o json
has '"received_unused": *"201.40"'
run 0 gongji query person "$father" --consistency local --output json
run 0 gongji query relations "$father" --side beneficiary -o json
run 0 gongji query payments $hospital "$father" -o json
has "$payment"
run 0 gongji query receipt "$request" --caller institution:$hospital -o json
has OUTCOME_DONE
run 0 gongji query fund 32 --month "$month"
run 4 gongji query payment 1-0
run 2 gongji query payment
run 5 gongji status --addr 127.0.0.1:9
run 7 gongji status --certs "$files"
run 0 gongji status -o json
has '"nodes"' '"leader"'
run 0 gongji reconcile --institution $hospital --day "$day" --rows --reference "$father" -o json
has "$father"
printf 'setl_id,psn_part_amt,acct_pay,acct_mulaid_pay,psn_cash_pay\n%s,98.61,0,98.60,0.01\n' "$payment" >rows.csv
run 8 gongji reconcile --institution $hospital --day "$day" --theirs rows.csv
run 0 gongji statistics --until "$month" -o json
run 0 gongji audit
run 0 gongji trail data
run 0 gongji upgrade status

# Files that are written today. tests/releases/files has those that 0.1.0 has written.
run 0 gongji witnesses --out witnesses
run 0 gongji receipt "$payment" --out new.tlog-proof
run 0 gongji verify new.tlog-proof --witnesses witnesses
run 0 gongji ledger export --seals --out journal.jsonl
cp journal.jsonl out
has '^{"index":"[0-9]*","place":[0-9]*,"stamp":"[^"]*+08:00","caller":"institution:.*"transaction":{.*"outcome":"OUTCOME_DONE","events":\[' \
  '"outcome":"OUTCOME_REFUSED","reason":"REASON_NOT_COVERED"' '^{"check":{"cluster":"[^"]*","from":"1","until":"[0-9]*","lines":"'
run 0 gongji statement build "$month" --province 32 --open --out statements
run 0 gongji statement diff "statements/gongji-$month-32-open-details.csv" "statements/gongji-$month-32-open-details.csv"
mkdir -p backup
run 0 gongji backup save --out backup
run 0 gongji backup verify --from backup

# Settings.
run 0 gongji config show --origin --config "$files/node.toml" --raft-heartbeat 200ms
has 'raft.heartbeat' '--raft-heartbeat'
run 0 env GONGJI_RAFT_HEARTBEAT=300ms GONGJI_CONFIG="$files/node.toml" gongji config show --origin
has 'GONGJI_RAFT_HEARTBEAT'
printf secret >secret
cp secret person.key
gongji gateway --config "$files/gateway.toml" >ready 2>said &
until grep -qs '^ready gateway=127.0.0.1:[0-9]* mode=front' ready; do
  kill -0 $! || { wrong 'the gateway does not start'; break; }
  sleep 0.1
done
kill $!
wait $!
exit $failed
