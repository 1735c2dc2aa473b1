/* call_recovery.c -- a leader ends the transactions that their origin has left.
 *
 * For an old lock, it asks the transaction's home, and unlocks if that has not committed. For an
 * old decision, it has every participant apply its share. Time only says when to ask: a transaction
 * whose origin is merely slow is either completed, or aborted and tried again.
 */
#include "replica/call/calls_internal.h"

#include "base/mem.h"
#include "base/min_max.h"
#include "replica/call/decisions.h"

enum { OLD_MS = 1000, LOOK_MS = 100, ASK_MS = 2000, RECOVERIES_MAX = 1024 };

struct recovery {
    struct list link;
    struct call_name name;
    bool is_lock;
    bool must_repeat; /* a participant could not be asked */
    uint32_t count;
    struct open_call *calls[LIMIT_SHARDS];
};

static void free_recovery(struct recovery *recovery)
{
    for (uint32_t i = 0; i < recovery->count; i++) {
        calls_close(recovery->calls[i]);
    }
    list_remove(&recovery->link);
    mem_free(recovery);
}

void call_recovery_end(struct replica *replica)
{
    for (struct list *link; (link = list_pop_front(&replica->calls->recoveries)) != NULL;) {
        free_recovery(LIST_MEMBER(link, struct recovery, link));
    }
}

static struct recovery *begin(struct replica *replica, struct call_record *record, bool is_lock)
{
    struct recovery *recovery = mem_alloc_zeroed(1, sizeof(*recovery));
    recovery->name = record->name;
    recovery->is_lock = is_lock;
    record->recover_ms = replica->now_ms + ASK_MS;
    list_push_back(&replica->calls->recoveries, &recovery->link);
    return recovery;
}

/* A shard leaves the catalog only without slots, and so without decisions and locked keys. */
static void ask(struct replica *replica, struct recovery *recovery, uint32_t shard,
                const struct call *call)
{
    if (call_map_target(replica, shard) != 0 && recovery->count < LIMIT_SHARDS) {
        struct open_call *open = calls_open(replica, shard, false, NULL);
        recovery->calls[recovery->count++] = open;
        calls_send(replica, open, call, replica->now_ms + ASK_MS);
    }
}

static bool is_due(const struct replica *replica, const struct call_record *record)
{
    return replica->now_ms - record->seen_ms >= OLD_MS && replica->now_ms >= record->recover_ms;
}

static bool may_ask(const struct replica *replica, uint32_t shard, uint64_t catalog)
{
    return call_map_target(replica, shard) != 0 || replica->shards->catalog->version >= catalog;
}

static bool recover_lock(struct replica *replica, struct lock *lock)
{
    if (!is_due(replica, &lock->record) || call_serve_is_awaited(replica, &lock->record.name)) {
        return false;
    }
    /* Its origin checks that it is still held. */
    if ((lock->call.flags & CALL_ONLY_READS) != 0 && !lock_is_shared(lock)) {
        (void)begin(replica, &lock->record, true);
        return true;
    }
    if (!may_ask(replica, lock->call.shard, lock->call.catalog)) {
        return false;
    }
    struct recovery *recovery = begin(replica, &lock->record, true);
    struct call resolve = {.kind = CALL_RESOLVE,
                           .subject = lock->record.name.origin,
                           .decision = lock->call.decision,
                           .shard = replica->shards->state.number};
    ask(replica, recovery, lock->call.shard, &resolve);
    struct bytes_reader further = bytes_reader_of(lock->call.participants);
    for (uint32_t shard; lock_next_decision(&further, &shard, &resolve.decision);) {
        recovery->must_repeat |= !may_ask(replica, shard, lock->call.catalog);
        ask(replica, recovery, shard, &resolve);
    }
    return true;
}

void call_recovery_forget(struct replica *replica, struct call_record *record, bool is_lazy)
{
    record->recover_ms = replica->now_ms + ASK_MS;
    calls_send_unheard(replica, replica->shards->state.number,
                       &(struct call){.kind = CALL_FORGET,
                                      .subject = record->name.origin,
                                      .decision = record->name.number},
                       is_lazy);
}

static bool recover_decision(struct replica *replica, struct call_record *record)
{
    struct decision decision;
    if (!is_due(replica, record) || !decisions_find(replica, &record->name, &decision)) {
        return false;
    }
    if (decision.is_shared) { /* sequencer.c finishes it, but its FORGET may be lost */
        const struct decision_record *shared = (const struct decision_record *)record;
        if (shared->is_sent && shared->unconfirmed_count == 0) {
            call_recovery_forget(replica, record, false);
        }
        return false;
    }
    struct recovery *recovery = begin(replica, record, false);
    struct bytes_reader participants = bytes_reader_of(decision.participants);
    struct slice bytes;
    for (uint32_t shard; decisions_next_participant(&participants, &shard, &bytes);) {
        struct call finish;
        if (!may_ask(replica, shard, decision.catalog) || !call_decode(bytes, &finish)) {
            recovery->must_repeat = true;
            continue;
        }
        finish.token = decision.token;
        ask(replica, recovery, shard, &finish);
    }
    return true;
}

/* Returns whether it is over. */
static bool follow(struct replica *replica, const struct recovery *recovery)
{
    bool has_succeeded = !recovery->must_repeat;
    for (uint32_t i = 0; i < recovery->count; i++) {
        const struct call_answer *answer = calls_answer(recovery->calls[i]);
        if (answer == NULL) {
            return false;
        }
        has_succeeded &= answer->outcome == (recovery->is_lock ? CALL_ABORTED : CALL_DONE);
    }
    if (has_succeeded) {
        const struct call call = {.kind = recovery->is_lock ? CALL_UNLOCK : CALL_FORGET,
                                  .subject = recovery->name.origin,
                                  .lock = recovery->is_lock ? recovery->name.number : 0,
                                  .decision = recovery->is_lock ? 0 : recovery->name.number};
        calls_send_unheard(replica, replica->shards->state.number, &call, false);
        replica->calls->recovered++;
    }
    return true;
}

/* Returns how many go on. */
static uint32_t follow_all(struct replica *replica)
{
    struct calls *calls = replica->calls;
    struct list *recoveries = &calls->recoveries;
    uint32_t count = 0;
    for (struct list *link = recoveries->next; link != recoveries;) {
        struct recovery *recovery = LIST_MEMBER(link, struct recovery, link);
        link = link->next;
        if (follow(replica, recovery)) {
            free_recovery(recovery);
            continue;
        }
        /* On a busy link its calls outlast ASK_MS, and a second recovery would repeat them. */
        struct call_record *record = call_table_find(
            recovery->is_lock ? &calls->locks.table : &calls->decisions, &recovery->name);
        if (record != NULL) {
            record->recover_ms = max_u64(record->recover_ms, replica->now_ms + LOOK_MS);
        }
        count++;
    }
    return count;
}

void call_recovery_turn(struct replica *replica)
{
    struct calls *calls = replica->calls;
    if (!shards_is_leading(replica) || calls->locks.table.count + calls->decisions.count == 0) {
        call_recovery_end(replica);
        return;
    }
    uint32_t count = follow_all(replica);
    if (replica->now_ms >= calls->recover_at_ms && !replica_is_paused(replica)) {
        calls->recover_at_ms = replica->now_ms + LOOK_MS;
        struct call_record *record = NULL;
        while (count < RECOVERIES_MAX &&
               (record = call_table_next(&calls->locks.table, record)) != NULL) {
            count += recover_lock(replica, (struct lock *)record);
        }
        record = NULL;
        while (count < 2 * RECOVERIES_MAX &&
               (record = call_table_next(&calls->decisions, record)) != NULL) {
            count += recover_decision(replica, record);
        }
    }
    calls->due_ms = min_u64(calls->due_ms, max_u64(calls->recover_at_ms, replica->now_ms + 1));
}
