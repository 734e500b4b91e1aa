#!/bin/sh
# Tests the console: first its files, then the page in a browser, with made-up answers (mock.mjs) and with those of
# `gongji demo`. GONGJI_TEST_BIN names the program; without it, cargo builds it. Ends with 77 where there is no Node.js or
# no Chromium. With a file of this folder as its argument, it runs only that one in the browser.
set -eu
. "$(dirname "$0")/../../scripts/help.sh"
cd "$(dirname "$0")"
command -v node npm >/dev/null || { echo "needs Node.js 26 or later, with npm"; exit 77; }
node --test files.test.mjs search.test.mjs
# The headless shell has the same engine, and needs less processor time for a page.
for name in chromium-headless-shell chromium chromium-browser google-chrome; do
  CHROMIUM=${CHROMIUM:-$(command -v "$name" || true)}
done
[ -n "$CHROMIUM" ] || { echo "needs Chromium on PATH, or in CHROMIUM"; exit 77; }
modules=$PWD/../../target/console
if ! cmp -s package-lock.json "$modules/installed.json"; then
  mkdir -p "$modules"
  cp package.json package-lock.json "$modules"
  npm ci --prefix "$modules" --no-audit --no-fund
  cp package-lock.json "$modules/installed.json"
fi
export CHROMIUM MODULES=$modules/
[ $# -eq 0 ] || exec node "$@"
node --test page.test.mjs layout.test.mjs
node --test fields.test.mjs
node --test figures.test.mjs
node --test verify.test.mjs
node --test roles.test.mjs
node --test demo.test.mjs
node --test story.test.mjs
node --test desk/counter.test.mjs
node --test desk/slips.test.mjs
node --test desk/bills.test.mjs
node --test desk/month.test.mjs
node --test desk/recoveries.test.mjs
node --test desk/runs.test.mjs
node --test desk/supervision.test.mjs
