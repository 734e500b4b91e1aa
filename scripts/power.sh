#!/usr/bin/env bash
# Cuts the power of a real node on a disk of its own: scripts/power.sh [SEED [CUTS [--lie]]]. The exit code is 77 if that is
# impossible here. GONGJI_TEST_BIN names a program that is built already, with the program `tests` beside it.
set -eu
. "$(dirname "$0")/help.sh"
cd "$(dirname "$0")/.."
seed=${1:-1}
cuts=${2:-5}
if [ "$#" -gt 2 ]; then shift 2; else shift "$#"; fi
[ -n "${GONGJI_TEST_BIN:-}" ] || cargo build --profile test --workspace --quiet --bins --examples
export GONGJI_TEST_BIN=${GONGJI_TEST_BIN:-$PWD/target/debug/gongji}
exec "$(dirname "$GONGJI_TEST_BIN")/tests" power --seed "$seed" --cuts "$cuts" "$@"
