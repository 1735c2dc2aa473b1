/* node_info.c -- see node_info.h. */
#include "replica/members/node_info.h"

#include "base/min_max.h"
#include "kv/keyspace/keyspace_cost.h"
#include "replica/replica_internal.h"
#include "replica/time/round_trips.h"

enum { ANNOUNCE_AGAIN_MS = 5000 };

void announce_to(struct replica *replica, uint64_t peer)
{
    struct peer_message message = {
        .type = PEER_MESSAGE_NODE_INFO, .from = replica->self, .to = peer};
    message.node_info = replica->self_info;
    message.node_info.told_more = true;
    message.node_info.wall_ms = replica->wall_ms;
    message.node_info.state_index =
        replica->is_state_missing
            ? 0
            : min_u64(replica->applied_index, replica->status.persisted_index);
    message.node_info.data_bytes = keyspace_data_bytes(replica->keyspace);
    message.node_info.next_index = replica->status.last_index + 1;
    message.node_info.lacks_vote = !replica->status.is_voter;
    round_trips_stamp(replica, peer, &message.node_info.echo);
    outbox_add_message(&replica->outbox, &message);
}

void announce_to_all(struct replica *replica)
{
    const struct raft_configuration *configuration = replica_configuration(replica);
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        if (configuration->members[i].id != replica->self) {
            announce_to(replica, configuration->members[i].id);
        }
    }
    replica->announce_at_ms = replica->now_ms + ANNOUNCE_AGAIN_MS;
}

bool node_info_most_disks_are_low(const struct replica *replica)
{
    const struct raft_configuration *configuration = replica_configuration(replica);
    uint32_t voters = 0;
    uint32_t low = 0;
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        const struct raft_member *member = &configuration->members[i];
        const struct peer_node_info *info = replica_peer_info(replica, member->id);
        voters += member->role == RAFT_VOTER;
        low += member->role == RAFT_VOTER && info != NULL && info->is_disk_low;
    }
    return voters - low <= voters / 2;
}
