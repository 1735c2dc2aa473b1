#!/bin/sh
# members.sh -- the start of each hook's script.
#
# NAME is the prefix of the pods' names and DOMAIN their DNS domain. SHARDS and REPLICAS are the new
# values.
set -eu

# Prints POD:ROLE for each member of each shard. Fails if no node of shard 0 answers.
list_members() {
    for attempt in 1 2 3; do
        for node in $(seq 0 $((REPLICAS - 1))); do
            host=$NAME-0-$node.$DOMAIN
            # A node that is not ready may have lost its volume, and know no other shard.
            quorumctl ping --ready -h "$host" >&2 || continue
            # The exit status is not 0 while a shard is down, but the list is complete.
            quorumctl shards --json -h "$host" | tr -d ' \n"' |
                grep -Eo "id:$NAME-[0-9]+-[0-9]+,role:[a-z]+" | sed 's/^id://; s/,role//' | grep . &&
                return
        done
        sleep "$attempt"
    done
    return 1
}
