#!/usr/bin/env bash
# shards.sh -- starts conf/compose-shards.yml, and uses its shards from the host with redis-cli.
# It then restores them from an archive in S3. Without Go or a running Docker engine, the test counts
# as skipped.
#
#     tests/compose/shards.sh build/release        the directory with quorumctl
#
# IMAGE names an existing image; without it one is built.
set -uo pipefail
build=$(cd "${1:?the directory with quorumctl is missing}" && pwd) || exit 1
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/compose/compose.sh
. tests/compose/compose.sh

command -v go >/dev/null || skip 'Go is not installed, which builds the S3 server'
quorum_image || give_up 'the image does not build'
export IMAGE=$image

find_free_ports 27 30000 2000
redis=("${free_ports[@]:0:9}")
for i in {1..9}; do export "REDIS_PORT_$i=${redis[i - 1]}" "HTTP_PORT_$i=${free_ports[i + 8]}"; done
plain=("${free_ports[@]:18}")
for i in {1..9}; do export "PLAIN_PORT_$i=${plain[i - 1]}"; done
nodes=(shard-{0,1,2}-{0,1,2})

work=$(mktemp -d) || exit 1
without_resolver "${nodes[@]}" rebalance >"$work/override.yml"
compose+=(--project-name "quorum-shards-$$" -f conf/compose-shards.yml -f "$work/override.yml")
trap '"${compose[@]}" down --volumes --timeout 10 >/dev/null 2>&1; rm -rf "$work"' EXIT
trap 'exit 130' INT TERM

coproc tests/lib/s3_service.py "$build" 127.0.0.1 "$work/aws"
read -r ARCHIVE <&"${COPROC[0]}" || give_up 'the S3 server does not start'
for file in "$work"/aws/*; do export "${file##*/}=$(<"$file")"; done
export ARCHIVE COMPOSE_PROFILES=archive

container() {
    docker ps -aq --filter "label=com.docker.compose.project=quorum-shards-$$" \
        --filter "label=com.docker.compose.service=$1"
}
state() { docker inspect --format "$2" "$(container "$1")"; }
is_balanced() {
    local counts
    counts=$(redis-cli --cluster info "localhost:$1" | grep -o '[0-9]* slots' | sort | xargs)
    [ "$counts" = '5461 slots 5461 slots 5462 slots' ]
}
for_keys() { # port, the command with & for the number of the key
    seq 100 | sed "s/.*/$2/" | timeout 60 redis-cli -c -p "$1" | grep -v '^-> Redirected'
}
has_all_keys() { prints "$(seq 100)" for_keys "$1" 'GET key-&'; }

bring_up() {
    local node
    "${compose[@]}" up -d --no-build >/dev/null || give_up 'docker-compose up failed'
    check 'the service rebalance succeeds and exits' \
        wait_until 120 prints 'exited 0' state rebalance '{{.State.Status}} {{.State.ExitCode}}'
    for node in "${nodes[@]}"; do
        check "$node gets healthy" wait_until 60 prints healthy state "$node" '{{.State.Health.Status}}'
    done
    check 'the slots are spread evenly' wait_until 60 is_balanced "${redis[0]}"
}

number_of() { redis-cli -p "$1" QUORUM SHARDS | sed -n 2p; }
leader_of() { redis-cli -p "$1" INFO raft | tr -d '\r' | sed -n 's/^raft_leader_id://p'; }

echo '== nine containers'
bring_up
check 'a cluster client writes' prints "$(yes OK | head -n 100)" for_keys "${redis[0]}" 'SET key-& &'
for i in {0..8}; do
    check "and reads through ${nodes[i]}" has_all_keys "${redis[i]}"
    check "as does a plain client" prints $'1\n2\n3' redis-cli -p "${plain[i]}" MGET key-{1,2,3}
    check "and the node belongs to shard $((i / 3))" prints $((i / 3)) number_of "${redis[i]}"
done
check 'quorumctl status on the host reaches the other shards' \
    wait_until 60 has '^shard-2-2 .* ok$' "$build/quorumctl" status -p "${redis[0]}"
check 'quorumctl shards works in a container' \
    wait_until 60 docker exec "$(container shard-0-0)" quorumctl shards

leader=$(leader_of "${redis[3]}")
echo "== the container of shard 1's leader, $leader, is killed"
check 'it is killed' docker kill "$(container "$leader")"
check 'all keys can be read again' wait_until 60 has_all_keys "${redis[0]}"

echo '== all containers are replaced, and the volumes stay'
check 'docker-compose down' "${compose[@]}" down --timeout 10
bring_up
check 'all keys are there' wait_until 60 has_all_keys "${redis[8]}"

echo '== all volumes are lost, and the shards are restored'
check 'a last write' prints OK redis-cli -p "${plain[0]}" SET last before-the-loss
check 'reaches the archive' wait_until 60 is_archived "$(container archiver)" before-the-loss "$ARCHIVE"
check 'docker-compose down -v' "${compose[@]}" down --volumes --timeout 10
for shard in 0 1 2; do check "shard $shard is restored" "${compose[@]}" run --rm -T "restore-$shard"; done
RESTORED=yes bring_up
check 'all keys are there' wait_until 60 has_all_keys "${redis[8]}"
check 'so is the last write' prints before-the-loss redis-cli -p "${plain[4]}" GET last
[ "$checks_failed" -eq 0 ] || "${compose[@]}" logs --tail 15
checks_end
