#!/bin/sh
# sanitized.sh -- runs a command, and fails if a sanitizer reports an error in any of its processes.
#
#     tests/runner/sanitized.sh COMMAND...
#
# A test alone may not notice: a cluster survives the loss of a node, and a data race stops nothing.
set -u
reports=$(mktemp -d) || exit 1
trap 'rm -rf "$reports"' EXIT
options="log_path=$reports/report"
tsan_options="atexit_sleep_ms=0:suppressions='$(realpath "$(dirname "$0")")/tsan.supp'"
ASAN_OPTIONS=$options UBSAN_OPTIONS=$options:print_stacktrace=1 TSAN_OPTIONS=$options:$tsan_options "$@"
status=$?
for report in $(grep -rlE 'runtime error|(ERROR|WARNING|FATAL|SUMMARY): [A-Za-z]*Sanitizer' "$reports"); do
    echo "FAILED: a sanitizer has reported an error"
    cat "$report"
    status=1
done
exit "$status"
