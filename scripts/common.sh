# What the other scripts share. Sourced, never run.
#
# Afterwards the working directory is the top of the tree, and the functions below exist.
set -euo pipefail

# By a path that holds after the working directory has changed.
script=$(realpath "$0")

cd "$(dirname "${BASH_SOURCE[0]}")/.."

# What Debian 12 needs to build and test Kahuna.
packages=(
  g++ cmake ninja-build mold ccache iproute2
  libcaf-dev libssl-dev openssl librocksdb-dev libisal-dev libboost-serialization-dev libboost-program-options-dev libxxhash-dev libzstd-dev
  nlohmann-json3-dev libnghttp2-dev libspdlog-dev libreadline-dev prometheus-cpp-dev libjemalloc-dev libabsl-dev
  node-mithril node-diff
)

# Prints the comment at the beginning of the script.
usage() { awk 'NR > 1 && !/^#/ { exit } NR > 1 { sub(/^# ?/, ""); print }' "$script"; }

say() { printf '== %s\n' "$*" >&2; }

# die STATUS MESSAGE…
die() {
  local status=$1
  shift
  printf '%s: %s\n' "$(basename "$0")" "$*" >&2
  exit "$status"
}

# Installs those of the named packages that are missing. Where none is, needs neither root nor network.
install_packages() {
  command -v dpkg-query >/dev/null || die 2 "this is no Debian system: install by hand what stands for: $*"
  local missing=() package
  for package in "$@"; do
    [[ "$(dpkg-query -W -f '${db:Status-Status}' "$package" 2>/dev/null)" == installed ]] || missing+=("$package")
  done
  ((${#missing[@]})) || return 0
  ((EUID == 0)) || command -v sudo >/dev/null ||
    die 2 "packages are missing and neither root nor sudo is at hand; as root: apt-get install ${missing[*]}"
  say "installing ${missing[*]}"
  apt_as_root update
  apt_as_root install -y --no-install-recommends "${missing[@]}"
}

apt_as_root() {
  local as_root=()
  ((EUID == 0)) || as_root=(sudo)
  # A fresh system may be installing its updates at this moment.
  "${as_root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get -q -o DPkg::Lock::Timeout=120 "$@" >&2
}

# Installs Python, node and npm, unless the machine has them from elsewhere.
install_script_languages() {
  command -v python3 >/dev/null || install_packages python3
  command -v node >/dev/null || install_packages nodejs
  command -v npm >/dev/null || install_packages npm
}

# configure PRESET [CMAKE ARGUMENT…]: into build/PRESET, quietly unless it fails.
configure() {
  local preset=$1 output
  shift
  # A first build compiles in few pieces, which is quicker (CONTRIBUTING.md).
  if [[ $preset == @(dev|release) && ! -e build/$preset/CMakeCache.txt ]] && ((!$#)); then set -- -DKAHUNA_UNITY=ALL; fi
  output=$(cmake --preset "$preset" "$@" 2>&1) || { printf '%s\n' "$output" >&2; die 1 "configuring failed"; }
}

# build DIRECTORY [TARGET…]: compiler's words go to standard error.
build() {
  local directory=$1
  shift
  say "building ${*:-everything} in $directory"
  cmake --build "$directory" -j "$(nproc)" ${1:+--target "$@"} >&2 || die 1 "the build failed"
}
