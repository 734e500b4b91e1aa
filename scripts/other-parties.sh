#!/bin/sh
# Plays everybody but the app, for docs/developer/app.md. It needs the nodes of `scripts/cluster.sh start --roles`.
#   other-parties.sh open                 opens Suzhou and Zhengzhou under the policy of October 2026, registers a hospital
#                                         in Zhengzhou, and lets Jiangsu keep its accounts outside
#   other-parties.sh fund APPLICATION     Jiangsu funds an application, as its bridge would
#   other-parties.sh decline APPLICATION  Jiangsu declines one, because the account has too little money
#   other-parties.sh pay PERSON AMOUNT    the hospital settles a bill
set -eu
. "$(dirname "$0")/help.sh"
scripts=$(dirname "$0")
eval "$("$scripts/cluster.sh" env)"
hospital=H41010000001

# The folder with the certificate of a name.
certs_of() { echo "$DIR/party-$(echo "$1" | tr / -)"; }

# Submits the standard input with the certificate of a name. It fails, and shows why, unless all is done.
submit() {
    file=$(mktemp "$DIR/submitted-XXXXXX.jsonl")
    cat >"$file"
    gongji submit --certs "$(certs_of "$1")" --file "$file" >"$file.log" 2>&1 || { cat "$file.log" >&2; return 1; }
}

# The settings that take effect at a time.
settings() {
    gongji scheme policy 2026-10 --from 2099-01-01 | sed "s/2099[^\"]*/$1/"
    cat <<END
{"caller":{"national":{}},"set_area_open":{"area":"320500","from":"$1"}}
{"caller":{"national":{}},"set_area_open":{"area":"410100","from":"$1"}}
{"caller":{"national":{}},"set_account_keeping":{"province":"32","effective":"$1","outside":true}}
END
}

open_areas() {
    for name in national province/41 bridge/32 "institution/$hospital"; do
        "$scripts/cluster.sh" cert "$(certs_of "$name")" "$name"
    done
    gongji scheme areas --province 32,41 | submit national
    submit province/41 <<END
{"caller":{"province":"41"},"register_institution":{"institution":"$hospital","kind":"INSTITUTION_KIND_HOSPITAL","area":"410100","wallet_open":true}}
END
    # The ledger refuses a time that has passed, so a busy machine needs a later one.
    for seconds in 2 8 32; do
        from=$(($(date +%s) + seconds))
        settings "$(date -u -d "@$from" +%FT%TZ)" | submit national || continue
        until [ "$(date +%s)" -gt "$from" ]; do sleep 0.1; done
        return 0
    done
    return 1
}

case ${1:-}:$# in
open:1) open_areas ;;
fund:2) submit bridge/32 <<END
{"caller":{"province":"32"},"fund_application":{"application":"$2","reference":"F-$2"}}
END
    ;;
decline:2) submit bridge/32 <<END
{"caller":{"province":"32"},"decline_application":{"application":"$2","reason":"DECLINE_REASON_BALANCE_EXCEEDED"}}
END
    ;;
pay:3) submit "institution/$hospital" <<END
{"caller":{"institution":"$hospital"},"revise_bill":{"beneficiary":"$2","revision":1,"amount":"$3","bill":"B-$(date +%s-%N)"}}
END
    ;;
*) usage; exit 2 ;;
esac
