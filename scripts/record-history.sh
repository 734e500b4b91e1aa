#!/usr/bin/env bash
# Records the history of a release, which `cargo test --workspace --test ledger releases::` replays.
#   scripts/record-history.sh VERSION COMMIT
# The release's own tests play their scripts and random transactions on its own contract, with a recorder around `apply`.
# This version must agree with all of it. It then keeps a small part that still has every case.
set -euo pipefail
. "$(dirname "$0")/help.sh"
cd "$(dirname "$0")/.."
version=${1:?the version of the release} commit=${2:?its commit}
work=$PWD/target/histories recorder=$PWD/tests/releases/histories/recorder.rs
export GONGJI_TEST_RECORDING=$work/$version

# Puts the recorder around the contract in the current folder.
add_recorder() {
  cp "$recorder" recorder.rs
  echo 'mod recorder;' >>lib.rs
  sed -i 's/^pub fn apply_with_senders(/fn unrecorded(/' apply.rs
  cat >>apply.rs <<RUST
/// Applies an entry, and records it.
pub fn apply_with_senders(state: &mut State, at: At, transactions: &[Transaction], senders: &Senders) -> Vec<Answer> {
    let encoded = crate::codec::encode(senders);
    crate::recorder::record(state, at, transactions, encoded, |state| unrecorded(state, at, transactions, senders))
}
RUST
}

rm -rf "$work/tree" "$GONGJI_TEST_RECORDING"
mkdir -p "$work/tree" "$GONGJI_TEST_RECORDING"
git archive "$commit" | tar --extract --touch -C "$work/tree"
(
  cd "$work/tree/node/ledger/src"
  add_recorder
  # Other tests change the state behind the contract's back.
  env -u GONGJI_TEST_SEED UPDATE_GOLDENFILES=1 RUSTC_WORKSPACE_WRAPPER='' \
    cargo test --quiet --profile dev --config profile.dev.package.ledger.opt-level=0 --target-dir "$work/target" --test ledger -- \
    every_script _and_every_refusal a_book_follows retained_money its_signature its_sender covers_senders
)
cargo test --quiet --workspace --test ledger releases::record -- --ignored --nocapture
