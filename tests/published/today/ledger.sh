#!/bin/sh
# Starts a ledger in the current folder: a node, its settings file, two areas and a hospital. Prints the settings for other
# programs. Ends the node when stdin ends.
set -eu
files=$(dirname "$0")
gongji cert local certs 32000001 >/dev/null
gongji config check "$files/node.toml" >/dev/null
gongji start --config "$files/node.toml" --new >node.out 2>node.log </dev/null &
node=$!
trap 'kill $node; wait $node' EXIT
until grep -qs '^ready ' node.out; do
  kill -0 $node || { cat node.log; exit 1; }
  sleep 0.1
done
place() { sed -n "s/^ready .*$1=\([^ ]*\).*/\1/p" node.out; }
GONGJI_ADDR=$(place clients)
export GONGJI_CERTS="$PWD/certs" GONGJI_ADDR
gongji cluster init --voter "32000001=$(place peers),$GONGJI_ADDR" >formed.txt

opening=$(($(date +%s) + 2))
cat > areas.jsonl <<END
{"caller":{"national":{}},"register_area":{"area":"320500"}}
{"caller":{"national":{}},"register_area":{"area":"410100"}}
{"caller":{"national":{}},"set_area_open":{"area":"320500","from":"$(date -u -d @$opening +%FT%TZ)"}}
{"caller":{"national":{}},"set_area_open":{"area":"410100","from":"$(date -u -d @$opening +%FT%TZ)"}}
{"caller":{"province":"41"},"register_institution":{"institution":"H41010000001","kind":"INSTITUTION_KIND_HOSPITAL","area":"410100","wallet_open":true}}
END
# These programs expect accounts in the ledger, and the policy of January 2026.
{
  for province in 32 41; do gongji scheme keeping ledger --province $province --from now; done
  gongji scheme policy 2026-01 --from now
} | sed "s/\"effective\":\"[^\"]*\"/\"effective\":\"$(date -u -d @$opening +%FT%TZ)\"/" >>areas.jsonl
gongji submit --file areas.jsonl >areas.txt 2>submit.log || { cat areas.txt submit.log; exit 1; }
while [ "$(date +%s)" -le $opening ]; do sleep 0.1; done
echo "GONGJI_ADDR=$GONGJI_ADDR GONGJI_CERTS=$GONGJI_CERTS CONSOLE=$(place console)"
cat >/dev/null
