#!/usr/bin/env bash
# run.sh -- a node with TLS, and the programs that people use with it: redis-cli, redis-benchmark,
# curl, Python's client. Certificates that are wrong, that end, and that are replaced while it runs.
#
#     tests/tls/run.sh build/release        the directory with quorum and quorumctl
set -uo pipefail
build=$(cd "${1:?the directory with quorum is missing}" && pwd) || exit 1
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/tls/certificates.sh
. tests/tls/certificates.sh

here=$PWD/tests/tls
cd "$directory" || exit 1

make_authority ca && make_authority stranger && make_certificate node ca 90 &&
    make_certificate client ca 90 && make_certificate unknown stranger 90 ||
    give_up 'openssl makes no certificates'

make_cluster a
find_free_ports 3
port=${free_ports[0]}
https=${free_ports[1]}
start() { start_node a "$build/quorum" --tls-ca-cert-file ca.crt --tls-port "$port" "$@"; }
ask() { timeout 15 redis-cli -p "$port" --tls --cacert ca.crt --cert client.crt --key client.key "$@" 2>&1; }
plain() { timeout 15 redis-cli -p "${redis[a]}" "$@" 2>&1; }
says() { grep -q -- "$1" a.log; }
serves() { [ "$(ask PING)" = PONG ]; }
shown_name() { # of the certificate that new connections get
    openssl s_client -connect "localhost:$port" -cert client.crt -key client.key </dev/null 2>/dev/null |
        sed -n 's/^subject=.*CN *= *//p'
}
field() { plain INFO server | sed -n "s/^$1:\([^\r]*\).*/\1/p"; }

echo '== files that are wrong'
fails_to_start() { # what it says, flags
    : >a.log
    start "${@:2}"
    await_end a
    [ $? -eq 1 ] || return 1
    grep -- "$1" a.log || { cat a.log && return 1; }
}
check 'no certificate' fails_to_start 'there is no certificate; set both'
check 'a missing file' fails_to_start "'none.crt' cannot be read: No such file" \
    --tls-cert-file none.crt --tls-key-file node.key
check 'the key of another' fails_to_start "'client.key' is not the key of the certificate" \
    --tls-cert-file node.crt --tls-key-file client.key

echo '== the programs that people use'
start --https "$https" --tls-cert-file node.crt --tls-key-file node.key \
    --audit-log audit.log
check 'redis-cli' wait_until 30 serves
check 'and one that shows no certificate is refused' eval \
    '! redis-cli -p $port --tls --cacert ca.crt PING | grep PONG'
check 'so is one of another authority' eval \
    '! redis-cli -p $port --tls --cacert ca.crt --cert unknown.crt --key unknown.key PING | grep PONG'
check 'with the reason in the log' says 'TLS failed: '
check 'and in the audit log' wait_until 10 grep '"event":"denied".*TLS failed: ' audit.log
check 'redis-cli without --tls is told' eval 'redis-cli -p $port PING | grep "accepts only TLS"'
check 'redis-benchmark' eval "redis-benchmark -p $port --tls --cacert ca.crt --cert client.crt \
    --key client.key -t set,get -n 20000 -c 50 -P 8 -q | tr '\r' '\n' | grep 'GET: .* requests per second'"
checks_http() {
    curl -sS --cacert ca.crt --cert client.crt --key client.key "$@"
}
check 'curl' eval 'checks_http "https://localhost:$https/health" | grep "\"ok\":true"'
check 'curl over TLS 1.2' eval 'checks_http --tls-max 1.2 "https://localhost:$https/livez"'
check 'curl without TLS is told' eval 'curl -s "http://localhost:$https/livez" | grep "https://"'
from_page() { # curl's further arguments
    checks_http -i -H 'Origin: https://app.example' "https://localhost:$https/get?key=none" "$@"
}
check 'a page of another site hears nothing' eval '! from_page | grep -i "^Access-Control"'
check 'until it is named' prints OK plain CONFIG SET http-origins 'http://localhost:3000 https://app.example'
check 'its browser may ask' eval 'from_page -X OPTIONS -H "Access-Control-Request-Method: POST" |
    grep "^Access-Control-Allow-Headers: .*Content-Type"'
check 'and pass on the answer' eval 'from_page | grep "^Access-Control-Allow-Origin: https://app.example"'
migrate() { ask MIGRATE localhost "$port" moved 1 5000; }
check 'MIGRATE without TLS is told' eval 'ask SET moved here && migrate | grep "accepts only TLS.*set tls-cluster"'
check 'MIGRATE with TLS' eval 'ask CONFIG SET tls-cluster yes && migrate | grep "^OK"'
check 'the key has moved' prints here ask -n 1 GET moved
counted 120 /usr/bin/python3 "$here/clients.py" "$port"
ctl() { # command...
    timeout 60 "$build/quorumctl" "$@" -p "$port" --tls --cacert ca.crt --cert client.crt --key client.key 2>&1
}
check 'quorumctl' ctl ping --ready
check 'with much to say' eval 'ctl backup copy && ls -l copy | grep -E " [0-9]{8,} "'
check 'and not to a node of another authority' grep 'its certificate is refused: ' \
    <("$build/quorumctl" ping -p "$port" --tls 2>&1)
check 'unless it is told so' "$build/quorumctl" ping -p "$port" --tls --insecure \
    --cert client.crt --key client.key

echo '== new certificates while it runs'
exec {kept}> >(timeout 60 redis-cli -p "$port" --tls --cacert ca.crt --cert client.crt --key client.key >kept)
echo 'ECHO before' >&"$kept"
check 'a client is connected' wait_until 10 grep before kept
check 'INFO says how many days are left' prints 89 field tls_certificate_days_left
check 'so does /metrics' eval 'curl -s "http://localhost:${http[a]}/metrics" | grep "^quorum_tls_certificate_end"'
make_certificate next ca 20
check 'a key alone does not do' eval \
    'plain CONFIG SET tls-key-file next.key | grep "Unable to update TLS .*not the key of the certificate"'
check 'nor does a file that is missing' eval 'plain CONFIG SET tls-ca-cert-file none | grep "cannot be read"'
check 'nothing has changed' prints node shown_name
check 'nor in what CONFIG GET shows' prints ca.crt eval 'plain CONFIG GET tls-ca-cert-file | tail -n 1'
make_certificate ended ca -1
check 'one that has ended is refused' eval \
    'plain CONFIG SET tls-cert-file ended.crt tls-key-file ended.key | grep "expired on"'
check 'both together do' prints OK plain CONFIG SET tls-cert-file next.crt tls-key-file next.key
check 'for new connections' prints next shown_name
check 'the log warns of its end' wait_until 10 says "certificate '/CN=next' in 'next.crt' expires on"
make_certificate third ca 90
mv third.crt next.crt
kill -HUP "${pids[a]}"
check 'a reload of half a pair changes nothing' wait_until 10 says 'nothing is changed, because .*not the key of the certificate'
check 'and the former one stays' prints next shown_name
mv third.key next.key
kill -HUP "${pids[a]}"
renewed() { [ "$(shown_name)" = third ]; }
check 'a reload takes what is new in the same files' wait_until 10 renewed
echo 'ECHO after' >&"$kept"
check 'the client is still connected' wait_until 10 grep after kept
exec {kept}>&-

echo '== ports'
check 'the port moves' prints OK plain CONFIG SET tls-port "${free_ports[2]}"
check 'nobody is at the former one' eval '! serves'
port=${free_ports[2]}
check 'clients are served at the new one' serves
check 'INFO knows it' prints "$port" field tls_port
check 'the plain one closes' prints OK plain CONFIG SET port 0
check 'so that TLS alone is left' eval '! plain PING | grep PONG && serves'
check 'until it opens again' prints OK ask CONFIG SET port "${redis[a]}"
check 'for all' prints PONG plain PING
check 'and TLS ends' eval 'plain CONFIG SET tls-port 0 https 0 && ! serves'
stop_node a
nodes_end
