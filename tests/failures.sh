#!/usr/bin/env bash
# failures.sh -- prints the failed checks in the log of a test, with the lines that follow each.
#
#     tests/failures.sh LOG LINES        prints at most so many lines
#
# Of a log in which it recognizes no failure, it prints the end.
set -uo pipefail
log=${1:?the log is missing}
lines=${2:?the number of lines is missing}

patterns=(
    -e '^ *FAIL|^ERROR |^DIFFERENCE| SURVIVED |are wanted\)$' # scripts, pytest, mutants, simulators
    -e '^E   |^Traceback '                                    # Python
    -e '^ *[0-9]+\. [^ ]+:[0-9]+ |did not end within'         # unit tests
    -e '^ +[a-z_0-9]+\.[ch]:[0-9]+: '                         # lib/check.h
    -e ': broken by$|: (fatal |runtime )?error: |(ERROR|WARNING): [A-Za-z]+Sanitizer'
)
# Leaves out passed checks, counts and empty lines.
without_noise() { grep -avE '^ *ok[: ]|^[0-9]+ passed, [0-9]+ failed|^make.*\*\*\* |^ *$' "$log"; }

count=$(without_noise | grep -acE "${patterns[@]}")
if [ "$count" -eq 0 ]; then
    without_noise | tail -n "$lines"
else
    after=$((lines > count ? lines / count - 1 : 0))
    without_noise | grep -aE --no-group-separator -A $((after < 9 ? after : 9)) "${patterns[@]}" |
        sed -n "1,${lines}p"
fi | cut -c 1-300
