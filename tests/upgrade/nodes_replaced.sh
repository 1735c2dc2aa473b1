#!/usr/bin/env bash
# nodes_replaced.sh -- a cluster of the released version is replaced node by node by the present
# one, and one node goes back in between: all of them serve, and their states stay the same.
#
#     tests/upgrade/nodes_replaced.sh OLD NEW        the directories with both versions' programs
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
old=${1:?}/quorum
new=${2:?}/quorum
# shellcheck source=tests/upgrade/versions.sh
. tests/upgrade/versions.sh
nodes=(node-0 node-1 node-2)

# ---- What is done between the steps ----

# On every node commands of all types, above all those whose results depend on more than integers.
# Prints what is refused.
write_all() { # a name for the keys
    local node number
    for number in 0 1 2; do
        node=node-$number
        ask $node INCRBYFLOAT "$1:float" 0.1
        ask $node INCRBYFLOAT "$1:float" 1e17
        ask $node HINCRBYFLOAT "$1:hash" field 10.7
        ask $node GEOADD "$1:places" 13.361389 38.115556 Palermo 15.087269 37.502669 Catania \
            "$number.5" 41.9 "place$number"
        ask $node GEOSEARCHSTORE "$1:near" "$1:places" FROMLONLAT 15 37 BYRADIUS 3000 km STOREDIST
        ask $node ZADD "$1:sorted" 1.5 a 2 b "$number" c
        ask $node ZINCRBY "$1:sorted" 0.1 a
        ask $node ZUNIONSTORE "$1:union" 2 "$1:sorted" "$1:near" WEIGHTS 0.3 1.7
        ask $node SADD "$1:set" 3 1 2 "$number"
        ask $node SUNIONSTORE "$1:picked" "$1:set" "$1:set"
        ask $node SPOP "$1:picked"
        ask $node SORT "$1:set" BY nosort STORE "$1:list"
        ask $node SORT "$1:set" DESC STORE "$1:descending"
        ask $node PFADD "$1:log" a b c "$number"
        ask $node PFCOUNT "$1:log"
        ask $node SETRANGE "$1:text" 100 x
        ask $node BITFIELD "$1:bits" INCRBY u5 100 7 SET i16 7 -3
        ask $node XADD "$1:stream" '*' field "$number"
        ask $node SET "$1:dated" v EXAT 4102444800
        ask $node LPUSH "$1:list" c b a
        ask $node COPY "$1:list" "$1:copy" REPLACE
        ask $node EXPIRE "$1:copy" 1000
        ask $node HSET order "$1:$number:a" 1 "$1:$number:b" 2 "$1:$number:c" 3
        ask $node HDEL order "$1:$number:a"
        ask $node SAVE
    done | grep -E '^(ERR|WRONGTYPE|CLUSTERDOWN|UNKNOWN|MISCONF|Could not)'
}

writes() {
    local refused
    refused=$(write_all "$1")
    [ -z "$refused" ] || { echo "$refused"; return 1; }
}

# The nodes compare their states, too, once a second: one that differs stops.
check_cluster() { # what was done
    check "$1: all nodes take every command" writes "$1"
    check "$1: their states are the same" wait_until 15 same_state "${nodes[@]}"
    sleep 2.5
    check "$1: they agree that they are" none_has_left
}

none_has_left() {
    local node
    for node in "${nodes[@]}"; do
        kill -0 "${pids[$node]}" || return 1
    done
    ! grep -h 'come apart\|diverged\|cannot be applied' "$directory"/*.log
}

replace() { # node, program, what it becomes
    echo "== $1 becomes $3"
    stop_node "$1"
    start_node "$1" "$2"
    must "$1 serves" wait_until 20 serves "$1"
}

script_waits() {
    ask node-0 EVAL 'return 1' 0 | grep "not supported by all nodes yet: node-2 "
}

last_fields() {
    ask node-0 HKEYS order | tail -n 2
}

make_cluster "${nodes[@]}"
echo '== Three nodes of the released version'
start_nodes "$old" "${nodes[@]}"
check_cluster released
replace node-0 "$new" new
check_cluster one-is-new
replace node-1 "$new" new
check_cluster two-are-new
check 'what needs the new version everywhere waits' have_level 1 node-0
check 'and tells for whom' prints node-2 info_of node-0 raft_level_waits_for
check 'scripts wait, too' script_waits
replace node-0 "$old" 'old again'
check 'it goes on with what the new version has saved' have_own_files node-0
check_cluster one-went-back
replace node-0 "$new" new
replace node-2 "$new" new
check 'all know the new level, and have it' wait_until 10 have_level "$latest" node-2
check 'scripts run' prints 1 ask node-2 EVAL 'return 1' 0
check_cluster all-are-new
for node in "${nodes[@]}"; do replace "$node" "$new" 'new, once more'; done
check_cluster restarted
check 'a small hash keeps its order' \
    prints "$(printf '%s\n' restarted:2:b restarted:2:c)" last_fields
check 'what the released version wrote is there' prints '1' ask node-1 EXISTS released:float
nodes_end
