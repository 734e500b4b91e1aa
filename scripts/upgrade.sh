#!/usr/bin/env bash
# Upgrades running clusters node by node, back, and forth again, under load: from each release to this version,
# and from this version to a next one with other rules and new fields.
#   scripts/upgrade.sh [NODES]    32 nodes by default
# tests/upgrade.patch turns this version into the next one. Where it adds to the end of a list, it names only the lines
# on one side, so that it still applies when the list has grown.
set -eu
cd "$(dirname "$0")/.."
releases=(f664c61 aade7ea 7d261b66) nodes=${1:-32}
GIT_CEILING_DIRECTORIES=$(dirname "$PWD")
export GIT_CEILING_DIRECTORIES CARGO_TARGET_DIR=$PWD/target
root=$PWD programs=$PWD/target/upgrade tree=$PWD/target/upgrade/tree
# Uses the features of the tests, because with others all libraries are built again.
cargo=(cargo test --quiet --no-run --workspace --test commands)

# Builds a program from a commit: build NAME COMMIT [PATCH]
build() {
  rm -rf "$tree" && git worktree prune
  git worktree add --quiet --detach "$tree" "$2"
  if [ -n "${3:-}" ]; then
    # The patch changes the API, so the code that follows from it is written again.
    (cd "$tree" && git apply --unidiff-zero "$3" && UPDATE_GOLDENFILES=1 cargo test --quiet --workspace --test generator)
  fi
  (cd "$tree" && "${cargo[@]}")
  mv target/debug/gongji "$programs/$1"
  git worktree remove --force "$tree"
}

# Runs tests with an older and a newer program: check OLDER NEWER [TEST]
check() {
  GONGJI_TEST_BIN=$programs/$1 GONGJI_TEST_NEXT=$programs/$2 GONGJI_TEST_NODES=$nodes \
    cargo test --quiet --workspace --test system "upgrade::${3:-}" -- --ignored --nocapture
}

mkdir -p "$programs"
for released in "${releases[@]}"; do [ -x "$programs/$released" ] || build "$released" "$released"; done
commit=$(git stash create)
build next "${commit:-HEAD}" "$root/tests/upgrade.patch"
# All programs share the folder of builds, in which cargo tells a changed file by its time.
git ls-files -z '*.rs' | xargs -0 touch
"${cargo[@]}"
cp target/debug/gongji "$programs/now"
for released in "${releases[@]}"; do
  check "$released" now a_cluster
  # More families: GONGJI_TEST_COUPLES=500000
  check "$released" now a_backup
done
check now next
