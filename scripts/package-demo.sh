#!/usr/bin/env bash
# Builds the four packages on a Debian for x86-64, installs each one, runs its demo, and removes it. The programs for ARM
# run under qemu-user. Then nodes of both processors form one cluster, and must have the same digest after a load.
# The machine stays as it is: each installation goes to an overlay that only this test sees.
# Needs root, Linux 6.7, and the tools that docs/operator/install.md names. Without them, the exit code is 77.
set -euo pipefail
. "$(dirname "$0")/help.sh"
cd "$(dirname "$0")/.."
if [ "$(id -u) $(uname -m)" != "0 x86_64" ] || ! type rpmbuild qemu-aarch64 aarch64-linux-gnu-strip >/dev/null 2>&1; then
  echo "needs root on x86-64, rpm, qemu-user, libc6-arm64-cross and binutils-aarch64-linux-gnu"
  exit 77
fi
fail() { echo "FAILED: $*"; exit 1; }
# Runs a program for ARM, and tells it that pages have 64 KiB, as they do on Kylin. The demo starts its nodes as processes,
# so the kernel must know the emulator. From Linux 6.7 on, a user namespace has its own list of those.
on_arm() {
  export QEMU_PAGESIZE=65536 QEMU_LD_PREFIX=/usr/aarch64-linux-gnu RULE
  RULE=":arm:M:18:\\xb7\\x00::$(command -v qemu-aarch64):"
  # shellcheck disable=SC2016 # The inner shell expands them.
  exec unshare --map-root-user --mount bash -ec \
    'mount -t binfmt_misc none /proc/sys/fs/binfmt_misc; echo "$RULE" >/proc/sys/fs/binfmt_misc/register; exec "$@"' - "$@"
}

# Package, processor: everything that happens in the overlay. Leaves the program in the folder.
try() {
  local top run=(env)
  [ "$2" = x86_64 ] || run=(on_arm)
  mkdir "$1.overlay"
  mount -t tmpfs none "$1.overlay"
  for top in etc usr var; do
    mkdir "$1.overlay"/{,work-}$top
    mount -t overlay none -o "lowerdir=/$top,upperdir=$1.overlay/$top,workdir=$1.overlay/work-$top" /$top
  done
  # Hides the machine's systemd.
  mount -t tmpfs none /run
  # Neither tool knows of the libraries for ARM, and rpm does not know of Debian's packages.
  case $1 in
    *amd64.deb) dpkg --install "$1" ;;
    *.deb) dpkg --install --force-architecture --force-depends "$1" ;;
    *.rpm) rpm --dbpath /var/lib/rpm --install --ignorearch --nodeps "$1" ;;
  esac
  [ "$(stat -c '%U %a' /var/lib/gongji /etc/gongji/bridge /etc/gongji/gateway /etc/gongji/desk | xargs)" = \
    "gongji 700 gongji-bridge 700 gongji-gateway 700 gongji-desk 700" ] || fail "the folders have other owners"
  ls /usr/lib/systemd/system/gongji{,-bridge,-gateway,-desk,-load}.service /usr/share/doc/gongji/docs/zh/README.md >/dev/null
  ! readelf --version-info /usr/bin/gongji{,-bridge} | grep -E 'GLIBC_2\.(1[89]|[2-9][0-9])' || fail "needs a newer glibc than 2.17"
  ("${run[@]}" /usr/bin/gongji-bridge --version)
  ("${run[@]}" /usr/bin/gongji demo --exit) >demo.txt || fail "$(tail demo.txt)"
  grep 'checks held' demo.txt
  cp /usr/bin/gongji "gongji-$2"

  touch /var/lib/gongji/data
  case $1 in
    *.deb) dpkg --purge "gongji:$(dpkg-deb --field "$1" Architecture)" ;;
    *.rpm)
      echo '# mine' >>/etc/gongji/node.toml
      rpm --dbpath /var/lib/rpm --upgrade --replacepkgs --ignorearch --nodeps "$1"
      { grep -q mine /etc/gongji/node.toml && id gongji-bridge >/dev/null; } || fail "installing again has lost settings or a user"
      rpm --dbpath /var/lib/rpm --erase gongji
      ;;
  esac
  [ -e /var/lib/gongji/data ] || fail "removing has deleted data"
  { [ ! -e /usr/bin/gongji ] && ! id gongji-bridge 2>/dev/null; } || fail "removing has left the program or an idle user"
}

# Two nodes on x86-64 and one on ARM, which joins later and catches up.
mixed_cluster() {
  local gongji=$PWD/gongji-x86_64 province run program
  export GONGJI_CERTS=$PWD/client GONGJI_ADDR=127.0.0.11:7701
  "$gongji" cert ca
  "$gongji" cert request operator --out client
  "$gongji" cert sign client/operator.csr operator national platform province/{{11..15},{21..23},{31..37},{41..46},{50..54},{61..66}}
  cp ca/ca.crt client
  for province in 11 32 41; do
    run=env program=$gongji
    [ $province != 41 ] || run=on_arm program=$PWD/gongji-aarch64
    "$gongji" cert request "node/${province}000001" --out $province
    "$gongji" cert sign $province/node.csr "node/${province}000001"
    cp ca/ca.crt $province
    $run "$program" start --new --node ${province}000001 --data-dir $province/data --certs $province \
      --listen-peer 127.0.0.$province:7700 --listen-api 127.0.0.$province:7701 --listen-console 127.0.0.$province:7703 \
      >$province/ready 2>$province/log &
    until grep -qs ^ready $province/ready; do kill -0 $! || fail "$(tail $province/log)"; sleep 0.1; done
  done
  member() { echo "${1}000001=127.0.0.$1:7700,127.0.0.$1:7701"; }
  "$gongji" cluster init --voter "$(member 11)" --voter "$(member 32)"
  "$gongji" bench --addr "$GONGJI_ADDR" --rate 2000 --seconds 5
  "$gongji" cluster add-learner --wait "$(member 41)"
  "$gongji" cluster promote 41000001
  "$gongji" bench --addr 127.0.0.41:7701 --rate 500 --seconds 10 >bench.txt
  grep 'digests  *equal on all 3 nodes' bench.txt || fail "$(cat bench.txt)"
  "$gongji" audit --addr 127.0.0.41:7701
}

folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
for processor in x86_64 aarch64; do
  scripts/package.sh --for $processor
  # shellcheck disable=SC2046 # The names have no spaces.
  (cd target/package && cp $(cut -d ' ' -f 3 SHA256SUMS) "$folder")
done
cd "$folder"
for package in *.deb *.rpm; do
  case $package in *amd64* | *x86_64*) processor=x86_64 ;; *) processor=aarch64 ;; esac
  echo "== $package"
  unshare --mount bash -euc "$(declare -f fail on_arm try); try $package $processor"
done
echo "== a cluster of both processors"
# The nodes have a network of their own, and end with the shell.
unshare --net --pid --fork --mount-proc bash -euc "$(declare -f fail on_arm mixed_cluster); ip link set lo up; mixed_cluster"
echo "== passed"
