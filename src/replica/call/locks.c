/* locks.c -- see locks.h. */
#include "replica/call/locks.h"

#include "base/assert.h"
#include "base/level.h"
#include "base/mem.h"
#include "base/sort.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/keyspace/keyspace_slots.h"
#include "kv/value.h"
#include "replica/apply/metering.h"
#include "replica/call/calls_internal.h"
#include "replica/call/lock_limits.h"

/* A lock that is held longer is probably waiting for a shard that is down. Replicated behaviour. */
enum { OLD_MS = 1000 };

static struct lock *next_lock(const struct locks *locks, const struct lock *lock)
{
    return (struct lock *)call_table_next(&locks->table, lock == NULL ? NULL : &lock->record);
}

static bool claims_all(const struct call *call)
{
    return (call->flags & CALL_CLAIMS_ALL) != 0;
}

struct lock *locks_find(const struct replica *replica, const struct call_name *name)
{
    return (struct lock *)call_table_find(&replica->calls->locks.table, name);
}

/* ---- Conflicts ---- */

/* Who asks for keys. */
struct asker {
    const struct call *lock; /* NULL: a command, which only granted locks hold up */
    uint64_t place;          /* of that lock; it may not overtake earlier ones */
    bool is_read;
};

static bool holds_up(const struct lock *lock, const void *context)
{
    const struct asker *asker = context;
    if (asker->lock == NULL) {
        return lock->granted_ms != 0 && !lock->is_transparent &&
               !(asker->is_read && lock_only_reads(lock));
    }
    const bool is_compatible = (asker->lock->flags & lock->call.flags & CALL_IS_SHARED) != 0 &&
                               asker->lock->shard == lock->call.shard;
    return !is_compatible && (lock->granted_ms != 0 || lock->place < asker->place);
}

static const struct asker any_command = {.lock = NULL};

static bool is_same(const struct lock *lock, const void *other)
{
    return lock == other;
}

/* Finds a lock on all keys, or with takes_any, any lock. */
static const struct lock *find_wide(const struct locks *locks, bool takes_any,
                                    const struct asker *asker)
{
    if (!takes_any && locks->claims_all_count == 0) {
        return NULL;
    }
    const struct lock *lock = next_lock(locks, NULL);
    while (lock != NULL && !((takes_any || claims_all(&lock->call)) && holds_up(lock, asker))) {
        lock = next_lock(locks, lock);
    }
    return lock;
}

/* claim gets the one of the call that the result overlaps. */
static const struct lock *find_conflict(const struct locks *locks, const struct call *call,
                                        const struct asker *asker, uint32_t *claim)
{
    if (locks->table.count == 0 || (call->claims.size == 0 && !claims_all(call))) {
        return NULL;
    }
    const struct lock *lock = find_wide(locks, claims_all(call), asker);
    *claim = call->claims.size == 0 ? 0 : bytes_read_u32(call->claims.bytes);
    /* Under load, all locks are usually shared ones of one home. */
    if (asker->lock != NULL && (call->flags & CALL_IS_SHARED) != 0 &&
        locks->shared_counts[call->shard] == locks->table.count) {
        return NULL;
    }
    for (size_t at = 0; at < call->claims.size && lock == NULL; at += CLAIM_BYTES) {
        *claim = bytes_read_u32(call->claims.bytes + at);
        lock = claim_table_find(&locks->claims, *claim, holds_up, asker);
    }
    return lock;
}

static bool is_old(const struct replica *replica, const struct lock *lock)
{
    return replica->now_ms >= lock->held_since_ms + OLD_MS;
}

static bool spans_shards(const struct lock *lock, const void *met)
{
    return lock_is_shared(lock) == lock_is_shared(met) && (lock->call.flags & CALL_ONLY_JOINS) == 0;
}

bool locks_conflict(const struct replica *replica, const struct call *call,
                    struct call_answer *answer)
{
    const struct locks *locks = &replica->calls->locks;
    const struct asker asker = {call->kind == CALL_LOCK ? call : NULL, UINT64_MAX,
                                call->kind == CALL_READ};
    uint32_t claim = 0;
    const struct lock *lock = find_conflict(locks, call, &asker, &claim);
    if (lock == NULL) {
        return false;
    }
    answer->slot = claim_slot(claim);
    answer->met = is_old(replica, lock) ? CALL_MET_OLD : 0;
    if (!spans_shards(lock, lock) &&
        claim_table_find(&locks->claims, claim, spans_shards, lock) == NULL) {
        answer->met |= CALL_MET_JOINERS;
    }
    if (lock_is_shared(lock)) {
        answer->met |= CALL_MET_SHARED;
        answer->owner = lock->call.shard;
    }
    return true;
}

bool locks_are_advancing(const struct replica *replica)
{
    const struct locks *locks = &replica->calls->locks;
    bool is_advancing = locks->granted_count < locks->table.count;
    for (const struct lock *lock = NULL; is_advancing && (lock = next_lock(locks, lock)) != NULL;) {
        is_advancing = lock->granted_ms == 0 || !is_old(replica, lock);
    }
    return is_advancing;
}

bool locks_touch(const struct replica *replica, const struct slot_set *slots)
{
    const struct locks *locks = &replica->calls->locks;
    for (uint32_t slot = 0; slot < HASH_SLOTS && locks->table.count > 0; slot++) {
        if (claim_table_has_slot(&locks->claims, slot) && slot_set_has(slots, slot)) {
            return true;
        }
    }
    return locks->claims_all_count > 0;
}

bool locks_cover_all(const struct replica *replica)
{
    return find_wide(&replica->calls->locks, false, &any_command) != NULL;
}

bool locks_hold_moves(const struct replica *replica)
{
    const struct lock *lock = find_wide(&replica->calls->locks, false, &any_command);
    return lock != NULL && (lock->call.flags & CALL_SPARES_MOVES) == 0;
}

bool locks_include(const struct replica *replica, const struct lock *lock, uint32_t claim)
{
    return claims_all(&lock->call) ||
           claim_table_find(&replica->calls->locks.claims, claim, is_same, lock) != NULL;
}

bool locks_may_extend(const struct replica *replica, const struct lock *lock, struct slice claims)
{
    const struct asker asker = {.lock = &lock->call, .place = lock->place};
    /* A lock without claims is granted even beside a lock on all keys. */
    if (claims.size > 0 && !claims_all(&lock->call) &&
        find_wide(&replica->calls->locks, false, &asker) != NULL) {
        return false;
    }
    for (size_t at = 0; at < claims.size; at += CLAIM_BYTES) {
        if (claim_table_find(&replica->calls->locks.claims, bytes_read_u32(claims.bytes + at),
                             holds_up, &asker) != NULL) {
            return false;
        }
    }
    return true;
}

static bool guard_key(const void *context, struct slice key, bool is_served)
{
    const struct locks *locks = context;
    const uint32_t claim = claim_of_key(key);
    if (locks->holder != NULL &&
        claim_table_find(&locks->claims, claim, is_same, locks->holder) != NULL) {
        return true;
    }
    if (claim_table_find(&locks->claims, claim, holds_up,
                         &(struct asker){.is_read = locks->is_reading}) != NULL) {
        return false;
    }
    const struct lock *lock = find_wide(locks, false, &any_command);
    return is_served && (lock == NULL ? !locks->is_confined : lock == locks->holder);
}

bool calls_is_locked(const struct replica *replica, struct slice key)
{
    const struct locks *locks = &replica->calls->locks;
    return locks->granted_count > 0 && (key.bytes == NULL || !guard_key(locks, key, true));
}

bool calls_was_locked(const struct replica *replica, uint32_t slot)
{
    const struct recent_slots *recent = &replica->calls->locks.recent;
    return slot == HASH_SLOTS ? !recent_slots_are_empty(recent, replica->now_ms)
                              : recent_slots_have(recent, slot, replica->now_ms);
}

bool calls_is_locked_shared(const struct replica *replica, struct slice key)
{
    const struct locks *locks = &replica->calls->locks;
    const struct lock *lock =
        locks->granted_count == 0
            ? NULL
            : claim_table_find(&locks->claims, claim_of_key(key), holds_up, &any_command);
    return lock != NULL && lock_is_shared(lock);
}

/* ---- Adding and releasing ---- */

static void put_in_force(struct replica *replica)
{
    struct locks *locks = &replica->calls->locks;
    replica->metering->reserved_bytes = locks->reserved_bytes;
    replica->has_locks = locks->granted_count > 0;
    replica_signal(replica, SIGNAL_LOCKS);
    keyspace_set_guard(replica->keyspace, replica->has_locks ? guard_key : NULL, locks);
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
    locks->claims_all_count += claims_all(&lock->call);
    locks->shared_counts[lock->call.shard] += lock_is_shared(lock);
}

static void free_lock(struct locks *locks, struct lock *lock)
{
    claim_table_unlink(&locks->claims, &lock->claims);
    locks->hiding_count -= lock->call.token != 0;
    call_table_remove(&locks->table, &lock->record);
    locks->granted_count -= lock->granted_ms != 0;
    locks->reserved_bytes -= lock_limits_reserved_bytes(lock);
    locks->claims_all_count -= claims_all(&lock->call);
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

/* If this returns true, the lock has been stored or freed. */
static bool grant_if_free(struct replica *replica, struct lock *lock)
{
    struct locks *locks = &replica->calls->locks;
    const struct asker asker = {.lock = &lock->call, .place = lock->place};
    if (lock->granted_ms != 0 ||
        find_conflict(locks, &lock->call, &asker, &(uint32_t){0}) != NULL) {
        return false;
    }
    int64_t clock_ms = keyspace_clock(replica->keyspace);
    lock->granted_ms = clock_ms > 0 ? clock_ms : 1;
    lock->held_since_ms = replica->now_ms;
    locks->granted_count++;
    replica->metering->reserved_bytes = locks->reserved_bytes;
    (void)store_or_refuse(replica, lock);
    return true;
}

static void grant_waiting(struct replica *replica)
{
    struct locks *locks = &replica->calls->locks;
    for (struct lock *lock = next_lock(locks, NULL), *next;
         lock != NULL && locks->granted_count < locks->table.count; lock = next) {
        next = next_lock(locks, lock);
        (void)grant_if_free(replica, lock);
    }
    put_in_force(replica);
}

static void note_slots(struct replica *replica, const struct call *call)
{
    struct recent_slots *recent = &replica->calls->locks.recent;
    if (claims_all(call)) {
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
    if (!grant_if_free(replica, lock)) {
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
         locks->hiding_count > 0 && (lock = next_lock(locks, lock)) != NULL;) {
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
    return holds_up(lock, &any_command) && !claims_all(&lock->call) &&
           lock->granted_ms + OLD_MS <= replica->calls->locks.clock_ms &&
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
    free_lock(locks, lock);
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
    for (const struct lock *lock = NULL; (lock = next_lock(locks, lock)) != NULL;) {
        if (keeps_own_keys(lock, replica)) {
            has_old = true;
        } else if (holds_up(lock, &any_command) && lock->granted_ms < due_ms) {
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
    for (struct lock *lock; (lock = next_lock(locks, NULL)) != NULL;) {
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
