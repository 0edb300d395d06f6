# shellcheck shell=bash
# The settings of the sanitizers, for a test and for all programs that it starts. Sourced, never run.
#
# With KAHUNA_REPORTS=DIR, each report goes to a file in that folder. Otherwise the report of a node would be lost with its log.
suppressions=$(realpath "$(dirname "${BASH_SOURCE[0]}")")
common=:external_symbolizer_path=$suppressions/llvm-symbolizer.sh${KAHUNA_REPORTS:+:log_path=$KAHUNA_REPORTS/report}
export ASAN_OPTIONS="${ASAN_OPTIONS:-}$common"
export UBSAN_OPTIONS="suppressions=$suppressions/ubsan.supp:print_stacktrace=1$common"
export LSAN_OPTIONS="suppressions=$suppressions/lsan.supp:print_suppressions=0"
export TSAN_OPTIONS="suppressions=$suppressions/tsan.supp$common"
