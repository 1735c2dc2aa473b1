/* recency.c -- see recency.h. */
#include "replica/recency.h"

#include "base/level.h"
#include "base/min_max.h"
#include "kv/keyspace/keyspace_uses.h"
#include "replica/replica_internal.h"

/* One message in this time: at most 400,000 keys, or 4 MB, a second for each peer. */
enum { SEND_EVERY_MS = 5 };

_Static_assert(PEER_KEYS_USED_BYTES % KEYSPACE_USE_BYTES == 0, "a message has whole records");

void recency_deinit(struct recency *recency)
{
    buf_deinit(&recency->records);
    buf_deinit(&recency->sent);
}

static bool is_shared(const struct replica *replica)
{
    enum eviction_policy policy = (enum eviction_policy)replica->options.memory.policy;
    return policy == EVICT_ALLKEYS_LRU || policy == EVICT_VOLATILE_LRU ||
           policy == EVICT_ALLKEYS_LFU || policy == EVICT_VOLATILE_LFU;
}

void recency_options_changed(struct replica *replica)
{
    buf_deinit(&replica->recency.records); /* they may be those of another policy */
    keyspace_record_uses(replica->keyspace, is_shared(replica) ? &replica->recency.records : NULL);
}

void recency_receive(struct replica *replica, const struct peer_keys_used *used)
{
    if (used->is_counting == keyspace_counts_access(replica->keyspace)) {
        keyspace_merge_uses(replica->keyspace, used->records,
                            log_clock_estimate(&replica->clock, replica->now_ms));
    }
}

void recency_turn(struct replica *replica)
{
    struct recency *recency = &replica->recency;
    if (replica->now_ms < recency_deadline_ms(replica)) {
        return;
    }
    recency->send_at_ms = replica->now_ms + SEND_EVERY_MS;
    size_t size = min_u64(buf_size(&recency->records), PEER_KEYS_USED_BYTES);
    buf_clear(&recency->sent);
    buf_append(&recency->sent, buf_slice(&recency->records).bytes, size);
    buf_consume(&recency->records, size);
    struct peer_message message = {.type = PEER_MESSAGE_KEYS_USED, .from = replica->self};
    message.keys_used = (struct peer_keys_used){keyspace_counts_access(replica->keyspace),
                                                buf_slice(&recency->sent)};
    const struct raft_configuration *configuration = replica_configuration(replica);
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        message.to = configuration->members[i].id;
        if (message.to != replica->self &&
            settings_level_of(replica, message.to) >= LEVEL_SHARED_RECENCY) {
            outbox_add_message(&replica->outbox, &message);
        }
    }
}

uint64_t recency_deadline_ms(const struct replica *replica)
{
    const struct recency *recency = &replica->recency;
    return buf_size(&recency->records) == 0 ? UINT64_MAX
                                            : max_u64(recency->send_at_ms, replica->now_ms);
}
