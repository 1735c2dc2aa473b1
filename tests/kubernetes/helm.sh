#!/usr/bin/env bash
# helm.sh -- checks the Helm chart, and runs its pods and Jobs as containers, with TLS and a
# password, and with an S3 server for the archive. The script does by hand what Helm and Kubernetes
# would do with the rendered objects.
#
#     tests/kubernetes/helm.sh build/release        the directory with quorum
#
# HELM names the program. Without it and without helm on the PATH, Go builds it into build/helm.
# Without Go the test counts as skipped. IMAGE names an existing image; without it one is built.
set -uo pipefail
build=$(cd "${1:?the directory with quorum is missing}" && pwd) || exit 1
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/kubernetes/containers.sh
. tests/kubernetes/containers.sh
# shellcheck source=tests/lib/archived.sh
. tests/lib/archived.sh

helm_version=v4.3.3
helm=${HELM:-$(command -v helm || echo "$PWD/build/helm/$helm_version/helm")}
command -v go >/dev/null || skip 'Go is not installed, which builds Helm and the S3 server'
if [ -z "${HELM:-}" ] && [ ! -x "$helm" ]; then
    echo "== building Helm $helm_version, which takes minutes"
    GOBIN=${helm%/*} CGO_ENABLED=0 go install -gcflags='all=-N -l -dwarf=false' -ldflags='-s -w' \
        "helm.sh/helm/v4/cmd/helm@$helm_version" || give_up 'Helm does not build'
fi

counted 600 tests/kubernetes/chart.py "$helm" "$build"
prepare_image
start_network

# ---- The Secrets, as docs/kubernetes.md describes them ----

domain=quorum-nodes.default.svc.cluster.local
password=example-password
secrets=$directory/secrets
tls=$secrets/quorum-tls
mkdir -p "$secrets/quorum" "$tls"
printf %s "$password" >"$secrets/quorum/password"
printf %s example-cluster-secret >"$secrets/quorum/cluster-secret"
certify() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 "$@"; }
check 'a CA is made' certify -subj /CN=ca -keyout "$directory/ca.key" -out "$tls/ca.crt"
check 'and a certificate without ids or addresses' certify -subj /CN=quorum -CA "$tls/ca.crt" \
    -CAkey "$directory/ca.key" -keyout "$tls/tls.key" -out "$tls/tls.crt" \
    -addext basicConstraints=CA:false -addext extendedKeyUsage=serverAuth,clientAuth \
    -addext "subjectAltName=DNS:*.$domain,DNS:quorum.default.svc.cluster.local,DNS:localhost"
mkdir "$secrets/key" "$secrets/wrong-key"
for name in key wrong-key; do openssl rand -hex 32 >"$secrets/$name/key"; done
coproc tests/lib/s3_service.py "$build" "$net.1" "$secrets/aws"
read -r url <&"${COPROC[0]}" || give_up 'the S3 server does not start'
chmod -R a+rX "$secrets"

# ---- Pods and Jobs ----

render() { # values, as for --set
    "$helm" template quorum conf/helm --namespace default --kube-version 1.25.0 \
        --set "tls.enabled=true,tls.authClients=true,$1" >"$directory/rendered"
}

run_pod() { # name, options of docker run...
    local arguments
    mapfile -d '' arguments < <(tests/kubernetes/chart_pod.py "$secrets" "$image" "$tag" "$1" <"$directory/rendered")
    [ ${#arguments[@]} -gt 0 ] && timeout 300 docker run --name "$tag-$1" --network "${network:-$tag}" \
        -v "$directory/resolv.conf:/etc/resolv.conf:ro" "${@:2}" "${arguments[@]}"
}

start_node() { # pod
    local address=$net.$((next_address++))
    run_pod "$1" -d --ip "$address" >/dev/null || give_up "$1 does not start"
    publish_name "$1.$domain" "$address"
    [ "$1" != quorum-0-1 ] || publish_name quorum.default.svc.cluster.local "$address"
}

start_shard() { # number
    local pod
    for pod in "quorum-$1-"{0,1,2}; do start_node "$pod"; done
}

delete_nodes() { # pod...; their volumes are deleted too
    docker rm -f "${@/#/$tag-}" && docker volume rm "${@/#/$tag-data-}"
}

delete_shard() { delete_nodes "quorum-$1-"{0,1,2}; }

# Only the claim 'store' and the bucket survive.
destroy_release() {
    docker ps -aq --filter "name=$tag-" | xargs -r docker rm -f -v
    docker volume ls -q --filter "name=$tag-data-" | xargs -r docker volume rm
}

start_archiver() { run_pod quorum-archiver -d --ip "$net.253" --restart always; }
run_job() { run_pod "$1" --rm --ip "$net.252"; }
s3_values() { echo "$1.url=$url,$1.credentialsSecret=aws,$1.encryptionSecret=${2:-key}"; }

# As fsGroup would leave a new volume.
docker run --rm --network none -v "$tag-store:/store" "$image" chown quorum /store

# Kubernetes starts a failed Job again.
run_rebalance() { wait_until 180 run_pod quorum-rebalance --rm --ip "$net.250"; }

run_hook() { render "$1" && run_pod quorum-scale-down-check --rm --ip "$net.251"; }

hook_refuses() { # values, pattern
    local output
    output=$(run_hook "$1" 2>&1) && echo 'the hook succeeded' && return 1
    has "$2" echo "$output"
}

control() { docker exec "$tag-quorum-0-0" quorumctl "$@"; }

# ---- Clients, which use the pods' resolver ----

as_client() {
    # shellcheck disable=SC2016 # for the inner shell
    timeout 60 unshare --mount sh -c 'mount --bind "$0" /etc/resolv.conf && exec "$@"' \
        "$directory/resolv.conf" "$@"
}
certificate=(--cacert "$tls/ca.crt" --cert "$tls/tls.crt" --key "$tls/tls.key")
rcli() { REDISCLI_AUTH=$password as_client redis-cli --tls "${certificate[@]}" "$@"; }
is_ready() { as_client curl -fsS --noproxy '*' "http://$1.$domain:8001/readyz"; }
fails() { ! "$@"; }

all_ready() { # shard...
    local shard pod
    for shard in "$@"; do
        for pod in "quorum-$shard-"{0,1,2}; do check "$pod gets ready" wait_until 90 is_ready "$pod"; done
    done
}

number_of() { rcli -h "$1.$domain" QUORUM SHARDS | sed -n 2p; }

slot_counts() { # through pod
    rcli -h "$1.$domain" QUORUM SHARDS | sed '/^moves$/,$d' | sed -n '/^slots-count$/{n;p}' | sort | xargs
}

for_keys() { # pod, the command with & for the number of the key
    seq 100 | sed "s/.*/$2/" | rcli -c -h "$1.$domain" | grep -v '^-> Redirected'
}
has_all_keys() { prints "$(seq 100)" for_keys "$1" 'GET key-&'; }
has_voters() { prints 3 sh -c "docker exec $tag-$1 quorumctl members 2>/dev/null | grep -c ' voter '"; }

echo '== an installation in which shard 1 starts last'
render "shards=3,$(s3_values archive),backup.claimName=store" || give_up 'the chart does not render'
check 'the archiver starts before the nodes' start_archiver
start_shard 2
start_shard 0
all_ready 0
start_shard 1
check 'the rebalance Job succeeds' run_rebalance
all_ready 1 2
for shard in 0 1 2; do
    check "the StatefulSet quorum-$shard is shard $shard" prints $shard number_of "quorum-$shard-1"
done
check 'the slots are spread evenly' wait_until 60 prints '5461 5461 5462' slot_counts quorum-2-2
check 'redis-cli finds all slots covered' wait_until 60 has 'All 16384 slots covered' \
    rcli --cluster check "quorum-1-0.$domain:6379"
check 'a cluster client writes' prints "$(yes OK | head -n 100)" for_keys quorum-1-1 'SET key-& &'
check 'and reads through another shard' has_all_keys quorum-2-0
check 'a plain client sees all shards' prints 100 rcli -h "quorum-1-2.$domain" -p 6380 DBSIZE
for shard in 0 1 2; do
    node=quorum-$shard-0.$domain
    check "shard $shard has some of the keys" has '^[1-9][0-9]$' rcli -h "$node" DBSIZE
    check 'and needs the password' has NOAUTH as_client redis-cli --tls "${certificate[@]}" -h "$node" PING
done
check 'a client without TLS is refused' fails has 'PONG|NOAUTH' as_client redis-cli -h "$node" PING
check 'so is one without a certificate' fails has 'PONG|NOAUTH' \
    as_client redis-cli --tls --cacert "$tls/ca.crt" -h "$node" PING
check 'a node knows the zone of its pod' has '^availability_zone:zone-0$' rcli -h "$node" INFO
check 'the metrics can be read as the ServiceMonitor does' has '^quorum_raft_has_leader.* 1$' as_client \
    curl -sS --noproxy '*' "${certificate[@]}" -H "Authorization: Bearer $password" "https://$node:8443/metrics"
check 'the CronJob takes a backup' run_job quorum-backup

echo '== a cluster-wide option changes'
render options.maxmemory=100mb
check 'the Job succeeds' run_job quorum-options
check 'another shard has the value' wait_until 60 has '^104857600$' rcli -h "$node" CONFIG GET maxmemory
check 'the ready check allows the upgrade' run_job quorum-ready-check

echo '== fewer shards'
check 'the hook allows more shards and nodes' run_hook shards=4,replicas=5
check 'it refuses to delete a shard with slots' hook_refuses shards=2 'would delete quorum-2-0.*shard drain'
check 'or a member of a shard' hook_refuses replicas=2,founders=2 'quorumctl remove quorum-1-2'
check 'shard 2 is drained' control shard drain 2
check 'the hook refuses to delete a registered shard' hook_refuses shards=2 'would delete quorum-2-0'
check 'shard 2 is removed' control shard remove 2
check 'the hook allows two shards' run_hook shards=2
check 'the pods and volumes of shard 2 are deleted' delete_shard 2
check 'the rebalance Job succeeds' run_rebalance
check 'the slots are spread evenly' wait_until 60 prints '8192 8192' slot_counts quorum-1-0
check 'all keys are there' has_all_keys quorum-0-1

echo '== three shards again'
render shards=3
start_shard 2
check 'the rebalance Job succeeds' run_rebalance
all_ready 2
check 'the new shard has the number 2' prints 2 number_of quorum-2-0
check 'the slots are spread evenly' wait_until 60 prints '5461 5461 5462' slot_counts quorum-2-1
check 'all keys are there' has_all_keys quorum-2-1

write() { prints OK rcli -h "$1.$domain" -p 6380 SET last "$2"; } # pod, value
has_last() { prints "$2" rcli -h "$1.$domain" -p 6380 GET last; } # pod, value
show_logs() {
    local name
    [ "$checks_failed" -eq 0 ] || for name in $(docker ps -a --format '{{.Names}}' --filter "name=$tag-"); do
        echo "---- $name" && docker logs --tail 12 "$name"
    done
}

echo '== a restore while the archive grows'
check 'a client writes' write quorum-0-1 before-the-loss
check 'the archive has the write' wait_until 120 \
    is_archived "$tag-quorum-archiver" before-the-loss "$url" --encryption-key /encryption/key
check 'no argument is a secret' fails has "$password|$(cat "$secrets/aws/AWS_ACCESS_KEY_ID")" \
    docker top "$tag-quorum-archiver"
point_of() { # shard; restores it into a volume of its own
    local output
    output=$(network=$tag && tag=$tag-copy && run_job "quorum-restore-$1" 2>&1) || { echo "$output" && return 1; }
    grep -o 'of the new cluster [0-9a-f]*' <<<"$output"
}
render "shards=2,$(s3_values restore)"
# shellcheck disable=SC2016 # for the inner shell
check 'a client keeps writing' docker exec -d "$tag-quorum-1-0" sh -c 'while :; do REDISCLI_AUTH=$QUORUM_REQUIREPASS \
    redis-cli --tls --cacert /tls/ca.crt --cert /tls/tls.crt --key /tls/tls.key -p 6380 INCR count; sleep 0.2; done'
first=$(point_of 0)
check 'shard 0 is restored' has '^of the new cluster' echo "$first"
check 'shard 1 belongs to the same new cluster' prints "$first" point_of 1
show_logs

echo '== shard 0 is down'
docker kill "$tag-quorum-0-"{0,1,2} >/dev/null
sed -i '/ quorum-0-/d' "$directory/names" && kill -HUP "$resolver"
check 'the hook refuses, and names the way around it' hook_refuses shards=2 'repeat it with --no-hooks'
sleep 8 # The client goes on, so the restores below meet writes of shard 1 that are in no point.

echo '== everything is lost, and three shards are restored from S3'
check 'all pods and volumes are deleted' destroy_release
render "shards=3,$(s3_values restore wrong-key)"
check 'a Job with the wrong key fails' fails run_job quorum-restore-1
check 'its volume starts no node' has 'restore into this volume has not finished' run_job quorum-1-0
check 'a killed Job leaves files behind' docker run --rm --network none --user quorum \
    -v "$tag-data-quorum-1-0:/data" "$image" install -D /dev/null /data/quorum.restoring/state.db
render "shards=3,$(s3_values restore)"
for shard in 0 1 2; do check "the Job restores shard $shard" run_job "quorum-restore-$shard"; done
check 'a repeated Job succeeds' run_job quorum-restore-2
for pod in quorum-{0,1,2}-{1,2}; do start_node "$pod"; done
check 'the empty pods wait for the restored one' wait_until 60 has 'waits for it' docker logs "$tag-quorum-0-2"
for shard in 2 1 0; do start_node "quorum-$shard-0"; done
all_ready 0 1 2
check 'the rebalance Job succeeds' run_rebalance
for shard in 0 1 2; do
    check "the StatefulSet quorum-$shard is shard $shard" prints $shard number_of "quorum-$shard-2"
    check 'and has three voters' wait_until 60 has_voters "quorum-$shard-1"
done
check 'all keys are there' has_all_keys quorum-2-1
check 'so is the last write' has_last quorum-1-1 before-the-loss

loses_first_volume() { # shard
    check 'a client overwrites a restored value' write "quorum-$1-1" after-the-restore
    check "quorum-$1-0 loses its volume" delete_nodes "quorum-$1-0"
    start_node "quorum-$1-0"
    all_ready "$1"
    check 'it has the new value' has_last "quorum-$1-0" after-the-restore
    check 'and its shard has three voters' wait_until 60 has_voters "quorum-$1-0"
    check 'a Job never replaces data' has 'already has data' run_job "quorum-restore-$1"
}
loses_first_volume 0
show_logs

echo '== one shard is restored from S3, and archives to a volume'
check 'all pods and volumes are deleted' destroy_release
render "shards=1,$(s3_values restore),archive.claimName=store"
check 'the Job restores it' run_job quorum-restore-0
start_shard 0
check 'the archiver starts' start_archiver
all_ready 0
check 'all keys are there' has_all_keys quorum-0-2
check 'it has three voters' wait_until 60 has_voters quorum-0-1
loses_first_volume 0
check 'the archive has the new value' wait_until 120 \
    is_archived "$tag-quorum-archiver" after-the-restore /store/archive
show_logs

restores_from_volume() { # values, the expected last value
    check 'all pods and volumes are deleted' destroy_release
    render "shards=1,replicas=1,founders=1,restore.claimName=store,$1"
    check 'the Job restores it' run_job quorum-restore-0
    start_node quorum-0-0
    check 'all keys are there' wait_until 60 has_all_keys quorum-0-0
    check 'the last write is that of its time' has_last quorum-0-0 "$2"
}
echo '== one node is restored from that volume'
restores_from_volume restore.path=archive after-the-restore
echo "== and from the CronJob's backup"
file=$(docker run --rm --network none -v "$tag-store:/store" -w /store "$image" sh -c 'ls backups/*.db')
restores_from_volume "restore.path=$file" ''
show_logs
checks_end
