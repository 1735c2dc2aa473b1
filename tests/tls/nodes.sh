# nodes.sh -- three nodes whose links are switched over while clients write. To be sourced, behind
# shell.sh, with build set; goes to a temporary directory and clears up behind itself.
# shellcheck shell=bash disable=SC2034,SC2154 # what those use who source it, and what shell.sh sets
released=$(tests/lib/released.sh)
case $? in
0 | 3) ;; # 3: the history lacks it, and what needs it is skipped
*) give_up 'the released version cannot be built' ;;
esac
here=$PWD/tests/tls
# shellcheck source=tests/tls/scratch.sh
. tests/tls/scratch.sh

find_free_ports 15
peers="n1=localhost:${free_ports[0]},n2=localhost:${free_ports[1]},n3=localhost:${free_ports[2]}"
start_alone() { # node, program, flags
    "$2" --id "n$1" --data "data$1" --logfile "log$1" --port "${free_ports[$1 - 1]}" \
        --http "${free_ports[$1 + 3]}" --redis "${free_ports[$1 + 7]}" "${@:3}" &
    pids[$1]=$!
}
start() { # node, program, flags
    start_alone "$1" "$2" --peers "$peers" "${@:3}"
}
stop_node() { # node
    kill "${pids[$1]}"
    wait "${pids[$1]}"
}
restart_third() { # program, flags
    stop_node 3
    : >log3
    start 3 "$@"
}
ask() { # node, command...
    timeout 15 redis-cli -p "${free_ports[$1 + 7]}" "${@:2}" 2>&1
}
serves() { [ "$(ask "$1" INCR served)" -gt 0 ]; } 2>/dev/null
forget_logs() { for node in 1 2 3; do : >"log$node"; done; }
linked() { # how many links have been made with it since, with what
    [ "$(cat log1 log2 log3 | grep -c "connected to node .*, with $2")" -ge "$1" ]
}

begin_writers() {
    /usr/bin/python3 "$here/writers.py" "${free_ports[@]:8:3}" >writers &
    writers=$!
    check 'clients write on all nodes' wait_until 20 grep 'begun' writers
}
end_writers() {
    kill "$writers"
    wait "$writers"
    check 'no client has met an error or lost a write' grep '^0 errors, 0 lost, [1-9]' writers
}
# Of each node in turn, as an operator would.
set_all() { # what it shows, option, value
    for node in 1 2 3; do
        check "node $node $1" prints OK ask "$node" CONFIG SET "$2" "$3"
        sleep 0.5
    done
}
end_nodes() {
    if [ "$checks_failed" -gt 0 ]; then tail -n 25 log?; cat writers; fi
    checks_end
}
