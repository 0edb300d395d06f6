#!/usr/bin/env bash
# Runs the checks that a change of the product or a release needs. `scripts/test` calls it.
#
#   scripts/test change [--anew | --dry-run]                ci, asan, upgrade and tsan
#   scripts/test everything [--anew | --dry-run] [PART…]    also lint, timing, browser, package and debian13
#
#   --anew      also runs the parts whose results still hold
#   --dry-run   only shows which parts would run, and why
#
# A part's result holds until one of its folders changes, and the previous release has passed all parts. An interrupted call
# therefore continues when you repeat it. The further parts of `everything` run once for each version, so a later change of the
# product does not repeat them. `scripts/test PART` runs a part without recording it, except for ci (.ci/run) and lint (scripts/lint).
#
# The results and logs are in build/everything. The exit status is 1 if a part has failed, and 77 if a part could not run here.
# Single tests that a part has skipped are listed below it.
source "$(dirname "${BASH_SOURCE[0]}")/../scripts/common.sh"

change_parts=(ci asan upgrade tsan)
all_parts=("${change_parts[@]}" lint timing browser package debian13)
folder=build/everything

if [[ ${1:-} == change ]]; then parts=("${change_parts[@]}"); else parts=("${all_parts[@]}"); fi
named=()
is_anew=
is_dry=
for argument in "${@:2}"; do
  case $argument in
    -h | --help) usage; exit 0 ;;
    --anew) is_anew=1 ;;
    --dry-run) is_dry=1 ;;
    *)
      [[ " ${parts[*]} " == *" $argument "* ]] || die 2 "unknown argument '$argument'; see --help"
      named+=("$argument")
      ;;
  esac
done
((${#named[@]} == 0)) || parts=("${named[@]}")
git rev-parse HEAD &>/dev/null || die 2 "this tree is not a clone, so its changes are unknown; use a clone"
mkdir -p "$folder"
unset KAHUNA_BIN  # The results are about this tree.

product=(actors cli client config core messages node persistence ports)
fixtures=(tests/support tests/checkers)
sanitized=("${fixtures[@]}" cmake CMakePresets.json tests/{clients,sanitizers.sh,system})
upgrade_tests=('tests/system/*upgrade_test.cpp' scripts/released)
# Each release changes the version, and so runs the parts that depend on this file.
release=(CMakeLists.txt)

# Prints the folders of the product that have threads, locks or actors, without their subfolders.
threaded_folders() {
  git grep --untracked -lE 'std::(j?thread|async|atomic|[a-z_]*mutex)|caf::' -- "${product[@]/%//*.[ch]pp}" |
    sed 's|^|:(glob)|; s|[^/]*$|*.[ch]pp|' | sort -u
}

# inputs_of PART: prints the paths that can affect it.
inputs_of() {
  case $1 in
    ci) echo . ;;
    asan) printf '%s\n' "${product[@]}" "${sanitized[@]}" tests/{actor,fuzz,scenario,unit} tests/{l,ub}san.supp ;;
    upgrade) printf '%s\n' "${product[@]}" "${fixtures[@]}" "${upgrade_tests[@]}" ;;
    tsan) threaded_folders; printf '%s\n' "${sanitized[@]}" tests/limits scripts/instrumented-caf tests/tsan.supp ;;
    lint) printf '%s\n' "${release[@]}" .clang-tidy scripts/tidy.py ;;
    timing) printf '%s\n' "${release[@]}"; git grep --untracked -liE 'time_?limit|asserts_times' -- tests/{clients,limits,manual,redis,support,system} ;;
    browser) printf '%s\n' "${release[@]}" ports/console tests/clients/console site tests/manual/site_browser_test.mjs ;;
    package) printf '%s\n' "${release[@]}" cmake Containerfile debian scripts/{archive,package} tests/package ;;
    debian13) printf '%s\n' "${release[@]}" cmake scripts/common.sh tests/debian13.sh ;;
  esac
  [[ $1 == ci ]] || echo ':(exclude)*.md'
}

# Prints the name of a tree of git that has the files as they are now, also the uncommitted ones.
present_tree() (
  index=$(mktemp)
  trap 'rm -f "$index"' EXIT
  cp -p "$(git rev-parse --git-path index)" "$index"
  export GIT_INDEX_FILE=$index
  git add --all
  git write-tree
)

# first_change PART TREE: prints a file that has changed since that tree, and that can affect the part.
first_change() {
  local inputs changed
  mapfile -t inputs < <(inputs_of "$1")
  changed=$(git diff --name-only "$2" "$(present_tree)" -- "${inputs[@]}" 2>/dev/null) || changed="the repository's history"
  echo "${changed%%$'\n'*}"
}

# state_of PART: prints `passed`, or why the part has to run.
state_of() {
  local result=passed tree changed
  tree=$(scripts/released --last-commit)
  [[ ! -e $folder/$1.result ]] || read -r result tree <"$folder/$1.result"
  changed=$(first_change "$1" "$tree")
  if [[ $result == passed && $changed ]]; then echo "due, since $changed has changed"; else echo "$result"; fi
}

run_part() {
  local part=$1 status=0 result tree command=(scripts/test "$1")
  [[ $part != ci ]] || command=(.ci/run)
  [[ $part != lint ]] || command=(scripts/lint)
  say "running $part; its log is $folder/$part.log"
  tree=$(present_tree)
  echo "interrupted $tree" >"$folder/$part.result"
  "${command[@]}" >"$folder/$part.log" 2>&1 </dev/null || status=$?
  case $status in
    0) result=passed ;;
    "$status_skipped") result=skipped ;;
    *) result=failed ;;
  esac
  echo "$result $tree" >"$folder/$part.result"
  [[ $result == passed ]] || tail -n 15 "$folder/$part.log" >&2
}

if [[ ! $is_dry ]]; then
  # The parts share builds, and timing needs the machine to itself.
  exec {lock}>"$folder/lock"
  flock --nonblock "$lock" || die 1 "another call is running the checks in this tree; wait until it has ended"
  for part in "${parts[@]}"; do
    if [[ $is_anew || $(state_of "$part") != passed ]]; then run_part "$part" {lock}>&-; fi
  done
fi

status=0
for part in "${parts[@]}"; do
  state=$(state_of "$part")
  printf '%-15s %s\n' "$part" "$state"
  [[ ! -e $folder/$part.log ]] ||
    sed -n -e 's/^skipped: /  &/p' -e 's/^[[:space:]]*[0-9]* - \(.*\) (Skipped)$/  not run completely: \1/p' "$folder/$part.log"
  if [[ $state == skipped ]]; then ((status)) || status=$status_skipped; elif [[ $state != passed ]]; then status=1; fi
done
[[ $is_dry ]] || exit "$status"
