#!/usr/bin/env bash
# Measures settlements end to end: scripts/whole-way.sh [RATE [SECONDS [PERCENT]]], by default 500 a second for 60 seconds, of
# which 7 percent have aid.
# A hospital's message goes through a gateway to its answer, and through a bridge to the donor's book. Seven voters are 2 to
# 30 ms apart. It prints p50 and p99 beside their floor, and fails unless all books agree (tests/country/src/benchmark/).
# GONGJI_TEST_BIN and GONGJI_TEST_BRIDGE_BIN name programs that are built already.
set -eu
export GONGJI_TEST_RATE=${1:-500} GONGJI_TEST_SECONDS=${2:-60} GONGJI_TEST_AIDED_PERCENT=${3:-7}
root=$(realpath "$(dirname "$0")/..")
if [ -z "${GONGJI_TEST_BIN:-}" ] || [ -z "${GONGJI_TEST_BRIDGE_BIN:-}" ]; then
  (cd "$root" && cargo build --quiet --profile dist --package gongji --package bridge)
fi
GONGJI_TEST_BIN=$(realpath -e "${GONGJI_TEST_BIN:-$root/target/dist/gongji}")
GONGJI_TEST_BRIDGE_BIN=$(realpath -e "${GONGJI_TEST_BRIDGE_BIN:-$root/target/dist/gongji-bridge}")
export GONGJI_TEST_BIN GONGJI_TEST_BRIDGE_BIN
cd "$root"
# The load generator shares the CPU with the programs, so it is optimised, too, with its TLS.
exec cargo test --quiet --release --package whole_country \
  benchmark::the_whole_way -- --ignored --nocapture
