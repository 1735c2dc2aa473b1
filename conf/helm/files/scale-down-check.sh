# scale-down-check.sh -- fails if the cluster has a member whose pod the new values would delete.
# It runs after members.sh.
# shellcheck shell=sh

if ! members=$(list_members); then
    echo "No node of shard 0 listed the members, so this change may delete one. If it lowers" \
        "neither 'shards' nor 'replicas', repeat it with --no-hooks." >&2
    exit 1
fi
status=0
for member in $(echo "$members" | cut -d: -f1 | sort -u); do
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
