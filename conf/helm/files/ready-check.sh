# ready-check.sh -- fails unless every voter is ready. It runs after members.sh.
# shellcheck shell=sh
#
# With podManagementPolicy Parallel, an update stops a pod even while a lower one is down
# (Kubernetes issue 96218), which costs a shard of three nodes its majority.

refuse() {
    echo "$1, so restarting another node could stop a shard. Run 'quorumctl status' and fix the" \
        "cause. If this upgrade is the fix, repeat it with readyCheck.enabled=false." >&2
    exit 1
}

members=$(list_members) || refuse 'No node of shard 0 is ready'
unready=''
for member in $members; do
    pod=${member%:*}
    if [ "${member#*:}" != learner ] && ! quorumctl ping --ready -h "$pod.$DOMAIN" >&2; then
        unready="$unready $pod"
    fi
done
[ -z "$unready" ] || refuse "These voters are not ready:$unready"
