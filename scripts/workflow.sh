#!/bin/sh
# Checks that the GitHub workflow runs each part of the nightly script and each step of .ci/run, and then checks it with actionlint.
# Ends with 77 where that program cannot be had.
set -eu
. "$(dirname "$0")/help.sh"
cd "$(dirname "$0")/.."
# The steps that are left out run within others.
{ awk '$1 == "part" { print $2 }' scripts/nightly.sh && .ci/run list | grep -vxE 'doc|rules|tidy'; } | while read -r part; do
  grep -qE "^ *\"(.* )?${part}[ \"]" .github/workflows/check.yml || { echo "no job of check.yml runs the part $part"; exit 1; }
done
PATH=$PATH:$PWD/target/actionlint/bin
command -v actionlint >/dev/null ||
  micromamba create --yes --quiet --prefix "$PWD/target/actionlint" --channel conda-forge actionlint ||
  { echo "needs actionlint, or micromamba to install it"; exit 77; }
actionlint .github/workflows/*.yml
