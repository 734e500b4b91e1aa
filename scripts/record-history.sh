#!/usr/bin/env bash
# Records the history of a release, which `cargo test --workspace --test ledger releases::` replays.
#   scripts/record-history.sh VERSION COMMIT
# The release's own tests play their scripts and random transactions on its own contract, with a recorder around `apply`.
# This version must agree with all of it. It then keeps a small part that still has every case.
set -euo pipefail
cd "$(dirname "$0")/.."
version=${1:?the version of the release} commit=${2:?its commit}
work=$PWD/target/histories recorder=$PWD/tests/releases/histories/recorder.rs
export GONGJI_TEST_RECORDING=$work/$version

# Puts the recorder around the contract in the current folder.
add_recorder() {
  local name=apply parameter='' argument='' senders='Vec::new()'
  cp "$recorder" recorder.rs
  echo 'mod recorder;' >>lib.rs
  if grep -q 'fn apply_with_senders' apply.rs; then
    name=apply_with_senders parameter='senders: &Senders' argument=senders senders='crate::codec::encode(senders)'
  else
    # The names up to 0.3.0.
    sed -i 's/\.digest/.root/; s/level::LATEST/rules::ActivateRules::KNOWN/' recorder.rs
  fi
  sed -i "s/^pub fn $name(/fn unrecorded(/" apply.rs
  cat >>apply.rs <<RUST
/// Applies an entry, and records it.
pub fn $name(state: &mut State, at: At, transactions: &[Transaction], $parameter) -> Vec<Answer> {
    crate::recorder::record(state, at, transactions, $senders, |state| unrecorded(state, at, transactions, $argument))
}
RUST
}

# Gives a release up to 0.4.0 the script for the parameters that its own tests never vary.
add_script() {
  local script=node/ledger/tests/scripts/policy_rare_parameters.script
  [ -f "$work/tree/$script" ] || cp $script "$work/tree/$script"
  [ "$version" != 0.1.0 ] || sed -i 's/employee/310/; s/resident/390/; s/effective=/from=/; s/institution=/at=/; s/close-period/close/
    s/offer-return-minute/offers-return/; s/request-ahead-ms/ahead-max/; s/prepayment-/fund-/g' "$work/tree/$script"
}

rm -rf "$work/tree" "$GONGJI_TEST_RECORDING"
mkdir -p "$work/tree" "$GONGJI_TEST_RECORDING"
git archive "$commit" | tar --extract --touch -C "$work/tree"
add_script
(
  cd "$work/tree/node/ledger/src"
  add_recorder
  # Up to 0.2.0, each file of tests is a program.
  programs=(--test ledger)
  [ -f ../tests/main.rs ] || programs=(--test laws --test 's[ci]*')
  # Other tests change the state behind the contract's back.
  env -u GONGJI_TEST_SEED UPDATE_GOLDENFILES=1 RUSTC_WORKSPACE_WRAPPER='' \
    cargo test --quiet --profile dev --config profile.dev.package.ledger.opt-level=0 --target-dir "$work/target" "${programs[@]}" -- \
    every_script every_verb_and_every_refusal a_book_follows retained_money its_signature its_sender covers_senders
)
cargo test --quiet --workspace --test ledger releases::record -- --ignored --nocapture
