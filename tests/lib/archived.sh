# archived.sh -- for tests that run the archiver in a container. To be sourced by bash.
# shellcheck shell=bash

# Whether the newest point has this value, which must be too short to be compressed.
is_archived() { # container, value, the archive and its options...
    # shellcheck disable=SC2016 # for the inner shell
    docker exec "$1" sh -c \
        'rm -f /tmp/rdb && quorumctl export /tmp/rdb --from "$@" && grep -aq "$0" /tmp/rdb' "${@:2}"
}
