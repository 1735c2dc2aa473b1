#!/usr/bin/env bash
# secret.sh -- the nodes of a running cluster are given a secret, demand it and exchange it, while
# clients write and read; who does not know it is refused, also with a record of one who does; a node of
# the released version, which knows none, is served until it is demanded.
#
#     tests/tls/secret.sh build/release        the directory with quorum
set -uo pipefail
build=$(cd "${1:?the directory with quorum is missing}" && pwd) || exit 1
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/tls/rollout.sh
. tests/tls/rollout.sh
old=the-secret-that-was-first
new=the-secret-that-comes-next

echo '== a running cluster'
start_nodes "$build/quorum" n1 n2 n3
begin_writers
forget_logs
set_all 'gets a secret' cluster-secret "$old"
check 'all links are made with it' wait_until 20 linked 6 'the cluster-secret'
guarded() { ask "$1" INFO raft | tr -d '\r' | grep -E '^raft_links(_without_secret)?:' | xargs; }
for node in n1 n2 n3; do
    check "$node says so" wait_until 20 prints 'raft_links:4 raft_links_without_secret:0' guarded $node
done
set_all 'demands it' cluster-auth required
set_all 'gets the next secret, too' cluster-secret "$old $new"
forget_logs
set_all 'forgets the old one' cluster-secret "$new"
check 'no link goes by that any more' wait_until 20 linked 6 'the cluster-secret'
end_writers

echo '== who is let in'
guard=(--cluster-auth required --cluster-secret)
restart_third "$build/quorum" "${guard[@]}" "$new"
check 'a node that comes again' wait_until 30 serves n3
restart_third "$build/quorum"
check 'not one without the secret' wait_until 20 grep '(node n3) has no cluster-secret' n1.log n2.log
check 'whose own log says what it lacks' wait_until 20 grep 'requires a cluster-secret, but this node has none' n3.log
check 'which serves nobody' serves_nobody n3
restart_third "$build/quorum" --cluster-secret "$old"
check 'nor one with another' wait_until 20 grep '(node n3) has a different cluster-secret' n1.log n2.log
check 'whose own log says so, too' wait_until 20 grep '(node n[12]) has a different cluster-secret' n3.log
check 'which serves nobody either' serves_nobody n3
make_cluster n4
unset 'peers[n4]'
start_node n4 "$build/quorum" --join "localhost:${raft[n1]}"
check 'nor one that asks to join' wait_until 20 grep 'requires a cluster-secret, but this node has none' n4.log
stop_node n4
QUORUM_CLUSTER_SECRET=$new start_node n4 "$build/quorum" --join "localhost:${raft[n1]}"
check 'which joins when it knows the secret' wait_until 30 serves n4
# While it runs: it may be becoming a voter, and with the third refused no majority would be left.
check 'and is removed again' wait_until 20 eval '[ "$(ask n1 QUORUM REMOVE n4)" -gt 0 ]'
stop_node n4

echo '== a record of a call'
stop_node n3
launch record /usr/bin/python3 "$here/record.py" "${raft[n3]}" "${raft[n4]}"
: >n3.log
start_node n3 "$build/quorum" "${guard[@]}" "$new" --port "${raft[n4]}" \
    --announce-raft "localhost:${raft[n3]}"
check 'its maker is let in' wait_until 30 grep '^the call was accepted$' record.log
check 'who plays it again is not' wait_until 30 grep '^the record was refused$' record.log
check 'no log tells a secret' eval '! grep -E "$old|$new" n?.log'

echo '== the released version'
require_first_release
for node in n1 n2 n3; do stop_node $node; done
stop_node record
rm -r n1 n2 n3
forget_logs
for node in n1 n2; do start_node $node "$build/quorum" --cluster-secret "$new"; done
start_node n3 "$released/build/release/quorum"
check 'is served while the secret is not demanded' wait_until 30 serves n3
check 'by links without' wait_until 10 grep 'connected to node n3 .*, without the cluster-secret: the peer has none' n1.log n2.log
check 'while the others prove it' wait_until 10 linked 2 'the cluster-secret'
for node in n1 n2; do ask $node CONFIG SET cluster-auth required >/dev/null; done
check 'and no more when it is' wait_until 30 eval '! serves n3'
check 'the others go on' serves n1
nodes_end
