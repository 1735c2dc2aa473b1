/* call_step.c -- further claims, values and trials for a transaction that holds a lock here.
 *
 * A step never waits, so transactions that have not queued in the order of the shards cannot
 * deadlock. It leaves nothing behind but the lock and its hidden values.
 */
#include "replica/call/calls_internal.h"

#include "base/level.h"
#include "replica/apply/metering.h"
#include "replica/call/call_time.h"
#include "replica/call/lock_limits.h"
#include "replica/lend/lend_format.h"
#include "replica/lend/lend_shard.h"
#include "replica/quarantine/quarantine.h"
#include "replica/resources/cold_limit.h"
#include "replica/shard/shards.h"

enum { HIDDEN_VALUES_MAX = 16 * 1024 * 1024 };

bool call_step_lend(struct replica *replica, const struct call *call, struct buf *out)
{
    struct command_context read;
    replica_prepare_read(replica, &read);
    const struct lend_source source = {
        .keyspace = replica->keyspace,
        .rule = (call->flags & CALL_LENDS_STUBS) == 0   ? LEND_ALL_OR_NONE
                : (call->flags & CALL_LENDS_SMALL) == 0 ? LEND_WHAT_FITS
                                                        : LEND_SMALL,
        .script_us = replica->script_clock.applied_us,
        .access_ms = (call->flags & CALL_NO_TOUCH) != 0 ? KEYSPACE_UNTOUCHED : read.estimate_ms,
        .conditions = replica_conditions(replica) |
                      (cold_limit_keeps_values(replica) ? LENT_KEEPS_VALUES : 0),
        .room_bytes = metering_entry_room(replica),
        .is_exact = shards_are_at_level(replica, LEVEL_EXACT_LENDING),
        .has_older_shard = !shards_are_at_level(replica, LEVEL_LATER_STREAMS),
        .budget_bytes = lend_budget_bytes(replica)};
    return lend_values(&source, call->keys, out);
}

/* Gathers the claims that the lock lacks. False: the answer says why it cannot have them. */
static bool find_new_claims(struct replica *replica, const struct lock *lock, struct slice claims,
                            struct buf *out, struct call_answer *answer)
{
    const struct shard_state *state = &replica->shards->state;
    for (size_t at = 0; at < claims.size; at += CLAIM_BYTES) {
        const uint32_t claim = bytes_read_u32(claims.bytes + at);
        if (!slot_set_has(&state->owned, claim_slot(claim)) ||
            !locks_include(replica, lock, claim)) {
            bytes_put_u32(out, claim);
        }
    }
    if (!call_gate_admits_slots(replica, &(struct call){.claims = buf_slice(out)}, answer)) {
        return false;
    }
    answer->outcome = locks_may_extend(replica, lock, buf_slice(out)) ? CALL_DONE : CALL_LOCKED;
    return answer->outcome == CALL_DONE;
}

/* Clients may have seen these keys expire, and the lock's older clock must not revive them. A claim
 * stands for its key in all databases. */
static void remove_due(struct replica *replica, const struct lock *lock, struct slice keys)
{
    const struct audience *audience = &replica->audience;
    struct bytes_reader reader = bytes_reader_of(keys);
    if (keyspace_next_expiry(replica->keyspace) > keyspace_clock(replica->keyspace)) {
        return;
    }
    (void)audience->begin_changes(audience->context);
    keyspace_set_cause(replica->keyspace, CHANGE_BY_NOBODY);
    for (struct call_key key; call_key_next(&reader, &key);) {
        const bool is_new = !locks_include(replica, lock, claim_of_key(key.name));
        for (uint32_t i = 0; i < LIMIT_DATABASES && is_new; i++) {
            keyspace_remove_due_at(replica->keyspace, i, key.name);
        }
    }
    audience->end_changes(audience->context);
}

static bool extend(struct replica *replica, struct lock *lock, const struct call *call,
                   struct call_answer *answer)
{
    struct buf claims = {0};
    bool is_extended = find_new_claims(replica, lock, call->claims, &claims, answer);
    if (is_extended && call->kind == CALL_STEP) {
        remove_due(replica, lock, call->keys);
        locks_extend(replica, lock, buf_slice(&claims), call);
    } else if (is_extended && buf_size(&claims) > 0) {
        answer->outcome = CALL_ABORTED;
        is_extended = false;
    }
    buf_deinit(&claims);
    return is_extended;
}

uint64_t call_step_run(struct replica *replica, const struct call_origin *origin,
                       const struct call *call, struct call_answer *answer)
{
    struct lock *lock = locks_find(replica, &(struct call_name){*origin, call->lock});
    struct buf *out = &replica->calls->replies;
    const bool is_logged = call->kind == CALL_STEP;
    buf_clear_and_shrink(out, CALL_KEEP_BYTES);
    if (lock == NULL || lock->granted_ms == 0 || call->token > HIDDEN_VALUES_MAX ||
        (is_logged && replica->quarantine->is_skipping)) {
        answer->outcome = CALL_ABORTED;
        return 0;
    }
    if (!extend(replica, lock, call, answer)) {
        return 0;
    }
    const struct reply answers = {.out = out, .bytes_max = call_answers_bytes_max(replica, call)};
    replica->calls->running = (struct running_call){.name = {*origin, call->number},
                                                    .is_read = !is_logged,
                                                    .since_ms = replica->now_ms,
                                                    .flags = call->flags};
    locks_enter(replica, lock);
    const struct lend_cost cost =
        is_logged && call->token != 0
            ? (struct lend_cost){.steps = lend_apply(replica, call->effects)}
            : lend_try(replica, call->effects, is_logged, &answers);
    if (is_logged && lock_limits_reserve(replica, lock, cost.added_bytes)) {
        locks_store(replica, lock);
    }
    const size_t replies_size = buf_size(out);
    if (call->keys.size > 0 && !call_step_lend(replica, call, out)) {
        answer->outcome = CALL_TOO_LARGE;
    }
    call_time_report(replica, call, answer);
    locks_leave(replica);
    replica->calls->running.name.number = 0;
    struct bytes_reader reader = bytes_reader_of(buf_slice(out));
    if (bytes_left(&reader) > 0) {
        answer->replies = bytes_get_bytes(&reader, replies_size);
        answer->lent = bytes_get_bytes(&reader, bytes_left(&reader));
    }
    return cost.steps;
}
