#!/bin/sh
# Pays with the ledger by HTTP and JSON. Copy this file, or its functions, into your script: it needs only curl.
#
# To try it, run the five samples at the end:
#
#     sh gongji.sh https://localhost:7701 PATIENT HOSPITAL
#
# Several nodes may stand in quotes, with spaces. The folder in GONGJI_CERTS has ca.crt, client.crt and client.key.
# If you compute the ids of persons, set $fingerprint to that of your key, so that the ledger refuses a wrong one.

# Says what an answer to a transaction means. Only status 200 is a decision.
#   done      It is done, for good.
#   pending   It has applied for quota, which the donor's province funds or declines. Do not apply again.
#   refused   A rule forbids it. Nothing has changed.
#   reversed  It was done, and reversed later.
#   unknown   It may have been done, or may still be done. Send the same text again later.
#   wrong     This text cannot be accepted. If you sent it before, it may have been done then.
outcome() { # STATUS ANSWER
  case $1:$2 in
    200:*'"outcome":"OUTCOME_DONE"'*) echo done ;;
    200:*'"outcome":"OUTCOME_PENDING"'*) echo pending ;;
    200:*'"outcome":"OUTCOME_REFUSED"'*) echo refused ;;
    200:*'"outcome":"OUTCOME_REVERSED"'*) echo reversed ;;
    400:*'"error":{'* | 401:*'"error":{'* | 403:*'"error":{'* | 404:*'"error":{'*) echo wrong ;;
    409:*'"error":{'* | 413:*'"error":{'*) echo wrong ;;
    *) echo unknown ;;
  esac
}

# Sends the same request to one node after the other, until there is a final answer. It stands in $status and $answer.
# An answer without the word comes from a firewall or a proxy.
ask() { # PATH [TEXT [WORD]]
  end=$(($(date +%s) + 120)) file=$(mktemp) pause=0
  while :; do
    for node in $nodes; do
      status=$(curl --silent --show-error --max-time 20 --output "$file" --write-out '%{http_code}' ${2:+--data "$2"} \
        ${fingerprint:+--header "gongji-key-fingerprint: $fingerprint"} \
        ${GONGJI_CERTS:+--cacert "$GONGJI_CERTS/ca.crt" --cert "$GONGJI_CERTS/client.crt"} \
        ${GONGJI_CERTS:+--key "$GONGJI_CERTS/client.key"} "$node$1") || status=0
      answer=$(cat "$file")
      # Without the last }, the answer was cut off. Without the first {, it is the page of a firewall.
      case $answer in '{'*'}') ;; *) status=0 ;; esac
      case $status:$answer in 200:*"${3:-}"*) break 2 ;; esac
      [ "$(outcome "$status" "$answer")" != wrong ] || break 2
      # A node that fails goes to the end of the list, also for later requests.
      nodes=$(echo $nodes "$node" | cut -d ' ' -f 2-)
      [ "$(date +%s)" -lt "$end" ] || break 2
      echo "$node: $status $answer; trying again" >&2
    done
    sleep $pause
    pause=1
  done
  rm "$file"
}

# Sends a transaction. Its outcome stands in $outcome, and the answer in $answer.
submit() { # TEXT
  ask /v2/transactions "$1" '"outcome":"'
  outcome=$(outcome "$status" "$answer")
}

# Prints the first field with this name in the answer.
field() { # NAME
  echo "$answer" | grep -o "\"$1\":\"[^\"]*\"" | head -n 1 | cut -d '"' -f 4
}

new_id() {
  ask /v2/request-id '' '"request_id":"'
  field request_id
}

samples() { # PATIENT HOSPITAL
  # Writes a revision of a bill. The highest one counts. docs/province/platform.md says when to send which.
  revision() { # NUMBER AMOUNT EXACT
    call="\"bill\":\"$bill\",\"revision\":$1,\"beneficiary\":\"$patient\",\"amount\":\"$2\",\"exact\":$3"
    echo "{\"request_id\":\"$(new_id)\",\"caller\":{\"institution\":\"$hospital\"},\"revise_bill\":{$call}}"
  }
  patient=$1 hospital=$2 bill=$(new_id)

  # 1. Ask relatives to pay a bill. The patient pays the rest at the counter.
  submit "$(revision 1 98.60 false)"
  case $outcome in
    done) echo "pay: done, aid $(field aid)" ;;
    refused) echo "pay: refused, $(field zh)" ;;
    *) echo "pay: $outcome $answer" ;;
  esac

  # 2. The reply was lost, or your program has crashed. Send the revision again: it counts only once.
  submit "$(revision 1 98.60 false)"
  echo "lost reply: $outcome"

  # 3. Refund a part. A higher revision names the aid that remains.
  submit "$(revision 2 42.00 true)"
  echo "refund: $outcome"

  # 4. Cancel the bill. You need not know what became of its earlier revisions.
  submit "$(revision 3 0.00 true)"
  echo "cancel: $outcome"

  # 5. Compare a day with your own books.
  ask "/v2/institutions/$hospital/days/$(TZ=UTC-8 date +%F)"
  echo "day: $(echo "$answer" | grep -o '"totals":.*')"
}

if [ $# -eq 3 ]; then
  nodes=$1
  samples "$2" "$3"
fi
