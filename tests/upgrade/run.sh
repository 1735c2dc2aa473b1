#!/usr/bin/env bash
# run.sh -- each released version beside the present one: its directories and backups, a cluster
# of both, whom its nodes let in, faults in it, and rolling upgrades under load.
#
#     tests/upgrade/run.sh build/release        the directory with quorum, quorumctl, chaos, rolling
#
# UPGRADES is how many rolling upgrades there are from each release (1); RELEASES selects the
# releases by commit. Without the history that holds them (an archive of the sources) the test counts
# as skipped.
set -uo pipefail
new=$(cd "${1:?the directory with quorum is missing}" && pwd) || exit 1
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/shell.sh
. tests/lib/shell.sh

declare -A parts_of=(
    [8cfcecd]='nodes_replaced directories snapshots commands passwords'
    [85071259]='level_3_cluster level_3_files snapshots commands'
    [01113e35]='level_3_cluster level_3_files snapshots commands'
    [b946359b]='level_3_cluster level_3_files snapshots commands'
    [680aa60e]='level_3_cluster level_3_files snapshots commands'
)
output=$(mktemp -d) || exit 1
trap 'rm -rf "$output"' EXIT

test_release() { # commit
    local sources old part
    sources=$(tests/lib/released.sh "$1")
    case $? in
    0) old=$sources/build/release ;;
    3) skip 'this clone has no history' ;;
    *) give_up "release $1 does not build" ;;
    esac
    # The parts wait most of the time.
    for part in ${parts_of[$1]}; do
        "tests/upgrade/$part.sh" "$old" "$new" >"$output/$part" 2>&1 </dev/null &
    done
    wait
    for part in ${parts_of[$1]}; do
        echo "==== $1: $part"
        counted 10 cat "$output/$part"
    done
    echo "==== $1: faults in a cluster of both versions"
    # An odd SEED begins with three members, and there are too few of the present version to be all.
    RUNS=1 SECONDS=10 SEED=$((RANDOM * 2 + 1)) RELEASED=$old/quorum \
        counted 200 "$new/chaos" "$new/quorum"
    echo "==== $1: rolling upgrades"
    counted $((60 + 240 * ${UPGRADES:-1})) "$new/rolling" "$old/quorum" "$new/quorum"
}

for release in ${RELEASES:-8cfcecd 85071259 01113e35 b946359b 680aa60e}; do test_release "$release"; done
checks_end
