#!/usr/bin/env bash
# Unpacks the archive in a root directory that lacks Kahuna's dependencies, and uses it there as a user without rights. Run it as root.
#
#   tests/package/archive.sh ARCHIVE SYSTEM PACKAGED
#
#   SYSTEM     `shell` for a root whose only program is BusyBox as /bin/sh, or the name of a Debian release
#   PACKAGED   a root directory in which the packages are installed
source "$(dirname "${BASH_SOURCE[0]}")/../../scripts/common.sh"

(($# >= 3)) || { usage; exit 2; }
archive=$(realpath "$1") system=$2 packaged=$3
root=$PWD/build/package-test/bare-$system

if [[ ${4:-} != --inside ]]; then
  install_packages busybox-static dnsmasq-base mmdebstrap curl jq
  install_script_languages
  if [[ ! -e $root.made ]]; then
    rm -rf --one-file-system "$root"
    mkdir -p "$root"
    if [[ $system == shell ]]; then
      install -D /bin/busybox "$root/bin/sh"
      mkdir "$root"/{dev,etc,proc,tmp}
    else
      # This module of the name service is built for the system's C library, and not for the archive's.
      mmdebstrap --quiet --variant=essential --include=libnss-myhostname "$system" "$root" >&2
    fi
    touch "$root.made"
  fi
  exec unshare --mount --net --pid --fork --kill-child --mount-proc bash "$script" "$@" --inside
fi

ip link set lo up
mount -t tmpfs tmpfs "$root/tmp"
mount --bind "$root/tmp" "$packaged/tmp"
for folder in "$root" "$packaged"; do
  mount -t proc proc "$folder/proc"
  mount --rbind /dev "$folder/dev"
done
home=$root/tmp
trap '(($? == 0)) || tail -n 5 "$home"/*.log' EXIT
export KAHUNA_TEST_DISK_GIB=20
enter=(chroot --userspec=65534:65534 "$root" /bin/sh -ec)
settings='cd /tmp; export PATH=/tmp/bin:/usr/bin:/bin HOME=/tmp;'
as_user() { "${enter[@]}" "$settings $1" </dev/null; }
# prints TEXT COMMANDS
prints() {
  local output
  if ! output=$(as_user "$2" 2>&1) || [[ $output != *"$1"* ]]; then die 1 "'$2' has failed or has not printed '$1': $output"; fi
}

say "unpacking it in a folder with an awkward name"
install -m 644 "$archive" "$archive.sha256" "$home"
as_user 'sha256sum -c ./*.sha256; tar -xzf ./*.tar.gz; mv kahuna-*/ "a b:c"; mkdir bin; ln -s "/tmp/a b:c"/bin/* bin'
for package in libc6 librocksdb-dev common-licenses/GPL-3; do [[ -s "$home/a b:c/licenses/$package" ]]; done
for file in share/doc/kahuna/html/{index.html,lunr.min.js} lib/locale/C.utf8/LC_CTYPE; do [[ -s "$home/a b:c/$file" ]]; done
prints "kahuna-cli $(scripts/version)" 'cd a*/bin; ./kahuna-cli --version'

say "starting three nodes with one command"
prints 'nodes        3 of 3 alive' kahuna-run
prints 'r0 blue' 'kahuna-run --secure --data-dir "secured data"'
prints 'give a lower --port' '! kahuna-run --port 65000 --redis --data-dir other'
prints 'needs a value' '! kahuna-run --data-dir --secure'

say "following the tutorial, with Python and jq from outside"
mkdir "$home/outside"
for program in kahuna-node kahuna-cli; do
  printf '#!/bin/bash\nexec %s "$@"\n' "$(printf '%q ' "${enter[@]}" "$settings exec $program \"\$@\"" sh)" >"$home/outside/$program"
  chmod +x "$home/outside/$program"
done
python3 -B tests/manual/run.py --source "$home/a b:c" --bin "$home/outside" docs/start/tutorial.md

say "forming a secured cluster by host names"
echo '127.0.0.11 p1.example' >"$home/hosts"
echo 'nameserver 127.0.0.1' >"$home/resolv.conf"
for file in {"$root","$packaged"}/etc/{hosts,resolv.conf}; do
  [[ -e $file ]] || touch "$file"
  mount --bind "$home/${file##*/}" "$file"
done
dnsmasq --conf-file=/dev/null --pid-file --no-resolv --no-hosts --local=/example/ \
  --host-record=a1.example,127.0.0.12 --host-record=a2.example,127.0.0.13 --host-record=a3.example,127.0.0.14
as_user 'kahuna-cli certs node p1=p1.example a1=a1.example a2=a2.example a3=a3.example; kahuna-cli certs user admin' >/dev/null
declare -A pids
# start_node ROOT PROGRAM NAME OPTION…
start_node() {
  : >"$home/$3.log"
  chroot --userspec=65534:65534 "$1" "$2" --node-id "$3" --listen "$3.example:4870" --http "$3.example:4871" --data-dir "/tmp/$3" \
    --certs "/tmp/certs/$3" "${@:4}" >>"$home/$3.log" 2>&1 &
  pids[$3]=$!
}
await_node() { timeout 60 sh -c "until grep -q ' ready on ' '$home/$1.log'; do sleep 0.2; done"; }
members=(--initial-cluster "p1=p1.example:4870,a1=a1.example:4870,a2=a2.example:4870")
start_node "$packaged" kahuna-node p1 "${members[@]}"
for name in a1 a2; do start_node "$root" /tmp/bin/kahuna-node "$name" "${members[@]}"; done
for name in p1 a1 a2; do await_node "$name"; done
settings+=' export KAHUNA_CERTS=certs/admin KAHUNA_CONNECT=p1.example:4870;'
prints 'r0 set' 'kahuna-cli set greeting hello'
KAHUNA_CERTS=certs/admin KAHUNA_CONNECT=p1.example:4870 python3 -B tests/package/backspace.py "$home/outside/kahuna-cli"
prints secured 'kahuna-cli -c a1.example:4870 status'
as_user 'kahuna-bench --certs certs/admin -c a2.example:4870 --workload set --duration 1 --warmup 0 --key-space 100'
[[ $(<"/proc/${pids[a1]}/comm") == kahuna-node ]]

say "damaging a node, which then executes its own program again"
kill "${pids[a2]}"
wait "${pids[a2]}"
find "$home/a2" -name 'MANIFEST-*' -exec shred -n 1 --exact {} +
start_node "$root" /tmp/bin/kahuna-node a2 "${members[@]}"
await_node a2
grep -i damage "$home/a2.log"

say "joining through the packaged node"
as_user 'kahuna-cli cluster add a3=a3.example:4870'
start_node "$root" /tmp/bin/kahuna-node a3 --join p1.example:4870
await_node a3
prints hello 'kahuna-cli -c a3.example:4870 get greeting'
