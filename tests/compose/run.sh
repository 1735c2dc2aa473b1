#!/usr/bin/env bash
# run.sh -- docker-compose.yml for real: builds the image, brings three nodes up, writes and reads on
# every port, kills the leader's container, reads on, and restores from the archive. Needs a running
# Docker engine and, the first time, the package mirror of this machine; without an engine it counts as
# skipped. PROGRAMS=build/release copies these programs into the image, instead of compiling them there.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/compose/compose.sh
. tests/compose/compose.sh

debian_base_image || give_up 'there is no base image'
export BASE=$base_image

# ---- The cluster ----

# The ports stay unbound while the image is built, so they are outside the range of other tests.
find_free_ports 9 30000 2000
for i in 1 2 3; do
    export "RAFT_PORT_$i=${free_ports[i - 1]}" "HTTP_PORT_$i=${free_ports[i + 2]}"
    export "REDIS_PORT_$i=${free_ports[i + 5]}"
done
http=("${free_ports[@]:3:3}")
redis=("${free_ports[@]:6:3}")
export IMAGE=quorum-test COMPOSE_PROFILES=archive
unset ARCHIVE
COMMIT=$(src/base/version.sh) && export COMMIT
project=quorum-test-$$
override=$(mktemp) || exit 1
without_resolver node-{1,2,3} >"$override"
compose+=(--project-name "$project" -f docker-compose.yml -f "$override")

down() { "${compose[@]}" down --volumes --timeout 10 >/dev/null 2>&1; }
trap 'down; rm -f "$override"' EXIT
trap 'exit 130' INT TERM

if can_copy_programs; then
    IMAGE='' quorum_image && IMAGE=$image
else
    echo "== building the image on $BASE"
    build_image "$IMAGE" "${compose[@]}" build node-1
fi || give_up 'the image does not build'
echo '== three nodes and the archiver'
"${compose[@]}" up -d --no-build || give_up 'docker-compose up failed'

container() { "${compose[@]}" ps -q "node-$1"; }
is_healthy() {
    [ "$(docker inspect --format '{{.State.Health.Status}}' "$(container "$1")")" = healthy ]
}
for i in 1 2 3; do
    check "node-$i gets healthy" wait_until 60 is_healthy $i
done
if [ "$checks_failed" -gt 0 ]; then
    "${compose[@]}" logs --tail 20
    checks_end
    exit 1
fi

rcli() { redis-cli -p "$@"; }
get() { curl -sS --max-time 10 "http://localhost:$1/get?key=$2"; }
runs_unprivileged() {
    [ "$(docker exec "$(container 1)" stat -c %u /proc/1)" = 999 ]
}
check 'the server runs as the user quorum' runs_unprivileged
knows_its_commit() { docker exec "$(container 1)" quorum --version | grep -q " sha=$COMMIT\$"; }
check 'and knows its commit' knows_its_commit
for i in 0 1 2; do
    check "SET through node-$((i + 1))" prints OK rcli "${redis[i]}" SET "key-$i" "value-$i"
    for j in 0 1 2; do
        check "GET through node-$((j + 1))" prints "value-$i" rcli "${redis[j]}" GET "key-$i"
        check "HTTP get through node-$((j + 1))" prints "{\"ok\":true,\"value\":\"value-$i\"}" \
            get "${http[j]}" "key-$i"
    done
done

leader=$(curl -sS --max-time 10 "http://localhost:${http[0]}/status" |
    sed -n 's/.*"leader": *"node-\([123]\)".*/\1/p')
[ -n "$leader" ] || give_up '/status names no leader'
echo "== the container of the leader, node-$leader, is killed"
docker kill "$(container "$leader")" >/dev/null
for i in 0 1 2; do
    [ $((i + 1)) -eq "$leader" ] && continue
    check "node-$((i + 1)) still has what was written" prints value-2 rcli "${redis[i]}" GET key-2
    check "and takes writes" prints OK rcli "${redis[i]}" SET "after-$i" yes
done
docker start "$(container "$leader")" >/dev/null
check 'the killed node comes back healthy' wait_until 60 is_healthy "$leader"
check 'and has caught up' prints value-0 rcli "${redis[leader - 1]}" GET key-0

check 'a last write' prints OK rcli "${redis[0]}" SET last before-the-loss
check 'reaches the archive' wait_until 60 is_archived "$("${compose[@]}" ps -q archiver)" before-the-loss /archive

echo '== stopping'
"${compose[@]}" stop --timeout 10 >/dev/null 2>&1
exits_cleanly() { [ "$(docker inspect --format '{{.State.ExitCode}}' "$(container "$1")")" = 0 ]; }
for i in 1 2 3; do
    check "node-$i exited with 0" exits_cleanly $i
done

echo '== restored into new volumes'
check 'a restore never replaces data' has 'already has data' "${compose[@]}" run --rm -T restore
check 'docker-compose down' "${compose[@]}" down
check "the nodes' volumes are deleted" docker volume rm "${project}_node-"{1,2,3}
check 'the service restore succeeds' "${compose[@]}" run --rm -T restore
check 'docker-compose up' env RESTORED=yes "${compose[@]}" up -d --no-build
for i in 0 1 2; do
    check "node-$((i + 1)) has the last write" wait_until 60 prints before-the-loss rcli "${redis[i]}" GET last
done
[ "$checks_failed" -eq 0 ] || "${compose[@]}" logs --tail 30
checks_end
