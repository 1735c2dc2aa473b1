#!/usr/bin/env bash
# run.sh -- a real cluster, judged by Redis and its clients.
#
#     redis-tests/run.sh build/release        the directory with quorum; what 'make test-redis' runs
#     redis-tests/run.sh build/release side-by-side     no more than that, and a cluster of one as well
#
# Starts three nodes on free ports and in a temporary directory, and runs against them: the same
# commands and bytes on a node and on a real redis-server, client libraries, Redis's own tools, and
# what the README shows. At the end all nodes must hold the same. COUNT is how many commands are compared on
# each connection, SEED where they begin. THIRD_QUORUM is another program for the third node.
# With SHARDS=3, each node is a shard, and the clients use plain ports.
set -uo pipefail
cd "$(dirname "$0")/.." || exit 1
build=$(cd "${1:?the directory with quorum is missing}" && pwd) || exit 1
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh

PATH=$(redis-tests/reference.sh "$build/../redis-reference") || { echo '0 passed, 1 failed'; exit 1; }
part=${2:-all}
count=${COUNT:-20000}
seed=${SEED:-1}

# Debian's own: another interpreter in the PATH would not see Debian's client libraries.
python=/usr/bin/python3
export NODE_PATH=/usr/share/nodejs

nodes=(node-1 node-2 node-3)
case ${SHARDS:-1} in
1) sharded=() ;;
3) sharded=(--shards) ;;
*) give_up 'SHARDS must be 1 or 3' ;;
esac

# The last node computes as on an x86 processor without FMA, where functions of the C library round in
# another way: no state may depend on that.
start() { # node
    if [ "$1" = node-3 ]; then
        GLIBC_TUNABLES=glibc.cpu.hwcaps=-FMA,-AVX2,-FMA4 start_node "$1" "${THIRD_QUORUM:-$build/quorum}"
    else
        start_node "$1" "$build/quorum"
    fi
}

# Sets leader and follower to the ports of two such nodes; false while there is no leader.
find_roles() {
    local node
    leader='' follower=''
    for node in "${nodes[@]}"; do
        case $(info_of "$node" raft_role) in
        leader) leader=${redis[$node]} leading_node=$node ;;
        follower) follower=${redis[$node]} ;;
        esac
    done
    [ -n "$leader" ] && [ -n "$follower" ]
}

side_by_side() { # port, seed, protocol
    # A second for 100 commands is several times what it takes on a busy machine.
    timeout -k 10 $((60 + count / 100)) "$python" redis-tests/side_by_side/side_by_side.py \
        --target-port "$1" --count "$count" --seed "$2" --protocol "$3" "${sharded[@]}"
}

pipelines() { # port, commands, further options...
    timeout -k 10 $((60 + $2 / 50)) "$python" redis-tests/side_by_side/pipelines.py \
        --target-port "$1" --count "$2" "${@:3}" "${sharded[@]}"
}

# Kills the leader during a pipeline on a follower, and starts it again.
check_pipelines_with_kill() { # commands, seed
    wait_until 20 find_roles
    local node=$leading_node
    disown "${pids[$node]}" # or the shell reports the signal
    check 'the leader is killed' pipelines "$follower" "$1" --seed "$2" --kill "${pids[$node]}"
    kill -KILL "${pids[$node]}" 2>/dev/null
    start "$node"
    check 'it returns as a follower' wait_until 20 prints follower info_of "$node" raft_role
    check 'it answers as Redis 7.0' wait_until 20 set_redis_version 7.0.15 "${redis[$node]}"
    wait_until 20 find_roles
}

# ---- What the nodes must agree on ----

sample() { # port
    timeout 20 redis-cli -p "$1" --scan --pattern 'key:*' | sort | head -n 200 |
        sed 's/.*/GET "&"/' | timeout 20 redis-cli -p "$1" --no-raw
}

# Whether all nodes say that they have applied the same index; sets states to one line a node,
# index and hash from one answer.
at_one_index() {
    local port
    states=''
    for port in "${ports[@]}"; do
        states+=$(timeout 10 redis-cli -p "$port" INFO raft | tr -d '\r' |
            sed -n 's/^raft_applied_index://p; s/^raft_state_hash://p' | paste -sd ' ')$'\n'
    done
    [ "$(cut -d ' ' -f 1 <<<"${states%$'\n'}" | sort -u | wc -l)" -eq 1 ]
}

same_hashes() {
    wait_until 20 at_one_index || echo 'the nodes never had the same index'
    echo "$states"
    # Not the hash of nothing at all, and one and the same.
    [[ $states =~ ^[1-9][0-9]*\ [0-9a-f]{16}$'\n' ]] && [[ $states != *' 0000000000000000'* ]] &&
        [ "$(sort -u <<<"${states%$'\n'}" | wc -l)" -eq 1 ]
}

# Nodes compare their states every second, and say so when one differs.
never_apart() {
    ! grep 'diverged' "$directory"/node-?.log
}

all_agree() { # what each is asked, command that gets the port...
    local what=$1 port first
    shift
    first=$("$@" "${ports[0]}")
    [ "$(wc -l <<<"$first")" -ge 3 ] || { echo "too little: $first"; return 1; }
    for port in "${ports[@]:1}"; do
        diff <(echo "$first") <("$@" "$port") || { echo "$what differs on $port"; return 1; }
    done
}

keyspace() { # port
    timeout 10 redis-cli -p "$1" INFO keyspace
    timeout 10 redis-cli -p "$1" DBSIZE
    timeout 10 redis-cli -p "$1" DEBUG DIGEST
}

finish() {
    local node
    if [ ${#sharded[@]} -eq 0 ]; then # a shard of one node has no replica to compare with
        check 'state hash at the same applied index' same_hashes
        check 'states never came apart, one node being without FMA' never_apart
    fi
    for node in "${nodes[@]}"; do check "$node still runs" kill -0 "${pids[$node]}"; done
    nodes_end
    exit
}

# ---- The run ----

if [ ${#sharded[@]} -eq 0 ]; then
    make_cluster "${nodes[@]}"
    for node in "${nodes[@]}"; do start "$node"; done
    wait_until 20 find_roles || must 'the nodes elect a leader' false
else
    start_shards "$build" "${nodes[@]}"
    leader=${redis[node-1]} follower=${redis[node-2]} # every node leads its own shard
fi
ports=("${redis[node-1]}" "${redis[node-2]}" "${redis[node-3]}")
web=("${http[node-1]}" "${http[node-2]}" "${http[node-3]}")

# The reference is a Redis 7.0. Where later versions answer differently, the nodes follow redis-version.
set_redis_version() { # version, ports...
    local port
    for port in "${@:2}"; do
        prints OK timeout 10 redis-cli -p "$port" CONFIG SET redis-version "$1" || return 1
    done
}

# First, since it empties the databases.
check 'the nodes answer as Redis 7.0' set_redis_version 7.0.15 "${ports[@]}"
echo "== Side by side with redis-server, $count commands each, SEED=$seed"
check "leader, RESP2" side_by_side "$leader" "$seed" 2
check "follower, RESP3" side_by_side "$follower" $((seed + 1)) 3
echo '== Deep pipelines of mixed commands, side by side with redis-server'
check 'leader' pipelines "$leader" $((count / 8)) --seed "$seed" --peer-port "$follower"
if [ ${#sharded[@]} -eq 0 ]; then
    check 'follower' pipelines "$follower" $((count / 8)) --seed $((seed + 1))
    check 'leadership is transferred' pipelines "$follower" $((count / 16)) --seed $((seed + 2)) \
        --transfer "${ports[@]}"
    check_pipelines_with_kill $((count / 40)) $((seed + 3))
    check 'all nodes compute the same for JSON and sketches' \
        timeout 600 "$python" redis-tests/module_types.py "$seed" "${ports[@]}"
fi
if [ "$part" = side-by-side ]; then
    if [ ${#sharded[@]} -eq 0 ]; then
        make_cluster lone
        start_nodes "$build/quorum" lone
        check 'it answers as Redis 7.0' set_redis_version 7.0.15 "${redis[lone]}"
        check "a cluster of one, RESP2" side_by_side "${redis[lone]}" $((seed + 2)) 2
        check "a cluster of one, RESP3" side_by_side "${redis[lone]}" $((seed + 3)) 3
        check 'a cluster of one, pipelines' pipelines "${redis[lone]}" "$count" --seed $((seed + 4))
    fi
    finish
fi
timeout 10 redis-cli -p "$leader" FLUSHALL >"$directory/flushall"
echo '== Conversations, word for word with redis-server'
counted 180 "$python" redis-tests/side_by_side/conversations.py --target-port "$leader"
echo '== Keyspace notifications and messages, word for word with redis-server'
counted 180 "$python" redis-tests/side_by_side/events.py --target-port "$leader" --listen-port "$follower" \
    "${sharded[@]}"
counted 180 "$python" redis-tests/side_by_side/events.py --target-port "$follower" --listen-port "$follower" \
    "${sharded[@]}"
check 'the nodes answer as Redis 7.4 again' set_redis_version 7.4.0 "${ports[@]}"
timeout 10 redis-cli -p "$leader" FLUSHALL >"$directory/flushall"
echo '== The debugger of scripts, word for word with redis-server'
counted 180 "$python" redis-tests/side_by_side/debugger.py --target-port "$leader" "${sharded[@]}"
counted 180 "$python" redis-tests/side_by_side/debugger.py --target-port "$follower" "${sharded[@]}"
others=()
for port in "${ports[@]}"; do [ "$port" = "$follower" ] || others+=("$port"); done
timeout 10 redis-cli -p "$leader" FLUSHALL >"$directory/flushall"

echo '== What the README shows'
counted 180 redis-tests/readme.sh "${ports[@]}" "${web[@]}"
echo '== A Python client, redis-py'
counted 180 "$python" redis-tests/clients/client_python.py "$follower" "${others[@]}"
echo '== A JavaScript client, node-redis'
counted 180 node redis-tests/clients/client_node.js "$follower"
echo '== A PHP client, php-redis'
counted 180 php redis-tests/clients/client_php.php "$follower"
echo '== A Ruby client, ruby-redis'
counted 180 ruby redis-tests/clients/client_ruby.rb "$follower"
echo "== HTTP clients: Python's, curl, wrk; then node's"
counted 180 "$python" redis-tests/clients/http_clients.py "${web[0]}"
counted 180 node redis-tests/clients/http_node.js "${web[1]}"
echo "== Redis's own tools"
counted 180 redis-tests/tools.sh "$follower"

echo '== All nodes hold the same'
check 'values of 200 sample keys' all_agree values sample
[ ${#sharded[@]} -ne 0 ] || check 'number and digest of all keys' all_agree keys keyspace
finish
