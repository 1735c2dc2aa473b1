#!/usr/bin/env bash
# links.sh -- the links between nodes get TLS one node after the other, while clients write and read;
# a node of the released version, which knows none, is served until TLS is demanded.
#
#     tests/tls/links.sh build/release        the directory with quorum
set -uo pipefail
build=$(cd "${1:?the directory with quorum is missing}" && pwd) || exit 1
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/tls/certificates.sh
. tests/tls/certificates.sh
# shellcheck source=tests/tls/rollout.sh
. tests/tls/rollout.sh

# What they name is the node's id, as no host does that stands in an address here.
make_authority ca && make_authority stranger || give_up 'openssl makes no certificates'
for node in n1 n2 n3; do make_certificate $node ca 90 "DNS:$node"; done
make_certificate somebody ca 90 DNS:somebody
make_certificate unknown stranger 90 DNS:n3
files=(--tls-ca-cert-file ca.crt)
find_free_ports 3
own() { # node
    echo --tls-cert-file "$1.crt" --tls-key-file "$1.key" --tls-port "${free_ports[${1#n} - 1]}"
}
all_answer() { # quorumctl's further arguments
    [ "$(timeout 30 "$build/quorumctl" status "$@" | grep -c ' ok$')" -eq 3 ]
}

echo '== a running cluster'
# shellcheck disable=SC2046 # two words
for node in n1 n2 n3; do start_node $node "$build/quorum" "${files[@]}" $(own $node); done
for node in n1 n2 n3; do check "$node serves" wait_until 30 serves $node; done
begin_writers

check 'quorumctl reaches all of them' wait_until 20 all_answer -p "${redis[n1]}"
check 'and by their ports for TLS' wait_until 20 all_answer -p "${free_ports[0]}" \
    --tls --insecure --cert n1.crt --key n1.key

forget_logs
set_all 'goes over to TLS' tls-replication yes
check 'all links have TLS' wait_until 20 linked 6 TLSv1.3
set_all 'demands it' tls-replication required
end_writers

echo '== who is let in'
# shellcheck disable=SC2046
restart_third "$build/quorum" "${files[@]}" $(own n3) --tls-replication required
check 'a node that comes again' wait_until 30 serves n3
restart_third "$build/quorum"
check 'not one without TLS' wait_until 20 grep 'does not use TLS, which tls-replication requires' n1.log n2.log
check 'which serves nobody' serves_nobody n3
restart_third "$build/quorum" --tls-ca-cert-file stranger.crt --tls-cert-file unknown.crt \
    --tls-key-file unknown.key --tls-replication required
check 'nor one of another authority' wait_until 20 grep 'cannot be connected over TLS: ' n1.log n2.log
check 'which serves nobody either' serves_nobody n3
restart_third "$build/quorum" "${files[@]}" --tls-cert-file somebody.crt --tls-key-file somebody.key \
    --tls-replication required
check 'nor one with the certificate of somebody else' wait_until 20 grep "has a certificate for 'somebody somebody'" n1.log n2.log
for node in n1 n2; do ask $node CONFIG SET tls-peer-names 'else some*' >/dev/null; done
check 'unless its name is allowed' wait_until 30 serves n3

echo '== the released version'
require_first_release
for node in n1 n2 n3; do stop_node $node; done
rm -r n1 n2 n3
forget_logs
# shellcheck disable=SC2046
for node in n1 n2; do start_node $node "$build/quorum" "${files[@]}" $(own $node) --tls-replication yes; done
start_node n3 "$released/build/release/quorum"
check 'is served while TLS is not demanded' wait_until 30 serves n3
check 'by links without' wait_until 10 grep 'connected to node n3 .*, without TLS: ' n1.log n2.log
check 'while the others have it' wait_until 10 linked 2 TLSv1.3
for node in n1 n2; do ask $node CONFIG SET tls-replication required >/dev/null; done
check 'and no more when it is' wait_until 30 eval '! serves n3'
check 'the others go on' serves n1
nodes_end
