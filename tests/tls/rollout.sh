# rollout.sh -- three nodes whose links are switched over while clients write. To be sourced after
# nodes.sh. Goes to the temporary directory.
# shellcheck shell=bash disable=SC2034,SC2154 # variables that it shares with other scripts
root=$PWD
here=$PWD/tests/tls
cd "$directory" || exit 1

# Sets released to the sources of 0.1.0, or ends the test. OLDER_RELEASES=no leaves that part out.
require_first_release() {
    [ "${OLDER_RELEASES:-}" != no ] || { nodes_end; exit; }
    released=$("$root/tests/lib/released.sh")
    case $? in
    0) ;;
    3) skip 'this clone has no history; run git fetch --unshallow' ;;
    *) give_up 'the released version cannot be built' ;;
    esac
}

make_cluster n1 n2 n3
restart_third() { # program, flags
    stop_node n3
    : >n3.log
    start_node n3 "$@"
}
serves_nobody() { prints OK ask "$1" CONFIG SET request-timeout 1000 && ! serves "$1"; }
forget_logs() { for node in n1 n2 n3; do : >"$node.log"; done; }
linked() { # how many links have been made with it since, with what
    [ "$(cat n[123].log | grep -c "connected to node .*, with $2")" -ge "$1" ]
}

begin_writers() {
    launch writers /usr/bin/python3 "$here/writers.py" "${redis[@]}"
    check 'clients write on all nodes' wait_until 20 grep 'begun' writers.log
}
end_writers() {
    stop_node writers
    check 'no client has met an error or lost a write' grep '^0 errors, 0 lost, [1-9]' writers.log
}
# Of each node in turn, as an operator would.
set_all() { # what it shows, option, value
    for node in n1 n2 n3; do
        check "$node $1" prints OK ask "$node" CONFIG SET "$2" "$3"
        sleep 0.5
    done
}
