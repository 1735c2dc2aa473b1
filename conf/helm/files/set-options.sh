#!/bin/sh
# set-options.sh -- sets cluster-wide options through HOST. The arguments are names and values.
set -eu

[ -z "${QUORUM_REQUIREPASS:-}" ] || export REDISCLI_AUTH="$QUORUM_REQUIREPASS"
set -- CONFIG SET "$@"
if [ "$QUORUM_REDIS" = 0 ]; then
    set -- -p "$QUORUM_TLS_PORT" --tls --cacert "$QUORUM_TLS_CA_CERT_FILE" \
        --cert "$QUORUM_TLS_CERT_FILE" --key "$QUORUM_TLS_KEY_FILE" "$@"
else
    set -- -p "$QUORUM_REDIS" "$@"
fi

# Kubernetes waits ever longer before it repeats a failed Job, so wait here for pods that start.
for _ in $(seq 60); do
    quorumctl ping --ready -h "$HOST" && break
    sleep 2
done
exec redis-cli -e -h "$HOST" "$@"
