#!/usr/bin/env bash
# commands.sh -- a cluster of both versions answers every command of the released one as that does,
# whoever leads and whoever is asked, and its nodes hold the same.
#
#     tests/upgrade/commands.sh OLD NEW        the directories with both versions' programs
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
old=${1:?}
new=${2:?}
# shellcheck source=tests/upgrade/versions.sh
. tests/upgrade/versions.sh
nodes=(released present-1 present-2)

make_cluster lone
make_cluster "${nodes[@]}"
start_node lone "$old/quorum"
start_released_first released "$old/quorum" "${steady_leader[@]}"
start_node present-1 "$new/quorum" "${steady_leader[@]}"
start_node present-2 "$new/quorum" "${steady_leader[@]}"
for node in lone "${nodes[@]}"; do must "$node serves" wait_until 20 serves "$node"; done
counted 300 tests/upgrade/commands.py --lone "${redis[lone]}" --released "${redis[released]}" \
    --present "${redis[present-1]}" "${redis[present-2]}"
check 'the released quorumctl backs up a present node' \
    "$old/quorumctl" backup "$directory/by-released" -p "${redis[present-1]}"
check 'the present quorumctl backs up a released node' \
    "$new/quorumctl" backup "$directory/by-present" -p "${redis[released]}"
check 'that of a released node is sound for the present version' \
    "$new/quorumctl" verify "$directory/by-present"
check 'that of a present node is sound for the released version' \
    "$old/quorumctl" verify "$directory/by-released"
for node in lone "${nodes[@]}"; do check "$node still runs" kill -0 "${pids[$node]}"; done
nodes_end
