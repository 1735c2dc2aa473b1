/* role.c -- see role.h. */
#include "replica/members/role.h"

#include "base/logger.h"
#include "replica/replica_internal.h"
#include "replica/resources/eviction.h"
#include "replica/settings/settings.h"
#include "replica/write/forward.h"

static void report_role(struct replica *replica, const struct raft_status *before)
{
    const struct raft_status *now = &replica->status;
    const char *leader = replica_node_name(replica, now->leader);
    if (now->role == RAFT_LEADER && before->role != RAFT_LEADER) {
        logger_log(LOGGER_NOTICE, "became leader, term=%llu, log at %llu",
                   (unsigned long long)now->term, (unsigned long long)now->last_index);
    } else if (now->role != RAFT_LEADER && before->role == RAFT_LEADER) {
        logger_log(LOGGER_NOTICE, "is no longer leader, term=%llu", (unsigned long long)now->term);
    }
    if (now->leader != before->leader && now->leader != now->id && now->leader != RAFT_ID_NONE) {
        logger_log(LOGGER_NOTICE, "follows %s, term=%llu", leader, (unsigned long long)now->term);
    } else if (now->leader == RAFT_ID_NONE && before->leader != RAFT_ID_NONE &&
               before->role != RAFT_LEADER) {
        logger_log(LOGGER_NOTICE, "lost its leader, term=%llu", (unsigned long long)now->term);
    }
}

void role_changed(struct replica *replica, const struct raft_status *before)
{
    const struct raft_status *now = &replica->status;
    replica->role_changed = true;
    report_role(replica, before);
    if (now->leader != RAFT_ID_NONE && now->leader != replica->known_leader) {
        replica->known_leader = now->leader;
        replica->leader_changes++;
    }
    if (before->leader != RAFT_ID_NONE && before->leader != now->leader) {
        replica->former_leader = before->leader;
        replica->former_leader_ms = replica->now_ms;
    }
    if (now->role == RAFT_LEADER && before->role != RAFT_LEADER) {
        log_clock_lead(&replica->clock, replica->now_ms, settings_clock_now(replica));
        replica->inbox.accepted = (struct sequences){0};
        eviction_wait_for(replica, now->last_index);
    }
    if (now->role != RAFT_LEADER && before->role == RAFT_LEADER) {
        replica->announce_at_ms = replica->now_ms; /* it lives: replica_is_heard */
        inbox_refuse_all(replica);
    }
    forward_leader_changed(replica);
    read_rounds_ask_anew(&replica->rounds);
}
