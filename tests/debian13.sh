#!/usr/bin/env bash
# Runs scripts/test in a separate Debian 13, on a network that has only loopback. `scripts/test debian13` runs it, as root.
#
#   tests/debian13.sh [LABEL…]
#
# The root directory stays in build/debian13 between runs, and has the build in its /build.
source "$(dirname "${BASH_SOURCE[0]}")/../scripts/common.sh"

root=$PWD/build/debian13
case ${1:-} in
  -h | --help) usage; exit 0 ;;
  --inside)
    shift
    ip link set lo up
    mount -t proc proc "$root/proc"
    mount --rbind /dev "$root/dev"
    mount --bind . "$root/kahuna"
    mount --bind "$root/build" "$root/kahuna/build"
    source tests/lend_toolchain.sh
    lend_toolchain "$root"
    # This shell stays the first process, so that it reaps orphans.
    chroot "$root" /usr/bin/env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin HOME=/root LC_ALL=C.UTF-8 /kahuna/scripts/test "$@"
    exit
    ;;
esac

((EUID == 0)) || die "$status_skipped" "this makes a root directory of its own; run it as root"
install_packages mmdebstrap iproute2
wanted=$(IFS=,; echo "${packages[*]},${manual_packages[*]},clang-$clang,procps")
if [[ ! -e $root.packages || $(<"$root.packages") != "$wanted" ]]; then
  say "making a Debian 13 in $root"
  # An interrupted run leaves /dev and /proc mounted there.
  rm -rf --one-file-system "$root" "$root.packages"
  mkdir -p build
  mmdebstrap --quiet --variant=minbase --include="$wanted" trixie "$root" >&2
  mkdir "$root/kahuna" "$root/build"
  echo "127.0.0.1 localhost" >"$root/etc/hosts"
  echo "$wanted" >"$root.packages"
fi
unshare --mount --net --pid --fork --kill-child bash "$script" --inside "$@"
