#!/usr/bin/env bash
# Measures settlements end to end: scripts/whole-way.sh [RATE [SECONDS [PERCENT [ROUTE]]]], by default 500 a second for 60
# seconds, of which 7 percent have aid.
# On the route `platform`, the default, platforms send bills as revisions. On the route `gateway`, hospitals send their messages
# through gateways. Bridges book the aid in the donors' books. Seven voters are 2 to 30 ms apart.
# It prints p50 and p99 beside their floor, and fails unless all books agree (tests/country/src/benchmark/).
# GONGJI_TEST_BIN, GONGJI_TEST_BRIDGE_BIN and GONGJI_TEST_GENERATOR_BIN name programs that are built already.
set -eu
. "$(dirname "$0")/help.sh"
export GONGJI_TEST_RATE=${1:-500} GONGJI_TEST_SECONDS=${2:-60} GONGJI_TEST_AIDED_PERCENT=${3:-7}
export GONGJI_TEST_ROUTE=${4:-platform}
root=$(realpath "$(dirname "$0")/..")
if [ -z "${GONGJI_TEST_BIN:-}" ] || [ -z "${GONGJI_TEST_BRIDGE_BIN:-}" ]; then
  (cd "$root" && cargo build --quiet --profile dist --package gongji --package bridge)
fi
GONGJI_TEST_BIN=$(realpath -e "${GONGJI_TEST_BIN:-$root/target/dist/gongji}")
GONGJI_TEST_BRIDGE_BIN=$(realpath -e "${GONGJI_TEST_BRIDGE_BIN:-$root/target/dist/gongji-bridge}")
export GONGJI_TEST_BIN GONGJI_TEST_BRIDGE_BIN
benchmark=(benchmark::the_whole_way --ignored --nocapture)
[ -z "${GONGJI_TEST_GENERATOR_BIN:-}" ] || exec "$GONGJI_TEST_GENERATOR_BIN" "${benchmark[@]}"
cd "$root"
exec cargo test --quiet --config tests/country/generator.toml --profile generator --package whole_country -- "${benchmark[@]}"
