#!/usr/bin/env bash
# Keeps a backup of a release, with the log that it has archived afterwards, and the digest that both lead to.
#   scripts/record-backup.sh PROGRAM
# `cargo test --workspace --test system releases::` restores them.
set -euo pipefail
. "$(dirname "$0")/help.sh"
gongji=$(realpath "${1:?the program of the release}")
version=$("$gongji" --version | cut -d ' ' -f 2)
archive=$(realpath -m "$(dirname "$0")/../tests/releases/backups/$version.tar.gz")
[ ! -e "$archive" ] || { echo "$archive is the data of a release, and never changes" >&2; exit 1; }
work=$(mktemp -d)
cd "$work"
mkdir backups
peers=127.0.0.1:17700
api=127.0.0.1:17701
export GONGJI_ADDR=http://$api

"$gongji" start --new --insecure --node 32000001 --data-dir data --listen-peer $peers --listen-api $api \
  --listen-console 127.0.0.1:17702 >node.txt 2>node.log &
node=$!
trap 'kill $node; wait; rm -rf "$work"' EXIT
until grep -qs ready node.txt; do kill -0 $node && sleep 0.1; done
"$gongji" cluster init --voter "32000001=$peers,$api"

pay() { "$gongji" bench --addr $GONGJI_ADDR --couples 40 --seconds 1 --warm-up 0 --clients 1 --seed "$1" >/dev/null; }
pay 1
"$gongji" backup save --out backups
pay 2
"$gongji" backup log --out backups
"$gongji" status -o json | grep -o '"digest": *"[0-9a-f]*"' | cut -d '"' -f 4 >expected
mkdir -p "$(dirname "$archive")"
tar --create --gzip --file "$archive" --exclude=data --exclude="node.*" .
