#!/bin/sh
# Compiles all programs and tests with the oldest Rust that Cargo.toml names, without linking them. That Rust comes from
# conda-forge or from rustup. Ends with 77 if neither has it.
set -eu
cd "$(dirname "$0")/.."
version=$(sed -n 's/^rust-version = "\(.*\)"$/\1/p' Cargo.toml)
folder=$PWD/target/rust-$version
if [ -x "$folder/bin/cargo" ] || micromamba create --yes --quiet --prefix "$folder" --channel conda-forge "rust=$version"; then
  PATH=$folder/bin:$PATH
elif rustup toolchain install --profile minimal "$version"; then
  export RUSTUP_TOOLCHAIN="$version"
else
  echo "needs Rust $version, which neither micromamba nor rustup can install"
  exit 77
fi
rustc --version | grep "^rustc $version\."
cargo check --locked --quiet --workspace --all-targets --target-dir target/oldest-rust
