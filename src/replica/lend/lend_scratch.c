/* lend_scratch.c -- the life of a scratch, the values that it takes and what it lacks. */
#include "base/hash.h"
#include "base/level.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "command/transfer/transfer.h"
#include "kv/keyspace/keyspace_change.h"
#include "kv/keyspace/keyspace_cost.h"
#include "kv/keyspace/keyspace_limits.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/keyspace/keyspace_slots.h"
#include "kv/types/hash_table.h"
#include "replica/lend/lend_internal.h"
#include "replica/lend/lend_shard.h"
#include "replica/replica_internal.h"
#include "script/script.h"

/* A round locks only a part of very many keys, so that it does not hold up a shard for long. It
 * also rewrites the whole lock, so the part grows with the keys. */
enum { ROUND_KEYS_MIN = 16 * 1024, KEY_ROUNDS_MAX = 64 };

#define NEEDS_UPGRADE                                                                              \
    "CROSSSLOT The command needs keys that it did not declare, or more than 1 MB of other "        \
    "shards' values, and has changed nothing. That works once all nodes are upgraded"

void key_list_add(struct key_list *list, struct lent_key *key)
{
    list->keys = mem_grow(list->keys, list->count, &list->capacity, sizeof(struct lent_key *));
    list->keys[list->count++] = key;
}

/* ---- Life ---- */

struct lend_scratch *lend_begin(struct replica *replica, const struct lend_setup *setup)
{
    struct lend_scratch *scratch = mem_alloc_zeroed(1, sizeof(*scratch));
    scratch->replica = replica;
    scratch->setup = *setup;
    scratch->keyspace = keyspace_create(replica->hash_seed);
    scratch->lent.keyspace = scratch->keyspace;
    scratch->answers = keyspace_create_container(scratch->keyspace, VALUE_TYPE_HASH);
    scratch->seed = hash_mix(replica->hash_seed, prng_next(&replica->prng));
    scratch->room_bytes = UINT64_MAX;
    lend_begin_memory(scratch);
    lend_begin_time(scratch);
    keyspace_set_settings(scratch->keyspace, keyspace_level(replica->keyspace), 0);
    keyspace_set_limits(scratch->keyspace, keyspace_limits(replica->keyspace));
    keyspace_set_budgets(scratch->keyspace, keyspace_budgets(replica->keyspace));
    keyspace_set_json_choice(scratch->keyspace, keyspace_json_choice(replica->keyspace));
    keyspace_set_redis_compat(scratch->keyspace, keyspace_redis_compat(replica->keyspace));
    keyspace_set_access(scratch->keyspace,
                        &(struct keyspace_access){keyspace_counts_access(replica->keyspace),
                                                  replica->options.memory.lfu_log_factor,
                                                  replica->options.memory.lfu_decay_minutes});
    /* With a fixed seed, a repeated transaction would always or never raise an LFU counter.
     */
    keyspace_seed_access(scratch->keyspace, scratch->seed);
    keyspace_set_unnoted(scratch->keyspace, setup->is_no_touch);
    keyspace_set_applied_index(scratch->keyspace, 1);
    lend_listen(scratch);
    return scratch;
}

static void free_lender(struct lender *lender)
{
    struct buf *bufs[] = {&lender->claims, &lender->changes,        &lender->events,
                          &lender->reads,  &lender->asked,          &lender->sent,
                          &lender->queued, &lender->deletions.head, &lender->deletions.names,
                          &lender->staged};
    for (size_t i = 0; i < sizeof(bufs) / sizeof(bufs[0]); i++) {
        buf_deinit(bufs[i]);
    }
    mem_free(lender->fetches.keys);
    mem_free(lender->hidings.keys);
    mem_free(lender);
}

void lend_end(struct lend_scratch *scratch)
{
    if (scratch == NULL) {
        return;
    }
    if (scratch->is_journaled) {
        command_undo_keep(&scratch->section);
    }
    lend_release_charge(scratch->replica, scratch->memory.charged);
    lend_forget_listed(scratch);
    lent_keys_deinit(&scratch->lent);
    container_free(scratch->answers);
    struct keyspace_stats stats;
    keyspace_get_stats(scratch->keyspace, &stats);
    if (stats.memory_bytes > LEND_BYTES_MAX) {
        keyspace_destroy_gradually(scratch->replica->keyspace, scratch->keyspace);
        /* The copies of the effects, or the next scratch, need that memory now. */
        keyspace_reclaim(scratch->replica->keyspace,
                         scratch->memory.sent + UINT64_C(2) * LEND_BYTES_MAX);
    } else {
        keyspace_destroy(scratch->keyspace);
    }
    for (uint32_t i = 0; i < scratch->lenders_count; i++) {
        free_lender(scratch->lenders[i]);
    }
    mem_free(scratch->changed.keys);
    buf_deinit(&scratch->wanted);
    for (uint32_t i = 0; i < LAST_REPLIES; i++) {
        buf_deinit(&scratch->last_replies[i].bytes);
    }
    buf_deinit(&scratch->window.reply);
    buf_deinit(&scratch->window.keys);
    command_events_deinit(&scratch->events);
    mem_free(scratch);
}

void lend_rewind(struct lend_scratch *scratch)
{
    if (scratch->is_journaled) {
        scratch->is_journaled = false;
        command_undo_revert(&scratch->section);
    }
}

void lend_discard_pass(struct lend_scratch *scratch)
{
    enum { KEEP_BYTES = 64 * 1024 };
    struct lend_memory *memory = &scratch->memory;
    lend_rewind(scratch);
    lend_free_garbage(scratch);
    for (uint32_t i = 0; i < scratch->lenders_count; i++) {
        struct lender *lender = scratch->lenders[i];
        buf_clear_and_shrink(&lender->changes, KEEP_BYTES);
        buf_clear_and_shrink(&lender->events, KEEP_BYTES);
        buf_clear_and_shrink(&lender->reads, KEEP_BYTES);
        buf_clear_and_shrink(&lender->asked, KEEP_BYTES);
        buf_clear_and_shrink(&lender->deletions.names, KEEP_BYTES);
        lender->deletions.count = 0;
        lender->has_actions = false;
        lender->client = scratch->setup.client;
        lender->ending = (struct trial_end){.size = 0};
    }
    lend_forget_listed(scratch);
    buf_clear_and_shrink(&scratch->window.reply, KEEP_BYTES);
    buf_clear_and_shrink(&scratch->window.keys, KEEP_BYTES);
    memory->lent = keyspace_data_bytes(scratch->keyspace);
    memory->fetched = memory->sent = memory->largest = memory->tried = memory->replies = 0;
}

/* ---- Taking values ---- */

static struct lender *add_lender(struct lend_scratch *scratch, const struct lent_values *lent)
{
    struct lender *lender = mem_alloc_zeroed(1, sizeof(*lender));
    lender->shard = lent->shard;
    buf_append_slice(&lender->claims, lent->claims);
    scratch->lenders[scratch->lenders_count++] = lender;
    return lender;
}

struct lender *lend_find_lender(const struct lend_scratch *scratch, uint32_t shard)
{
    for (uint32_t i = 0; i < scratch->lenders_count; i++) {
        if (scratch->lenders[i]->shard == shard) {
            return scratch->lenders[i];
        }
    }
    return NULL;
}

bool lend_apply_records(struct lend_scratch *scratch, const struct lender *lender,
                        struct slice records)
{
    const struct transfer_target target = {
        .keyspace = scratch->keyspace, .shift_ms = lender->shift_ms, .is_in_pieces = true};
    const bool is_applied = transfer_apply(&target, records) == RESULT_OK;
    if (!is_applied && (lender->conditions & LENT_AT_LEVEL_7) != 0 &&
        keyspace_level(scratch->keyspace) < LEVEL_LATER_STREAMS) {
        scratch->refusal = LEND_SHARD_IS_OLDER; /* another try would get the same value */
        scratch->is_stopped = true;
        return true;
    }
    return is_applied;
}

/* Without rounds, the stubs are the keys that the command only overwrites. */
static bool take_keys(struct lend_scratch *scratch, struct lender *lender, struct slice keys)
{
    struct bytes_reader reader = bytes_reader_of(keys);
    for (struct call_key listed; call_key_next(&reader, &listed);) {
        struct lent_key *key = lent_keys_add(&scratch->lent, listed.database, listed.name);
        const struct item *item = keyspace_peek_stored(scratch->keyspace, key->database, key->name);
        key->was_stub = !scratch->setup.has_rounds && item != NULL && listed.is_overwritten &&
                        (key->lender == NULL || key->was_stub);
        if (key->lender == NULL && item != NULL && keyspace_counts_access(scratch->keyspace)) {
            key->frequency =
                keyspace_item_frequency(scratch->keyspace, item, keyspace_clock(scratch->keyspace));
        }
        key->lender = lender;
        key->was_absent = item == NULL;
        key->expiry_ms = item == NULL ? KEYSPACE_NEVER : keyspace_item_expiry(item);
    }
    return !reader.bad;
}

static bool take_stubs(struct lend_scratch *scratch, struct slice stubs)
{
    struct bytes_reader reader = bytes_reader_of(stubs);
    for (struct call_key listed; call_key_next(&reader, &listed);) {
        struct lent_key *key = lent_keys_find(&scratch->lent, listed.database, listed.name);
        if (key == NULL || key->lender == NULL) {
            return false;
        }
        key->was_stub = true;
        key->data_bytes = bytes_get_varint(&reader);
        const uint64_t length = bytes_get_varint(&reader);
        if (length > 0) {
            struct list_ends *ends = &key->lent_ends;
            ends->is_known = true;
            ends->gap_at = ends->head = bytes_get_varint(&reader);
            ends->tail = bytes_get_varint(&reader);
            ends->missing = length - ends->head - ends->tail - 1;
        }
    }
    return !reader.bad;
}

bool lend_take(struct lend_scratch *scratch, const struct lent_values *lent)
{
    struct bytes_reader reader = bytes_reader_of(lent->values);
    const struct slice times = bytes_get_bytes(&reader, LEND_TIMES_BYTES);
    struct slice stubs = slice_of(NULL, 0);
    uint32_t conditions = 0;
    if (scratch->setup.has_rounds) {
        conditions = (uint32_t)bytes_get_varint(&reader);
        scratch->conditions |= conditions;
        scratch->room_bytes = min_u64(scratch->room_bytes, bytes_get_varint(&reader));
        stubs = bytes_get_slice(&reader);
    }
    if ((conditions & LENT_IS_EXACT) != 0) {
        scratch->memory.shards_budget =
            min_u64(scratch->memory.shards_budget, bytes_get_varint(&reader));
    }
    if (reader.bad) {
        return false;
    }
    lend_rewind(scratch);
    struct lender *lender = lend_find_lender(scratch, lent->shard);
    lender = lender == NULL ? add_lender(scratch, lent) : lender;
    lender->conditions |= conditions;
    lender->is_exact = (conditions & LENT_IS_EXACT) != 0;
    if (!lend_take_times(scratch, lender, lent, times)) {
        return false;
    }
    return lend_apply_records(scratch, lender, bytes_get_bytes(&reader, bytes_left(&reader))) &&
           take_keys(scratch, lender, lent->keys) && take_stubs(scratch, stubs);
}

/* ---- What a pass lacks ---- */

void lend_refuse(struct lend_scratch *scratch, const char *error)
{
    if (!scratch->is_guessing && scratch->refusal == NULL) {
        scratch->refusal = error;
    }
    scratch->is_stopped = true;
}

void lend_miss(struct lend_scratch *scratch)
{
    if (!scratch->setup.has_rounds) {
        lend_refuse(scratch, NEEDS_UPGRADE);
    }
    if (!scratch->is_guessing) {
        lend_begin_guess(scratch);
    }
    scratch->wants_round = true;
}

struct lent_key *lend_use_key(struct lend_scratch *scratch, uint32_t database, struct slice name)
{
    const uint32_t known_count = scratch->lent.count;
    struct lent_key *key = lent_keys_add(&scratch->lent, database, name);
    scratch->key_uses++;
    if (key->lender != NULL || key->is_guessed) {
        return key;
    }
    const bool is_certain = !scratch->is_guessing;
    lend_miss(scratch);
    key->is_guessed = scratch->has_guessed_keys = true;
    call_key_put(&scratch->wanted, &(struct call_key){database, false, key->name});
    if (scratch->lent.count > known_count) {
        lend_extend_guess(scratch);
    }
    scratch->certain_bytes = is_certain ? buf_size(&scratch->wanted) : scratch->certain_bytes;
    return key;
}

struct slice lend_wanted_keys(const struct lend_scratch *scratch, size_t *certain_bytes)
{
    struct slice keys = buf_slice(&scratch->wanted);
    struct bytes_reader reader = bytes_reader_of(keys);
    uint32_t left = max_u32(ROUND_KEYS_MIN, scratch->lent.count / KEY_ROUNDS_MAX);
    for (struct call_key key; left > 0 && call_key_next(&reader, &key);) {
        left--;
    }
    keys.size -= bytes_left(&reader);
    *certain_bytes = min_u64(scratch->certain_bytes, keys.size);
    return keys;
}

/* ---- Answers ---- */

void lend_remember(struct lend_scratch *scratch, uint64_t id, const struct lend_answer *answer)
{
    struct buf stored = {0};
    bytes_put_u64(&stored, answer->bits);
    bytes_put_u64(&stored, answer->steps);
    buf_append_slice(&stored, answer->bytes);
    (void)hash_table_set(hash_table_of(scratch->answers), slice_of(&id, sizeof(id)),
                         buf_slice(&stored), &container_limits_default);
    buf_deinit(&stored);
}

bool lend_recall(const struct lend_scratch *scratch, uint64_t id, struct lend_answer *out)
{
    struct element_scratch unused; /* the zeros in a stored answer make it no number */
    struct slice stored;
    if (!hash_table_get(hash_table_of(scratch->answers), slice_of(&id, sizeof(id)), &stored,
                        &unused)) {
        return false;
    }
    struct bytes_reader reader = bytes_reader_of(stored);
    out->bits = bytes_get_u64(&reader);
    out->steps = bytes_get_u64(&reader);
    out->bytes = bytes_get_bytes(&reader, bytes_left(&reader));
    return true;
}

/* ---- The outcome ---- */

enum lend_state lend_next(const struct lend_scratch *scratch)
{
    return scratch->refusal != NULL ? LEND_REFUSED
           : scratch->wants_wider   ? LEND_WIDER
           : scratch->wants_round   ? LEND_ROUND
           : scratch->wants_search  ? LEND_SEARCH
           : scratch->is_complete   ? LEND_DONE
                                    : LEND_PASS;
}

const char *lend_refusal(const struct lend_scratch *scratch)
{
    return scratch->refusal;
}

enum { RESTRICTIONS = BATCH_IS_FULL | BATCH_LACKS_REPLICAS | BATCH_DISK_IS_LOW };

uint32_t lend_restrictions(const struct lend_scratch *scratch, uint32_t shard)
{
    const struct lender *lender = lend_find_lender(scratch, shard);
    return lender == NULL ? 0 : lender->conditions & RESTRICTIONS;
}

bool lend_is_restricted(const struct lend_scratch *scratch)
{
    return (scratch->conditions & RESTRICTIONS) != 0;
}

struct lend_width lend_wanted_width(const struct lend_scratch *scratch)
{
    return scratch->wanted_width;
}

struct slice lend_events(const struct lend_scratch *scratch)
{
    return buf_slice(&scratch->events.tape);
}
