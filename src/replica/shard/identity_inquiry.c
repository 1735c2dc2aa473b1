/* identity_inquiry.c -- a node asks other shards what they know about its own shard.
 *
 * SHARD_MESSAGE_INQUIRY has one byte: 1 if the receiver should look for a leader of that shard.
 * If the ID of the sender's Raft group follows, it is a greeting, which is noted and not answered.
 * SHARD_MESSAGE_RECORD answers it, and any message of an outdated generation. It has the ID of the
 * shard that it concerns, and one byte: 1 if it answers a node of the same cluster. In that case
 * the known position follows, and as varints the milliseconds since the last report of that shard's
 * leader and the generation of its last replacement. Otherwise the roster follows that lists the
 * node's address.
 */
#include "replica/shard/shards_internal.h"

#include "base/min_max.h"

/* ---- Asking ---- */

static void begin_question(struct replica *replica, uint32_t shard, bool seeks_original)
{
    const uint8_t body = seeks_original;
    shard_send_begin(replica, SHARD_MESSAGE_INQUIRY, shard, slice_of(&body, 1));
}

void identity_begin_inquiry(struct replica *replica, bool seeks_original)
{
    replica->shards->identity.inquiry = (struct identity_inquiry){
        .has_begun = true, .seeks_original = seeks_original, .begun_ms = replica->now_ms};
}

static bool owes_answer(const struct replica *replica, uint32_t shard)
{
    return shard != replica->shards->state.number && identity_known(replica, shard) != NULL &&
           (replica->shards->identity.inquiry.answered >> shard & 1) == 0;
}

bool identity_has_all_answers(const struct replica *replica)
{
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        if (owes_answer(replica, i)) {
            return false;
        }
    }
    return true;
}

void identity_inquiry_turn(struct replica *replica)
{
    struct shards *shards = replica->shards;
    struct identity_inquiry *inquiry = &shards->identity.inquiry;
    bool is_urgent = replica->now_ms < inquiry->begun_ms + SHARD_INQUIRY_MS;
    bool seeks = inquiry->seeks_original && is_urgent;
    if (!seeks && shards->identity.rejection != REJECTION_NONE) {
        return;
    }
    if (replica->now_ms >= inquiry->ask_at_ms) {
        inquiry->ask_at_ms = replica->now_ms + (is_urgent ? SHARD_RESEND_MS : SHARD_RETRY_MS);
        for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
            if (seeks ? shards->catalog->shards[i].exists : owes_answer(replica, i)) {
                begin_question(replica, i, seeks);
                shard_send_to_nodes(replica, i);
            }
        }
    }
    shards_wake_at(replica, inquiry->ask_at_ms);
}

/* Whether a bootstrap on empty disks can have made this group. A new shard serves no keys until it
 * has joined, and restored shards have another ID than their cluster. */
static bool may_be_wiped(const struct replica *replica)
{
    const struct shard_state *state = &replica->shards->state;
    const struct shard_id own = shards_own_id(replica);
    return replica->applied_term == replica->status.term && !replica->is_state_missing &&
           (state->standing == SHARD_ALONE ? !shard_join_is_pending(replica)
                                           : shard_id_equals(&own, &state->cluster));
}

/* Old disks of shard 0 may be from before the cluster was sharded. */
static bool is_of_own_cluster(const struct replica *replica, const struct shard_message *message)
{
    const struct shard_id own = shards_own_id(replica);
    return shard_id_equals(&replica->shards->state.cluster, &message->cluster) ||
           shard_id_equals(&message->first, &own);
}

void identity_ask_stranger(struct replica *replica, const struct shard_message *message)
{
    bool is_foreign = !is_of_own_cluster(replica, message);
    if (is_foreign ? !may_be_wiped(replica) : message->type != SHARD_MESSAGE_STATUS) {
        return;
    }
    /* Version 0.3.0 cannot be asked, but its statuses go only to the nodes of its catalog. */
    if (is_foreign && message->position.index == 0 && message->type == SHARD_MESSAGE_STATUS &&
        replica->shards->state.standing == SHARD_ALONE && !shard_join_has_keys(replica)) {
        replica->shards->identity.expecting_cluster = message->cluster;
        identity_review(replica);
    } else {
        begin_question(replica, message->from, false);
        shard_send_to(replica, message->address);
    }
}

/* ---- Greetings ---- */

void identity_begin_greeting(struct replica *replica)
{
    const struct shard_generation own = identity_own(replica);
    struct buf *body = &replica->shards->body;
    buf_clear(body);
    bytes_put_u8(body, 0);
    shard_id_encode(&own.group, body);
    shard_send_begin(replica, SHARD_MESSAGE_INQUIRY, SHARD_FIRST, buf_slice(body));
}

bool identity_take_greeting(struct replica *replica, const struct shard_message *message)
{
    if (message->type != SHARD_MESSAGE_INQUIRY || message->body.size <= 1) {
        return false;
    }
    struct bytes_reader reader = bytes_reader_of(message->body);
    (void)bytes_get_u8(&reader);
    shard_id_decode(&reader, &replica->shards->identity.greeter);
    return true;
}

/* ---- Answering ---- */

/* The shard that a node of another cluster could be mistaken for, or SHARD_NONE. */
static uint32_t find_expected(const struct replica *replica, const struct shard_message *message)
{
    const struct shard_catalog *catalog = replica->shards->catalog;
    /* A node without a leader may have an outdated catalog. */
    if (replica->status.leader == RAFT_ID_NONE || replica->applied_term != replica->status.term ||
        shard_catalog_find(catalog, &message->sender) != SHARD_NONE) {
        return SHARD_NONE;
    }
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        if ((i == SHARD_FIRST || slot_set_count(&catalog->shards[i].slots) > 0) &&
            shard_roster_has_address(shards_roster(replica, i), message->address)) {
            return i;
        }
    }
    return SHARD_NONE;
}

static void put_known(const struct replica *replica, uint32_t shard, struct buf *out)
{
    const struct generation_position *known = identity_known(replica, shard);
    struct generation_position position = {.index = 0};
    if (shard == replica->shards->state.number) {
        position = identity_position(replica);
    } else if (known != NULL) {
        position = *known;
    }
    generation_position_encode(&position, out);
    bytes_put_varint(out, shards_silent_ms(replica, shard));
    bytes_put_varint(out, shards_replacement(replica, shard).generation);
}

void identity_answer(struct replica *replica, const struct shard_message *message)
{
    struct shards *shards = replica->shards;
    if (shards->state.standing != SHARD_MEMBER) {
        return;
    }
    bool is_of_cluster = shard_id_equals(&shards->state.cluster, &message->cluster) ||
                         shard_catalog_find(shards->catalog, &message->sender) == SHARD_FIRST;
    uint32_t shard = is_of_cluster ? message->from : find_expected(replica, message);
    if (shard == SHARD_NONE) {
        return;
    }
    buf_clear(&shards->body);
    shard_id_encode(&shards->catalog->shards[shard].id, &shards->body);
    bytes_put_u8(&shards->body, is_of_cluster);
    if (is_of_cluster) {
        put_known(replica, shard, &shards->body);
    } else {
        shard_roster_encode(shards_roster(replica, shard), &shards->body);
    }
    shard_send_begin(replica, SHARD_MESSAGE_RECORD, shard, buf_slice(&shards->body));
    shard_send_to(replica, message->address);
    if (message->type == SHARD_MESSAGE_INQUIRY &&
        slice_equals(message->body, SLICE_LITERAL("\1"))) {
        shard_send_begin(replica, SHARD_MESSAGE_ASK, shard, slice_of(NULL, 0));
        shard_send_to_nodes(replica, shard);
    }
}

/* ---- Answers ---- */

static void take_known(struct replica *replica, struct bytes_reader *reader)
{
    /* A report that was under way when the inquiry began proves nothing. */
    enum { UNDER_WAY_MS = SHARD_INQUIRY_MS / 4 };
    struct identity_inquiry *inquiry = &replica->shards->identity.inquiry;
    struct generation_position position;
    generation_position_decode(reader, &position);
    uint64_t silent_ms = bytes_get_varint(reader);
    uint64_t replaced = bytes_get_varint(reader);
    if (!reader->bad) {
        replica->shards->identity.is_replaced |=
            replaced > shards_replacement(replica, replica->shards->state.number).generation;
        inquiry->has_found_original |=
            silent_ms < minus_u64(replica->now_ms, inquiry->begun_ms + UNDER_WAY_MS);
        identity_note_position(replica, &position);
    }
}

/* One reused address must not stop an unrelated cluster, so it takes most of this group's. */
static bool is_expected(const struct replica *replica, struct bytes_reader *reader)
{
    const struct raft_configuration *configuration = replica_configuration(replica);
    struct shard_roster roster = {.count = 0};
    uint32_t listed = 0;
    shard_roster_decode(reader, &roster);
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        listed += shard_roster_has_address(&roster, configuration->members[i].raft_address);
    }
    shard_roster_deinit(&roster);
    return 2 * listed > configuration->members_count;
}

/* The other shards write only to the addresses that they know, and the leader may have another. */
static void relay_to_members(struct replica *replica, const struct shard_message *message)
{
    const struct raft_configuration *configuration = replica_configuration(replica);
    if (message->hops > 0 || !shard_send_begin_relay(replica, message)) {
        return;
    }
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        if (configuration->members[i].id != replica->self) {
            shard_send_to(replica, configuration->members[i].raft_address);
        }
    }
}

void identity_receive_answer(struct replica *replica, const struct shard_message *message)
{
    struct shard_identity *identity = &replica->shards->identity;
    const struct shard_id own = shards_own_id(replica);
    struct bytes_reader reader = bytes_reader_of(message->body);
    struct shard_id id;
    shard_id_decode(&reader, &id);
    const bool is_for_member = bytes_get_u8(&reader) != 0;
    if (is_for_member != is_of_own_cluster(replica, message)) {
        return; /* this node has joined or left that cluster since it asked */
    }
    if (is_for_member) {
        identity->inquiry.answered |= UINT64_C(1) << message->from;
        if (shard_id_equals(&id, &own)) {
            take_known(replica, &reader);
        }
    } else if (may_be_wiped(replica) && is_expected(replica, &reader)) {
        identity->expecting_cluster = message->cluster;
        relay_to_members(replica, message);
    }
    identity_review(replica);
}
