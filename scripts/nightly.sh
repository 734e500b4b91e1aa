#!/usr/bin/env bash
# Runs all tests with new seeds for some hours: scripts/nightly.sh [HOURS [PART...]], by default 8 hours and all parts.
# The parts run one after another. Each goes on with new seeds until its time is up, or until it has failed five times. The output
# of failed runs stays in nightly/ until their part runs again. The end of the output names them with the commands that replay them, and
# the exit code is 1. Tables and counts of successful runs are added to nightly/summary.
# With 0 hours, each part runs once. Simulation and chaos run with --strict if they have an hour or more.
set -u
. "$(dirname "$0")/help.sh"
cd "$(dirname "$0")/.."
minutes=$((${1:-8} * 60)) chosen=("${@:2}")
for name in "${chosen[@]}"; do
  grep -q "^part $name " scripts/nightly.sh || { echo "there is no part $name" >&2; exit 2; }
done
mkdir -p nightly
# `.ci/run tools` installs what the parts need, and may put nextest here.
PATH=$PATH:$PWD/target/nextest/bin
first=$(date +%s)
failed=() skipped=()
gist() { # name, output file: prints its tables and counts
  case $1 in
    sim | chaos) sed -n '/^fault  /,$p' "$2" ;;
    storage) grep -E 'crash images |flipped bits in|^  .* told, ' "$2" ;;
    fuzz) grep ' inputs, .* accepted' "$2" ;;
    laws) grep -E ' worlds$|^refusals|^pairs' "$2" ;;
    country) grep '^occurred ' "$2" ;;
    autopilot) grep 'longest pause' "$2" ;;
    *) tail -n 3 "$2" ;;
  esac
}
# Full optimisation pays only for the parts that run longest. Most other parts share the build of the tests.
build_for() { # command: builds what it runs, before its time counts
  case $1 in
    *target/release/*) cargo build --quiet --release -p gongji -p bridge -p tests || return ;;&
    *'cargo test'* | *'cargo nextest'*) cargo test --quiet --workspace --no-run ;;
  esac
}
# name, share of the time in percent (0: one run), command. In the command, @seed, @left (minutes) and @strict (if an hour or
# more is left) are replaced. Its words cannot contain spaces.
part() {
  local name=$1 share=$2 rounds=0 bad=0 until seed left strict round code said
  [[ ${#chosen[@]} -eq 0 || " ${chosen[*]} " = *" $name "* ]] || return 0
  shift 2
  build_for "$*" || exit 1
  until=$((SECONDS + minutes * 60 * share / 100))
  rm -f nightly/"$name"-[0-9]*.txt
  echo "== $name: $*"
  while [ "$bad" -lt 5 ] && { [ "$rounds" -eq 0 ] || [ "$SECONDS" -lt "$until" ]; }; do
    seed=$((first + 1000000 * rounds)) rounds=$((rounds + 1)) said=nightly/$name-$rounds.txt
    left=$(((until - SECONDS + 59) / 60)) strict=
    [ "$left" -gt 0 ] || left=1
    [ "$left" -lt 60 ] || strict=--strict
    round=${*//@seed/$seed} round=${round//@left/$left} round=${round//@strict/$strict}
    # Ends a run that hangs.
    timeout --kill-after=60 $((minutes * 60 + 3600)) $round >"$said" 2>&1
    code=$?
    case $code in
      0)
        { echo "== $(date '+%F %T') $(git rev-parse --short HEAD): $round" && gist "$name" "$said"; } >>nightly/summary
        rm "$said"
        ;;
      77) skipped+=("$name: $(tail -n 1 "$said")"); break ;;
      *) failed+=("$said $round"); bad=$((bad + 1)); echo "== $name: FAILED with $code, see $said" ;;
    esac
  done
  echo "== $name: $rounds rounds, $bad failed"
}
program=GONGJI_TEST_BIN=$PWD/target/release/gongji
part sim 35 target/release/tests sim --seed @seed --seeds 100000000 --minutes @left --go-on --shrink @strict
part chaos 25 env "$program" scripts/chaos.sh @seed --minutes @left @strict
part power 10 env "$program" scripts/power.sh @seed 30
# With a disk that only pretends to sync, the test must find lost data.
part power-lie 0 env "$program" scripts/power.sh @seed 5 --lie
part tests 0 env GONGJI_TEST_SEED=@seed GONGJI_TEST_SEEDS=4 GONGJI_TEST_CLERK_BILLS=150 GONGJI_TEST_SLED_ROUNDS=12 GONGJI_TEST_PAYMENTS=1000000 \
  cargo nextest run --workspace --run-ignored all
part storage 10 env GONGJI_TEST_SEED=@seed GONGJI_TEST_IMAGES=20000 GONGJI_TEST_FLIPS=20000 \
  cargo test --workspace --test system storage:: --no-fail-fast -- --include-ignored --nocapture
part fuzz 10 env FUZZ_SEED=@seed FUZZ_TIMES=10 cargo test --workspace --no-fail-fast fuzz_ -- --nocapture
part laws 0 env LAWS_SEED=@seed LAWS_TRANSACTIONS=10000000 cargo test --workspace --test ledger laws::long -- --nocapture
part keepers 0 env LAWS_SEED=@seed LAWS_TRANSACTIONS=1000000 cargo test --workspace --test ledger keepers::only -- --nocapture
part year 5 env GONGJI_TEST_SEED=@seed GONGJI_TEST_TRANSACTIONS=100000 cargo test --workspace --test system year:: -- --include-ignored --nocapture
part hung-readers 0 env GONGJI_TEST_SEED=@seed GONGJI_TEST_HOSPITALS=2000 \
  cargo test --workspace --test system hung_readers:: -- --nocapture
part autopilot 0 env GONGJI_TEST_SEED=@seed GONGJI_TEST_MAX_PAUSE_MS=3000 \
  cargo test --workspace --test system autopilot:: -- --include-ignored --nocapture
# The judge lists the accounts ten times a second, which costs more as the ledger grows. So each ledger lasts only three rounds.
part books 5 env GONGJI_TEST_SEED=@seed GONGJI_TEST_ROUNDS=3 \
  cargo test --workspace --test bridge http_chaos:: -- --include-ignored --nocapture
part country 0 env "$program" GONGJI_TEST_BRIDGE_BIN="$PWD/target/release/gongji-bridge" GONGJI_TEST_SEED=@seed GONGJI_TEST_COUNTRIES=30 \
  cargo test --workspace --test whole_country three_months -- --ignored --nocapture
part clients 0 env "$program" tests/clients/judge.py --seed @seed
part published 0 tests/published/run.py
part console 0 env GONGJI_TEST_SEED=@seed "$program" tests/console/run.sh
part builds 0 .ci/run alone doc sdk
part upgrade 0 scripts/upgrade.sh
part mutants 0 tests/mutants/run.py
part package 0 scripts/package-test.sh
part deploy 0 tests/deploy/run.sh restore
part deploy-upgrade 0 tests/deploy/run.sh upgrade
part package-demo 0 scripts/package-demo.sh
part install 0 scripts/install-test.sh
for what in "${skipped[@]}"; do echo "$what"; done
for one in "${failed[@]}"; do
  echo "failed: ${one%% *}, the whole of it again: ${one#* }"
  # Runs of chaos and fuzzing print a replay command at their start too.
  grep -hE "replay:( |$)" "${one%% *}" | grep -vE "^(fuzz [a-z-]*: )?seed " | sort -u | head -n 10
done
echo "${#failed[@]} failed"
[ "${#failed[@]}" -eq 0 ]
