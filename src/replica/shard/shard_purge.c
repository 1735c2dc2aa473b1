/* shard_purge.c -- removes the keys of slots that have moved away, or whose import was rejected.
 *
 * The leader walks its tables and names the keys in log entries, so that all nodes remove the same
 * ones at the same index.
 */
#include "replica/shard/shards_internal.h"

#include "kv/keyspace/keyspace_prefetch.h"
#include "kv/keyspace/keyspace_slots.h"
#include "kv/keyspace/keyspace_watcher.h"

enum { BUCKETS_A_TURN = 1024, ENTRY_BYTES = 24 * 1024 };

struct name {
    uint32_t database;
    struct slice key;
};

/* Reads the next names whose slots are being purged, and returns their number. */
static uint32_t read_names(const struct replica *replica, struct bytes_reader *reader,
                           struct name names[KEYSPACE_PREFETCH_MAX])
{
    struct keyspace_prefetch prefetch = {.count = 0};
    uint32_t count = 0;
    while (count < KEYSPACE_PREFETCH_MAX && bytes_left(reader) > 0 && !reader->bad) {
        struct name name = {.database = shard_number_decode(reader, LIMIT_DATABASES)};
        name.key = bytes_get_slice(reader);
        if (!reader->bad && slot_set_has(&replica->shards->state.purging, hash_slot(name.key))) {
            keyspace_prefetch_add(&prefetch, replica->keyspace, name.database, name.key);
            names[count++] = name;
        }
    }
    keyspace_prefetch_items(&prefetch);
    return count;
}

void shard_purge_apply(struct replica *replica, struct slice bytes)
{
    struct shard_state *state = &replica->shards->state;
    struct bytes_reader reader = bytes_reader_of(bytes);
    struct name names[KEYSPACE_PREFETCH_MAX];
    if (!replica->shards->is_purging) {
        return;
    }
    for (uint32_t count; (count = read_names(replica, &reader, names)) > 0;) {
        for (uint32_t i = 0; i < count; i++) {
            (void)keyspace_delete(replica->keyspace, names[i].database, names[i].key);
            keyspace_pause_for_watcher(replica->keyspace);
        }
    }
    if (keyspace_slot_keys(replica->keyspace, &state->purging).all == 0) {
        memset(&state->purging, 0, sizeof(state->purging));
        shard_store_state(replica);
    }
}

static void add_name(const struct item *item, void *context)
{
    struct shard_purge *purge = context;
    bytes_put_varint(&purge->names, purge->database);
    bytes_put_slice(&purge->names, keyspace_item_key(item));
}

/* Returns whether the walk has reached the end of the last database. */
static bool gather(struct replica *replica)
{
    struct shard_purge *purge = &replica->shards->purge;
    const struct slots_scan scan = {&replica->shards->state.purging, BUCKETS_A_TURN, add_name,
                                    purge};
    purge->cursor = keyspace_scan_slots(replica->keyspace, purge->database, purge->cursor, &scan);
    if (purge->cursor == 0) {
        purge->database = (purge->database + 1) % LIMIT_DATABASES;
    }
    return purge->cursor == 0 && purge->database == 0;
}

bool shard_purge_turn(struct replica *replica)
{
    struct shards *shards = replica->shards;
    struct shard_purge *purge = &shards->purge;
    if (!shards->is_purging) {
        buf_deinit(&purge->names);
        return false;
    }
    shards_wake_at(replica, replica->now_ms + SHARD_RESEND_MS);
    if (replica->applied_index < purge->index || shards_is_throttled(replica) ||
        !shards_may_walk(replica)) {
        return false;
    }
    if (!gather(replica) && buf_size(&purge->names) < ENTRY_BYTES) {
        return true;
    }
    /* Names that are lost here are found again by the next walk. */
    const struct shard_step step = {.type = STEP_PURGE, .bytes = buf_slice(&purge->names)};
    if (shards_propose(replica, &step)) {
        purge->index = replica->status.last_index;
    }
    buf_clear(&purge->names);
    return false;
}
