#!/usr/bin/env bash
# Records that the Chinese pages are up to date with their English ones. `tidy` compares with this record.
# With --print, it prints the checksums instead.
set -eu
. "$(dirname "$0")/help.sh"
cd "$(dirname "$0")/.."
export LC_ALL=C
# The Chinese of these has another name. All other pages have the same name in both languages.
pages=(README.md docs/{auditor/audit,developer/submit,staff/statements,monitoring/README}.md)
for page in docs/zh/*.md docs/zh/*/*.md; do
  [ ! -e "${page/zh\//}" ] || pages+=("${page/zh\//}")
done
[ "${1:-}" = --print ] || exec >docs/zh/translated.sha256
sha256sum "${pages[@]}"
