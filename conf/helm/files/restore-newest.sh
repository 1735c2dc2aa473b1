#!/bin/sh
# restore-newest.sh -- restores one of several shards without restore.until. The arguments are those
# of 'docker-entrypoint.sh restore'.
#
# All shards need the same point, although their Jobs run one after the other, and another cluster
# may still add to the archive. They therefore ignore points after STARTED, the Unix time at which
# the installation began.
set -eu

if [ ! -f "$1" ]; then
    # A running archiver needs a few seconds to publish the points up to that time.
    [ "$(date +%s)" -ge $((STARTED + 10)) ] || sleep 10
    { docker-entrypoint.sh restore "$@" --until="@$STARTED" 2>&1 && touch /tmp/done; } | tee /tmp/output
    [ ! -e /tmp/done ] || exit 0
    # The second message means that some shards were lost before the others; the restore warns of that.
    # The third comes from a repeated Job that had already restored the newest point.
    grep -Eq 'the archive ends|lacks later writes|already has data' /tmp/output || exit 1
    echo 'Restoring the newest point.'
fi
exec docker-entrypoint.sh restore "$@"
