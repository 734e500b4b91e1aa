#!/usr/bin/env bash
# Counts the instructions of a payment in the contract and the state, and fails if a count exceeds the one in
# node/state/examples/instructions/counts.txt by more than 3 %. Unlike a time, a count is the same on a busy machine.
#   scripts/instructions.sh             compares
#   scripts/instructions.sh --update    writes the counts, after a gain or for a cost that the commit explains
# Counts differ between compilers and processors, so the exit code is 77 with others than those in the file.
# `callgrind_annotate target/instructions/callgrind.N` shows the functions of the Nth count.
set -euo pipefail
. "$(dirname "$0")/help.sh"
cd "$(dirname "$0")/.."
kept=node/state/examples/instructions/counts.txt
work=target/instructions
program=${CARGO_TARGET_DIR:-target}/debug/examples/instructions
# As in node/state/examples/instructions/main.rs.
payments=100
phases=(payment_from_disk payment_in_memory checkpoint)

compiler="# $(rustc --version | cut -d ' ' -f 1,2) and cc $(cc -dumpversion) on $(uname -m)"
if [ "${1:-}" != --update ] && [ "$compiler" != "$(head -n 1 $kept)" ]; then
  echo "the counts are those of$(head -n 1 $kept | tr -d '#'); scripts/instructions.sh --update writes them for this compiler"
  exit 77
fi
command -v valgrind >/dev/null || { echo "needs valgrind"; exit 77; }

# These are the settings with which CI has built the tests, so it builds nothing more.
CARGO_INCREMENTAL=0 CARGO_PROFILE_TEST_CODEGEN_UNITS=1 cargo build --quiet --profile test --workspace --example instructions
rm -rf $work && mkdir -p $work/ledger
"$program" make $work/ledger
valgrind --quiet --fair-sched=yes --tool=callgrind --callgrind-out-file=$work/callgrind \
  --zero-before=instructions::counted_phase --dump-after=instructions::counted_phase "$program" pay $work/ledger
{
  echo "$compiler"
  for number in 1 2 3; do
    instructions=$(sed -n 's/^summary: //p' $work/callgrind.$number)
    echo "${phases[number - 1]} $((instructions / payments))"
  done
} >$work/counts.txt

[ "${1:-}" != --update ] || cp $work/counts.txt $kept
paste $kept $work/counts.txt | awk '
  NR > 1 {
    growth = 100 * ($4 / $2 - 1)
    verdict = growth > 3 ? ": too many" : growth < -3 ? ": keep this gain with --update" : ""
    printf "%s: %d instructions, %+.1f %% of %d%s\n", $1, $4, growth, $2, verdict
    failed = failed || growth > 3
  }
  END { exit failed }'
