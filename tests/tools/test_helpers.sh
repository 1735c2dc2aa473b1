#!/usr/bin/env bash
# test_helpers.sh -- tests the reservation of ports, and the search for failed checks in a log.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/shell.sh
. tests/lib/shell.sh

# Asks for exactly this port, in another test's shell.
take() { # port
    bash -c '. tests/lib/shell.sh; find_free_ports 1 "$0" 1; echo "${free_ports[0]}"' "$1"
}

failures() { # lines, line of the log...
    local log
    log=$(mktemp) && printf '%s\n' "${@:2}" >"$log" && tests/failures.sh "$log" "$1"
    rm -f "$log"
}

find_free_ports 1
check "another test does not get this test's port" has 'no port .* is free' take "${free_ports[0]}"
# No other test chooses from this range, so none takes the port meanwhile.
ended=$(bash -c '. tests/lib/shell.sh; find_free_ports 1 32700 60; echo "${free_ports[0]}"')
check 'a port is free again when its test has ended' wait_until 60 prints "$ended" take "$ended"

mapfile -t later < <(seq 200)
check 'an early failure is found, with the lines after it' prints $'  FAILED: b\n    why' \
    failures 2 '  ok: a' '  FAILED: b' '    why' "${later[@]}" '1 passed, 1 failed'
check 'failures share the lines' prints $'FAILED a\n1\nFAILED b\n1' \
    failures 4 'FAILED a' "${later[@]}" 'FAILED b' "${later[@]}"
for line in 'E   assert 3 == 2' '1. tests/unit/kv/test_list.c:12  - CU_ASSERT(false)' \
    '    rolling.c:12: no leader' '==7==ERROR: AddressSanitizer: SEGV' 'a.c:1:2: error: b'; do
    check "'$line' is a failure" prints "$line" failures 1 before "$line" after
done
check 'an unknown failure shows the end of the log' prints $'199\n200' \
    failures 2 "${later[@]}" '0 passed, 1 failed'
checks_end
