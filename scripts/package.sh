#!/usr/bin/env bash
# Builds a Debian package and an RPM package in target/package, and SHA256SUMS beside them:
#   scripts/package.sh [VERSION] [--for x86_64|aarch64] [--program FILE]
# FILE is gongji, and gongji-bridge must lie beside it. Without FILE, it builds the programs, for this machine's processor
# unless --for names the other one. docs/operator/install.md says what this needs.
# The folder scripts/package has all files that are not generated.
set -eu
. "$(dirname "$0")/help.sh"
export LC_ALL=C.UTF-8
cd "$(dirname "$0")/.."
version='' program='' processor=$(uname -m)
while [ $# -gt 0 ]; do
  case $1 in
    --program) program=$2; shift ;;
    --for) processor=$2; shift ;;
    *) version=$1 ;;
  esac
  shift
done
case $processor in
  x86_64) architecture=amd64 ;;
  aarch64) architecture=arm64 ;;
  *) echo "there are packages for x86_64 and aarch64, not for $processor" >&2; exit 2 ;;
esac
strip=strip run=()
[ "$processor" = "$(uname -m)" ] || strip=$processor-linux-gnu-strip run=("qemu-$processor" -L "/usr/$processor-linux-gnu")
for tool in mvn dpkg-deb "$strip" "${run[0]:-true}"; do
  type "$tool" >/dev/null 2>&1 || { echo "$tool is missing: see docs/operator/install.md" >&2; exit 1; }
done

if [ -z "$program" ]; then
  target=$processor-unknown-linux-gnu tools=$PWD/target/zig
  [ -d "$(rustc --print target-libdir --target "$target")" ] || rustup target add "$target"
  # Zig links against the symbols of an old glibc, for either processor.
  [ -x "$tools/bin/pip" ] || python3 -m venv "$tools"
  "$tools/bin/pip" install --quiet --disable-pip-version-check cargo-zigbuild==0.24.1 ziglang==0.17.1
  PATH=$tools/bin:$PATH cargo zigbuild --locked --profile dist --target "$target.2.17" --package gongji --package bridge
  program=target/$target/dist/gongji
fi
bridge=$(dirname "$program")/gongji-bridge
[ -x "$bridge" ] || { echo "$bridge is missing: cargo build --package bridge" >&2; exit 1; }
gongji() { "${run[@]}" "$program" "$@"; }
version=${version:-$(gongji --version | cut -d ' ' -f 2)}

out=$PWD/target/package
root=$out/root share=$out/root/usr/share
rm -rf "$root" "$out/rpm"
mkdir -p "$root/usr/bin" "$share"/{bash-completion/completions,zsh/vendor-completions,fish/vendor_completions.d,man/man1}
cp -r scripts/package/{DEBIAN,etc,usr} "$root"
cp node/node.example.toml "$root/etc/gongji/"
"$strip" -o "$root/usr/bin/gongji" "$program"
"$strip" -o "$root/usr/bin/gongji-bridge" "$bridge"
gongji completion bash >"$share/bash-completion/completions/gongji"
gongji completion zsh >"$share/zsh/vendor-completions/_gongji"
gongji completion fish >"$share/fish/vendor_completions.d/gongji.fish"
gongji man "$share/man/man1"
# The pages link to each other, so they keep their places.
git ls-files -z '*.md' docs client/bridge/example client/java/examples | xargs -0 cp --parents --target-directory "$share/doc/gongji"
# The manual names these two places.
mkdir "$share/doc/gongji"/{bridge,packaging}
cp -r client/bridge/sql "$share/doc/gongji/bridge"
cp -r scripts/ansible "$share/doc/gongji/packaging"
ln -s ../../bridge/sql "$share/doc/gongji/client/bridge/sql"
# Debian's own libraries are used if they are installed. Otherwise, Maven downloads them.
maven=(mvn --quiet --file client/java -DskipTests -Dmaven.javadoc.skip package)
"${maven[@]}" --settings client/java/debian.xml >/dev/null 2>&1 || "${maven[@]}"
library=$(sed -n 's/^version = "\(.*\)"/\1/p' Cargo.toml | head -n 1)
install -D -m 644 "client/java/target/gongji-client-$library.jar" "$share/java/gongji-client.jar"
gzip -9n "$share"/man/man1/*
size=$(du -sk --apparent-size --exclude DEBIAN "$root" | cut -f 1)
sed -i "s/@VERSION@/$version/; s/@ARCHITECTURE@/$architecture/; s/@SIZE@/$size/" "$root/DEBIAN/control"
chmod -R u=rwX,go=rX "$root"

# The same program always gives the same package. Old systems cannot unpack zstd, so both packages use xz.
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
export SOURCE_DATE_EPOCH
dpkg-deb --root-owner-group -Zxz --build "$root" "$out"
if type rpmbuild >/dev/null 2>&1; then
  # RPM has no hyphen in a version.
  rpmbuild --quiet -bb --target "$processor-linux" --define "_topdir $out/rpm" --define "_rpmdir $out" --define "tree $root" \
    --define "release_version ${version//-/\~}" scripts/package/gongji.spec
else
  echo "rpmbuild is missing, so there is no RPM package" >&2
fi
rm -rf "$root" "$out/rpm"
cd "$out"
shopt -s nullglob
sha256sum "gongji_${version}_"*.deb "gongji-${version//-/\~}-"*.rpm | tee SHA256SUMS
