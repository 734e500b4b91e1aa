#!/usr/bin/env bash
# Compares the public items of the Rust SDK with those of the last release, with cargo-semver-checks. The messages of the API
# may grow, so tests/published/lists/grpc.txt watches those instead.
set -euo pipefail
. "$(dirname "$0")/help.sh"
cd "$(dirname "$0")/.."
release=4aea93b0
work=$PWD/target/semver
PATH=$PATH:$work/bin
# Optimising the tool takes much longer than it saves.
command -v cargo-semver-checks >/dev/null ||
  cargo install --quiet --locked --debug --root "$work" cargo-semver-checks@0.51.0 \
    --config profile.dev.debug=false --config 'profile.dev.package."*".opt-level=0'

# Writes the items of a package as JSON, with the libraries of its Cargo.lock: document PACKAGE FILE
document() {
  RUSTC_BOOTSTRAP=1 RUSTDOCFLAGS='-Z unstable-options --output-format json --document-private-items --document-hidden-items --cap-lints allow' \
    cargo doc --quiet --locked --no-deps --lib --package "$1" --target-dir "$work/target"
  mv "$work/target/doc/gongji_client.json" "$2"
}

if [ ! -f "$work/$release.json" ]; then
  mkdir -p "$work/$release"
  git archive $release | tar --extract -C "$work/$release"
  (
    cd "$work/$release"
    # The changelog has the step for these names.
    find client/rust/src -name '*.rs' -exec sed -Ei 's/\bReceipt\b/Success/g; s/\bVerb\b/TransactionType/g; s/\breceipt\b([^(]|$)/success\1/g' {} +
    document gongji-client "$work/$release.json"
  )
fi
document gongji-client "$work/present.json"
# Before 1.0, a new minor version would be allowed to break anything.
cargo semver-checks --release-type minor --baseline-rustdoc "$work/$release.json" --current-rustdoc "$work/present.json"
