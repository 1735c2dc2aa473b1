#!/usr/bin/env bash
# snapshots.sh -- a node that comes with an empty directory gets the state from one of the other
# version, in either direction, while the cluster's level allows both.
#
#     tests/upgrade/snapshots.sh OLD NEW        the directories with both versions' programs
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
old=${1:?}/quorum
new=${2:?}/quorum
# shellcheck source=tests/upgrade/versions.sh
. tests/upgrade/versions.sh
options=("${steady_leader[@]}" --snapshot-log-bytes=64kb) # so that the log alone does not do
nodes=(released present third)

took_over() { # node, from whom
    grep -E "(took over the snapshot of|installed the snapshot at) index .* from $2" "$directory/$1.log"
}

# The third node loses its directory, and comes back with another program.
replace_third() { # program, who leads meanwhile
    stop_node third
    rm -rf "$directory/third" "$directory/third.log"
    must "$2 leads" wait_until 30 hand_over_to "$2"
    timeout 60 tests/upgrade/fill.py "${redis[$2]}" >"$directory/filled" 2>&1
    must "$2 has saved" prints OK ask "$2" SAVE
    start_node third "$1" "${options[@]}"
    check "the third gets the state from $2" wait_until 30 took_over third "$2"
    must 'it serves' wait_until 30 serves third
    check 'all hold the same' wait_until 15 same_state "${nodes[@]}"
}

make_cluster "${nodes[@]}"
start_released_first released "$old" "${options[@]}"
start_node present "$new" "${options[@]}"
start_node third "$new" "${options[@]}"
for node in "${nodes[@]}"; do must "$node serves" wait_until 20 serves "$node"; done
echo '== The third node is of the released version, and empty'
replace_third "$old" present
echo '== The third node is of the present version, and empty'
replace_third "$new" released
nodes_end
