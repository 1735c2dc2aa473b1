/* announce.c -- what this node tells the others of itself: see announce.h. */
#include "replica/announce.h"

#include <string.h>

#include "replica/differences.h"
#include "replica/health.h"
#include "replica/replica_internal.h"

enum { ANNOUNCE_AGAIN_MS = 5000 };

void announce_to(struct replica *replica, uint64_t peer)
{
    struct peer_message message = {
        .type = PEER_MESSAGE_NODE_INFO, .from = replica->self, .to = peer};
    message.node_info = replica->self_info;
    message.node_info.told_more = true;
    message.node_info.wall_ms = replica->wall_ms;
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

static void keep(struct replica *replica, uint64_t id, const struct peer_node_info *info)
{
    for (uint32_t i = 0; i < replica->peers_count; i++) {
        if (replica->peers[i].id == id) {
            replica->peers[i].info = *info;
            replica->peers[i].told_ms = replica->now_ms;
            return;
        }
    }
    uint32_t at = replica->peers_count;
    if (at == LIMIT_MEMBERS) { /* with more nodes than members, some are no members any more */
        for (at = 0; at + 1 < LIMIT_MEMBERS; at++) {
            if (raft_configuration_find(replica_configuration(replica), replica->peers[at].id) ==
                NULL) {
                break;
            }
        }
    } else {
        replica->peers_count++;
    }
    replica->peers[at].id = id;
    replica->peers[at].info = *info;
    replica->peers[at].told_ms = replica->now_ms;
}

void announce_received(struct replica *replica, uint64_t id, const struct peer_node_info *info)
{
    replica->priority.has_news = true;
    keep(replica, id, info);
    access_review(replica);
    /* A member without a password needs the hash, which the network's greeting lacks. */
    if (replica->self_info.access.has_password && !info->access.has_password &&
        raft_configuration_find(replica_configuration(replica), id) != NULL) {
        announce_to(replica, id);
    }
}

void replica_set_client_addresses(struct replica *replica, const struct peer_node_info *info)
{
    struct peer_node_info *self = &replica->self_info;
    self->tls_port = info->tls_port;
    memcpy(self->redis_address, info->redis_address, sizeof(self->redis_address));
    memcpy(self->sentinel_address, info->sentinel_address, sizeof(self->sentinel_address));
    memcpy(self->https_address, info->https_address, sizeof(self->https_address));
    announce_to_all(replica);
}

/* Clients must not be sent to a replica that refuses their reads. */
static void announce_service(struct replica *replica)
{
    bool is_out = replica->is_unready || replica_find_local_refusal(replica) != NULL;
    if (is_out != replica->self_info.is_out_of_service) {
        replica->self_info.is_out_of_service = is_out;
        announce_to_all(replica);
    }
}

/* Only a problem that lasts for two reviews is reported, because a node calls a leader that has
 * just died unreachable until its election timeout expires. */
void replica_review_service(struct replica *replica)
{
    bool was_good = replica->is_ready;
    replica->is_ready = replica_is_ready_itself(replica);
    replica->is_unready = !replica->is_ready && (!was_good || replica->health.is_stopping);
    announce_service(replica);
}

void announce_turn(struct replica *replica)
{
    announce_service(replica);
    if (replica->now_ms >= replica->announce_at_ms) {
        differences_review(replica);
        announce_to_all(replica);
    }
}

uint64_t announce_deadline_ms(const struct replica *replica)
{
    return replica_configuration(replica)->members_count > 1 ? replica->announce_at_ms : UINT64_MAX;
}
