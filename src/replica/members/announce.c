/* announce.c -- what this node tells the others of itself: see announce.h. */
#include "replica/members/announce.h"

#include <string.h>

#include "replica/members/health.h"
#include "replica/members/leader_priority.h"
#include "replica/members/node_info.h"
#include "replica/read/currency.h"
#include "replica/replica_internal.h"
#include "replica/settings/access.h"
#include "replica/settings/differences.h"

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
    replica->priority->has_news = true;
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
