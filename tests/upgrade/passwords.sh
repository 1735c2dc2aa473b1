#!/usr/bin/env bash
# passwords.sh -- an upgrade locks nobody out and lets nobody in: clusters with a password, with one
# for each node, and without any are replaced node by node, and before, during and after that each
# node lets in whom it let in.
#
#     tests/upgrade/passwords.sh OLD NEW        the directories with both versions' programs
#
# It runs in a network of its own where the kernel permits one: only there can a client come from an
# address that is not loopback.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
stranger=10.77.0.1
if [ "${1:?}" != --apart ]; then
    if unshare --map-root-user --net ip address add $stranger/32 dev lo; then
        exec unshare --map-root-user --net "$0" --apart "$@"
    fi
    echo 'no network of its own: nobody comes as a stranger'
    stranger=''
else
    shift
    { ip link set lo up && ip address add $stranger/32 dev lo; } || exit 1
fi
old=${1:?}/quorum
new=${2:?}/quorum
# shellcheck source=tests/upgrade/versions.sh
. tests/upgrade/versions.sh
declare -A password=()

ask() { # node, command...
    local login=()
    [ -z "${password[$1]}" ] || login=(--no-auth-warning -a "${password[$1]}")
    timeout 15 redis-cli "${login[@]}" -p "${redis[$1]}" "${@:2}" 2>&1
}

start() { # node, program
    start_node "$1" "$2" --bind "127.0.0.1 $stranger" --protected-mode "$protected" \
        --requirepass "${password[$1]}"
}

check_entrances() { # when
    local node other options
    for node in "${nodes[@]}"; do
        options=(--redis "${redis[$node]}" --http "${http[$node]}" --wrong wrong)
        [ -z "${password[$node]}" ] || options+=(--password "${password[$node]}")
        [ -z "$stranger" ] || options+=(--stranger "$stranger")
        [ "$protected" = no ] || options+=(--protected)
        for other in "${nodes[@]}"; do
            [ "${password[$other]}" = "${password[$node]}" ] || options+=(--wrong "${password[$other]}")
        done
        echo "  $1: $node"
        counted 60 tests/upgrade/entrances.py "${options[@]}"
    done
}

check_upgrade() { # name, protected-mode, the password of each node
    local node
    echo "== $1, protected-mode $2"
    nodes=("$1-1" "$1-2" "$1-3")
    protected=$2
    password=(["$1-1"]=$3 ["$1-2"]=$4 ["$1-3"]=$5)
    make_cluster "${nodes[@]}"
    for node in "${nodes[@]}"; do start "$node" "$old"; done
    for node in "${nodes[@]}"; do must "$node serves" wait_until 20 serves "$node"; done
    must 'it has data' prints OK ask "$1-1" SET data held
    check_entrances 'released'
    for node in "${nodes[@]}"; do
        stop_node "$node"
        start "$node" "$new"
        must "$node serves as the present version" wait_until 20 serves "$node"
        check_entrances "with $node upgraded"
    done
    check 'all have the latest level' wait_until 10 have_level "$latest" "${nodes[@]}"
    check_entrances 'with the latest level'
    for node in "${nodes[@]}"; do stop_node "$node"; done
}

check_upgrade guarded yes 'se:cret' 'se:cret' 'se:cret'
check_upgrade mixed no secret secret other
check_upgrade open yes '' '' ''
check_upgrade public no '' '' ''
nodes_end
