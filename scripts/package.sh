#!/usr/bin/env bash
# Builds the Debian package target/package/gongji_VERSION_ARCHITECTURE.deb, and SHA256SUMS beside it:
#   scripts/package.sh [VERSION] [--program FILE]
# FILE is gongji, and gongji-bridge must lie beside it. Without FILE, it builds static programs, which needs Debian's package musl-tools.
# The folder node/package has all files that are not generated.
set -eu
export LC_ALL=C.UTF-8
cd "$(dirname "$0")/.."
version='' program=''
while [ $# -gt 0 ]; do
  case $1 in
    --program) program=$2; shift ;;
    *) version=$1 ;;
  esac
  shift
done
if [ -z "$program" ]; then
  target=$(uname -m)-unknown-linux-musl
  rustup target add "$target"
  cargo build --release --target "$target" --package gongji --package bridge
  program=target/$target/release/gongji
fi
bridge=$(dirname "$program")/gongji-bridge
[ -x "$bridge" ] || { echo "$bridge is missing: cargo build --package bridge" >&2; exit 1; }
version=${version:-$("$program" --version | cut -d ' ' -f 2)}
architecture=$(dpkg --print-architecture)

root=target/package/root share=target/package/root/usr/share
rm -rf "$root"
mkdir -p "$root/usr/bin" "$share"/{bash-completion/completions,zsh/vendor-completions,fish/vendor_completions.d,man/man1}
cp -r node/package/. "$root"
cp node/node.example.toml "$root/etc/gongji/"
strip -o "$root/usr/bin/gongji" "$program"
strip -o "$root/usr/bin/gongji-bridge" "$bridge"
"$program" completion bash >"$share/bash-completion/completions/gongji"
"$program" completion zsh >"$share/zsh/vendor-completions/_gongji"
"$program" completion fish >"$share/fish/vendor_completions.d/gongji.fish"
"$program" man "$share/man/man1"
# The pages link to each other, so they keep their places.
git ls-files -z '*.md' docs bridge/sql | xargs -0 cp --parents --target-directory "$share/doc/gongji"
gzip -9n "$share"/man/man1/*
size=$(du -sk --apparent-size --exclude DEBIAN "$root" | cut -f 1)
sed -i "s/@VERSION@/$version/; s/@ARCHITECTURE@/$architecture/; s/@SIZE@/$size/" "$root/DEBIAN/control"
chmod -R u=rwX,go=rX "$root"

# The same program always gives the same package.
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct) dpkg-deb --root-owner-group --build "$root" target/package
rm -r "$root"
cd target/package && sha256sum "gongji_${version}_$architecture.deb" >SHA256SUMS
