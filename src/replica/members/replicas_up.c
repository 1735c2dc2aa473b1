/* replicas_up.c -- see replicas_up.h. */
#include "replica/members/replicas_up.h"

#include "replica/members/node_info.h"
#include "replica/replica_internal.h"

enum { COUNT_EVERY_MS = 100 };

uint32_t replicas_up_wanted(const struct replica *replica)
{
    const struct replica_options *options = &replica->options;
    return options->min_replicas_lag_seconds == 0 ? 0 : options->min_replicas;
}

static uint32_t count_as_leader(const struct replica *replica)
{
    struct raft_progress progress[LIMIT_MEMBERS];
    uint32_t count = replica_get_progress(replica, progress, LIMIT_MEMBERS);
    uint64_t silent_ms = (uint64_t)replica->options.min_replicas_lag_seconds * 1000;
    uint32_t up = 0;
    for (uint32_t i = 0; i < count; i++) {
        up += replica->now_ms - progress[i].last_contact_ms <= silent_ms;
    }
    return up;
}

uint32_t replicas_up_count(const struct replica *replica)
{
    if (replica->status.role == RAFT_LEADER) {
        return count_as_leader(replica);
    }
    const struct peer_node_info *info = replica_peer_info(replica, replica->status.leader);
    /* A leader that has not told yet, or is of a version that does not, is given the benefit of the
     * doubt: what it answers is on a majority. */
    uint32_t members = replica_configuration(replica)->members_count;
    uint32_t others = members == 0 ? LIMIT_MEMBERS : members - 1;
    return info == NULL || info->replicas_up == 0 ? others : info->replicas_up - 1;
}

#define REFUSAL "NOREPLICAS Not enough good replicas to write."

bool replicas_up_are_few(const struct replica *replica)
{
    uint32_t wanted = replicas_up_wanted(replica);
    return wanted > 0 && replicas_up_count(replica) < wanted;
}

const char *replicas_up_find_refusal(const struct replica *replica, const struct command *command,
                                     uint32_t flags)
{
    bool is_exec = command->id == COMMAND_EXEC;
    if ((flags & COMMAND_FLAG_WRITE) == 0 || !replicas_up_are_few(replica)) {
        return NULL;
    }
    return is_exec ? "EXECABORT Transaction discarded because of: " REFUSAL : REFUSAL;
}

void replicas_up_turn(struct replica *replica)
{
    if (replica->now_ms < replica->count_replicas_at_ms) {
        return;
    }
    replica->count_replicas_at_ms = replica->now_ms + COUNT_EVERY_MS;
    bool counts =
        replica->status.role == RAFT_LEADER && replica->options.min_replicas_lag_seconds > 0;
    uint32_t told = counts ? count_as_leader(replica) + 1 : 0;
    if (told != replica->self_info.replicas_up) {
        replica->self_info.replicas_up = told;
        announce_to_all(replica);
    }
}
