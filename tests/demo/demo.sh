#!/usr/bin/env bash
# demo.sh -- what Quorum does, shown on three real nodes: write and read through redis-cli and curl
# on every node, kill the leader, read on, stop. Exits 0 only if all of it held.
#
#     tests/demo/demo.sh bin        the directory with quorum and quorumctl
#
# Works in a temporary directory and on free ports, so that it can run beside anything else.
set -uo pipefail
bin=$(cd "${1:?the directory with bin/quorum is missing}" && pwd) || exit 1
# shellcheck source=tests/lib/nodes.sh
. "$(dirname "$0")/../lib/nodes.sh"

# The demo must run without Python. It reserves no ports, and takes them from a range of its own.
find_free_ports() { # count
    local port=$((32000 + RANDOM % 600))
    free_ports=()
    for (( ; ${#free_ports[@]} < $1; port++)); do
        (exec 3<>"/dev/tcp/127.0.0.1/$port") 2>/dev/null || free_ports+=("$port")
    done
}

nodes=(node-1 node-2 node-3)
make_cluster "${nodes[@]}"

show_start() { # node
    node_options "$1"
    echo "  \$ bin/quorum ${options[*]:0:4} \\"
    echo "        ${options[*]:4} &"
    start_node "$1" "$bin/quorum"
}

# Shows a command as one would type it, and runs it; one check: that it prints exactly this.
say() { # expected, command...
    local expected=$1 word line=''
    shift
    for word; do
        case $word in
        *[!a-zA-Z0-9_.:/=-]*) line+=" '$word'" ;;
        *) line+=" $word" ;;
        esac
    done
    echo "  \$$line"
    check "answers $expected" prints "$expected" "$@"
}

post() { # port, body
    say '{"ok":true}' curl -sS --max-time 10 -X POST "http://localhost:$1/put" \
        -H 'Content-Type: application/json' -d "$2"
}

# Prints the node that all these nodes call the leader. Fails while they differ.
leader_of() { # node...
    local node status first=''
    for node in "$@"; do
        status=$(curl -sS --max-time 10 "http://localhost:${http[$node]}/status" 2>/dev/null) || return 1
        status=$(sed -n 's/.*"leader": *"\(node-[123]\)".*/\1/p' <<<"$status")
        [ -n "$status" ] || return 1
        [ -z "$first" ] || [ "$status" = "$first" ] || return 1
        first=$status
    done
    # A survivor may still name the one that is gone.
    [[ " $* " == *" $first "* ]] && echo "$first"
}

get() { # node, key, expected value
    say "{\"ok\":true,\"value\":\"$3\"}" curl -sS --max-time 10 "http://localhost:${http[$1]}/get?key=$2"
}

echo '== Three nodes start, and one of them becomes the leader'
for node in "${nodes[@]}"; do show_start "$node"; done
must 'they agree on a leader' wait_until 20 leader_of "${nodes[@]}"
leader=$(leader_of "${nodes[@]}")
echo "  the leader is $leader"
"$bin/quorumctl" status "localhost:${redis[node-1]}" | sed 's/^/  /'
check 'quorumctl status finds all nodes well' "$bin/quorumctl" status "localhost:${redis[node-1]}"

echo '== A write on any node is seen on every node, at once'
for i in 1 2 3; do
    say OK redis-cli -p "${redis[node-$i]}" SET "from-node-$i" "value $i"
    for node in "${nodes[@]}"; do say "value $i" redis-cli -p "${redis[$node]}" GET "from-node-$i"; done
done

echo '== The same over HTTP'
for i in 1 2 3; do
    post "${http[node-$i]}" "{\"key\": \"web-$i\", \"value\": \"v$i\"}"
    for node in "${nodes[@]}"; do get "$node" "web-$i" "v$i"; done
done
say 'v2' redis-cli -p "${redis[node-3]}" GET web-2

echo "== The leader, $leader, dies without a word"
echo "  \$ kill -9 ${pids[$leader]}"
stop_node "$leader" KILL
survivors=("${!pids[@]}")

echo '== The others choose a new one, and nothing is lost'
for node in "${survivors[@]}"; do
    say 'value 3' redis-cli -p "${redis[$node]}" GET from-node-3
    get "$node" web-1 v1
    say OK redis-cli -p "${redis[$node]}" SET after "written by $node"
done
check 'the survivors agree on a leader' wait_until 20 leader_of "${survivors[@]}"

echo '== The dead node comes back and catches up'
show_start "$leader"
check 'it answers again' wait_until 20 "$bin/quorumctl" ping -p "${redis[$leader]}" --ready
say "written by ${survivors[1]}" redis-cli -p "${redis[$leader]}" GET after

echo '== All stop in order'
for node in "${nodes[@]}"; do
    echo "  \$ kill ${pids[$node]}"
    kill -TERM "${pids[$node]}"
done
for node in "${nodes[@]}"; do
    await_end "$node" # not inside check, because only this shell can wait for its children
    check "$node exits with 0" prints 0 echo $?
done
nodes_end
