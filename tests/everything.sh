#!/usr/bin/env bash
# Runs all tests for which CI has no time. That takes hours, so you can interrupt it: the next call continues with the parts that have
# not passed on the present source. `scripts/test everything` runs it.
#
#   scripts/test everything [--keep | --anew] [PART…]
#
#   PART     release, upgrade, asan, tsan, clang, browser, package or debian13; by default all. `scripts/test PART` runs one alone.
#   --keep   keeps the parts that have passed on an earlier source, for example after you have corrected one test
#   --anew   forgets all results
#
# Several calls can run different parts at the same time.
# The results and logs are in build/everything. The exit status is 1 if a part has failed, and 77 if a part could not run here.
source "$(dirname "${BASH_SOURCE[0]}")/../scripts/common.sh"

all_parts=(release upgrade asan tsan clang browser package debian13)
declare -A shared_builds=([release]=dev [upgrade]=dev [browser]=dev [clang]=asan)
folder=build/everything
parts=()
keeps=
is_anew=
for argument in "$@"; do
  case $argument in
    -h | --help) usage; exit 0 ;;
    --keep) keeps=1 ;;
    --anew) is_anew=1 ;;
    *)
      printf '%s\n' "${all_parts[@]}" | grep -qxF -- "$argument" || die 2 "unknown argument '$argument'; see --help"
      parts+=("$argument")
      ;;
  esac
done
((${#parts[@]})) || parts=("${all_parts[@]}")

mkdir -p "$folder"
[[ ! $is_anew ]] || rm -f "$folder"/*.{result,log,seconds}

# Prints the commit, and a digest of the uncommitted changes if there are any.
present_source() {
  local commit
  commit=$(git rev-parse --short=8 HEAD 2>/dev/null) || die 2 "this tree is not a clone, so its source has no name; use a clone"
  if [[ $(git status --porcelain) ]]; then
    commit+=+$({ git diff --binary HEAD && git ls-files -z --others --exclude-standard | xargs -0r sha256sum; } | sha256sum | cut -c 1-6)
  fi
  echo "$commit"
}

# read_result PART: sets `result`, `source` and `seconds`.
read_result() {
  result='not run' source=- seconds=0
  [[ ! -e $folder/$1.result ]] || read -r result source <"$folder/$1.result"
  [[ ! -e $folder/$1.seconds ]] || seconds=$(<"$folder/$1.seconds")
}

# The time of a part includes its interrupted attempts, whose builds it continues.
run_part() {
  local part=$1 status=0 began present lock
  exec {lock}>"$folder/${shared_builds[$part]:-$part}.lock"
  flock --nonblock "$lock" || { say "$part waits for another run that uses its build"; flock "$lock"; }
  began=$SECONDS
  read_result "$part"
  present=$(present_source)
  [[ $result == passed && ($keeps || $source == "$present") ]] && return
  [[ $result == interrupted ]] || seconds=0
  say "running $part; its log is $folder/$part.log"
  echo "interrupted $present" >"$folder/$part.result"
  trap 'echo $((seconds + SECONDS - began)) >"$folder/$part.seconds"; exit 130' INT TERM HUP
  # shellcheck disable=SC2065  # This is not the command test.
  scripts/test "$part" >"$folder/$part.log" 2>&1 {lock}>&- || status=$?
  trap - INT TERM HUP
  echo $((seconds + SECONDS - began)) >"$folder/$part.seconds"
  case $status in
    0) result=passed ;;
    "$status_skipped") result=skipped ;;
    *) result=failed ;;
  esac
  echo "$result $present" >"$folder/$part.result"
  [[ $result == passed ]] || tail -n 15 "$folder/$part.log" >&2
}

for part in "${parts[@]}"; do (run_part "$part"); done

status=0
printf '%-9s %-12s %7s  %s\n' part result minutes source
for part in "${parts[@]}"; do
  read_result "$part"
  printf '%-9s %-12s %7d  %s\n' "$part" "$result" $(((seconds + 30) / 60)) "$source"
  sed -n -e 's/^skipped: /  &/p' -e 's/^[[:space:]]*[0-9]* - \(.*\) (Skipped)$/  not run completely: \1/p' "$folder/$part.log"
  [[ $result == failed ]] && status=1
  [[ $result == skipped && $status == 0 ]] && status=$status_skipped
done
exit "$status"
