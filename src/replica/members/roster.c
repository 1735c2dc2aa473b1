/* roster.c -- see roster.h. */
#include "replica/members/roster.h"

#include <stdio.h>
#include <string.h>

#include "replica/service.h"

void roster_write_id(uint64_t id, const uint8_t *cluster_id, char out[ROSTER_ID_BYTES])
{
    int size = snprintf(out, ROSTER_ID_BYTES, "%016llx", (unsigned long long)id);
    for (int i = 0; size + 2 < ROSTER_ID_BYTES; i++, size += 2) {
        (void)snprintf(out + size, 3, "%02x", cluster_id[i % RAFT_CLUSTER_ID_BYTES]);
    }
}

void roster_redis_address(const struct replica *replica, uint64_t id, bool has_tls,
                          struct address *out)
{
    const struct peer_node_info *told = replica_peer_info(replica, id);
    (void)address_split(replica_node_redis_address(replica, id), out);
    if (has_tls && told != NULL && told->tls_port != 0 && out->port != 0) {
        out->port = told->tls_port;
    }
}

const struct raft_member *roster_find_other_at(const struct replica *replica, const char *address)
{
    const struct raft_configuration *configuration = replica_configuration(replica);
    for (uint32_t i = 0; i < configuration->members_count && address[0] != '\0'; i++) {
        const struct raft_member *member = &configuration->members[i];
        if (member->id != replica_raft_status(replica)->id &&
            strcmp(replica_node_redis_address(replica, member->id), address) == 0) {
            return member;
        }
    }
    return NULL;
}

bool roster_is_online(const struct replica *replica, const struct raft_progress *progress)
{
    const struct peer_node_info *told = replica_peer_info(replica, progress->id);
    return progress->recently_active && progress->state != RAFT_SNAPSHOT && told != NULL &&
           !told->is_out_of_service;
}

/* A leader hears from all others with every heartbeat. */
static void look_at_progress(const struct replica *replica, struct roster *roster)
{
    struct raft_progress progress[LIMIT_MEMBERS];
    uint32_t count = replica_get_progress(replica, progress, LIMIT_MEMBERS);
    for (uint32_t i = 0; i < count; i++) {
        for (uint32_t j = 0; j < roster->count; j++) {
            struct roster_node *node = &roster->nodes[j];
            if (node->member->id == progress[i].id) {
                node->is_in_service &= roster_is_online(replica, &progress[i]);
                node->serves &= node->is_in_service;
                node->silent_ms = replica_now_ms(replica) - progress[i].last_contact_ms;
                node->match_index = progress[i].match_index;
            }
        }
    }
}

void roster_look(const struct replica *replica, bool has_tls, struct roster *out)
{
    const struct raft_status *status = replica_raft_status(replica);
    const struct raft_configuration *configuration = replica_configuration(replica);
    const struct raft_member *members[LIMIT_MEMBERS];
    *out =
        (struct roster){.count = replica_members_by_name(replica, members), .term = status->term};
    for (uint32_t i = 0; i < out->count; i++) {
        struct roster_node *node = &out->nodes[i];
        uint64_t id = members[i]->id;
        const struct peer_node_info *told = replica_peer_info(replica, id);
        node->member = members[i];
        node->is_self = id == status->id;
        node->silent_ms = replica_silent_ms(replica, id);
        roster_write_id(id, configuration->cluster_id, node->id);
        roster_redis_address(replica, id, has_tls, &node->redis);
        if (told != NULL) {
            (void)address_split(told->sentinel_address, &node->sentinel);
        }
        bool is_leader = id == status->leader;
        node->is_in_service = told != NULL && (is_leader || !told->is_out_of_service) &&
                              (is_leader || node->is_self || replica_is_heard(replica, id));
        node->serves = node->is_in_service && node->redis.port != 0;
        if (is_leader && status->is_leader_settled && node->serves) {
            out->leader = node;
        }
    }
    look_at_progress(replica, out);
}

const struct roster_node *roster_self(const struct roster *roster)
{
    for (uint32_t i = 0; i < roster->count; i++) {
        if (roster->nodes[i].is_self) {
            return &roster->nodes[i];
        }
    }
    return NULL;
}

void roster_reply_own_id(const struct roster *roster, struct reply *reply)
{
    const struct roster_node *self = roster_self(roster);
    if (self == NULL) {
        reply_error(reply, ROSTER_ERROR_NO_MEMBER);
    } else {
        reply_bulk_string(reply, self->id);
    }
}
