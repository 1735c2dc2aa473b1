/* locks.c -- see locks.h. */
#include "replica/call/locks.h"

#include <stdlib.h>

#include "base/assert.h"
#include "base/mem.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/keyspace/keyspace_slots.h"
#include "kv/value.h"
#include "replica/call/calls_internal.h"

struct lock_claim {
    struct lock_claim *next; /* in the same slot */
    struct lock_claim **previous;
    const struct lock *lock;
    uint32_t claim;
};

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

/* A lock counts if it is granted, or if its place is before the given one. */
static bool counts(const struct lock *lock, uint64_t place)
{
    return lock->granted_ms != 0 || lock->place < place;
}

static const struct lock *find_by_claim(const struct locks *locks, uint32_t claim, uint64_t place)
{
    for (const struct lock_claim *other = locks->slots[claim_slot(claim)]; other != NULL;
         other = other->next) {
        if (claims_overlap(claim, other->claim) && counts(other->lock, place)) {
            return other->lock;
        }
    }
    return NULL;
}

/* Finds a lock on all keys, or with takes_any, any lock. */
static const struct lock *find_wide(const struct locks *locks, bool takes_any, uint64_t place)
{
    if (!takes_any && locks->claims_all_count == 0) {
        return NULL;
    }
    const struct lock *lock = next_lock(locks, NULL);
    while (lock != NULL && !((takes_any || claims_all(&lock->call)) && counts(lock, place))) {
        lock = next_lock(locks, lock);
    }
    return lock;
}

static bool has_conflict(const struct locks *locks, const struct call *call, uint64_t place)
{
    if (locks->table.count == 0 || (call->claims.size == 0 && !claims_all(call))) {
        return false;
    }
    if (find_wide(locks, claims_all(call), place) != NULL) {
        return true;
    }
    for (size_t at = 0; at < call->claims.size; at += CLAIM_BYTES) {
        if (find_by_claim(locks, bytes_read_u32(call->claims.bytes + at), place) != NULL) {
            return true;
        }
    }
    return false;
}

bool locks_conflict(const struct replica *replica, const struct call *call, bool counts_queued)
{
    return has_conflict(&replica->calls->locks, call, counts_queued ? UINT64_MAX : 0);
}

bool locks_touch(const struct replica *replica, const struct slot_set *slots)
{
    const struct locks *locks = &replica->calls->locks;
    for (uint32_t slot = 0; slot < HASH_SLOTS && locks->table.count > 0; slot++) {
        if (locks->slots[slot] != NULL && slot_set_has(slots, slot)) {
            return true;
        }
    }
    return locks->claims_all_count > 0;
}

bool locks_cover_all(const struct replica *replica)
{
    return find_wide(&replica->calls->locks, false, 0) != NULL;
}

bool locks_hold_moves(const struct replica *replica)
{
    const struct lock *lock = find_wide(&replica->calls->locks, false, 0);
    return lock != NULL && (lock->call.flags & CALL_SPARES_MOVES) == 0;
}

bool locks_include(const struct replica *replica, const struct lock *lock, uint32_t claim)
{
    for (const struct lock_claim *own = replica->calls->locks.slots[claim_slot(claim)];
         own != NULL && !claims_all(&lock->call); own = own->next) {
        if (own->lock == lock && claims_overlap(claim, own->claim)) {
            return true;
        }
    }
    return claims_all(&lock->call);
}

/* No earlier lock on all keys can be there while this one is granted. */
bool locks_may_extend(const struct replica *replica, const struct lock *lock, struct slice claims)
{
    for (size_t at = 0; at < claims.size; at += CLAIM_BYTES) {
        if (find_by_claim(&replica->calls->locks, bytes_read_u32(claims.bytes + at), lock->place) !=
            NULL) {
            return false;
        }
    }
    return true;
}

static bool guard_key(const void *context, struct slice key, bool is_served)
{
    const struct locks *locks = context;
    const struct lock *lock = find_by_claim(locks, claim_of_key(key), 0);
    if (lock != NULL) {
        return lock == locks->holder;
    }
    lock = find_wide(locks, false, 0);
    return is_served && (lock == NULL ? !locks->is_confined : lock == locks->holder);
}

bool calls_is_locked(const struct replica *replica, struct slice key)
{
    const struct locks *locks = &replica->calls->locks;
    return locks->granted_count > 0 && (key.bytes == NULL || !guard_key(locks, key, true));
}

/* ---- Adding and releasing ---- */

static void put_in_force(struct replica *replica)
{
    struct locks *locks = &replica->calls->locks;
    replica->has_locks = locks->granted_count > 0;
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
    return lock;
}

static void link_claims(struct locks *locks, struct lock *lock)
{
    size_t count = lock->call.claims.size / CLAIM_BYTES;
    if (locks->slots == NULL) {
        locks->slots = mem_alloc_zeroed(HASH_SLOTS, sizeof(struct lock_claim *));
    }
    lock->claims = mem_alloc(count * sizeof(*lock->claims));
    for (size_t i = 0; i < count; i++) {
        uint32_t claim = bytes_read_u32(lock->call.claims.bytes + i * CLAIM_BYTES);
        struct lock_claim **first = &locks->slots[claim_slot(claim)];
        lock->claims[i] = (struct lock_claim){*first, first, lock, claim};
        if (*first != NULL) {
            (*first)->previous = &lock->claims[i].next;
        }
        *first = &lock->claims[i];
    }
    locks->hiding_count += lock->call.token != 0;
}

static void unlink_claims(struct locks *locks, struct lock *lock)
{
    locks->hiding_count -= lock->call.token != 0;
    for (size_t i = 0; i < lock->call.claims.size / CLAIM_BYTES; i++) {
        const struct lock_claim *claim = &lock->claims[i];
        *claim->previous = claim->next;
        if (claim->next != NULL) {
            claim->next->previous = claim->previous;
        }
    }
    mem_free(lock->claims);
}

static void link_lock(struct locks *locks, struct lock *lock)
{
    link_claims(locks, lock);
    call_table_add(&locks->table, &lock->record);
    locks->granted_count += lock->granted_ms != 0;
    locks->claims_all_count += claims_all(&lock->call);
}

static void free_lock(struct locks *locks, struct lock *lock)
{
    unlink_claims(locks, lock);
    call_table_remove(&locks->table, &lock->record);
    locks->granted_count -= lock->granted_ms != 0;
    locks->claims_all_count -= claims_all(&lock->call);
    buf_deinit(&lock->extended);
    mem_free(lock);
}

static void store(struct replica *replica, const struct lock *lock)
{
    struct buf *row = call_scratch(replica);
    bytes_put_u64(row, lock->place);
    bytes_put_u64(row, (uint64_t)lock->granted_ms);
    buf_append_slice(row, lock->bytes);
    call_row_store(replica->keyspace, CALL_ROW_LOCK, &lock->record.name, buf_slice(row));
}

static bool grant_if_free(struct replica *replica, struct lock *lock)
{
    struct locks *locks = &replica->calls->locks;
    if (lock->granted_ms != 0 || has_conflict(locks, &lock->call, lock->place)) {
        return false;
    }
    int64_t clock_ms = keyspace_clock(replica->keyspace);
    lock->granted_ms = clock_ms > 0 ? clock_ms : 1;
    locks->granted_count++;
    return true;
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
    (void)grant_if_free(replica, lock);
    store(replica, lock);
    put_in_force(replica);
}

void locks_extend(struct replica *replica, struct lock *lock, struct slice claims,
                  uint64_t hidden_count)
{
    if (claims.size == 0 && hidden_count <= lock->call.token) {
        return;
    }
    struct buf *all = call_scratch(replica);
    struct buf bytes = {0};
    struct call call = lock->call;
    buf_append_slice(all, call.claims);
    buf_append_slice(all, claims);
    call.claims = buf_slice(all);
    call.token = max_u64(call.token, hidden_count);
    call_encode(&call, &bytes);
    unlink_claims(&replica->calls->locks, lock);
    buf_deinit(&lock->extended);
    lock->extended = bytes;
    lock->bytes = buf_slice(&lock->extended);
    bool is_call = call_decode(lock->bytes, &lock->call);
    ASSERT(is_call);
    link_claims(&replica->calls->locks, lock);
    store(replica, lock);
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
        if (item != NULL && keyspace_item_value(item).type == VALUE_TYPE_STRING) {
            return true;
        }
    }
    return false;
}

void locks_release(struct replica *replica, struct lock *lock)
{
    struct locks *locks = &replica->calls->locks;
    DEBUG_ASSERT(locks->holder != lock);
    for (uint32_t i = 0; i < lock->call.token; i++) {
        uint8_t name[CALL_HIDDEN_KEY_BYTES];
        (void)keyspace_delete(replica->keyspace, KEYSPACE_LIBRARY,
                              call_row_name_hidden(&lock->record.name, i, name));
    }
    call_row_delete(replica->keyspace, CALL_ROW_LOCK, &lock->record.name);
    free_lock(locks, lock);
    for (struct lock *next = next_lock(locks, NULL);
         next != NULL && locks->granted_count < locks->table.count; next = next_lock(locks, next)) {
        if (grant_if_free(replica, next)) {
            store(replica, next);
        }
    }
    put_in_force(replica);
}

/* ---- Time ---- */

void locks_enter(struct replica *replica, const struct lock *lock)
{
    struct locks *locks = &replica->calls->locks;
    DEBUG_ASSERT(locks->holder == NULL && lock->granted_ms != 0);
    locks->holder = lock;
    locks->clock_ms = keyspace_clock(replica->keyspace);
    keyspace_rewind_clock(replica->keyspace, lock->granted_ms);
}

void locks_leave(struct replica *replica)
{
    struct locks *locks = &replica->calls->locks;
    locks->holder = NULL;
    locks->is_confined = false;
    keyspace_set_clock(replica->keyspace, locks->clock_ms);
}

uint32_t locks_remove_due(struct replica *replica, uint32_t count_max)
{
    const struct locks *locks = &replica->calls->locks;
    if (keyspace_next_expiry(replica->keyspace) > keyspace_clock(replica->keyspace)) {
        return 0;
    }
    const struct lock *oldest = NULL;
    for (const struct lock *lock = NULL; (lock = next_lock(locks, lock)) != NULL;) {
        if (lock->granted_ms != 0 && (oldest == NULL || lock->granted_ms < oldest->granted_ms)) {
            oldest = lock;
        }
    }
    ASSERT(oldest != NULL);
    locks_enter(replica, oldest);
    uint32_t removed = keyspace_remove_due(replica->keyspace, count_max);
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
    mem_free(locks->slots);
    locks->slots = NULL;
}

void locks_load(struct replica *replica)
{
    struct loading loading = {.replica = replica};
    locks_deinit(&replica->calls->locks);
    call_rows_visit(replica->keyspace, CALL_ROW_LOCK, load_row, &loading);
    if (loading.count > 0) {
        qsort(loading.locks, loading.count, sizeof(struct lock *), compare_places);
    }
    for (uint32_t i = 0; i < loading.count; i++) {
        link_lock(&replica->calls->locks, loading.locks[i]);
    }
    mem_free(loading.locks);
    put_in_force(replica);
}
