#!/usr/bin/env bash
# Tests real processes under every fault: scripts/chaos.sh [SEED] [--minutes M] [--strict] [--only FAULT,...]
# GONGJI_TEST_BIN names a program that is built already, with the program `tests` beside it.
set -eu
. "$(dirname "$0")/help.sh"
cd "$(dirname "$0")/.."
[ -n "${GONGJI_TEST_BIN:-}" ] || cargo build --profile test --workspace --quiet --bins --examples
export GONGJI_TEST_BIN=${GONGJI_TEST_BIN:-$PWD/target/debug/gongji}
run=("$(dirname "$GONGJI_TEST_BIN")/tests" chaos "$@")
# A mount namespace of its own, so that no mount outlives the test.
if unshare --mount true 2>/dev/null; then exec unshare --mount "${run[@]}"; fi
exec "${run[@]}"
