# shell.sh -- what the shell tests share: counting checks, waiting, free ports. To be sourced by bash.
# shellcheck shell=bash

checks_passed=0
checks_failed=0

# Runs a command as one check; its output is shown when it fails.
check() { # what it shows, command...
    local what=$1 output
    shift
    if output=$("$@" 2>&1); then
        checks_passed=$((checks_passed + 1))
        echo "  ok: $what"
    else
        checks_failed=$((checks_failed + 1))
        echo "  FAILED: $what"
        printf '    %s\n' "$*" "$output"
    fi
}

# Runs a program that makes its own checks and says how many in its last line.
counted() { # seconds, program...
    local output status=0 line counts
    output=$(timeout "$@" 2>&1 </dev/null) || status=$?
    line=${output##*$'\n'}
    sed '$d' <<<"$output"
    if [[ $line =~ ^([0-9]+)\ passed,\ ([0-9]+)\ failed$ ]]; then
        counts=("${BASH_REMATCH[@]:1}")
        # An exit status that says otherwise is believed too, and a program that checks nothing fails.
        if [ "${counts[1]}" -eq 0 ] && { [ $status -ne 0 ] || [ "${counts[0]}" -eq 0 ]; }; then
            echo "  FAILED: $2 passed ${counts[0]} checks, with exit status $status"
            counts[1]=1
        fi
    else
        echo "$line"
        echo "  FAILED: no counts from $2, exit status $status"
        counts=(0 1)
    fi
    checks_passed=$((checks_passed + counts[0]))
    checks_failed=$((checks_failed + counts[1]))
}

# Prints the counts; false if a check failed or none was made.
checks_end() {
    echo "$checks_passed passed, $checks_failed failed"
    [ "$checks_failed" -eq 0 ] && [ "$checks_passed" -gt 0 ]
}

# Ends the test, for what it needs is not here: the rest counts as one skipped.
skip() { # reason
    echo "skipped: $1"
    echo "$checks_passed passed, $checks_failed failed, 1 skipped"
    exit $((checks_failed > 0))
}

# Ends the test with one more failure.
give_up() { # reason
    echo "  FAILED: $1"
    echo "$checks_passed passed, $((checks_failed + 1)) failed"
    exit 1
}

# Tries a command ten times a second until it succeeds; false after so many seconds.
wait_until() { # seconds, command...
    local end=$((SECONDS + $1))
    shift
    until "$@" >/dev/null 2>&1; do
        [ $SECONDS -lt $end ] || return 1
        sleep 0.1
    done
}

# Whether the command prints exactly this line.
prints() { # expected, command...
    local expected=$1 output
    shift
    output=$("$@" 2>&1)
    [ "$output" = "$expected" ] && return
    echo "expected: $expected"
    echo "answered: $output"
    return 1
}

# Whether the command's output has a line that matches, whatever its exit status.
has() { # pattern, command...
    local output
    output=$("${@:2}" 2>&1 | tr -d '\r')
    grep -Eq -- "$1" <<<"$output" || { echo "$output" && return 1; }
}

# Sets the array free_ports to free TCP ports, which no other test gets until this one ends. They
# are below the kernel's range for outgoing connections.
reserve_ports=$(realpath "$(dirname "${BASH_SOURCE[0]}")")/reserve_ports.py
find_free_ports() { # count [lowest port] [ports to choose from]
    local ports lowest=${2:-10000}
    ports=$(BENCH_PORTS=$lowest-$((lowest + ${3:-20000})) /usr/bin/python3 -B "$reserve_ports" $$ "$1") ||
        give_up "$1 ports cannot be reserved"
    # shellcheck disable=SC2034 # for the caller
    read -ra free_ports <<<"$ports"
}
