#!/usr/bin/env bash
# Writes the files that follow from the source: generated code, stored bytes, the tables of rights, the leaves of receipts,
# docs/openapi.json and the published names. Tests compare them. Read the difference before you commit it: stored bytes of
# older lines may not change.
set -eu
. "$(dirname "$0")/help.sh"
cd "$(dirname "$0")/.."
export UPDATE_GOLDENFILES=1
# The other crates need the generated code to compile.
cargo test --workspace --quiet --test generator
cargo test --workspace --quiet --test proto
cargo test --workspace --quiet --test ledger -- golden:: scripts:: rules::
cargo test --workspace --quiet --test in_process rights::
cargo test --workspace --quiet --lib -- notary openapi
cargo test --workspace --quiet --lib --test in_process --test commands --test bridge are_published
git add --intent-to-add .
git diff --stat
