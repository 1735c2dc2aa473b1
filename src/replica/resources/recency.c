/* recency.c -- see recency.h. */
#include "replica/resources/recency.h"

#include "base/level.h"
#include "base/min_max.h"
#include "replica/replica_internal.h"
#include "replica/resources/eviction.h"
#include "replica/settings/settings.h"

/* One message in this time: at most 400,000 keys, or 4 MB, a second for each peer. */
enum { SEND_EVERY_MS = 5 };

_Static_assert(PEER_KEYS_USED_BYTES % KEYSPACE_USE_BYTES == 0, "a message has whole records");

void recency_deinit(struct recency *recency)
{
    buf_deinit(&recency->records);
    buf_deinit(&recency->sent);
    buf_deinit(&recency->walked);
}

bool recency_is_shared(const struct replica *replica)
{
    enum eviction_policy policy = (enum eviction_policy)replica->options.memory.policy;
    return policy == EVICT_ALLKEYS_LRU || policy == EVICT_VOLATILE_LRU ||
           policy == EVICT_ALLKEYS_LFU || policy == EVICT_VOLATILE_LFU;
}

void recency_options_changed(struct replica *replica)
{
    buf_deinit(&replica->recency->records); /* they may be those of another policy */
    keyspace_record_uses(replica->keyspace,
                         recency_is_shared(replica) ? &replica->recency->records : NULL);
}

/* The walk begins again, because the new member needs the keys that it has passed. */
static void add_asker(struct recency *recency, uint64_t member)
{
    uint32_t at = 0;
    while (at < recency->askers_count && recency->askers[at] != member) {
        at++;
    }
    if (at == recency->askers_count && at < LIMIT_MEMBERS) {
        recency->askers[recency->askers_count++] = member;
    }
    recency->walk = (struct keyspace_uses_walk){0};
}

void recency_receive(struct replica *replica, uint64_t from, const struct peer_keys_used *used)
{
    if (used->is_counting != keyspace_counts_access(replica->keyspace)) {
        return;
    }
    keyspace_merge_uses(replica->keyspace, used->records,
                        log_clock_estimate(&replica->clock, replica->now_ms));
    if (used->wants_all) {
        add_asker(replica->recency, from);
    }
}

static void send_to(struct replica *replica, uint64_t member, struct peer_keys_used used)
{
    struct peer_message message = {
        .type = PEER_MESSAGE_KEYS_USED, .from = replica->self, .to = member};
    message.keys_used = used;
    message.keys_used.is_counting = keyspace_counts_access(replica->keyspace);
    if (member != replica->self && settings_level_of(replica, member) >= LEVEL_SHARED_RECENCY) {
        outbox_add_message(&replica->outbox, &message);
    }
}

static void send_to_all(struct replica *replica, struct peer_keys_used used)
{
    const struct raft_configuration *configuration = replica_configuration(replica);
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        send_to(replica, configuration->members[i].id, used);
    }
}

static void report_reads(struct replica *replica)
{
    struct recency *recency = replica->recency;
    size_t size = min_u64(buf_size(&recency->records), PEER_KEYS_USED_BYTES);
    buf_clear(&recency->sent);
    buf_append(&recency->sent, buf_slice(&recency->records).bytes, size);
    buf_consume(&recency->records, size);
    send_to_all(replica, (struct peer_keys_used){.records = buf_slice(&recency->sent)});
}

static void answer_askers(struct replica *replica)
{
    struct recency *recency = replica->recency;
    buf_clear(&recency->walked);
    bool is_more =
        keyspace_walk_uses(replica->keyspace, &recency->walk,
                           log_clock_estimate(&replica->clock, replica->now_ms), &recency->walked);
    struct slice all = buf_slice(&recency->walked);
    for (size_t at = 0; at < all.size; at += PEER_KEYS_USED_BYTES) {
        struct slice part = slice_of(all.bytes + at, min_u64(all.size - at, PEER_KEYS_USED_BYTES));
        for (uint32_t i = 0; i < recency->askers_count; i++) {
            send_to(replica, recency->askers[i], (struct peer_keys_used){.records = part});
        }
    }
    recency->askers_count = is_more ? recency->askers_count : 0;
}

void recency_turn(struct replica *replica)
{
    struct recency *recency = replica->recency;
    bool has_caught_up = replica->eviction->limit.has_caught_up;
    if (has_caught_up && !recency->has_asked && recency_is_shared(replica)) {
        send_to_all(replica, (struct peer_keys_used){.wants_all = true});
    }
    recency->has_asked = has_caught_up;
    if (replica->now_ms < recency_deadline_ms(replica)) {
        return;
    }
    recency->send_at_ms = replica->now_ms + SEND_EVERY_MS;
    if (buf_size(&recency->records) > 0) {
        report_reads(replica);
    }
    if (recency->askers_count > 0) {
        answer_askers(replica);
    }
}

uint64_t recency_deadline_ms(const struct replica *replica)
{
    const struct recency *recency = replica->recency;
    return buf_size(&recency->records) == 0 && recency->askers_count == 0
               ? UINT64_MAX
               : max_u64(recency->send_at_ms, replica->now_ms);
}
