/* shard_send.c -- addressing messages to other shards. */
#include "replica/settings/access.h"
#include "replica/shard/shards_internal.h"

#include <stdio.h>

enum {
    HOPS_MAX = 4, /* through the leader of one shard to that of another, and two to spare */
    KEEP_BYTES = 256 * 1024,
};

static void encode(struct replica *replica, const struct shard_message *message)
{
    buf_clear_and_shrink(&replica->shards->message, KEEP_BYTES);
    replica->shards->may_detour = message->type != SHARD_MESSAGE_PUBLISH;
    if (identity_may_send(replica, message)) {
        shard_message_encode(message, &replica->shards->message);
    }
}

static const char *raft_address_of(const struct replica *replica, uint64_t id)
{
    const struct raft_configuration *configuration = replica_configuration(replica);
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        if (configuration->members[i].id == id) {
            return configuration->members[i].raft_address;
        }
    }
    return "";
}

void shard_send_begin(struct replica *replica, enum shard_message_type type, uint32_t to,
                      struct slice body)
{
    shard_send_begin_flow(replica, type, to, body, &(struct shard_flow){.number = 0});
}

struct shard_message shard_send_header(struct replica *replica, enum shard_message_type type,
                                       uint32_t to)
{
    struct shards *shards = replica->shards;
    struct shard_message message = {.position = identity_position(replica),
                                    .sent_ms = replica->now_ms,
                                    .mark = replica->highest_mark,
                                    .type = type,
                                    .cluster = shards->state.cluster,
                                    .sender = shards_own_id(replica),
                                    .first = shards_first_id(replica),
                                    .has_password = replica->access->cluster.rules.has_password,
                                    .from = shards->state.number,
                                    .to = to};
    (void)snprintf(message.address, sizeof(message.address), "%s",
                   shards->identity.is_relocated ? replica->self_info.raft_address
                                                 : raft_address_of(replica, replica->self));
    return message;
}

void shard_send_begin_flow(struct replica *replica, enum shard_message_type type, uint32_t to,
                           struct slice body, const struct shard_flow *flow)
{
    struct shard_message message = shard_send_header(replica, type, to);
    message.flow = *flow;
    message.body = body;
    encode(replica, &message);
}

void shard_send_begin_step(struct replica *replica, uint32_t to, const struct shard_step *step)
{
    struct buf *body = &replica->shards->body;
    buf_clear_and_shrink(body, KEEP_BYTES);
    shard_step_encode(step, body);
    shard_send_begin(replica, SHARD_MESSAGE_STEP, to, buf_slice(body));
}

bool shard_send_begin_relay(struct replica *replica, const struct shard_message *message)
{
    struct shard_message relayed = *message;
    relayed.hops++;
    encode(replica, &relayed);
    return relayed.hops <= HOPS_MAX;
}

void shard_send_to(struct replica *replica, const char *address)
{
    const struct slice message = buf_slice(&replica->shards->message);
    if (address[0] != '\0' && message.size > 0 &&
        !(replica->shards->may_detour && shard_detour_send(replica, address, message))) {
        replica->host.send_to_shard(replica->host.context, address, message);
    }
}

void shard_send_to_nodes(struct replica *replica, uint32_t shard)
{
    const struct shard_roster *roster = shards_roster(replica, shard);
    bool is_own = shard == replica->shards->state.number;
    for (uint32_t i = 0; i < roster->count; i++) {
        /* The original of a relocated node has its ID. */
        if (!is_own || roster->nodes[i].id != replica->self ||
            replica->shards->identity.rejection == REJECTION_RELOCATED) {
            shard_send_to(replica, roster->nodes[i].raft_address);
        }
    }
}

void shard_send_to_leader(struct replica *replica, uint32_t shard, uint32_t attempt)
{
    if (shard == replica->shards->state.number) {
        shard_send_to(replica, raft_address_of(replica, replica->status.leader));
        return;
    }
    const struct shard_status *status = shards_status(replica, shard);
    const struct shard_roster *roster = shards_roster(replica, shard);
    if (roster->count == 0) {
        return;
    }
    bool trusts_status = status != NULL && attempt % 2 == 0;
    uint32_t chosen = (status == NULL ? attempt : attempt / 2) % roster->count;
    for (uint32_t i = 0; trusts_status && i < roster->count; i++) {
        chosen = roster->nodes[i].id == status->leader ? i : chosen;
    }
    shard_send_to(replica, roster->nodes[chosen].raft_address);
}
