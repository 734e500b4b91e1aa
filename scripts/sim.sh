#!/usr/bin/env bash
# Simulates whole clusters: scripts/sim.sh [--seeds N] [--seed SEED] [--all] [--shrink]
# Once it has built the simulation, `target/debug/tests sim --help` explains all options.
set -eu
. "$(dirname "$0")/help.sh"
cd "$(dirname "$0")/.."
# With the examples, cargo chooses the features of `cargo test --workspace`, and so builds no library again.
cargo build --profile test --workspace --quiet --bins --examples
exec target/debug/tests sim "$@"
