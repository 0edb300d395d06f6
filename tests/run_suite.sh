#!/usr/bin/env bash
# Runs a test program with every check said, and drops those that held: CAF's framework names a failed check only at the
# level that names them all.
#
# A case that can't run on this machine says "skipped: REASON". If nothing has failed, the status is then 77, which CTest reports as
# skipped.
source "$(dirname "$0")/sanitizers.sh"
"$@" -n -v 4 2>&1 | grep -av --line-buffered '^\*\* ' | awk '{ print } /-> skipped: / { status = 77 } END { exit status }'
statuses=("${PIPESTATUS[@]}")
exit $((statuses[0] != 0 ? statuses[0] : statuses[2]))
