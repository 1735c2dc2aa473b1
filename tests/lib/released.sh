#!/usr/bin/env bash
# released.sh -- builds a released version and prints the directory of its sources; quorum and
# quorumctl are in build/release/ there.
#
#     tests/lib/released.sh [COMMIT [optimized]]
#
# COMMIT is 8cfcecd (0.1.0, the default), 85071259 (0.2.0), 01113e35 (0.3.0), b946359b (0.4.0) or
# 680aa60e (0.5.0).
#
# The release comes from this repository's history, and is built once. Exits with 3 where that
# history is missing (an archive of the sources, a shallow clone).
set -euo pipefail
released=${1:-8cfcecd}
cd "$(dirname "$0")/../.."
sources=$PWD/build/released/$released${2:+-$2}
programs=(build/release/quorum build/release/quorumctl)
# Tests need the release's behaviour, not its speed: only benchmarks ask for 'optimized'.
cheaply=(FLAGS_whole= LINK_FLAGS= LTO=0 'FLAGS_release=-O0 -g0 -Wno-error')
if [ "${2:-}" = optimized ]; then cheaply=(); fi

mkdir -p "$sources"
exec 9>"$sources.lock"
flock 9 # two tests may want it at once
if [ ! -x "$sources/${programs[0]}" ] || [ ! -x "$sources/${programs[1]}" ]; then
    git cat-file -e "$released^{commit}" 2>/dev/null || {
        echo "the history of this clone lacks the released version, $released" >&2
        exit 3
    }
    git archive "$released" | tar -x -C "$sources"
    # CI builds the last release each time, so compile it in groups even if its own Makefile does not.
    if grep -qxF "LAST_RELEASE := $released${2:-}" tests/tests.mk && [ ! -e "$sources/src/groups.awk" ]; then
        mapfile -t files < <(cd "$sources" && find src -name '*.c' | grep -vE '/(main|version|hash_wide)\.c' | sort)
        env -C "$sources" awk -f "$PWD/src/groups.awk" -v build=build/release "${files[@]}" >"$sources/groups.mk"
        cheaply+=(-f groups.mk -f Makefile WARN=-w)
    fi
    make -r -C "$sources" MAKEFLAGS= "-j$(nproc)" MODE=release BUILD=build/release "${cheaply[@]}" \
        "${programs[@]}" >"$sources/build.log" 2>&1 || {
        tail -n 20 "$sources/build.log" >&2
        exit 1
    }
fi
echo "$sources"
