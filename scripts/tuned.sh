#!/usr/bin/env bash
# Builds target/tuned/gongji: the release, optimised by a profile of its own work. It takes twice as long to build.
# A first program counts its branches while three nodes decide payments. The compiler then arranges the second one by them.
# PROFDATA: llvm-profdata of the LLVM that `rustc -vV` names (default: that of `rustup component add llvm-tools`).
# PORT: as in scripts/cluster.sh.
set -eu
cd "$(dirname "$0")/.."
host=$(rustc -vV | sed -n 's/^host: //p')
profdata=${PROFDATA:-$(rustc --print sysroot)/lib/rustlib/$host/bin/llvm-profdata}
if ! command -v "$profdata" >/dev/null; then
  echo "$profdata is missing: run \`rustup component add llvm-tools\`, or name it in PROFDATA" >&2
  exit 2
fi
tuned=$PWD/target/tuned
export GONGJI=$tuned/$host/release/gongji DIR=$tuned/cluster PORT=${PORT:-7810}

# With a target, the flags do not count for build scripts.
build() { RUSTFLAGS="${RUSTFLAGS:-} $1" cargo build --release --target "$host" --target-dir "$tuned"; }

build -Cprofile-generate
rm -rf "$tuned/counts" "$DIR"
# A process writes its counts when it ends. So the nodes must be stopped, and not killed.
(
  export LLVM_PROFILE_FILE=$tuned/counts/%p.profraw
  trap 'scripts/cluster.sh clean' EXIT
  scripts/cluster.sh start
  eval "$(scripts/cluster.sh env)"
  # Long enough for a checkpoint.
  "$GONGJI" bench --addr "$GONGJI_ADDR" --batch 1000 --seconds 30
  "$GONGJI" bench --addr "$GONGJI_ADDR" --seconds 15
  "$GONGJI" bench --addr "$GONGJI_ADDR" --mode unary --seconds 5
)
"$profdata" merge --output "$tuned/gongji.profdata" "$tuned/counts"
build "-Cprofile-use=$tuned/gongji.profdata"
cp "$GONGJI" "$tuned/gongji"
echo "built target/tuned/gongji"
