#!/usr/bin/env bash
# Upgrades running clusters node by node, back, and forth again, under load: from the last release to this version,
# and from this version to a next one with other rules and new fields. Gateway and bridge are upgraded too, which
# needs PostgreSQL.
#   scripts/upgrade.sh [NODES]    32 nodes by default
# tests/upgrade.patch turns this version into the next one. Where it adds to the end of a list, it names only the lines
# on one side, so that it still applies when the list has grown.
# The programs of the release are built once, and stay in target/upgrade.
set -eu
. "$(dirname "$0")/help.sh"
cd "$(dirname "$0")/.."
released=4aea93b0 nodes=${1:-32}
GIT_CEILING_DIRECTORIES=$(dirname "$PWD")
CARGO_TARGET_DIR=$(realpath -m "${CARGO_TARGET_DIR:-target}")
export GIT_CEILING_DIRECTORIES CARGO_TARGET_DIR
root=$PWD programs=$CARGO_TARGET_DIR/upgrade tree=$CARGO_TARGET_DIR/upgrade/tree

step() { echo "== $SECONDS s: $*"; }

# Builds the programs of the current folder, and keeps them: build NAME
build() {
  local names=(gongji gongji-bridge)
  # With the features of the whole workspace, programs and tests share their libraries.
  cargo build --quiet --workspace "${names[@]/#/--bin=}"
  # The folder gets its name when it is complete.
  rm -rf "${programs:?}/$1" "$programs/unfinished"
  mkdir "$programs/unfinished"
  cp "${names[@]/#/$CARGO_TARGET_DIR/debug/}" "$programs/unfinished"
  mv "$programs/unfinished" "$programs/$1"
}

# Builds the programs of another commit: build_commit NAME COMMIT [PATCH]
build_commit() {
  step "build $1"
  rm -rf "$tree" && git worktree prune
  git worktree add --quiet --detach "$tree" "$2"
  (
    cd "$tree"
    # With another wrapper, cargo keeps these crates apart from those of this checkout. Libraries are still shared.
    export RUSTC_WORKSPACE_WRAPPER=env CARGO_PROFILE_DEV_INCREMENTAL=false
    # With the profiles of this checkout, a library of the same version is not built again.
    sed -i '/^\[profile\./,$d' Cargo.toml
    sed -n '/^\[profile\./,$p' "$root/Cargo.toml" >>Cargo.toml
    if [ -n "${3:-}" ]; then
      git apply --unidiff-zero "$3"
      # The patch changes the API, so the code that follows from it is written again.
      UPDATE_GOLDENFILES=1 cargo test --quiet --profile dev --workspace --test generator
    fi
    build "$1"
  )
  git worktree remove --force "$tree"
}

# Runs the ignored tests with an older and a newer program: check OLDER NEWER SUITE [TEST]
check() {
  step "$1 to $2: $3 ${4:-}"
  GONGJI_TEST_BIN=$programs/$1/gongji GONGJI_TEST_NEXT=$programs/$2/gongji GONGJI_TEST_NODES=$nodes \
    cargo test --quiet --profile dev --workspace --test "$3" "upgrade::${4:-}" -- --ignored --nocapture
}

mkdir -p "$programs"
[ -d "$programs/$released" ] || build_commit "$released" "$released"
commit=$(git stash create)
build_commit next "${commit:-HEAD}" "$root/tests/upgrade.patch"
step "build now"
build now
check "$released" now system a_cluster
# More families: GONGJI_TEST_COUPLES=500000
check "$released" now system a_backup
check "$released" now bridge
check now next system
check now next bridge
step "all upgrades have passed"
