#!/usr/bin/env bash
# run.sh -- the manifests of conf/kubernetes are checked, and their pods run as containers: start
# line, rights and probes, with names that resolve late and addresses that change. What the API
# server does with them is done here by hand. Without a running Docker engine the pods are skipped.
#
#     tests/kubernetes/run.sh build/release        the directory with quorum
#
# IMAGE names one that is there; without it one is built.
set -uo pipefail
build=$(cd "${1:?the directory with quorum is missing}" && pwd) || exit 1
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/kubernetes/containers.sh
. tests/kubernetes/containers.sh

counted 200 tests/kubernetes/check.py "$build"
prepare_image

domain=quorum-nodes.default.svc.cluster.local
password=secret
start_network

publish() { # pod...: their names lead to where they are now
    local pod
    for pod in "$@"; do publish_name "quorum-$pod.$domain" "${address[pod]}"; done
}

# ---- Pods ----

declare -a address=()

start_pod() { # number; always at an address of its own
    local options
    mapfile -t options < <(tests/kubernetes/pod.py "$1" "$password")
    address[$1]=$net.$((next_address++))
    docker run -d --name "$tag-$1" --network "$tag" --ip "${address[$1]}" "${options[@]}" \
        -v "$directory/resolv.conf:/etc/resolv.conf:ro" -v "$tag-$1:/data" "$image" >/dev/null ||
        give_up "pod $1 does not start"
}

delete_pod() { # number; its volume stays
    docker stop "$tag-$1" >/dev/null
    docker inspect --format '{{.State.ExitCode}}' "$tag-$1"
    docker rm "$tag-$1" >/dev/null
}

start_archiver() { # pod, to which the service leads
    local options
    mapfile -t options < <(tests/kubernetes/pod.py archiver "$password" "$image")
    publish_name quorum.default.svc.cluster.local "${address[$1]}"
    docker run -d --name "$tag-archiver" --network "$tag" --ip "$net.$((next_address++))" \
        --restart=on-failure -v "$directory/resolv.conf:/etc/resolv.conf:ro" \
        -v "$tag-archive:/archive" "${options[@]}" >/dev/null || give_up 'the archiver does not start'
}

is_archived() { # value
    control archiver export - --from /archive/quorum | grep -a "$1" >/dev/null
}

probe() { # pod, path: as the kubelet asks, from the machine
    curl -fsS --max-time 5 "http://${address[$1]}:8001$2"
}

is_not_ready() { ! probe "$1" /readyz; }

says_removed() { curl -sS --max-time 5 "http://${address[$1]}:8001/readyz" | grep 'was removed'; }

rcli() { # pod, command...
    REDISCLI_AUTH=$password timeout 15 redis-cli -h "${address[$1]}" "${@:2}"
}

control() { # pod, command...: as kubectl exec does
    docker exec "$tag-$1" quorumctl "${@:2}"
}

has_asked() { # pod, for whom: more than once
    [ "$(grep -c "query.* quorum-$2\.$domain from ${address[$1]}" "$directory/asked")" -gt 2 ]
}

has_voters() { # count, through pod
    [ "$(control "$2" members | awk '$2 == "voter"' | wc -l)" = "$1" ]
}

all_ready() { # pod...
    local pod
    for pod in "$@"; do
        check "quorum-$pod gets ready" wait_until 90 probe "$pod" /readyz
    done
}

echo '== three pods at once, whose names nobody knows yet'
for pod in 0 1 2; do start_pod $pod; done
for pod in 0 1 2; do
    check "quorum-$pod lives" wait_until 60 probe $pod /livez
    check 'and asks for the others again and again' wait_until 60 has_asked $pod $(((pod + 1) % 3))
    check 'and is not ready' is_not_ready $pod
done
echo '== the names come, one after the other'
publish 1
publish 2
all_ready 1 2
publish 0
all_ready 0
for pod in 0 1 2; do
    check "quorum-$pod takes a write" prints OK rcli $pod SET "key-$pod" "value-$pod"
done
check 'and the others have it' prints value-2 rcli 0 GET key-2
check 'a backup from a pipe is verified, which needs /tmp' \
    docker exec "$tag-0" sh -c 'quorumctl backup - | quorumctl verify -'
start_archiver 1
check 'the archiver has the writes' wait_until 60 is_archived value-2

echo '== scaled to four, while quorum-0 is away'
check 'quorum-0 ends in order' prints 0 delete_pod 0
start_pod 3
publish 3
all_ready 3
start_pod 0
all_ready 1 2
publish 0
all_ready 0
check 'quorum-0 has what was written' prints value-2 rcli 0 GET key-2
check 'all four vote' wait_until 60 has_voters 4 1

echo '== and back to three'
check 'quorum-3 is removed' control 0 remove quorum-3
check 'it is not ready any more' wait_until 30 is_not_ready 3
check 'it ends in order' prints 0 delete_pod 3
check 'three vote' has_voters 3 1
all_ready 0 1 2

echo '== scaled up again, with the volume that quorum-3 has left'
start_pod 3
publish 3
check 'it says that it was removed' wait_until 60 says_removed 3
check 'and is taken back when asked for' control 0 add quorum-3 "quorum-3.$domain:9001"
all_ready 3
check 'all four vote' wait_until 60 has_voters 4 1
check 'quorum-3 has what was written' prints value-1 rcli 3 GET key-1

echo '== quorum-1 comes back without its volume'
check 'quorum-1 ends in order' prints 0 delete_pod 1
docker volume rm "$tag-1" >/dev/null
start_pod 1
publish 1
all_ready 1
check 'quorum-1 has what was written' prints value-1 rcli 1 GET key-1

echo '== all pods are deleted, and come at other addresses'
for pod in 0 1 2 3; do delete_pod $pod >/dev/null; done
for pod in 0 1 2 3; do start_pod $pod; done
publish 0 1 2 3
all_ready 0 1 2 3
check 'everything is there' prints value-0 rcli 3 GET key-0
check 'a further write succeeds' prints OK rcli 3 SET key-3 value-3
check 'the archiver has found the pods again' wait_until 60 is_archived value-3
check 'the archive is sound' control archiver verify /archive/quorum

if [ "$checks_failed" -gt 0 ]; then
    for pod in 0 1 2 3 archiver; do docker logs --tail 30 "$tag-$pod"; done
fi
checks_end
