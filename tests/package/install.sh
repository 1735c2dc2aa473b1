#!/usr/bin/env bash
# install.sh -- 'make install' for one user, a node that runs from there, the manual, the
# completion, and 'make uninstall'.
#
#     tests/package/install.sh build/release
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/shell.sh
. tests/lib/shell.sh

build=${1:?the build directory is missing}
root=$(mktemp -d) || exit 1
node=''
stop_node() {
    [ -z "$node" ] || { kill "$node" && wait "$node"; }
    node=''
}
trap 'stop_node; rm -rf "$root"' EXIT
trap 'exit 130' INT TERM

prefix=$root/local
make=(make --no-print-directory "BUILD=$build" "prefix=$prefix")
files() { (cd "$root" && find . ! -type d | sort); }
has_no_files() { prints '' files; }
# Output is an error, too.
says_nothing() { prints '' "$@"; }

# 'make install' and 'make demo' both copy the programs to bin. Here each cp waits for the other.
# shellcheck disable=SC2329 # called by check
copies_twice_at_once() (
    local copy=(make -s -f "$PWD/Makefile" -C "$root/copies" BUILD=built bin/program)
    mkdir -p "$root/copies/built" && cd "$root/copies" && echo text >built/program || exit
    # shellcheck disable=SC2016 # for the other shell
    printf '%s\n' '#!/bin/sh' '/bin/cp "$@" && echo >>done' \
        'until [ "$(wc -l <done)" = 2 ]; do sleep 0.01; done' >./cp && chmod +x ./cp
    PATH=$PWD:$PATH timeout 60 "${copy[@]}" &
    PATH=$PWD:$PATH timeout 60 "${copy[@]}" && wait $! && cmp built/program bin/program
)
check 'two makes can copy a program at the same time' copies_twice_at_once
rm -rf "$root/copies"

check 'make install' "${make[@]}" install
check 'what is installed names no place that nobody filled in' says_nothing \
    grep -rIlE '@[a-z-]+@' "$prefix"

# ---- A node ----

find_free_ports 3
"$prefix/bin/quorum" "$prefix/etc/quorum/quorum.conf" --redis "${free_ports[0]}" \
    --http "${free_ports[1]}" --port "${free_ports[2]}" >"$root/log" 2>&1 &
node=$!
check 'a node runs with the installed configuration' wait_until 60 \
    "$prefix/bin/quorumctl" ping --ready -p "${free_ports[0]}"
check 'and takes a write' prints OK redis-cli -p "${free_ports[0]}" SET hello world
check 'whose data is where the configuration says' test -f "$prefix/var/lib/quorum/raft.db"
[ "$checks_failed" -eq 0 ] || cat "$root/log"
stop_node
rm -rf "$root/log" "$root/local/var"

# ---- The units ----

units=$prefix/lib/systemd/system
check 'quorum@N has its own configuration' \
    grep -Fx "ExecStart=$prefix/bin/quorum $prefix/etc/quorum/%i.conf" "$units/quorum@.service"
check 'and its own state directory' grep -Fx 'StateDirectory=quorum/%i' "$units/quorum@.service"
sandbox() { sed -n '/^CapabilityBoundingSet=/,/^$/p' "$units/$1" | grep -v -e '^#' -e @chown; }
check "the archiver has the node's sandbox" prints "$(sandbox quorum.service)" sandbox quorum-archive.service
check 'only the owner reads its settings' prints 600 stat -c %a "$prefix/etc/quorum/archive.env"
# systemd-analyze also reports on the machine's own units, and exits with 0 despite unknown settings.
unit_problems() {
    SYSTEMD_UNIT_PATH=$units: systemd-analyze verify --man=no "$units/$1" 2>&1 | grep quorum
}
if command -v systemd-analyze >/dev/null; then
    for unit in quorum.service quorum@3.service quorum-archive.service; do
        check "systemd accepts $unit" says_nothing unit_problems $unit
    done
fi

counted 120 tests/package/restarts.sh

# ---- The manual ----

docdir=$prefix/share/doc/quorum
check 'the README is installed' cmp README.md "$docdir/README.md"
check 'docs/ is installed unchanged beside it' diff -r docs "$docdir/docs"
# shellcheck disable=SC2046 # one word per path
check 'the pages that the configuration names exist' \
    ls "$docdir/docs/install.md" $(grep -o "$docdir/.*\.md" "$prefix/etc/quorum/quorum.conf")

for page in man1/quorum.1 man1/quorumctl.1 man5/quorum.conf.5; do
    check "$page is sound" says_nothing mandoc -Tlint -Wwarning "$prefix/share/man/$page"
done
shown() { mandoc -Tascii "$1" | col -bx | tr -s ' \n' ' '; }
# shellcheck disable=SC2329 # called by check
explains() { # page, text
    grep -qF -e "$2" < <(shown "$prefix/share/man/$1")
}
check 'an option has its range, its default and its explanation' explains man5/quorum.conf.5 \
    'slowlog-max-len N 0 to 1000000; default: 128; CONFIG SET; also called commandlog-slow-execution-max-len. Maximum'
flag=$("$prefix/bin/quorum" --help | grep -e '--join ADDRESS' | tr -s ' ')
check 'a flag is listed as --help has it' explains man1/quorum.1 "${flag# }"
check 'a command has its usage' explains man1/quorumctl.1 'quorumctl log DIR [--from INDEX]'

# ---- The completion ----

# What bash offers behind these words; the last one is being typed.
completes() { # expected, words...
    # shellcheck disable=SC2016 # for the other bash
    prints "$1" bash -c '
        . "$1/share/bash-completion/completions/$2"
        compopt() { :; } # works in a real completion only
        directory=$1
        shift
        COMP_WORDS=("$@") COMP_CWORD=$(($# - 1))
        "_$1" && cd "$directory" && echo "${COMPREPLY[*]}"' bash "$prefix" "${@:2}"
}
check 'a flag' completes '--snapshot-log-bytes' quorum --snapshot-log-b
check 'a value' completes 'verbose' quorum --loglevel v
check 'a value behind =' completes 'refetch stop' quorum --damaged-data =
check 'the start of a value behind =' completes 'stop' quorum --damaged-data = s
check 'a file' completes 'deps/packages.txt' quorum deps/p
check 'a command' completes 'remove rebalance restore recover' quorumctl re
check 'an option of a command' completes '--id=' quorumctl restore --i
check 'no option of another command' completes '' quorumctl verify --i

# ---- Away with it ----

echo 'loglevel debug' >>"$prefix/etc/quorum/quorum.conf"
check 'make install once more' "${make[@]}" install
check 'make uninstall' "${make[@]}" uninstall
check 'leaves a configuration that was changed, and nothing else' \
    prints './local/etc/quorum/quorum.conf' files
rm "$prefix/etc/quorum/quorum.conf"
check 'make install again' "${make[@]}" install
check 'make uninstall again' "${make[@]}" uninstall
check 'leaves nothing' has_no_files
check 'the documentation directory is removed too' test ! -e "$docdir"
checks_end
