#!/bin/sh
# scale-down-check.sh -- fails if the cluster has a member whose pod the new values would delete.
#
# NAME is the prefix of the pods' names and DOMAIN their DNS domain. SHARDS and REPLICAS are the new
# values. If no node of shard 0 answers, nothing shows that the change is safe, so the check fails.
set -eu

list_members() {
    for attempt in 1 2 3; do
        for node in $(seq 0 $((REPLICAS - 1))); do
            host=$NAME-0-$node.$DOMAIN
            # A node that is not ready may have lost its volume, and know no other shard.
            quorumctl ping --ready -h "$host" >&2 || continue
            # The exit status is not 0 while a shard is down, but the list is complete.
            quorumctl shards --json -h "$host" | grep -Eo "\"$NAME-[0-9]+-[0-9]+\"" && return
        done
        sleep "$attempt"
    done
    echo "No node of shard 0 listed the members, so this change may delete one. If it lowers" \
        "neither 'shards' nor 'replicas', repeat it with --no-hooks." >&2
    return 1
}

members=$(list_members)
status=0
for member in $(echo "$members" | tr -d '"' | sort -u); do
    numbers=${member#"$NAME"-}
    if [ "${numbers%-*}" -ge "$SHARDS" ]; then
        echo "shards=$SHARDS would delete $member, whose shard is still part of the cluster." \
            "First run 'quorumctl shard drain' and 'quorumctl shard remove' for that shard." >&2
        status=1
    elif [ "${numbers#*-}" -ge "$REPLICAS" ]; then
        echo "replicas=$REPLICAS would delete $member, which is still a member." \
            "First run 'quorumctl remove $member' in a pod of its shard." >&2
        status=1
    fi
done
exit "$status"
