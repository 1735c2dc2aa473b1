#!/usr/bin/env bash
# local-cluster.sh -- runs three local nodes in the foreground. Ctrl-C stops them.
#
#     conf/local-cluster.sh bin/quorum [OPTION]...     the options go to every node
#
# With SHARDS=N in the environment, it runs N shards of three nodes and spreads the slots over them.
# Data is kept in ./data. Each log line is prefixed with its node's name.
set -uo pipefail
quorum=${1:?the path of quorum is missing}
shift
diverged=75 # exit status of a node whose data has diverged; it fetches a snapshot when restarted
declare -A names=() # by process id
shards=${SHARDS:-}
shards_max=64 # LIMIT_SHARDS in src/base/limits.h
balancer=''   # process id

if [[ -n $shards ]] && { [[ ! $shards =~ ^[1-9][0-9]?$ ]] || ((shards > shards_max)); }; then
    echo "SHARDS is '$shards', but it must be a number from 1 to $shards_max," \
        "for example: make cluster SHARDS=3" >&2
    exit 2
fi

# Shard 0 alone would serve only a part of the keys of an earlier run.
stored=1
while [[ -d data/node-$((3 * stored + 1)) ]]; do stored=$((stored + 1)); done
if ((stored > ${shards:-1})); then
    echo "./data holds $stored shards. Start them with 'make cluster SHARDS=$stored'," \
        "or remove ./data to begin again with fewer." >&2
    exit 2
fi

# Prints the options that place a node in its shard, one a line. Shard 0 is the default local cluster.
shard_options() { # node number
    local first=$((($1 - 1) / 3 * 3 + 1)) peers='' n
    # Ordinary clients get the usual ports. Cluster clients use the announced ones, from 7001.
    printf '%s\n' --cluster-enabled=yes "--plain-port=$((6378 + $1))" "--redis=$((7000 + $1))"
    ((first > 1)) || return 0
    for n in "$first" $((first + 1)) $((first + 2)); do
        peers+=",node-$n=localhost:$((9000 + n))"
    done
    printf '%s\n' "--port=$((9000 + $1))" "--http=$((8000 + $1))" \
        "--peers=${peers#,}" --shard-of=localhost:9001
}

start_node() { # name
    local own=()
    [[ -z $shards ]] || mapfile -t own < <(shard_options "${1#node-}")
    # The node itself is the child that is waited for and stopped, not its output filter.
    "$quorum" "--id=$1" "${own[@]}" "${options[@]}" > >(exec sed -u "s/^/$1  /" 2>/dev/null) 2>&1 &
    names[$!]=$1
}

# Waits until every node is ready, and then spreads the slots evenly.
rebalance() {
    local quorumctl n
    quorumctl=$(dirname "$quorum")/quorumctl
    for ((n = 1; n <= nodes; n++)); do
        until "$quorumctl" ping -p $((7000 + n)) --ready >/dev/null 2>&1; do sleep 0.2; done
    done
    if "$quorumctl" rebalance -p 7001 --wait-for-shards "$shards"; then
        echo 'the slots are spread evenly; connect with redis-cli -p 6379'
    else
        echo "the slots were not spread; the nodes keep running, so retry with $quorumctl rebalance"
    fi
}

print_shards() {
    local n
    echo "Starting $nodes nodes, three for each shard:"
    printf '    %-7s%-10s%-20s%-23s%-24s%s\n' shard node 'any client' 'cluster client' 'HTTP API' data
    for ((n = 1; n <= nodes; n++)); do
        printf '    %-7s%-10s%-20s%-23s%-24s%s\n' $(((n - 1) / 3)) "node-$n" \
            "redis-cli -p $((6378 + n))" "redis-cli -c -p $((7000 + n))" \
            "http://localhost:$((8000 + n))" "./data/node-$n"
    done
    printf 'Press Ctrl-C to stop all nodes.\n\n'
}

stop_all() {
    trap '' INT TERM
    [[ -z $balancer ]] || kill -TERM -- "-$balancer" 2>/dev/null
    kill -TERM "${!names[@]}" 2>/dev/null
    wait "${!names[@]}" 2>/dev/null
    echo 'all nodes have stopped'
}

options=("$@")
nodes=$((3 * ${shards:-1}))
if [[ -n $shards ]]; then
    print_shards
else
    cat <<'END'
Starting three nodes. Each serves reads and writes:
            redis-cli           HTTP API                  data
    node-1  redis-cli -p 6379   http://localhost:8001     ./data/node-1
    node-2  redis-cli -p 6380   http://localhost:8002     ./data/node-2
    node-3  redis-cli -p 6381   http://localhost:8003     ./data/node-3
Press Ctrl-C to stop all nodes.

END
fi

# Job control puts each node into a process group of its own, so that the terminal's Ctrl-C reaches
# this script alone, which then stops them in order.
set -m
for ((number = 1; number <= nodes; number++)); do start_node "node-$number"; done
if [[ -n $shards ]]; then
    rebalance </dev/null &
    balancer=$!
    disown "$balancer" # Job control would announce its end.
fi
trap 'stop_all; exit 0' INT TERM

# If a node exits unexpectedly, report it and stop the others.
while :; do
    wait -n -p ended "${!names[@]}"
    status=$?
    [ "$status" = "$diverged" ] || break
    name=${names[$ended]}
    unset "names[$ended]"
    echo "$name exited because its data differs from the majority's; restarting it"
    start_node "$name"
done
echo "a node exited with status $status; stopping the others"
stop_all
exit 1
