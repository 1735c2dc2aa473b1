# nodes.sh -- the one way to start nodes from a shell test. To be sourced by bash; includes shell.sh.
#
# A node or other process NAME logs to $directory/NAME.log, and a node keeps its data in
# $directory/NAME. On exit, all processes are killed and the directory is removed.
# shellcheck shell=bash

# shellcheck source=tests/lib/shell.sh
. "$(dirname "${BASH_SOURCE[0]}")/shell.sh"

# Nodes get only the options that the test gives them.
for variable in $(compgen -e | grep -E '^(QUORUM_|REDISCLI_AUTH$)'); do unset "$variable"; done
export PYTHONDONTWRITEBYTECODE=1
directory=$(mktemp -d) || exit 1
declare -A pids=() raft=() http=() redis=() peers=()

stop_all() {
    {
        [ ${#pids[@]} -eq 0 ] || kill -KILL "${pids[@]}"
        wait
        pids=()
        rm -rf "$directory"
    } 2>/dev/null # the shell reports each killed process
}
trap stop_all EXIT
trap 'exit 130' INT TERM

# Gives the nodes of one Raft group their ports and their list of peers. Starts none.
make_cluster() { # node...
    local node list='' free_ports
    find_free_ports $((3 * $#))
    for node in "$@"; do
        raft[$node]=${free_ports[0]} http[$node]=${free_ports[1]} redis[$node]=${free_ports[2]}
        free_ports=("${free_ports[@]:3}")
        list+=${list:+,}$node=localhost:${raft[$node]}
    done
    [ $# -gt 1 ] || list=''
    for node in "$@"; do peers[$node]=$list; done
}

# Starts any program, such as a redis-server or a node with a configuration file.
launch() { # name, command...
    "${@:2}" >>"$directory/$1.log" 2>&1 &
    pids[$1]=$!
}

# Sets the array options. A node that is to join a cluster has no element in peers.
node_options() { # node
    options=("--id=$1" "--port=${raft[$1]}" "--http=${http[$1]}" "--redis=${redis[$1]}"
        "--data=$directory/$1" ${peers[$1]+"--peers=${peers[$1]}"})
    if [ "${COLD:-}" = 1 ]; then options+=(--debug-value-memory=1); fi # as in cluster.py
}

start_node() { # node, program, option...
    local options
    node_options "$1"
    launch "$1" "$2" "${options[@]}" "${@:3}"
}

# Waits until a process has ended, and returns its exit status.
await_end() { # name
    local pid=${pids[$1]}
    unset "pids[$1]"
    wait "$pid" 2>/dev/null
}

stop_node() { # name, signal
    kill "-${2:-TERM}" "${pids[$1]}"
    await_end "$1"
}

ask() { # node, command...
    timeout 15 redis-cli -p "${redis[$1]}" "${@:2}" 2>&1
}

info_of() { # node, field
    ask "$1" INFO | tr -d '\r' | sed -n "s/^$2://p"
}

serves() { [ "$(ask "$1" SET ready yes)" = OK ]; }
leads() { [ "$(info_of "$1" raft_role)" = leader ]; }

# A check without which the rest makes no sense.
must() { # what it shows, command...
    local before=$checks_failed
    check "$@"
    [ "$checks_failed" -eq "$before" ] || { nodes_end; exit 1; }
}

# Starts nodes of one program and checks that they serve.
start_nodes() { # program, node...
    local node
    for node in "${@:2}"; do start_node "$node" "$1"; done
    for node in "${@:2}"; do must "$node serves" wait_until 30 serves "$node"; done
}

# Starts a shard of one node for each name, and spreads the slots. All ports serve plain clients.
start_shards() { # directory with quorum and quorumctl, node...
    local node
    for node in "${@:2}"; do make_cluster "$node"; done
    start_nodes "$1/quorum" "$2"
    for node in "${@:3}"; do start_node "$node" "$1/quorum" "--shard-of=localhost:${raft[$2]}"; done
    must 'the slots are spread' timeout 60 "$1/quorumctl" rebalance -p "${redis[$2]}" \
        --wait-for-shards $(($# - 1))
}

# Prints the end of each log if a check has failed, and then the counts.
nodes_end() {
    if [ "$checks_failed" -gt 0 ]; then tail -n 30 "$directory"/*.log; fi
    stop_all
    checks_end
}
