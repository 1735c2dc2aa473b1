/* status.c -- looking at the node: for INFO, ROLE, the HTTP status routes and the server. */
#include <stddef.h>
#include <string.h>

#include "replica/members/membership.h"
#include "replica/replica_internal.h"

void *replica_audience(const struct replica *replica)
{
    return replica->audience.context;
}

const struct raft_configuration *replica_configuration(const struct replica *replica)
{
    return raft_configuration_latest(replica->raft);
}

uint32_t replica_members_by_name(const struct replica *replica,
                                 const struct raft_member *out[LIMIT_MEMBERS])
{
    const struct raft_configuration *configuration = replica_configuration(replica);
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        const struct raft_member *member = &configuration->members[i];
        uint32_t at = i;
        while (at > 0 && strcmp(out[at - 1]->name, member->name) > 0) {
            out[at] = out[at - 1];
            at--;
        }
        out[at] = member;
    }
    return configuration->members_count;
}

enum raft_member_role replica_member_role(const struct replica *replica, uint64_t id)
{
    const struct raft_member *member = raft_configuration_find(replica_configuration(replica), id);
    return member == NULL ? 0 : member->role;
}

const struct peer_node_info *replica_peer_info(const struct replica *replica, uint64_t peer)
{
    if (peer == replica->self) {
        return &replica->self_info;
    }
    for (uint32_t i = 0; i < replica->peers_count; i++) {
        if (replica->peers[i].id == peer) {
            return &replica->peers[i].info;
        }
    }
    return NULL;
}

uint64_t replica_silent_ms(const struct replica *replica, uint64_t peer)
{
    for (uint32_t i = 0; i < replica->peers_count; i++) {
        if (replica->peers[i].id == peer) {
            return replica->now_ms - replica->peers[i].told_ms;
        }
    }
    return peer == replica->self ? 0 : UINT64_MAX;
}

bool replica_is_heard(const struct replica *replica, uint64_t peer)
{
    enum { EARLY_MS = 100 }; /* it may speak before this node hears of the next leader */
    uint64_t silent_ms = replica_silent_ms(replica, peer);
    struct host_peer link;
    replica->host.get_peer(replica->host.context, peer, &link);
    bool has_died = peer == replica->former_leader && silent_ms != UINT64_MAX &&
                    silent_ms > replica->now_ms - replica->former_leader_ms + EARLY_MS;
    return link.is_connected && !has_died && silent_ms <= REPLICA_SILENT_MS_MAX;
}

bool replica_reaches_majority(const struct replica *replica)
{
    const struct raft_configuration *configuration = replica_configuration(replica);
    uint32_t voters = 0;
    uint32_t reached = 0;
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        const struct raft_member *member = &configuration->members[i];
        if (member->role == RAFT_VOTER) {
            voters++;
            reached += member->id == replica->self || replica_is_heard(replica, member->id);
        }
    }
    return reached > voters / 2;
}

uint32_t replica_get_progress(const struct replica *replica, struct raft_progress *out,
                              uint32_t capacity)
{
    return raft_get_progress(replica->raft, out, capacity);
}

/* A string that the log records of a member or, where it has none, that the node told itself. The
 * record of a restored node may name another cluster, so its move counts before it is recorded. */
static const char *lookup(const struct replica *replica, uint64_t id, size_t member_offset,
                          size_t info_offset)
{
    const struct raft_member *member = raft_configuration_find(replica_configuration(replica), id);
    const struct peer_node_info *info = replica_peer_info(replica, id);
    const struct raft_member *moved = &replica->membership->moved;
    const char *text = member == NULL ? "" : (const char *)member + member_offset;
    const char *next = (const char *)moved + member_offset;
    if (member != NULL && moved->id == id && next[0] != '\0' &&
        replica_configuration(replica)->members_count == 1) {
        return next;
    }
    return text[0] != '\0' || info == NULL ? text : (const char *)info + info_offset;
}

const char *replica_node_name(const struct replica *replica, uint64_t id)
{
    return lookup(replica, id, offsetof(struct raft_member, name),
                  offsetof(struct peer_node_info, name));
}

const char *replica_node_http_address(const struct replica *replica, uint64_t id)
{
    /* A membership change can replace a recorded address, but not remove it. */
    const struct peer_node_info *info = replica_peer_info(replica, id);
    if (info != NULL && info->is_http_closed) {
        return "";
    }
    return lookup(replica, id, offsetof(struct raft_member, http_address),
                  offsetof(struct peer_node_info, http_address));
}

const char *replica_node_redis_address(const struct replica *replica, uint64_t id)
{
    const struct peer_node_info *info = replica_peer_info(replica, id);
    if (info != NULL && info->redis_address[0] == '\0') {
        return ""; /* it has closed its Redis ports */
    }
    return lookup(replica, id, offsetof(struct raft_member, redis_address),
                  offsetof(struct peer_node_info, redis_address));
}

void replica_get_status(struct replica *replica, struct replica_status *out)
{
    *out = (struct replica_status){
        .raft = replica->status,
        .applied_index = replica->applied_index,
        .state_hash = keyspace_state_hash(replica->keyspace),
        .unanswered_bytes = replica->batches.bytes,
        .clock_ms = log_clock_estimate(&replica->clock, replica->now_ms),
        .level = keyspace_level(replica->keyspace),
        .leader_changes = replica->leader_changes,
        .leader_name = replica_node_name(replica, replica->status.leader),
        .leader_http_address = replica_node_http_address(replica, replica->status.leader),
        .role_text = membership_role_text(replica),
        .is_state_missing = replica->is_state_missing,
    };
    memcpy(out->cluster_id, replica->applied_configuration.cluster_id, RAFT_CLUSTER_ID_BYTES);
}

bool replica_owes_answers(const struct replica *replica)
{
    return replica->batches.bytes > 0 || replica->membership->requests_count > 0 ||
           read_rounds_are_waiting(&replica->rounds);
}
