#!/bin/sh
# Checks the libraries of others by the rules in deny.toml: licences, sources, and the flaws that RustSec lists. Ends with
# 77 where cargo-deny or that list cannot be had.
set -eu
. "$(dirname "$0")/help.sh"
cd "$(dirname "$0")/.."
PATH=$PATH:$PWD/target/deny/bin
command -v cargo-deny >/dev/null ||
  micromamba create --yes --quiet --prefix target/deny --channel conda-forge cargo-deny ||
  { echo "needs cargo-deny: cargo install --locked cargo-deny"; exit 77; }
cargo deny --locked check licenses sources
cargo deny fetch db || { echo "known flaws are NOT checked: their list cannot be fetched"; exit 77; }
cargo deny --locked check --disable-fetch advisories
