/* lock_conflicts.c -- which locks hold up a command or another lock: see locks.h. */
#include "replica/call/locks.h"

#include "base/min_max.h"
#include "replica/call/calls_internal.h"

static bool only_pops(const struct call *call)
{
    return call != NULL && (call->flags & CALL_ONLY_POPS) != 0;
}

/* Who asks for keys. */
struct asker {
    const struct call *lock; /* NULL: a command, which only granted locks hold up */
    uint64_t place;          /* of that lock; it may not overtake earlier ones */
    bool is_read;
    bool only_pops;
    uint64_t last_index; /* If it is not 0, later grants do not hold up the command. */
};

static bool holds_up(const struct lock *lock, const void *context)
{
    const struct asker *asker = context;
    if (only_pops(&lock->call) && (asker->is_read || asker->only_pops || only_pops(asker->lock))) {
        return false;
    }
    if (asker->lock == NULL) {
        return lock->granted_ms != 0 && !lock->is_transparent &&
               !(asker->is_read && lock_only_reads(lock)) &&
               (asker->last_index == 0 || lock->granted_index <= asker->last_index);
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
    const struct lock *lock = locks_next(locks, NULL);
    while (lock != NULL &&
           !((takes_any || call_claims_all(&lock->call)) && holds_up(lock, asker))) {
        lock = locks_next(locks, lock);
    }
    return lock;
}

/* claim gets the one of the call that the result overlaps. */
static const struct lock *find_conflict(const struct locks *locks, const struct call *call,
                                        const struct asker *asker, uint32_t *claim)
{
    if (locks->table.count == 0 || (call->claims.size == 0 && !call_claims_all(call))) {
        return NULL;
    }
    const struct lock *lock = find_wide(locks, call_claims_all(call), asker);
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

void locks_note_commit(struct replica *replica, uint64_t took_ms)
{
    struct locks *locks = &replica->calls->locks;
    locks->commit_ms = (3 * locks->commit_ms + took_ms) / 4;
    locks->committed_ms = replica->now_ms;
}

/* A transaction holds its first lock for several commits, which take longer under load. */
static bool is_old(const struct replica *replica, const struct lock *lock)
{
    enum { COMMITS = 12, HOLDS = 3, TIMEOUTS_MAX = 3 };
    const struct locks *locks = &replica->calls->locks;
    const uint64_t usual_ms = min_u64(max_u64(COMMITS * locks->commit_ms, HOLDS * locks->hold_ms),
                                      (uint64_t)TIMEOUTS_MAX * replica->options.request_timeout_ms);
    return replica->now_ms >= lock->held_since_ms + max_u64(LOCK_OLD_MS, usual_ms);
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
                                call->kind == CALL_READ, only_pops(call),
                                call_checks_absence(call) ? call->token : 0};
    uint32_t claim = 0;
    const struct lock *lock = find_conflict(locks, call, &asker, &claim);
    if (lock == NULL) {
        return false;
    }
    answer->slot = claim_slot(claim);
    answer->met = is_old(replica, lock) ? CALL_MET_OLD : 0;
    answer->met |= only_pops(&lock->call) ? CALL_MET_POPS : 0;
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
    const bool is_slow = locks->commit_ms >= LOCK_OLD_MS / 4 &&
                         replica->now_ms < locks->committed_ms + 4 * locks->commit_ms;
    bool is_advancing = is_slow || locks->granted_count < locks->table.count;
    for (const struct lock *lock = NULL;
         is_advancing && (lock = locks_next(locks, lock)) != NULL;) {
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
    return call_claims_all(&lock->call) ||
           claim_table_find(&replica->calls->locks.claims, claim, is_same, lock) != NULL;
}

bool locks_may_extend(const struct replica *replica, const struct lock *lock, struct slice claims)
{
    const struct asker asker = {.lock = &lock->call, .place = lock->place};
    /* A lock without claims is granted even beside a lock on all keys. */
    if (claims.size > 0 && !call_claims_all(&lock->call) &&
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

bool locks_guard_key(const void *context, struct slice key, bool is_served)
{
    const struct calls *calls = context;
    const struct locks *locks = &calls->locks;
    const uint32_t claim = claim_of_key(key);
    if (locks->holder != NULL &&
        claim_table_find(&locks->claims, claim, is_same, locks->holder) != NULL) {
        return true;
    }
    if (claim_table_find(&locks->claims, claim, holds_up,
                         &(struct asker){.is_read = locks->is_reading,
                                         .only_pops = only_pops(calls->applying) &&
                                                      calls->applying->kind == CALL_RUN}) != NULL) {
        return false;
    }
    const struct lock *lock = find_wide(locks, false, &any_command);
    return is_served && (lock == NULL ? !locks->is_confined : lock == locks->holder);
}

bool calls_is_locked(const struct replica *replica, struct slice key)
{
    const struct locks *locks = &replica->calls->locks;
    return locks->granted_count > 0 &&
           (key.bytes == NULL || !locks_guard_key(replica->calls, key, true));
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

bool lock_holds_up_commands(const struct lock *lock)
{
    return holds_up(lock, &any_command);
}

bool locks_may_grant(const struct locks *locks, const struct lock *lock, uint64_t place)
{
    const struct asker asker = {.lock = &lock->call, .place = place};
    return find_conflict(locks, &lock->call, &asker, &(uint32_t){0}) == NULL;
}

bool locks_may_overtake(const struct locks *locks, const struct lock *lock, struct slice released)
{
    const struct asker asker = {.lock = &lock->call, .place = lock->place};
    bool may = lock->granted_ms == 0 && lock_is_shared(lock) &&
               find_wide(locks, call_claims_all(&lock->call), &asker) == NULL;
    for (size_t at = 0; may && at < lock->call.claims.size; at += CLAIM_BYTES) {
        const uint32_t claim = bytes_read_u32(lock->call.claims.bytes + at);
        may = claim_table_find(&locks->claims, claim, holds_up, &asker) == NULL;
        for (size_t other = 0; !may && other < released.size; other += CLAIM_BYTES) {
            may = bytes_read_u32(released.bytes + other) == claim;
        }
    }
    return may;
}

static bool is_other_pop_holder(const struct lock *lock, const void *other)
{
    return lock != other && lock->granted_ms != 0 && only_pops(&lock->call);
}

bool lock_is_redundant(const struct locks *locks, const struct lock *lock)
{
    bool is_held = only_pops(&lock->call);
    for (size_t at = 0; is_held && at < lock->call.claims.size; at += CLAIM_BYTES) {
        is_held = claim_table_find(&locks->claims, bytes_read_u32(lock->call.claims.bytes + at),
                                   is_other_pop_holder, lock) != NULL;
    }
    return is_held;
}
