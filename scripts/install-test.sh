#!/usr/bin/env bash
# Installs the program without a clone, with the command of README.md, and runs the demo where there is nothing else.
# Then it pays twice with the line that the demo prints.
# Arguments are passed on: scripts/install-test.sh --debug is quicker.
set -euo pipefail
. "$(dirname "$0")/help.sh"
cd "$(dirname "$0")/.."
folder=$(mktemp -d)
demo=
trap '[ -z "$demo" ] || kill "$demo"; rm -rf "$folder"' EXIT
command=$(grep --max-count=1 '^cargo install ' README.md)
echo "\$ $command"
${command/URL/file://$PWD} --root "$folder" "$@"
cd "$folder"
bin/gongji demo --lang en >said.txt &
demo=$!
until line=$(grep --max-count=1 --no-messages ' send revise-bill ' said.txt); do
  kill -0 "$demo" || { demo=; tail said.txt; exit 1; }
  sleep 0.2
done
grep 'checks held' said.txt
cd /
sh -ec "$line; ${line% *} 7.50"
