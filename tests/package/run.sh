#!/usr/bin/env bash
# Tests the packages in a separate Debian 12: installed, run by the unit's command, upgraded under load, removed and purged; the library fetched by
# its git URL, and found installed; the units under systemd; the archive; the container; config/monitoring/.
# `scripts/test package` runs it, as root.
#
#   tests/package/run.sh [DIRECTORY]
#
#   DIRECTORY   existing packages and their archive; by default scripts/package builds them
#
# The root directory stays in build/package-test between runs. Everything in it runs in a separate network without any connections.

source "$(dirname "${BASH_SOURCE[0]}")/../../scripts/common.sh"

top=$PWD
work=$top/build/package-test
base=$work/base
root=$work/root

passed=0
failed=0
skipped=0
skip() {
  ((++skipped))
  echo "skipped: $1" >&2
}
# `check WHAT COMMAND…`: runs in this shell, because some checks start processes that later ones use.
check() {
  local what=$1
  shift
  if "$@" >"$work/output" 2>&1; then
    ((++passed))
    say "ok: $what"
  else
    ((++failed))
    say "FAILED: $what"
    tail -n 40 "$work/output" >&2
  fi
}

# --- Outside: steps that need the network.

prepare() {
  ((EUID == 0)) || die "$status_skipped" "this installs packages into a root directory of its own: run it as root"
  install_packages mmdebstrap git iproute2 socat python3 buildah procps systemd-container
  local built=${1:-build/package} package names=()
  [[ -n ${1:-} ]] || scripts/package --archive >&2
  mkdir -p "$work"
  rm -rf --one-file-system "$work/packages" "$root"
  mkdir "$work/packages"
  cp "$built"/kahuna-server_*.deb "$built"/kahuna-client_*.deb "$built"/libkahuna-dev_*.deb "$built"/*.tar.gz{,.sha256} "$work/packages"

  # The base has all dependencies of the packages, so that installing them needs no network, and those for building the library.
  for package in "$work"/packages/*.deb; do
    mapfile -t -O "${#names[@]}" names < <(dpkg-deb -f "$package" Depends | tr ',' '\n' | sed 's/^ *//; s/[ |(:].*//' | grep -v '^$')
  done
  names+=(libc6-dev binutils ninja-build git ca-certificates pkg-config libutfcpp-dev libxxhash-dev systemd systemd-sysv dbus prometheus)
  local wanted
  mapfile -t names < <(printf '%s\n' "${names[@]}" | sort -u)
  wanted=$(IFS=,; echo "${names[*]}")
  # A base with more packages than needed is good too.
  if [[ ! -e $base.packages ]] || comm -23 <(printf '%s\n' "${names[@]}") <(tr ',' '\n' <"$base.packages") | grep -q .; then
    say "making a Debian 12 in $base"
    # An interrupted run leaves /dev and /proc mounted there.
    rm -rf --one-file-system "$base" "$base.packages"
    mmdebstrap --quiet --variant=minbase --include="$wanted" bookworm "$base" >&2
    echo "$wanted" >"$base.packages"
  fi
  cp -a "$base" "$root"
}

# Uses the base as the Containerfile's image; if buildah is not permitted, runs its commands in a copy of the base.
build_container() {
  local buildah=(buildah --root "$work/containers/images" --runroot "$work/containers/run" --storage-driver vfs) container
  rm -rf "$work/containers"
  if container=$("${buildah[@]}" from scratch) && "${buildah[@]}" add -q "$container" "$base" / && "${buildah[@]}" commit -q "$container" localhost/base; then
    "${buildah[@]}" build --isolation chroot --build-arg BASE=localhost/base -t localhost/kahuna -f Containerfile "$work/packages" &&
      container=$("${buildah[@]}" from localhost/kahuna) && "${buildah[@]}" run --isolation chroot "$container" -- kahuna-node --version
  else
    skip "buildah is not permitted here, so the Containerfile's commands run without it" 2>"$work/container"
    cp -a "$base" "$work/containers" && cp "$work"/packages/kahuna-*.deb "$work/containers/tmp" &&
      sed -n 's/^RUN //p' Containerfile | chroot "$work/containers" sh -e && chroot --userspec=4870:4870 "$work/containers" kahuna-node --version
  fi
}

# --- Inside: a mount and a network namespace that end with this script.

in_root() { chroot "$root" /usr/bin/env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/root LC_ALL=C.UTF-8 DEBIAN_FRONTEND=noninteractive "$@"; }
# `within SECONDS COMMAND…`: repeats a command until it succeeds, for at most this time.
within() {
  local deadline=$((SECONDS + $1))
  shift
  until "$@" >/dev/null 2>&1; do ((SECONDS < deadline)) && sleep 0.1 || return 1; done
}

node=
notices=$work/notices
unit_value() { sed -n "s/^$1=//p" "$root/lib/systemd/system/kahuna-node.service"; }
is_running() { [[ -n $node ]] && kill -0 "$node"; }
heard() { grep -q -- "$1" "$notices"; }

# Runs the unit's command as the unit's user, and records its messages to systemd.
start_node() {
  local user command
  user=$(unit_value User)
  read -ra command <<<"$(unit_value ExecStart)"
  rm -f "$notices" "$root/run/notify"
  socat -u "UNIX-RECV:$root/run/notify,mode=666" "OPEN:$notices,creat,append" &
  within 10 test -S "$root/run/notify"
  chroot "$root" /usr/bin/env -i -C "$(unit_value WorkingDirectory)" NOTIFY_SOCKET=/run/notify \
    setpriv --reuid="$user" --regid="$(unit_value Group)" --init-groups "${command[@]}" >>"$work/node.log" 2>&1 &
  node=$!
  { within 30 heard READY=1 && within 30 heard STATUS=ready; } || { tail "$work/node.log"; return 1; }
}
stop_node() {
  kill -TERM "$node" && wait "$node" && within 5 heard STOPPING=1
}
cli() { in_root kahuna-cli "$@"; }
has_data() { [[ $(cli get greeting) == *"hello"* ]]; }

install_kahuna() { in_root sh -c 'apt-get install -q -y --no-install-recommends /packages/kahuna-*.deb'; }
# systemd does not run here, so this checks the package's script, which would call it.
nothing_started() {
  ! pgrep -x kahuna-node && [[ $(in_root systemctl is-enabled kahuna-node) == disabled ]] &&
    ! grep -E 'systemctl.*start|deb-systemd-invoke' "$root/var/lib/dpkg/info/kahuna-server.postinst"
}
data_is_the_nodes_alone() { [[ $(in_root stat -c '%U %G %a' /var/lib/kahuna) == "kahuna kahuna 700" ]]; }
all_pages_are_there() {
  local page
  for page in README operate/security reference/coordination internals/clocks; do [[ -e $root/usr/share/doc/kahuna-server/$page.md && -e $root/usr/share/doc/kahuna-client/$page.md ]] || return; done
  for page in index.html operate/security.html sections.js lunr.min.js; do [[ -s $root/usr/share/doc/kahuna/html/$page ]] || return; done
}
knows_its_version() { [[ $(in_root kahuna-node --version) == "kahuna-node $(dpkg-deb -f "$root"/packages/kahuna-server_*.deb Version)" ]]; }
# A program that records a profile contains the names of its files.
has_no_counters() { [[ $(grep -LF .gcda "$root"/usr/bin/kahuna-{node,cli,bench} | wc -l) == 3 ]]; }
completes() { [[ $(in_root kahuna-cli --complete get by bu) == bucket ]]; }
manual_is_there() {
  zcat "$root"/usr/share/man/man1/{kahuna-node,kahuna-cli,kahuna-bench}.1.gz | grep -c '^\.TH' | grep -qx 3 &&
    zcat "$root"/usr/share/man/man1/kahuna-cli.1.gz | grep -q '^\.B delete by prefix'
}

# In version 0.1.0 the options file was a configuration file of dpkg, which asks the user if both sides have changed it.
upgrade_without_terminal() {
  local old=$work/previous options=$root/etc/kahuna/kahuna-node.conf
  rm -rf "$old"
  dpkg-deb -R "$root"/packages/kahuna-server_*.deb "$old"
  sed -i 's/^Version: .*/Version: 0.1.0~/' "$old/DEBIAN/control"
  mkdir -p "$old/etc/kahuna"
  cp config/kahuna-node.conf "$old/etc/kahuna"
  echo /etc/kahuna/kahuna-node.conf >>"$old/DEBIAN/conffiles"
  dpkg-deb --root-owner-group -b "$old" "$root/previous.deb" && rm -rf "$old" && in_root dpkg -i /previous.deb || return
  printf 'node-id = n1\ndata-dir = /var/lib/kahuna\n' >"$options"
  local changed
  changed=$(<"$options")
  install_kahuna </dev/null && [[ $(<"$options") == "$changed" && -z $(in_root dpkg --audit) ]] && in_root dpkg --purge kahuna-server kahuna-client && [[ ! -e $options ]]
}

# The same package, as if it were the next release.
make_next() {
  rm -rf "$work/next"
  dpkg-deb -R "$root"/packages/kahuna-server_*.deb "$work/next"
  sed -i 's/^Version: .*/&+next/' "$work/next/DEBIAN/control"
  LC_ALL=C sed -i 's/@(#)kahuna-node [0-9]/@(#)kahuna-node 9/' "$work/next/usr/bin/kahuna-node"
  dpkg-deb --root-owner-group -b "$work/next" "$root/next.deb"
}
upgrade_under_load() {
  make_next || return
  in_root kahuna-bench --workload mixed --duration 6 --warmup 0 --key-space 1000 &
  local load=$!
  in_root dpkg -i /next.deb && wait "$load" && is_running
}
asks_for_restart() { within 10 eval 'cli status | grep -q "restart for 9"'; }

remove_and_purge() {
  in_root dpkg --remove kahuna-server && data_is_the_nodes_alone && in_root dpkg --purge kahuna-server && data_is_the_nodes_alone &&
    [[ -e $root/var/lib/kahuna/identity ]]
}

# A program that knows only a git URL.
fetch_library() {
  local began=$SECONDS
  [[ ! -e $root/usr/include/rocksdb ]] || return
  in_root cmake -G Ninja -S /external -B /external/fetched -DKAHUNA_REPOSITORY=file:///kahuna.git -DKAHUNA_TAG="$(git rev-parse HEAD)" || return
  in_root ninja -v -C /external/fetched >"$work/fetched.log" || { tail -n 40 "$work/fetched.log"; return 1; }
  echo "the library by its git URL: $(grep -c -- ' -c .*\.cpp$' "$work/fetched.log") files compiled, $((SECONDS - began)) s with configuring" >"$work/fetched"
}
greets() { [[ $(in_root "$1" 127.0.0.1:4870) == "$2" ]]; }
find_library() {
  in_root sh -c 'dpkg -i /packages/libkahuna-dev_*.deb' &&
    in_root cmake -G Ninja -S /external -B /external/found && in_root ninja -C /external/found
}
# shellcheck disable=SC2016  # The inner shell expands it.
find_by_pkg_config() { in_root sh -c 'g++ -std=c++23 -I/external /external/main.cpp $(pkg-config --cflags --libs kahuna) -o /external/plain'; }

run_checks() {
  ip link set lo up
  mount --make-rprivate /
  mount -t proc proc "$root/proc"
  mount --rbind /dev "$root/dev"
  mount -t tmpfs tmpfs "$root/run"
  mkdir "$root/packages"
  cp "$work"/packages/*.deb "$root/packages"
  git clone -q --bare --no-local . "$root/kahuna.git"
  cp -r tests/external "$root/external"
  : >"$work/node.log"

  check "an upgrade without a terminal keeps the options that were changed" upgrade_without_terminal
  check "apt installs both packages" install_kahuna
  check "the node tells the package's version" knows_its_version
  check "the programs are not those of the training" has_no_counters
  check "all pages for users are there" all_pages_are_there
  check "installing starts nothing and enables nothing" nothing_started
  check "the data directory is the node's alone" data_is_the_nodes_alone
  check "manual pages" manual_is_there
  check "bash completes by the shell's own table" completes
  check "systemd accepts the units" in_root systemd-analyze verify --man=no kahuna-node.service kahuna-backup.{service,timer}
  check "systemd rates the unit's protection 2.0 or better" in_root systemd-analyze security --offline=yes --threshold=20 kahuna-node.service
  check "the unit's command serves, and says so" start_node
  check "a value is set" cli set greeting hello
  check "a value is read" has_data
  check "an upgrade under load leaves the node running" upgrade_under_load
  check "status asks for the restart" asks_for_restart
  check "the node stops in order" stop_node
  check "the next release starts" start_node
  check "it has the data" has_data
  check "it stops" stop_node
  check "removing and purging keep the data" remove_and_purge
  check "apt installs it again" install_kahuna
  check "it starts again" start_node
  check "the data is still there" has_data
  # Until here, the programs had only the libraries of Debian and of their packages.
  source tests/lend_toolchain.sh
  lend_toolchain "$root"
  check "a program fetches the library by a git URL" fetch_library
  check "that program runs" greets /external/fetched/external "built elsewhere"
  check "a program finds the installed library" find_library
  check "that program runs, too" greets /external/found/external "built elsewhere"
  check "pkg-config finds it" find_by_pkg_config
  check "Prometheus understands config/monitoring/" tests/package/check_monitoring.py "$root/usr/bin/promtool"
  stop_node || true
  rm "$root/etc/ld.so.conf.d/00-toolchain.conf"
  in_root ldconfig
  echo "passed=$passed failed=$failed" >"$work/counts"
}

case ${1:-} in
  -h | --help) usage; exit 0 ;;
  --inside) run_checks ;;
  *)
    prepare "$@"
    rm -f "$work/counts" "$work/fetched" "$work/container"
    unshare --mount --net --pid --fork --kill-child --mount-proc bash "$top/tests/package/run.sh" --inside
    # shellcheck source=/dev/null
    source "$work/counts"
    for system in shell bookworm trixie; do
      check "the archive works in the root '$system'" tests/package/archive.sh "$work"/packages/*.tar.gz "$system" "$root"
    done
    source tests/package/services.sh
    check_services
    check "the Containerfile makes an image" build_container
    rm -rf "$root" "$work/containers" "$work/next"
    cat "$work/fetched" "$work/container" >&2 2>/dev/null || true
    echo "$passed passed, $failed failed, $skipped skipped"
    ((failed == 0)) ;;
esac
