# nodes.sh -- nodes of two versions on this machine, each in a directory of its own. To be sourced
# by bash. What runs at the end is killed, and all files go.
# shellcheck shell=bash

# shellcheck source=tests/lib/shell.sh
. tests/lib/shell.sh

for variable in $(compgen -e | grep '^QUORUM_'); do unset "$variable"; done
export PYTHONDONTWRITEBYTECODE=1
# shellcheck disable=SC2034 # for the scripts that source this one
latest=$(sed -n 's/^ *LEVEL_LATEST = \([0-9]*\),$/\1/p' src/base/level.h)
directory=$(mktemp -d) || exit 1
# For tests that depend on which node leads, also on a busy machine.
# shellcheck disable=SC2034 # for the scripts that source this one
steady_leader=(--election-timeout-min=1500 --election-timeout-max=2500)
declare -A pids=() raft=() http=() redis=() peers=()

stop_all() {
    {
        [ ${#pids[@]} -eq 0 ] || kill -KILL "${pids[@]}"
        wait
        pids=()
        rm -rf "$directory"
    } 2>/dev/null # where the shell tells of each
}
trap stop_all EXIT
trap 'exit 130' INT TERM

# Gives nodes their ports, and makes them know each other; starts none.
make_cluster() { # node...
    local node list=''
    find_free_ports $((3 * $#))
    for node in "$@"; do
        raft[$node]=${free_ports[0]} http[$node]=${free_ports[1]} redis[$node]=${free_ports[2]}
        free_ports=("${free_ports[@]:3}")
        list+=${list:+,}$node=localhost:${raft[$node]}
    done
    [ $# -gt 1 ] || list=''
    for node in "$@"; do peers[$node]=$list; done
}

start_node() { # node, program, option...
    "$2" "--id=$1" "--port=${raft[$1]}" "--http=${http[$1]}" "--redis=${redis[$1]}" \
        "--data=$directory/$1" "--peers=${peers[$1]}" "${@:3}" >>"$directory/$1.log" 2>&1 &
    pids[$1]=$!
}

stop_node() { # node, signal
    kill "-${2:-TERM}" "${pids[$1]}"
    wait "${pids[$1]}" 2>/dev/null
    unset "pids[$1]"
}

ask() { # node, command...
    timeout 15 redis-cli -p "${redis[$1]}" "${@:2}" 2>&1
}

info_of() { # node, field
    ask "$1" INFO raft | tr -d '\r' | sed -n "s/^$2://p"
}

serves() {
    [ "$(ask "$1" SET ready yes)" = OK ]
}

# The highest level that the program of a running node supports, from version 0.2.0 on.
supported_level() { # node
    curl -sf "http://127.0.0.1:${http[$1]}/metrics" | sed -n 's/^quorum_raft_level_known //p'
}

have_level() { # level, node...
    local node
    for node in "${@:2}"; do prints "$1" info_of "$node" raft_level || return 1; done
}

leads() {
    [ "$(info_of "$1" raft_role)" = leader ]
}

# One attempt to make a node the leader.
hand_over_to() {
    leads "$1" && return
    ask "$1" QUORUM TRANSFER "$1"
    sleep 0.3
    leads "$1"
}

features() { # write | check, name, node...
    local node ports=()
    for node in "${@:3}"; do ports+=("${redis[$node]}"); done
    timeout 120 tests/upgrade/features.py "$1" "$2" "${ports[@]}"
}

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
    for node in "${@:2}"; do must "$node serves" wait_until 20 serves "$node"; done
}

same_state() { # node...
    local node first
    first=$(ask "$1" DEBUG DIGEST)
    [ ${#first} -eq 40 ] || return 1
    for node in "$@"; do
        [ "$(ask "$node" DEBUG DIGEST)" = "$first" ] || return 1
    done
}

# The state hash also covers scripts, functions, users, options and stored replies.
same_hash() { # node...
    local node first
    first=$(info_of "$1" raft_state_hash)
    [ -n "$first" ] || return 1
    for node in "$@"; do prints "$first" info_of "$node" raft_state_hash || return 1; done
}

# Whether no node has set its files aside, and fetched the others' state.
have_own_files() { # node...
    local node
    for node in "$@"; do
        [ -s "$directory/$node/raft.db" ] && ! compgen -G "$directory/$node/damaged-*" || return 1
    done
}

# Prints the end of each log if a check has failed, then the counts.
nodes_end() {
    if [ "$checks_failed" -gt 0 ]; then tail -n 30 "$directory"/*.log; fi
    stop_all # the shell tells of each that was killed
    checks_end
}
