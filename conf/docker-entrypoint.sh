#!/bin/sh
# docker-entrypoint.sh -- starts a node as the user quorum, with defaults that suit a container.
#
# With FOUNDERS=3 in the environment, all containers can use the same settings, as the pods of a
# StatefulSet do. The node's ID and peers are derived from its host name: NAME-0 to NAME-2 bootstrap
# the cluster, and later nodes join it. Options that are set in the environment take precedence.
#
# 'restore SOURCE OPTION...' runs quorumctl restore into the volume, and can be repeated after a
# failure. It never replaces data.
set -eu

data=${QUORUM_DATA-/data/quorum}
# Holds the arguments of a restore, from its start until the first start of the node.
request=$data.restore-request

die() {
    echo "$*" >&2
    exit 1
}

go_by_host_name() {
    full=$(hostname --fqdn)
    host=${full%%.*}
    number=${host##*-}
    name=${host%-*}
    port=${QUORUM_PORT-}
    case $port in '' | *[!0-9]*) port=9001 ;; esac # Kubernetes may set it to tcp://...
    case $FOUNDERS in 0* | *[!0-9]*)
        die "FOUNDERS=$FOUNDERS is invalid: set it to the number of initial nodes, such as 3" ;;
    esac
    case $number in '' | "$host" | *[!0-9]*)
        die "FOUNDERS is set, but the host name '$host' does not end in '-' and a number" ;;
    esac

    founders=''
    addresses=''
    i=0
    while [ "$i" -lt "$FOUNDERS" ]; do
        address=$name-$i${full#"$host"}:$port
        founders=$founders,$name-$i=$address
        addresses=$addresses,$address
        i=$((i + 1))
    done
    export QUORUM_ID="${QUORUM_ID-$host}"
    export QUORUM_ANNOUNCE_RAFT="${QUORUM_ANNOUNCE_RAFT-$full:$port}"
    if [ -n "${QUORUM_PEERS+set}${QUORUM_JOIN+set}" ]; then
        return
    elif [ "$number" -lt "$FOUNDERS" ]; then
        export QUORUM_PEERS="${founders#,}"
    else
        export QUORUM_JOIN="${addresses#,}"
    fi
}

restore() { # source, option...
    [ $# -gt 0 ] || die 'restore needs an archive or a backup, and the options of quorumctl restore'
    if [ -e "$data" ]; then
        [ "$(cat "$request" 2>/dev/null)" = "$*" ] ||
            die "$data already has data, so nothing was restored. Use a new volume"
    else
        printf '%s\n' "$*" >"$request"
        sync "$request" "${data%/*}"
        rm -rf "$data.restoring"
        source=$1
        shift
        quorumctl restore "$source" "$data.restoring" "$@"
        mv "$data.restoring" "$data"
    fi
    sync "${data%/*}"
    echo "The restored data is in $data. The node's container needs no further options to use it."
}

# If the arguments start with an option or a configuration file, run the server.
case ${1:-} in
'' | -* | *.conf) set -- quorum "$@" ;;
esac

case $1 in quorum | restore)
    # If started as root, give the volume to the user quorum and switch to that user.
    if [ "$(id -u)" = 0 ]; then
        find /data ! -user quorum -exec chown quorum:quorum {} +
        exec setpriv --reuid=quorum --regid=quorum --clear-groups -- "$0" "$@"
    fi
    umask 0077
    ;;
esac

if [ "$1" = restore ]; then
    shift
    restore "$@"
    exit
elif [ "$1" = quorum ]; then
    if [ -e "$request" ]; then
        [ -e "$data" ] ||
            die 'The restore into this volume has not finished. Repeat it, or use a new volume'
        rm "$request"
    fi

    # A container's loopback is unreachable from outside, so listen on all addresses. The published
    # ports then control access. Skip these defaults if there is a configuration file, because
    # environment variables would override it.
    has_file=no
    for argument; do
        case $argument in - | *.conf) has_file=yes ;; esac
    done
    if [ "$has_file" = no ]; then
        export QUORUM_BIND="${QUORUM_BIND-* -::*}"
        export QUORUM_PROTECTED_MODE="${QUORUM_PROTECTED_MODE-no}"
        export QUORUM_DATA="$data"
    fi
    if [ -n "${FOUNDERS:-}" ]; then
        go_by_host_name
    fi
fi
exec "$@"
