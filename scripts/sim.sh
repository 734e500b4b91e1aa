#!/usr/bin/env bash
# Simulates whole clusters: scripts/sim.sh [--seeds N] [--seed SEED] [--all] [--shrink]; --help lists all options.
set -eu
cd "$(dirname "$0")/.."
# With the examples, cargo chooses the features of `cargo test --workspace`, and so builds no library again.
cargo build --profile test --workspace --quiet --bins --examples
exec target/debug/tests sim "$@"
