#!/bin/sh
# Checks the GitHub workflows with actionlint. Ends with 77 where that program cannot be had.
set -eu
cd "$(dirname "$0")/.."
PATH=$PATH:$PWD/target/actionlint/bin
command -v actionlint >/dev/null ||
  micromamba create --yes --quiet --prefix "$PWD/target/actionlint" --channel conda-forge actionlint ||
  { echo "needs actionlint, or micromamba to install it"; exit 77; }
actionlint .github/workflows/*.yml
