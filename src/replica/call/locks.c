/* locks.c -- see locks.h. */
#include "replica/call/locks.h"

#include "base/assert.h"
#include "base/level.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "base/sort.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/keyspace/keyspace_slots.h"
#include "kv/value.h"
#include "replica/apply/metering.h"
#include "replica/call/calls_internal.h"
#include "replica/call/lock_limits.h"

/* Bounds the work of yield_to_shared. All nodes must use the same value. */
enum { YIELDED_CLAIMS_MAX = 64 };

struct lock *locks_find(const struct replica *replica, const struct call_name *name)
{
    return (struct lock *)call_table_find(&replica->calls->locks.table, name);
}

bool lock_next_decision(struct bytes_reader *further, uint32_t *shard, uint64_t *number)
{
    *shard = (uint32_t)(bytes_get_varint(further) % LIMIT_SHARDS);
    *number = bytes_get_varint(further);
    return !further->bad;
}

/* ---- Adding and releasing ---- */

static void put_in_force(struct replica *replica)
{
    struct locks *locks = &replica->calls->locks;
    replica->metering->reserved_bytes = locks->reserved_bytes;
    replica->has_locks = locks->granted_count > 0;
    replica_signal(replica, SIGNAL_LOCKS);
    keyspace_set_guard(replica->keyspace, replica->has_locks ? locks_guard_key : NULL,
                       replica->calls);
}

static struct lock *create(const struct replica *replica, const struct call_name *name,
                           struct slice call)
{
    struct lock *lock = mem_alloc(sizeof(*lock) + call.size);
    *lock = (struct lock){.record = call_record_of(replica, name),
                          .bytes = slice_of(lock + 1, call.size)};
    memcpy(lock + 1, call.bytes, call.size);
    bool is_call = call_decode(lock->bytes, &lock->call);
    ASSERT(is_call); /* it was decoded before it was stored */
    lock->held_since_ms = lock->record.seen_ms;
    lock->is_transparent =
        lock_is_shared(lock) && lock->call.shard == replica->shards->state.number;
    return lock;
}

static void link_lock(struct locks *locks, struct lock *lock)
{
    claim_table_link(&locks->claims, &lock->claims, lock, lock->call.claims);
    locks->hiding_count += lock->call.token != 0;
    call_table_add(&locks->table, &lock->record);
    locks->granted_count += lock->granted_ms != 0;
    locks->reserved_bytes += lock_limits_reserved_bytes(lock);
    lock_limits_raise_bounds(locks, lock);
    locks->claims_all_count += call_claims_all(&lock->call);
    locks->shared_counts[lock->call.shard] += lock_is_shared(lock);
}

static void free_lock(struct locks *locks, struct lock *lock)
{
    claim_table_unlink(&locks->claims, &lock->claims);
    locks->hiding_count -= lock->call.token != 0;
    call_table_remove(&locks->table, &lock->record);
    locks->granted_count -= lock->granted_ms != 0;
    locks->reserved_bytes -= lock_limits_reserved_bytes(lock);
    locks->claims_all_count -= call_claims_all(&lock->call);
    locks->shared_counts[lock->call.shard] -= lock_is_shared(lock);
    buf_deinit(&lock->extended);
    mem_free(lock);
}

void locks_store(struct replica *replica, const struct lock *lock)
{
    lock_limits_raise_bounds(&replica->calls->locks, lock);
    struct buf *row = call_scratch(replica);
    bytes_put_u64(row, lock->place);
    bytes_put_u64(row, (uint64_t)lock->granted_ms);
    buf_append_slice(row, lock->bytes);
    call_row_store(replica->keyspace, CALL_ROW_LOCK, &lock->record.name, buf_slice(row));
}

/* Stores a granted lock with its limits. Returns false if it refuses and frees the lock instead. */
static bool store_or_refuse(struct replica *replica, struct lock *lock)
{
    if (lock_limits_decide(replica, lock)) {
        locks_store(replica, lock);
        return true;
    }
    call_row_delete(replica->keyspace, CALL_ROW_LOCK, &lock->record.name);
    free_lock(&replica->calls->locks, lock);
    return false;
}

/* If this returns true, the lock has been stored or freed. Conflicting locks that are queued
 * before the position `place` prevent the grant. */
static bool grant_if_free(struct replica *replica, struct lock *lock, uint64_t place)
{
    struct locks *locks = &replica->calls->locks;
    if (lock->granted_ms != 0 || !locks_may_grant(locks, lock, place)) {
        return false;
    }
    int64_t clock_ms = keyspace_clock(replica->keyspace);
    lock->granted_ms = clock_ms > 0 ? clock_ms : 1;
    lock->held_since_ms = replica->now_ms;
    lock->granted_index = replica->applied_index;
    locks->granted_count++;
    replica->metering->reserved_bytes = locks->reserved_bytes;
    (void)store_or_refuse(replica, lock);
    return true;
}

static void grant_waiting(struct replica *replica)
{
    struct locks *locks = &replica->calls->locks;
    for (struct lock *lock = locks_next(locks, NULL), *next;
         lock != NULL && locks->granted_count < locks->table.count; lock = next) {
        next = locks_next(locks, lock);
        (void)grant_if_free(replica, lock, lock->place);
    }
    put_in_force(replica);
}

/* Frees a granted lock that is not shared, and lets the shared locks on its first keys go next. */
static void yield_to_shared(struct replica *replica, struct lock *holder)
{
    struct locks *locks = &replica->calls->locks;
    uint8_t claims[YIELDED_CLAIMS_MAX * CLAIM_BYTES];
    const struct slice released =
        slice_of(claims, min_u64(holder->call.claims.size, sizeof(claims)));
    memcpy(claims, holder->call.claims.bytes, released.size);
    locks->hold_ms = (7 * locks->hold_ms + replica->now_ms - holder->held_since_ms) / 8;
    free_lock(locks, holder);
    for (struct lock *lock = locks_next(locks, NULL), *next;
         lock != NULL && locks->granted_count < locks->table.count; lock = next) {
        next = locks_next(locks, lock);
        if (locks_may_overtake(locks, lock, released)) {
            (void)grant_if_free(replica, lock, 0);
        }
    }
}

static void note_slots(struct replica *replica, const struct call *call)
{
    struct recent_slots *recent = &replica->calls->locks.recent;
    if (call_claims_all(call)) {
        recent_slots_add(recent, (struct slot_range){0, HASH_SLOTS - 1}, replica->now_ms);
    }
    for (size_t at = 0; at < call->claims.size; at += CLAIM_BYTES) {
        const uint32_t slot = claim_slot(bytes_read_u32(call->claims.bytes + at));
        recent_slots_add(recent, (struct slot_range){slot, slot}, replica->now_ms);
    }
}

void locks_add(struct replica *replica, const struct call_name *name, struct slice call)
{
    struct locks *locks = &replica->calls->locks;
    struct lock *lock = create(replica, name, call);
    if (locks->table.count > 0) {
        struct list *last = locks->table.records.previous;
        lock->place = LIST_MEMBER(last, struct lock, record.link)->place + 1;
    }
    link_lock(locks, lock);
    note_slots(replica, &lock->call);
    if (!grant_if_free(replica, lock, lock->place)) {
        locks_store(replica, lock);
    }
    put_in_force(replica);
}

void locks_extend(struct replica *replica, struct lock *lock, struct slice claims,
                  const struct call *step)
{
    if (claims.size == 0 && step->token <= lock->call.token && step->request == 0) {
        return;
    }
    struct locks *locks = &replica->calls->locks;
    struct buf *all = call_scratch(replica);
    struct buf bytes = {0};
    struct call call = lock->call;
    buf_append_slice(all, call.claims);
    buf_append_slice(all, claims);
    call.claims = buf_slice(all);
    call.token = max_u64(call.token, step->token);
    call.request += step->request != 0;
    call_encode(&call, &bytes);
    locks->hiding_count += lock->call.token == 0 && call.token != 0;
    buf_deinit(&lock->extended);
    lock->extended = bytes;
    lock->bytes = buf_slice(&lock->extended);
    bool is_call = call_decode(lock->bytes, &lock->call);
    ASSERT(is_call);
    claim_table_link(&locks->claims, &lock->claims, lock, lock->call.claims);
    note_slots(replica, &(struct call){.claims = claims});
    locks_store(replica, lock);
}

struct slice locks_find_hidden(const struct replica *replica, uint64_t number,
                               uint8_t name[CALL_HIDDEN_KEY_BYTES])
{
    const struct lock *lock = replica->calls->locks.holder;
    return lock == NULL || number >= lock->call.token
               ? slice_of(NULL, 0)
               : call_row_name_hidden(&lock->record.name, (uint32_t)number, name);
}

bool calls_are_hiding_string(const struct replica *replica)
{
    const struct locks *locks = &replica->calls->locks;
    for (const struct lock *lock = NULL;
         locks->hiding_count > 0 && (lock = locks_next(locks, lock)) != NULL;) {
        uint8_t name[CALL_HIDDEN_KEY_BYTES];
        const struct item *item =
            lock->call.token == 0
                ? NULL
                : keyspace_peek(replica->keyspace, KEYSPACE_LIBRARY,
                                call_row_name_hidden(&lock->record.name,
                                                     (uint32_t)lock->call.token - 1, name));
        if (item != NULL && keyspace_item_type(item) == VALUE_TYPE_STRING) {
            return true;
        }
    }
    return false;
}

/* Whether the lock keeps just its own keys from expiring, and no longer all keys. */
static bool keeps_own_keys(const struct lock *lock, const void *context)
{
    const struct replica *replica = context;
    return lock_holds_up_commands(lock) && !call_claims_all(&lock->call) &&
           lock->granted_ms + LOCK_OLD_MS <= replica->calls->locks.clock_ms &&
           keyspace_level(replica->keyspace) >= LEVEL_SHARED_LOCKS;
}

static void stop_keeping_keys(struct replica *replica, const struct lock *lock)
{
    replica->calls->locks.clock_ms = keyspace_clock(replica->keyspace);
    if (keeps_own_keys(lock, replica)) {
        keyspace_unpark_expiry(replica->keyspace);
    }
}

void locks_renew(struct replica *replica, struct lock *lock, const struct call_name *name,
                 int64_t granted_ms)
{
    struct call_table *table = &replica->calls->locks.table;
    struct list *next = lock->record.link.next;
    stop_keeping_keys(replica, lock);
    call_row_delete(replica->keyspace, CALL_ROW_LOCK, &lock->record.name);
    call_table_remove(table, &lock->record);
    lock->record.name = *name;
    lock->granted_ms = granted_ms;
    lock_limits_raise_bounds(&replica->calls->locks, lock);
    call_table_add(table, &lock->record);
    list_remove(&lock->record.link);
    list_push_back(next, &lock->record.link); /* it keeps its place */
    if (lock_limits_checked_commands(replica, &lock->call).size == 0) {
        locks_store(replica, lock);
    } else if (!store_or_refuse(replica, lock)) {
        grant_waiting(replica);
    }
}

void locks_release(struct replica *replica, struct lock *lock)
{
    struct locks *locks = &replica->calls->locks;
    DEBUG_ASSERT(locks->holder != lock);
    stop_keeping_keys(replica, lock);
    for (uint32_t i = 0; i < lock->call.token; i++) {
        uint8_t name[CALL_HIDDEN_KEY_BYTES];
        (void)keyspace_delete(replica->keyspace, KEYSPACE_LIBRARY,
                              call_row_name_hidden(&lock->record.name, i, name));
    }
    call_row_delete(replica->keyspace, CALL_ROW_LOCK, &lock->record.name);
    if (lock_is_redundant(locks, lock)) {
        free_lock(locks, lock);
        put_in_force(replica);
        return;
    }
    if (lock->granted_ms != 0 && !lock_is_shared(lock) && lock->call.claims.size > 0 &&
        keyspace_level(replica->keyspace) >= LEVEL_POP_LOCKS) {
        yield_to_shared(replica, lock);
    } else {
        free_lock(locks, lock);
    }
    grant_waiting(replica);
}

/* ---- Time ---- */

static void rewind_clock(struct replica *replica, int64_t clock_ms)
{
    replica->calls->locks.clock_ms = keyspace_clock(replica->keyspace);
    keyspace_rewind_clock(replica->keyspace, clock_ms);
}

void locks_enter_at(struct replica *replica, const struct lock *lock, int64_t clock_ms)
{
    struct locks *locks = &replica->calls->locks;
    DEBUG_ASSERT(locks->holder == NULL && lock->granted_ms != 0);
    locks->holder = lock;
    replica->metering->reserved_bytes = locks->reserved_bytes - lock_limits_reserved_bytes(lock);
    /* The home's share runs in the commit, so it may use free keys like any other command. */
    locks->is_confined =
        lock_is_shared(lock) &&
        !(lock->is_transparent && keyspace_level(replica->keyspace) >= LEVEL_LIMITS_AT_LOCK);
    rewind_clock(replica, clock_ms);
}

void locks_enter(struct replica *replica, const struct lock *lock)
{
    locks_enter_at(replica, lock, lock->granted_ms);
}

void locks_leave(struct replica *replica)
{
    struct locks *locks = &replica->calls->locks;
    locks->holder = NULL;
    replica->metering->reserved_bytes = locks->reserved_bytes;
    locks->is_confined = false;
    keyspace_set_clock(replica->keyspace, locks->clock_ms);
}

static bool is_kept(const void *context, struct slice key)
{
    const struct replica *replica = context;
    return claim_table_find(&replica->calls->locks.claims, claim_of_key(key), keeps_own_keys,
                            replica) != NULL;
}

/* Keeping single keys costs a pass over all expiry times afterwards. So a young lock delays all
 * removals instead, which no command notices. */
uint32_t locks_remove_due(struct replica *replica, uint32_t count_max)
{
    struct locks *locks = &replica->calls->locks;
    int64_t due_ms = locks->clock_ms = keyspace_clock(replica->keyspace);
    bool has_old = false;
    if (keyspace_next_expiry(replica->keyspace) > due_ms) {
        return 0;
    }
    for (const struct lock *lock = NULL; (lock = locks_next(locks, lock)) != NULL;) {
        if (keeps_own_keys(lock, replica)) {
            has_old = true;
        } else if (lock_holds_up_commands(lock) && lock->granted_ms < due_ms) {
            due_ms = lock->granted_ms;
        }
    }
    rewind_clock(replica, due_ms);
    const uint32_t removed =
        keyspace_remove_due_except(replica->keyspace, count_max, has_old ? is_kept : NULL, replica);
    locks_leave(replica);
    return removed;
}

/* ---- Life ---- */

struct loading {
    const struct replica *replica;
    struct lock **locks;
    uint32_t count;
    uint32_t capacity;
};

static void load_row(void *context, const struct call_name *name, struct slice value)
{
    struct loading *loading = context;
    struct bytes_reader reader = bytes_reader_of(value);
    uint64_t place = bytes_get_u64(&reader);
    int64_t granted_ms = (int64_t)bytes_get_u64(&reader);
    struct lock *lock =
        create(loading->replica, name, bytes_get_bytes(&reader, bytes_left(&reader)));
    lock->place = place;
    lock->granted_ms = granted_ms;
    loading->locks =
        mem_grow(loading->locks, loading->count, &loading->capacity, sizeof(struct lock *));
    loading->locks[loading->count++] = lock;
}

static int compare_places(const void *a, const void *b)
{
    uint64_t first = (*(struct lock *const *)a)->place;
    uint64_t second = (*(struct lock *const *)b)->place;
    return (first > second) - (first < second);
}

void locks_deinit(struct locks *locks)
{
    for (struct lock *lock; (lock = locks_next(locks, NULL)) != NULL;) {
        free_lock(locks, lock);
    }
    claim_table_deinit(&locks->claims);
}

void locks_load(struct replica *replica)
{
    struct loading loading = {.replica = replica};
    locks_deinit(&replica->calls->locks);
    call_rows_visit(replica->keyspace, CALL_ROW_LOCK, load_row, &loading);
    if (loading.count > 0) {
        sort_stable(loading.locks, loading.count, sizeof(struct lock *), compare_places);
    }
    for (uint32_t i = 0; i < loading.count; i++) {
        link_lock(&replica->calls->locks, loading.locks[i]);
    }
    mem_free(loading.locks);
    put_in_force(replica);
}
