#!/usr/bin/env bash
# beside.sh -- nodes with TLS ports beside their plain ones: each client is sent to the ports of its
# own kind. Also optional client certificates, host names, and renewals that would break the links.
#
#     tests/tls/beside.sh build/release        the directory with quorum and quorumctl
set -uo pipefail
build=$(cd "${1:?the directory with quorum is missing}" && pwd) || exit 1
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/tls/certificates.sh
. tests/tls/certificates.sh
cd "$directory" || exit 1

make_authority ca && make_authority stranger && make_certificate node ca 90 DNS:localhost &&
    make_certificate unknown stranger 90 || give_up 'openssl makes no certificates'
make_cluster n1 n2
find_free_ports 6
secure=('' "${free_ports[@]:0:2}") https=('' "${free_ports[@]:2:2}") sentinel=('' "${free_ports[@]:4:2}")
start() { # 1 or 2, flags
    start_node "n$1" "$build/quorum" --disk-reserve 0 --cluster-enabled yes --tls-port "${secure[$1]}" \
        --tls-cert-file node.crt --tls-key-file node.key --tls-ca-cert-file ca.crt \
        --tls-replication required --election-timeout-min 600 --election-timeout-max 1200 "${@:2}"
}
for n in 1 2; do
    start $n --https "${https[n]}" --sentinel-port "${sentinel[n]}" --tls-auth-clients optional
done
cli() { timeout 15 redis-cli -p "$@" 2>&1 | tr -d '\r' | xargs -d '\n'; }
tls() { cli "$1" --tls --cacert ca.crt "${@:2}"; }
# Makes node 1 the leader first, for the answers depend on that.
led() { cli "${redis[n2]}" QUORUM TRANSFER n1 && has "$@"; }
expect() { check "$1" wait_until 30 led "${@:2}"; } # what it shows, pattern, command...

echo '== addresses'
question=(SENTINEL GET-MASTER-ADDR-BY-NAME mymaster)
expect 'Sentinel without TLS' "^localhost ${redis[n1]}$" cli "${sentinel[2]}" "${question[@]}"
expect 'Sentinel with TLS' "^localhost ${secure[1]}$" tls "${sentinel[2]}" "${question[@]}"
expect 'ROLE without TLS' "^slave localhost ${redis[n1]} " cli "${redis[n2]}" ROLE
expect 'ROLE of a follower' "^slave localhost ${secure[1]} " tls "${secure[2]}" ROLE
expect 'ROLE of the leader' " localhost ${secure[2]} " tls "${secure[1]}" ROLE
expect 'INFO of a follower' "master_port:${secure[1]} " tls "${secure[2]}" INFO replication
expect 'INFO of the leader' "port=${secure[2]}," tls "${secure[1]}" INFO replication
expect 'CLUSTER SLOTS' "16383 localhost ${secure[1]} " tls "${secure[2]}" CLUSTER SLOTS
redirect() { curl -s -m 15 --cacert ca.crt -o /dev/null -w '%{http_code} %{redirect_url}' "$1/get?key=a&redirect=true"; }
cli "${redis[n2]}" SET a 1 >/dev/null
expect 'HTTP leads to HTTP' "^307 http://localhost:${http[n1]}/" redirect "http://localhost:${http[n2]}"
expect 'HTTPS leads to HTTPS' "^307 https://localhost:${https[1]}/" redirect "https://localhost:${https[2]}"
cli "${redis[n1]}" CONFIG SET https 0 cluster-announce-tls-port 7 >/dev/null
expect 'and nowhere if the leader has none' '^200 $' redirect "https://localhost:${https[2]}"
expect 'an announced TLS port' '^localhost 7$' tls "${sentinel[2]}" "${question[@]}"
expect 'is only for TLS clients' "^localhost ${redis[n1]}$" cli "${sentinel[2]}" "${question[@]}"

launch plain redis-cli -p "${sentinel[2]}" SUBSCRIBE +switch-master
launch tls redis-cli -p "${sentinel[2]}" --tls --cacert ca.crt SUBSCRIBE +switch-master
check 'both kinds subscribe' wait_until 30 eval 'grep subscribe plain.log && grep subscribe tls.log'
switch() { led master cli "${redis[n1]}" ROLE && cli "${redis[n2]}" QUORUM TRANSFER n2 && grep "$@"; }
check 'events with TLS' wait_until 30 switch "^mymaster localhost 7 localhost ${secure[2]}$" tls.log
check 'events without' wait_until 30 grep "^mymaster localhost ${redis[n1]} localhost ${redis[n2]}$" plain.log
check 'each gets only its own' eval '! grep -w "${redis[n2]}" tls.log && ! grep -w "${secure[2]}" plain.log'

echo '== tls-auth-clients optional'
check 'no certificate' prints PONG tls "${secure[2]}" PING
check 'a good certificate' prints PONG tls "${secure[2]}" --cert node.crt --key node.key PING
check 'not one of another CA' eval '! tls "${secure[2]}" --cert unknown.crt --key unknown.key PING | grep PONG'

echo '== CA files'
trust() { cli "${redis[n2]}" CONFIG SET tls-ca-cert-file "$@"; }
stranger_pings() { tls "${secure[2]}" --cert unknown.crt --key unknown.key PING; }
{ cat ca.crt && openssl x509 -in stranger.crt -addtrust clientAuth -trustout; } >trusted.crt
check 'a TRUSTED CERTIFICATE counts' eval 'trust trusted.crt && prints PONG stranger_pings'
head -c -200 trusted.crt >cut.crt
check 'a truncated file is refused' has 'damaged or truncated' trust cut.crt
check 'and the former one stays' prints PONG stranger_pings
openssl x509 -in stranger.crt -outform DER | LC_ALL=C sed 's/stranger/strangle/g' |
    openssl x509 -inform DER | cat ca.crt - >changed.crt
check 'so is a changed certificate' has 'certificate 2 has a wrong signature' trust changed.crt
mkdir more && cp stranger.crt more && openssl rehash more
check 'a directory counts beside a file' eval 'trust ca.crt tls-ca-cert-dir more && prints PONG stranger_pings'
check 'and clients may send a certificate of any CA' has 'No client certificate CA names' \
    eval 'openssl s_client -tls1_2 -connect "localhost:${secure[2]}" </dev/null'
trust ca.crt tls-ca-cert-dir '' >/dev/null

echo '== host names'
ctl() { SSL_CERT_FILE=ca.crt timeout 60 "$build/quorumctl" "$@" -p "${secure[2]}" --tls; }
check 'the system trusts it, and the name is right' prints PONG ctl ping
check 'another name is refused' eval '! ctl ping -h 127.0.0.1'
check 'with the reason' has 'not valid for this host name' ctl ping -h 127.0.0.1
check 'unless --sni has the right one' prints PONG ctl ping -h 127.0.0.1 --sni localhost
check 'or nothing is checked' prints PONG ctl ping -h 127.0.0.1 --insecure
check 'with --cacert it works' eval '[ "$(ctl ping -h 127.0.0.1 --cacert ca.crt 2>warning)" = PONG ]'
check 'and warns' grep "warning: .* not valid for '127.0.0.1'" warning
check 'but not of the right name' prints PONG ctl ping --cacert ca.crt
check 'the source of an import is checked too' has "127.0.0.1:${secure[1]}.*not valid for this host name" \
    ctl import "rediss://127.0.0.1:${secure[1]}" --force --cut-over

echo '== renewals'
renew() { cli "${redis[n2]}" CONFIG SET tls-cert-file "$1.crt" tls-key-file "$1.key" "${@:2}"; }
make_certificate server ca 90 $'DNS:localhost\nextendedKeyUsage=serverAuth'
make_certificate client ca 90 $'DNS:localhost\nextendedKeyUsage=clientAuth'
make_certificate other ca 90 DNS:other
check 'good certificates cause no warning' eval '! grep "other nodes will" n2.log'
check 'one without clientAuth is refused' has "'server.crt' does not allow clientAuth" renew server
check 'so is one without serverAuth' has "'client.crt' does not allow serverAuth" renew client
check 'the two together do' prints OK renew server tls-client-cert-file client.crt tls-client-key-file client.key
check 'another CA is reported' eval 'renew unknown && grep "unknown.crt. fails verification" n2.log'
check 'so is another name' eval 'renew other && grep "other.crt. names neither n2 nor localhost" n2.log'

echo '== a stricter node'
renew node >/dev/null
stop_node n1
start 1 --redis 0 --http 0
refusal='NOAUTH.*only clients with a certificate'
check 'closes the plain port of the other' wait_until 30 has "$refusal" cli "${redis[n2]}" GET a
check 'and its TLS port' has "$refusal" tls "${secure[2]}" GET a
check 'and HTTP' has "$refusal" curl -s -m 15 "http://localhost:${http[n2]}/get?key=a"
check 'but not for a certificate' wait_until 30 prints 1 tls "${secure[2]}" --cert node.crt --key node.key GET a
check 'also over HTTPS' has '"value":"1"' \
    curl -s -m 15 --cacert ca.crt --cert node.crt --key node.key "https://localhost:${https[2]}/get?key=a"
check 'doctor names the option' has 'tls-auth-clients is enforced here, and not enforced on n2' \
    ctl doctor --cert node.crt --key node.key
nodes_end
