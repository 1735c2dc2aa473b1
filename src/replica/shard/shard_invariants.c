/* shard_invariants.c -- what must hold of a shard's replicated state after every entry.
 *
 * Only test builds call this, because a failed check would stop every node, and again on replay.
 * The cost is bounded: of large tables, only the oldest records are checked.
 */
#include "base/assert.h"
#include "kv/keyspace/keyspace_peek.h"
#include "replica/call/calls_internal.h"
#include "replica/call/number_set.h"

enum { RECORDS_CHECKED = 32, CLAIMS_CHECKED = 64, LIBRARY_ROWS_CHECKED = 256 };

static void check_move(struct shards *shards)
{
    const struct shard_state *state = &shards->state;
    enum move_phase phase = state->move.phase;
    ASSERT(!slot_set_overlaps(&state->owned, &state->purging));
    if (phase == MOVE_EXPORTING || phase == MOVE_FROZEN || phase == MOVE_ACCEPTED) {
        ASSERT(slot_set_contains(&state->owned, &state->move_slots));
    } else if (phase == MOVE_IMPORTING || phase == MOVE_RELEASED) {
        ASSERT(!slot_set_overlaps(&state->owned, &state->move_slots));
    }
    ASSERT(phase != MOVE_IMPORTING || !slot_set_overlaps(&state->purging, &state->move_slots));
    ASSERT(state->move.number >= shards->checked.move);
    ASSERT(state->token_offset >= shards->checked.token_offset);
    shards->checked.move = state->move.number;
    shards->checked.token_offset = state->token_offset;
}

static void check_catalog(const struct shard_catalog *catalog)
{
    struct slot_set owned = {{0}};
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        if (catalog->shards[i].exists) {
            ASSERT(!slot_set_overlaps(&owned, &catalog->shards[i].slots));
            slot_set_add(&owned, &catalog->shards[i].slots);
        }
    }
    ASSERT(slot_set_count(&owned) == HASH_SLOTS);
    for (uint32_t i = 0; i < catalog->moves_count; i++) {
        const struct catalog_move *move = &catalog->moves[i];
        if (!move->has_ended) {
            ASSERT(catalog->shards[move->to].exists);
            ASSERT(slot_set_contains(&catalog->shards[move->from].slots, &move->slots));
            ASSERT(shard_catalog_move_of(catalog, move->from) == move);
            ASSERT(shard_catalog_move_of(catalog, move->to) == move);
        }
    }
}

/* ---- Locks and decisions ---- */

enum { POP_LOCKS = LIMIT_SHARDS + 1 }; /* Pop locks may overlap only each other. */

struct granted_claims {
    uint32_t claims[CLAIMS_CHECKED];
    uint32_t homes[CLAIMS_CHECKED]; /* of a shared lock; else POP_LOCKS or SHARD_NONE */
    uint32_t count;
};

/* Compares a granted lock with the claims of earlier ones, and adds its own. */
static void check_claims(const struct shard_state *state, const struct lock *lock,
                         struct granted_claims *granted)
{
    const uint32_t home = lock_is_shared(lock)                       ? lock->call.shard
                          : (lock->call.flags & CALL_ONLY_POPS) != 0 ? POP_LOCKS
                                                                     : SHARD_NONE;
    uint32_t earlier = granted->count;
    for (size_t at = 0; at < lock->call.claims.size && granted->count < CLAIMS_CHECKED;
         at += CLAIM_BYTES) {
        uint32_t claim = bytes_read_u32(lock->call.claims.bytes + at);
        ASSERT(slot_set_has(&state->owned, claim_slot(claim)));
        for (uint32_t i = 0; i < earlier; i++) {
            ASSERT(!claims_overlap(claim, granted->claims[i]) ||
                   (home != SHARD_NONE && home == granted->homes[i]));
        }
        granted->homes[granted->count] = home;
        granted->claims[granted->count++] = claim;
    }
}

static void check_lock_row(struct replica *replica, const struct lock *lock)
{
    struct bytes_reader row =
        bytes_reader_of(call_row_read(replica->keyspace, CALL_ROW_LOCK, &lock->record.name));
    uint64_t place = bytes_get_u64(&row);
    int64_t granted_ms = (int64_t)bytes_get_u64(&row);
    ASSERT(place == lock->place && granted_ms == lock->granted_ms);
    ASSERT(!row.bad && bytes_left(&row) == lock->bytes.size);
}

static void check_locks(struct replica *replica)
{
    const struct locks *locks = &replica->calls->locks;
    struct granted_claims granted = {.count = 0};
    uint64_t count = 0;
    uint64_t granted_count = 0;
    uint64_t wide_count = 0;
    uint64_t granted_wide_count = 0;
    const struct call_record *record = call_table_next(&locks->table, NULL);
    for (; record != NULL && count < RECORDS_CHECKED; count++) {
        const struct lock *lock = (const struct lock *)record;
        bool is_wide = (lock->call.flags & CALL_CLAIMS_ALL) != 0;
        ASSERT(locks_find(replica, &record->name) == lock);
        check_lock_row(replica, lock);
        wide_count += is_wide;
        if (lock->granted_ms != 0) {
            granted_count++;
            granted_wide_count += is_wide;
            if (!is_wide) {
                check_claims(&replica->shards->state, lock, &granted);
            }
        }
        record = call_table_next(&locks->table, record);
    }
    ASSERT(granted_wide_count + (granted.count > 0) <= 1);
    ASSERT(record != NULL ||
           (count == locks->table.count && granted_count == locks->granted_count &&
            wide_count == locks->claims_all_count));
    ASSERT(count == 0 || locks->granted_count > 0); /* The holder may be a later lock. */
    ASSERT(replica->has_locks == (locks->granted_count > 0));
    ASSERT(locks->holder == NULL);
}

static void check_decisions(struct replica *replica)
{
    const struct call_table *decisions = &replica->calls->decisions;
    const struct call_record *record = call_table_next(decisions, NULL);
    for (uint32_t i = 0; record != NULL && i < RECORDS_CHECKED; i++) {
        ASSERT(call_table_find(decisions, &record->name) == record);
        ASSERT(call_row_read(replica->keyspace, CALL_ROW_DECISION, &record->name).size > 0);
        ASSERT(call_origins_is_used(replica, &record->name));
        record = call_table_next(decisions, record);
    }
}

/* ---- Stored rows ---- */

static void count_row(void *context, const struct call_name *name, struct slice value)
{
    (void)name;
    (void)value;
    ++*(uint64_t *)context;
}

static uint64_t count_rows(struct keyspace *keyspace, uint8_t letter)
{
    uint64_t count = 0;
    call_rows_visit(keyspace, letter, count_row, &count);
    return count;
}

static void copy_origin(void *context, const struct call_name *name, struct slice value)
{
    bytes_put_u64(context, name->origin.node);
    bytes_put_slice(context, value);
}

/* Checks both ends of each range of numbers that these rows list as used. */
static void check_used(struct replica *replica, struct slice origins)
{
    for (struct bytes_reader rows = bytes_reader_of(origins); bytes_left(&rows) > 0;) {
        struct call_name name = {.origin.node = bytes_get_u64(&rows)};
        struct bytes_reader row = bytes_reader_of(bytes_get_slice(&rows));
        struct number_set used = {.count = 0};
        name.origin.incarnation = bytes_get_u64(&row);
        number_set_decode(&row, &used);
        for (uint32_t i = 0; i < used.count && i < RECORDS_CHECKED; i++) {
            name.number = used.ranges[i].first;
            ASSERT(call_origins_is_used(replica, &name));
            name.number = used.ranges[i].end - 1;
            ASSERT(call_origins_is_used(replica, &name));
        }
        number_set_deinit(&used);
    }
}

static void check_hidden(const struct item *item, void *context)
{
    struct call_name name;
    uint32_t number = 0;
    if (call_row_is_hidden(keyspace_item_key(item), &name, &number)) {
        const struct lock *lock = locks_find(context, &name);
        ASSERT(lock != NULL && lock->granted_ms != 0 && number < lock->call.token);
    }
}

static void check_rows(struct replica *replica)
{
    struct buf *origins = &replica->shards->checked.origins;
    ASSERT(!replica->calls->origins.has_changed);
    check_used(replica, buf_slice(origins));
    if (keyspace_keys_count(replica->keyspace, KEYSPACE_LIBRARY) <= LIBRARY_ROWS_CHECKED) {
        ASSERT(count_rows(replica->keyspace, CALL_ROW_LOCK) == replica->calls->locks.table.count);
        ASSERT(count_rows(replica->keyspace, CALL_ROW_DECISION) == replica->calls->decisions.count);
        keyspace_for_each(replica->keyspace, KEYSPACE_LIBRARY, check_hidden, replica);
        buf_clear(origins);
        call_rows_visit(replica->keyspace, CALL_ROW_ORIGIN, copy_origin, origins);
    }
}

void shards_check_invariants(struct replica *replica)
{
    struct shards *shards = replica->shards;
    if (shards->catalog == NULL) {
        return;
    }
    check_move(shards);
    check_locks(replica);
    check_decisions(replica);
    check_rows(replica);
    /* The other shards only hold copies, which are input. */
    if (shards->state.number == SHARD_FIRST &&
        shards->catalog->version != shards->checked.catalog_version) {
        ASSERT(shards->catalog->version > shards->checked.catalog_version);
        check_catalog(shards->catalog);
        shards->checked.catalog_version = shards->catalog->version;
    }
}
