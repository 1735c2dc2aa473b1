#!/usr/bin/env bash
# hardened.sh -- everything in the manual, on a cluster with the hardened configuration of
# docs/security.md: TLS only, client certificates, and no default user.
#
#     tests/tls/hardened.sh build/release        the directory with quorum and quorumctl
set -uo pipefail
build=$(cd "${1:?the directory with quorum is missing}" && pwd) || exit 1
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/tls/certificates.sh
. tests/tls/certificates.sh
manual=$PWD/docs/security.md
cd "$directory" || exit 1

make_authority ca && make_certificate node ca 90 && make_certificate me ca 90 ||
    give_up 'openssl makes no certificates'
awk '/^```/ { inside = /^```conf/; next } inside' "$manual" |
    sed -E "/^(id|peers|bind) /d; s,/(etc|var/log)/quorum,$PWD," >quorum.conf

find_free_ports 26
raft() { echo "${free_ports[$1 - 1]}"; }
resp() { echo "${free_ports[$1 + 4]}"; }
https() { echo "${free_ports[$1 + 9]}"; }
health() { echo "${free_ports[$1 + 14]}"; }
sentinel() { echo "${free_ports[$1 + 19]}"; }
redis_port=${free_ports[25]}
# Without ids, so that the first node waits for the others before it opens its data.
members="localhost:$(raft 1),localhost:$(raft 2),localhost:$(raft 3)"

set_command() { # node, flags
    command=("$build/quorum" quorum.conf --id "n$1" --data "data$1" --logfile "n$1.log"
        --audit-log "audit$1.log" --port "$(raft "$1")" --tls-port "$(resp "$1")"
        --https "$(https "$1")" --health-port "$(health "$1")" --sentinel-port "$(sentinel "$1")"
        --cluster-enabled yes --keep-log 1 --disk-reserve 0 --election-timeout-min 600
        --election-timeout-max 1200 "${@:2}")
}
start() { # node, flags
    set_command "$@"
    launch "n$1" "${command[@]}"
}

tls=(--tls --cacert ca.crt --cert me.crt --key me.key)
cli() { timeout 30 redis-cli "${tls[@]}" --no-auth-warning "$@" 2>&1; }
ask() { cli --user admin --pass ADMIN-PASSWORD -p "$(resp "$1")" "${@:2}"; }
ctl() { # node, command...
    QUORUM_USER=admin REDISCLI_AUTH=ADMIN-PASSWORD \
        timeout 60 "$build/quorumctl" "${@:2}" -p "$(resp "$1")" "${tls[@]}" 2>&1
}
offline() { timeout 60 "$build/quorumctl" "$@" 2>&1; }
web() { # node, path, curl's arguments
    curl -sS -m 30 --cacert ca.crt --cert me.crt --key me.key -u admin:ADMIN-PASSWORD \
        "https://localhost:$(https "$1")$2" "${@:3}"
}
post() { web "$1" "$2" -H 'Content-Type: application/json' -d "$3" "${@:4}"; }
status_of() { curl -s -m 30 -o /dev/null -w '%{http_code}' "$@"; }
is_ready() { [ "$(status_of "http://localhost:$(health "$1")/readyz")" = 200 ]; }
leads() { has '^raft_role:leader' ask "$1" INFO raft; }
all_ok() { [ "$(ctl 1 status | grep -c ' ok$')" -eq "$1" ]; }
lead() { leads "$1" || { ctl 2 transfer "n$1" && leads "$1"; }; }
# For answers that name the leader, which may change on a busy machine.
once_led() { lead 1 && "$@"; }
led() { wait_until 30 once_led "$@" || "$@"; }

echo '== start'
set_command 1 --peers "$members"
check '--check-config passes' has '^configuration ok' "${command[@]}" --check-config
start 1 --peers "$members"
check 'a node that waits for the others is alive' \
    wait_until 30 curl -sf "http://localhost:$(health 1)/livez"
check 'also by HTTPS' web 1 /livez -f
check 'and serves nothing yet' has LOADING web 1 /status
for node in 2 3; do start $node --peers "$members"; done
for node in 1 2 3; do check "node $node is ready" wait_until 60 is_ready $node; done
check 'it takes writes' wait_until 30 prints OK ask 2 SET app:greeting hello
check '--check-config passes while the node runs' has '^configuration ok' "${command[@]}" --check-config
check 'transfer' wait_until 30 lead 1

echo '== nothing else gets in'
check 'no plain port is open' has '^http_port:0$' ask 1 INFO server
check 'no client without a certificate' eval \
    '! redis-cli -p "$(resp 1)" --tls --cacert ca.crt --user admin --pass ADMIN-PASSWORD PING | grep PONG'
check 'nor by HTTPS' prints 000 status_of --cacert ca.crt "https://localhost:$(https 1)/livez"
check 'no client without a user' has '^NOAUTH' cli -p "$(resp 1)" GET app:greeting
check 'nor by HTTPS' has '^401$' status_of "${tls[@]:1}" "https://localhost:$(https 1)/get?key=a"
check 'no plain Sentinel client' has 'accepts only TLS' redis-cli -p "$(sentinel 1)" PING
app() { cli --user app --pass APP-PASSWORD -p "$(resp 3)" "$@"; }
check 'a user reads its keys' prints hello app GET app:greeting
check 'and no others' has '^NOPERM' app GET other
check 'which is audited' wait_until 30 grep '"event":"denied","user":"app"' audit3.log

echo '== health checks'
for path in livez readyz health; do
    check "/$path" prints 200 status_of "http://localhost:$(health 2)/$path"
done
for path in '' get?key=app:greeting status metrics backup changes version cluster/members console/main.js; do
    check "the health port has no /$path" prints 404 \
        status_of -u admin:ADMIN-PASSWORD "http://localhost:$(health 2)/$path"
done
check 'and takes no write' prints 404 status_of -u admin:ADMIN-PASSWORD \
    -H 'Content-Type: application/json' -d '{"key":"a","value":"1"}' "http://localhost:$(health 2)/put"
check "the image's health check" env QUORUM_REDIS=0 QUORUM_TLS_PORT="$(resp 2)" \
    QUORUM_TLS_CERT_FILE=node.crt QUORUM_TLS_KEY_FILE=node.key QUORUM_TLS_CA_CERT_FILE=ca.crt \
    QUORUM_USER=monitor REDISCLI_AUTH=MONITOR-PASSWORD "$build/quorumctl" ping --ready

echo '== HTTPS'
check '/put' has '"ok":true' post 2 /put '{"key":"web","value":"1"}'
check '/get' has '"value":"1"' web 3 '/get?key=web'
check '/cmd' has ':2' post 3 /cmd '["INCR","web"]'
check '/delete' has '"ok":true' web 2 '/delete?key=web' -X POST
for path in status version livez readyz '' console/main.js; do
    check "/$path" web 2 "/$path" -f -H 'Accept: text/html'
done
check '/metrics' has '^quorum_tls_certificate_end' web 2 /metrics -u monitor:MONITOR-PASSWORD
check '/cluster/members' has "\"httpAddr\":\"\",\"httpsAddr\":\"localhost:$(https 3)\"" web 2 /cluster/members
check 'a redirect leads to HTTPS' led has "^307 https://localhost:$(https 1)/get" \
    web 2 '/get?key=web&redirect=true' -o /dev/null -w '%{http_code} %{redirect_url}'
launch changes curl -sN "${tls[@]:1}" -u admin:ADMIN-PASSWORD "https://localhost:$(https 3)/changes"
check '/changes' wait_until 30 eval 'ask 1 SET changed 1 && grep changed changes.log'
check '/backup' eval 'web 2 /backup -f -o web.db && offline verify web.db'

echo '== discovery'
find_master() { cli -p "$(sentinel 2)" SENTINEL GET-MASTER-ADDR-BY-NAME mymaster | xargs; }
check 'Sentinel' led prints "localhost $(resp 1)" find_master
check 'CLUSTER SLOTS' has "^$(resp 1)$" ask 2 CLUSTER SLOTS
check 'CLUSTER SHARDS' has "tls-port $(resp 3) " eval 'ask 2 CLUSTER SHARDS | xargs'
check 'CLUSTER NODES' led has "localhost:$(resp 1)@$(raft 1) master" ask 2 CLUSTER NODES
ask 2 CONFIG SET cluster-redirect yes >/dev/null
check 'MOVED' led has "MOVED .* localhost:$(resp 1)$" ask 2 SET a 1
check 'which a client follows' has '^OK$' ask 2 -c SET a 1
ask 2 CONFIG SET cluster-redirect no >/dev/null

echo '== quorumctl'
check 'ping' ctl 3 ping --ready
check 'status reaches all nodes' wait_until 30 all_ok 3
check 'members' has "^n3 .*localhost:$(resp 3)" ctl 2 members
for command in status members; do
    check "$command shows the HTTPS address" has "^n3 .* https://localhost:$(https 3) " ctl 2 "$command"
done
check 'top' has '"n3"' ctl 2 top -n 1 --json
check 'doctor reaches all ports' has '^ok .*can reach every address' ctl 2 doctor
check 'and reads all options' has '^ok .*ports require authentication' ctl 2 doctor
check 'skip is answered by the cluster' has ': NOTQUARANTINED ' ctl 2 skip 1
check 'a wrong user gets a hint' has 'WRONGPASS.*QUORUM_USER' ctl 2 ping --user nobody

echo '== export and import'
launch redis redis-server --port 0 --tls-port "$redis_port" --bind 127.0.0.1 --tls-cert-file node.crt \
    --tls-key-file node.key --tls-ca-cert-file ca.crt --tls-replication yes --save '' \
    --repl-diskless-sync-delay 0 --dbfilename redis.rdb --requirepass old --masteruser admin \
    --masterauth ADMIN-PASSWORD --replicaof localhost "$(resp 2)"
redis() { cli -p "$redis_port" -a old "$@"; }
check 'a Redis replica follows' wait_until 60 prints hello redis GET app:greeting
check 'and leaves' prints OK redis REPLICAOF NO ONE
check 'redis-cli --rdb' ask 3 --rdb dump.rdb
check 'MIGRATE' prints OK ask 3 MIGRATE localhost "$redis_port" a 0 20000 REPLACE AUTH old
ask 1 FLUSHALL >/dev/null
check 'import from a file' ctl 3 import dump.rdb
check 'brings the data' prints hello ask 1 GET app:greeting
ask 1 FLUSHALL >/dev/null
redis SET only-there yes >/dev/null
check 'import from a server' ctl 3 import "rediss://:old@localhost:$redis_port" --cut-over
check 'brings the data' prints yes ask 1 GET only-there

echo '== a new CA, in three steps'
shown() { openssl s_client -connect "localhost:$1" "${tls[@]:3}" </dev/null 2>/dev/null | openssl x509; }
trusts() { has "CN ?= ?$2\$" eval "openssl s_client -connect localhost:$(resp "$1") </dev/null |
    sed -n '/^Acceptable client/,/^Requested/p'"; }
reload() { # what it shows, condition on a node...
    kill -HUP "${pids[n1]}" "${pids[n2]}" "${pids[n3]}"
    for node in 1 2 3; do check "node $node $1" wait_until 30 "$2" $node "${@:3}"; done
}
shows_new() { [ "$(shown "$(https "$1")")" = "$(cat node.crt)" ]; }
distrusts() { trusts "$1" next && ! trusts "$1" ca; }
make_authority next && cat next.crt >>ca.crt
reload 'trusts both' trusts next
make_certificate node next 90 && make_certificate me next 90
reload 'has its new certificate' shows_new
cp next.crt ca.crt
reload 'trusts only the new one' distrusts

echo '== members'
check 'add' ctl 2 add n4 "localhost:$(raft 4)" --learner
start 4 --join "localhost:$(raft 2)"
check 'the new node gets data and users' wait_until 60 prints yes ask 4 GET only-there
check 'promote' wait_until 30 ctl 3 promote n4
check 'status reaches it' wait_until 30 all_ok 4
check 'remove' wait_until 30 ctl 2 remove n4
stop_node n4
check '/cluster/add' has '"ok":true' post 2 /cluster/add \
    "{\"nodeId\":\"n9\",\"raftAddr\":\"localhost:$(raft 4)\"}"
check '/cluster/remove' has '"ok":true' post 3 /cluster/remove '{"nodeId":"n9"}'
check 'SENTINEL FAILOVER' wait_until 30 prints OK \
    cli -p "$(sentinel 1)" --user admin --pass ADMIN-PASSWORD SENTINEL FAILOVER mymaster

echo '== backup, restore and recovery'
check 'backup' wait_until 30 ctl 2 backup full.db
check 'a series of backups' ctl 3 backup --to series --keep 2
check 'verify' offline verify full.db
ask 3 SET later kept >/dev/null
index=$(ask 3 INFO raft | tr -d '\r' | sed -n 's/^raft_applied_index://p')
ask 3 SET later accident >/dev/null
for node in 3 2 1; do stop_node n$node; done
check 'log' has 'accident' offline log data3 --key later
check 'restore --until' offline restore series data5 --id n5 --raft "localhost:$(raft 5)" \
    --until "$index" --log data3
check 'recover' offline recover data3 --yes
for node in 3 5; do start $node --peers ''; done
check 'the restored node serves' wait_until 60 prints kept ask 5 GET later
check 'with the same users' has '^NOAUTH' cli -p "$(resp 5)" GET later
check 'and announces its TLS port' wait_until 30 has "^$(resp 5)$" ask 5 CLUSTER SLOTS
check 'and no HTTP port' wait_until 30 has '^ok .*can reach every address' ctl 5 doctor
check 'the recovered node serves' wait_until 60 prints accident ask 3 GET later
nodes_end
