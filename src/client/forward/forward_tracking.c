/* forward_tracking.c -- CLIENT TRACKING for reads that were forwarded: see forward_events.h. */
#include "base/hash.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "client/executor_internal.h"
#include "client/forward/forward_events.h"
#include "client/forward/forward_internal.h"
#include "client/pubsub/tracking.h"
#include "replica/shard/shard_events.h"
#include "replica/shard/shards.h"

void forward_events_deinit(struct forward_events *events)
{
    for (uint32_t shard = 0; shard < LIMIT_SHARDS; shard++) {
        mem_free(events->changes[shard].indexes);
    }
}

/* Under another node's mask, a value is all but certain to name no session. */
static uint64_t find_mask(const struct executor *executor)
{
    const struct call_origin origin = calls_origin(executor->replica);
    return hash_mix(origin.node, origin.incarnation);
}

uint64_t forward_changer_of(const struct session *session)
{
    return session->tracking->is_no_loop ? session->tracking->number ^ find_mask(session->executor)
                                         : 0;
}

uint64_t forward_find_changer(const struct executor *executor, uint64_t changer)
{
    uint64_t number = changer == 0 ? 0 : changer ^ find_mask(executor);
    return (uint32_t)number < executor->tracking->places_count &&
                   tracking_find(executor->tracking, number) != NULL
               ? number
               : 0;
}

static uint32_t cell_of(const struct executor *executor, struct slice key)
{
    return hash_bytes(executor->tracking->remembered.hash_seed, key) & (FORWARD_RECENT_CELLS - 1);
}

void forward_note_change(struct executor *executor, uint32_t shard, uint64_t index,
                         struct slice key)
{
    struct forward_changes *changes = &executor->forward_events->changes[shard];
    if (changes->indexes == NULL) {
        changes->indexes = mem_alloc_zeroed(FORWARD_RECENT_CELLS, sizeof(*changes->indexes));
    }
    changes->indexes[cell_of(executor, key)] = index;
}

void forward_note_floor(struct executor *executor, uint32_t shard, uint64_t index)
{
    struct forward_changes *changes = &executor->forward_events->changes[shard];
    mem_free(changes->indexes);
    *changes = (struct forward_changes){.read_index = changes->read_index, .floor = index};
}

/* Whether a change after the read may have been handed out already, or may never be. */
static bool may_be_stale(const struct executor *executor, struct slice key,
                         const struct forward_read *read)
{
    const struct replica *replica = executor->replica;
    const struct forward_changes *changes = &executor->forward_events->changes[read->shard];
    bool is_heard = read->shard == shards_state(replica)->number
                        ? (shard_events_wanted(replica) & NOTIFY_CHANGED) != 0
                        : shard_events_are_heard(replica, read->shard, NOTIFY_CHANGED);
    return !is_heard || changes->floor > read->index ||
           (changes->indexes != NULL && changes->indexes[cell_of(executor, key)] > read->index);
}

void forward_note_read(struct session *session, struct slice key, const struct forward_read *read)
{
    if (!session->is_open || !session->tracking->is_on) {
        return;
    }
    bool has_shard = read->shard < LIMIT_SHARDS;
    if (has_shard) {
        struct forward_changes *changes = &session->executor->forward_events->changes[read->shard];
        changes->read_index = max_u64(changes->read_index, read->index);
    }
    tracking_note_forwarded_read(session, key, read->has_caching,
                                 !has_shard || may_be_stale(session->executor, key, read));
}

struct reply *forward_reply_for_push(struct session *session)
{
    struct forwarding *forwarding = session->forwarding;
    if (forwarding->run == NULL || buf_size(&forwarding->pushes) >= FORWARD_KEEP_BYTES) {
        return &session->reply;
    }
    forwarding->to_pushes =
        (struct reply){.out = &forwarding->pushes, .protocol = session->reply.protocol};
    return &forwarding->to_pushes;
}
