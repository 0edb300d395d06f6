# What the other scripts share. Sourced, never run.
#
# Afterwards the working directory is the top of the tree, and the functions below exist.
set -euo pipefail

# By a path that holds after the working directory has changed.
script=$(realpath "$0")

cd "$(dirname "${BASH_SOURCE[0]}")/.."

# What Debian 12 and 13 need to build and test Kahuna, besides GCC, CMake and Node.js. Ubuntu 24.04 has the same packages.
packages=(
  libc6-dev bison ninja-build mold ccache iproute2 git
  libcaf-dev libssl-dev openssl librocksdb-dev libisal-dev libboost-serialization-dev libboost-program-options-dev libxxhash-dev libzstd-dev
  nlohmann-json3-dev libnghttp2-dev libspdlog-dev libreadline-dev prometheus-cpp-dev libjemalloc-dev libabsl-dev libutfcpp-dev
  liblua5.4-dev node-mithril node-diff libjs-chart.js
)

# The version of clang and its tools, which cmake/clang.cmake names too. Debian 12 and 13 both have it.
clang=22

# What scripts/manual needs.
# shellcheck disable=SC2034  # The other scripts use it.
manual_packages=(python3 python3-markdown-it python3-pygments libjs-lunr)

# The exit status of a script or test that can't run on this machine. CTest and `scripts/test everything` report it as skipped.
# shellcheck disable=SC2034  # The other scripts use it.
status_skipped=77

# Prints the comment at the beginning of the script.
usage() { awk 'NR > 1 && !/^#/ { exit } NR > 1 { sub(/^# ?/, ""); print }' "$script"; }

TIMEFORMAT='== that took %0R s, and %0U + %0S s of CPU time'

say() { printf '== %s\n' "$*" >&2; }

# die STATUS MESSAGE…
die() {
  local status=$1
  shift
  printf '%s: %s\n' "$(basename "$0")" "$*" >&2
  exit "$status"
}

tell_requirements() {
  cat >&2 <<'TEXT'
Kahuna needs GCC 16, CMake 4.4 and, for its tests, Node.js 26, or later versions. They must be first in the PATH.
The scripts install everything else on Debian 12 and Debian 13. The versions of Ubuntu 24.04 are accepted, but untested.
On another system, install these yourself, and run this command again:
  - Ninja, bison 3.8 or later, and git for the tests
  - CAF (the C++ Actor Framework) 0.17.6, RocksDB 7.8 to 9.10 (but not 8.1 to 8.6), Boost 1.74 or later, and OpenSSL 3
  - Abseil, ISA-L, jemalloc, Lua 5.4 compiled as C++, nghttp2, nlohmann's JSON, prometheus-cpp, readline, spdlog, utfcpp, xxHash and zstd
  - the JavaScript libraries mithril 1, diff 5 and Chart.js 3; cmake/console.cmake says where they are looked for
TEXT
}

# Installs those of the named packages that are missing. Where none is, needs neither root nor network. On a system without Debian's
# package manager it installs nothing, and the step that needs a missing package says so.
install_packages() {
  command -v dpkg-query >/dev/null || return 0
  local missing=() package
  for package in "$@"; do
    [[ "$(dpkg-query -W -f '${db:Status-Status}' "$package" 2>/dev/null)" == installed ]] || missing+=("$package")
  done
  ((${#missing[@]})) || return 0
  ((EUID == 0)) || command -v sudo >/dev/null ||
    die 2 "packages are missing and neither root nor sudo is at hand; as root: apt-get install ${missing[*]}"
  say "installing ${missing[*]}"
  apt_as_root update
  apt_as_root install -y --no-install-recommends "${missing[@]}" || { tell_requirements; die 2 "the packages could not be installed"; }
}

apt_as_root() {
  local as_root=()
  ((EUID == 0)) || as_root=(sudo)
  # A fresh system may be installing its updates at this moment.
  "${as_root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get -q -o DPkg::Lock::Timeout=120 "$@" >&2
}

# require_version NAME OLDEST COMMAND…: ends the script unless the command prints that version or a later one.
require_version() {
  local found
  found=$("${@:3}" 2>/dev/null | grep -oE '[0-9]+(\.[0-9]+)+' | head -n 1) || true
  printf '%s\n' "$2" "$found" | sort -VC ||
    die 2 "Kahuna needs $1 $2 or later, but the PATH has ${found:-none}. Install it, and put its '$3' first in the PATH."
}

# Installs Python unless the machine has it from elsewhere. Debian's Node.js is too old to be installed here.
install_script_languages() {
  command -v python3 >/dev/null || install_packages python3
  require_version Node.js 26 node --version
}

# unpack PACKAGE PROGRAM: these packages would start a server, so they are only unpacked, into build/PACKAGE.
unpack() {
  [[ -x /$2 || -x build/$1/$2 ]] && return
  say "unpacking $1 in build/$1"
  mkdir -p "build/$1"
  (cd "build/$1" && { apt-get download -q "$1" || { apt_as_root update && apt-get download -q "$1"; }; } >&2 && dpkg-deb -x "$1"_*.deb .) ||
    die 1 "$1 could not be fetched; install it: apt-get install $1"
}

# Installs Django with Channels, Express, Socket.IO and HAProxy for tests/redis/libraries_test.py.
install_web_sites() {
  local needed
  unpack haproxy usr/sbin/haproxy
  mapfile -t needed < <(apt-cache depends haproxy | sed -n 's/.* |\?Depends: \(lib\)/\1/p')
  install_packages python3-django-redis python3-channels-redis "${needed[@]}"
  npm install --silent --no-audit --no-fund --ignore-scripts --prefer-offline --prefix build/redis-clients \
    redis@6 express@5 express-session@1 connect-redis@11 socket.io@4 socket.io-client@4 @socket.io/redis-adapter@8 ||
    die 1 "npm could not install Express and Socket.IO"
}

# configure PRESET [CMAKE ARGUMENT…]: into build/PRESET, quietly unless it fails.
configure() {
  local preset=$1 output
  shift
  require_version GCC 16 g++ -dumpfullversion
  require_version CMake 4.4 cmake --version
  [[ $preset == release ]] || install_packages "clang-$clang"
  # CMake keeps the compiler that a folder was first configured with, which may be an older one.
  grep -qs '^KAHUNA_HAS_GCC_16:INTERNAL=1' "build/$preset/CMakeCache.txt" || rm -rf "build/$preset"/{CMakeCache.txt,CMakeFiles}
  # A first build compiles in few pieces, which is quicker (CONTRIBUTING.md).
  if [[ $preset == @(dev|release|asan) && ! -e build/$preset/CMakeCache.txt && ${1:-} != -DKAHUNA_UNITY=* ]]; then
    set -- -DKAHUNA_UNITY=ALL "$@"
  fi
  output=$(cmake --preset "$preset" "$@" 2>&1) || { tell_requirements; printf '%s\n' "$output" >&2; die 1 "configuring failed"; }
}

# build DIRECTORY [TARGET…]: compiler's words go to standard error.
build() {
  local directory=$1 what=${*:2}
  shift
  (($# <= 3)) || what="$# targets"
  say "building ${what:-everything} in $directory"
  # Compilers are faster with transparent huge pages, which many systems give only on request.
  time GLIBC_TUNABLES=${GLIBC_TUNABLES:-glibc.malloc.hugetlb=1} \
    cmake --build "$directory" -j "$(nproc)" ${1:+--target "$@"} >&2 || die 1 "the build failed"
}

# build_tests DIRECTORY NAME…: the target that has the name of a test builds what that test runs.
build_tests() {
  local targets
  mapfile -t targets < <(comm -12 <(printf '%s\n' "${@:2}" | sort) <(ninja -C "$1" -t targets all | sed -n 's/: phony$//p' | sort))
  ((${#targets[@]} == 0)) || build "$1" "${targets[@]}"
}

# build_peers DIRECTORY NAME…: builds these programs of tests/measurements/peers.
build_peers() {
  local tool
  for tool in "${@:2}"; do
    [[ $1/$tool -nt tests/measurements/peers/$tool.cc && $1/$tool -nt tests/measurements/peers/loadlib.h ]] ||
      g++ -O2 -std=c++23 -o "$1/$tool" "tests/measurements/peers/$tool.cc" -lrocksdb -lpthread
  done
}
