/* move_apply.c -- applies the steps of a move, alike on every node of a shard.
 *
 *     source   EXPORT ------------> FREEZE -----------------------> RELEASE or THAW
 *                 |    (ABANDON)       |                                  ^
 *     target   IMPORT, DATA ...      DATA ..., then ACCEPT or REJECT -----+
 *
 * The first ACCEPT or REJECT in the target's log decides. Frozen slots follow only that decision,
 * and never a timer, so two shards never serve the same slot.
 */
#include "replica/shard/shards_internal.h"

#include "base/assert.h"
#include "base/level.h"
#include "base/logger.h"
#include "base/min_max.h"
#include "command/transfer/import_mark.h"
#include "command/transfer/transfer.h"
#include "kv/keyspace/keyspace_history.h"
#include "kv/keyspace/keyspace_slots.h"
#include "replica/call/locks.h"
#include "replica/write/backlog.h"
#include "wire/shard/move_room.h"

static bool is_in(const struct shard_state *state, uint64_t move, enum move_phase phase)
{
    return state->move.number == move && state->move.phase == phase;
}

/* The catalog's running move of this shard, if it has that number and has not begun here. */
static const struct catalog_move *find_new(const struct shards *shards, uint64_t number)
{
    if (shards->state.standing != SHARD_MEMBER) {
        return NULL;
    }
    const struct catalog_move *move = shard_catalog_move_of(shards->catalog, shards->state.number);
    return move != NULL && move->number == number && number > shards->state.move.number ? move
                                                                                        : NULL;
}

static void begin(struct shard_state *state, const struct catalog_move *move, enum move_phase phase)
{
    DEBUG_ASSERT(move->number > state->move.number);
    state->move = (struct move_report){.number = move->number, .phase = phase};
    state->move_partner = move->from == state->number ? move->to : move->from;
    state->move_slots = move->slots;
}

/* The feed shows neither imported nor purged keys, so it sends an event that means any key may have
 * changed, as it does after SWAPDB. The first of them has the handover in the place of a key. */
static void tell_change_feeds(struct replica *replica, uint16_t cause, struct slice handover)
{
    uint64_t index = keyspace_applied_index(replica->keyspace);
    keyspace_set_cause(replica->keyspace, cause);
    for (uint32_t i = 0; i < LIMIT_DATABASES && replica->changes.bytes_max > 0; i++) {
        change_log_add(&replica->changes, index, CHANGE_DATABASE, i,
                       i == 0 ? handover : slice_of(NULL, 0));
    }
    keyspace_set_cause(replica->keyspace, CHANGE_BY_NOBODY);
}

static void end(struct replica *replica, enum move_phase phase, enum move_outcome outcome)
{
    struct shard_state *state = &replica->shards->state;
    bool is_source = phase == MOVE_RELEASED || phase == MOVE_THAWED;
    state->move.phase = phase;
    state->move.outcome = outcome;
    DEBUG_ASSERT((outcome == MOVE_DONE) == (phase == MOVE_RELEASED || phase == MOVE_ACCEPTED));
    if (replica->has_started) {
        replica->shards->ended_moves[outcome]++;
        logger_log(
            outcome == MOVE_DONE ? LOGGER_NOTICE : LOGGER_WARNING,
            "move %llu of %u slots %s shard %u %s: %s", (unsigned long long)state->move.number,
            slot_set_count(&state->move_slots), is_source ? "to" : "from", state->move_partner,
            outcome == MOVE_DONE ? "is complete" : "was rolled back", move_outcome_text(outcome));
    }
}

static void note_loss(struct shards *shards, bool is_first)
{
    if (is_first || shards->losses != shards->move_losses_end) {
        shards->move_losses_begin = shards->losses;
    }
    shards->move_losses_end = ++shards->losses;
    shards->moved_slots = shards->state.move_slots;
}

/* ---- The source ---- */

static void release(struct replica *replica)
{
    struct shard_state *state = &replica->shards->state;
    slot_set_remove(&state->owned, &state->move_slots);
    slot_set_add(&state->purging, &state->move_slots);
    note_loss(replica->shards, false);
    tell_change_feeds(replica, CHANGE_BY_SLOTS_REMOVED, slice_of(NULL, 0));
    end(replica, MOVE_RELEASED, MOVE_DONE);
}

/* Returns whether the state has changed. */
static bool apply_on_source(struct replica *replica, uint64_t term, const struct shard_step *step)
{
    struct shards *shards = replica->shards;
    struct shard_state *state = &shards->state;
    const struct catalog_move *move = find_new(shards, step->move);
    bool is_exporting = is_in(state, step->move, MOVE_EXPORTING);
    bool is_frozen = is_in(state, step->move, MOVE_FROZEN);
    if (step->type == STEP_EXPORT && move != NULL && move->from == state->number) {
        begin(state, move, MOVE_EXPORTING);
        state->move_term = term;
        if (!slot_set_contains(&state->owned, &move->slots)) {
            end(replica, MOVE_THAWED, MOVE_MISMATCH);
        } else if (shards_replacement(replica, move->to).is_pending) {
            end(replica, MOVE_THAWED, MOVE_CANCELLED);
        }
    } else if (step->type == STEP_FREEZE && is_exporting && term == state->move_term &&
               !locks_hold_moves(replica)) {
        state->move.phase = MOVE_FROZEN;
        note_loss(shards, true);
    } else if (step->type == STEP_RELEASE && is_frozen) {
        release(replica);
    } else if (step->outcome != MOVE_DONE &&
               ((step->type == STEP_ABANDON && is_exporting) ||
                (step->type == STEP_THAW && (is_exporting || is_frozen)))) {
        end(replica, MOVE_THAWED, step->outcome);
    } else {
        return false;
    }
    return true;
}

/* ---- The target ---- */

const struct catalog_move *move_apply_awaited(const struct replica *replica, uint64_t number)
{
    const struct catalog_move *move = find_new(replica->shards, number);
    return move != NULL && move->to == replica->shards->state.number ? move : NULL;
}

static void reject(struct replica *replica, enum move_outcome outcome)
{
    struct shard_state *state = &replica->shards->state;
    if (state->move.phase == MOVE_IMPORTING) {
        slot_set_add(&state->purging, &state->move_slots);
        import_mark_clear(replica->keyspace);
    }
    end(replica, MOVE_REJECTED, outcome);
}

/* Keys with an expiry time may be gone on one side and not yet on the other. */
static enum move_outcome judge_copy(struct replica *replica, const struct shard_step *step)
{
    const struct shard_state *state = &replica->shards->state;
    struct slot_keys keys = keyspace_slot_keys(replica->keyspace, &state->move_slots);
    if (keyspace_paused_ms(replica->keyspace) > 0) {
        return MOVE_EXPIRY_PAUSED;
    }
    bool is_complete = keys.all >= step->lasting_keys && step->keys >= keys.lasting;
    /* Otherwise a key that has expired on the source would return. */
    bool is_late_enough = keyspace_clock(replica->keyspace) >= step->time_ms + state->move_shift_ms;
    return is_complete && is_late_enough && state->definitions >= step->definitions ? MOVE_DONE
                                                                                    : MOVE_MISMATCH;
}

static void accept(struct replica *replica, const struct shard_step *step)
{
    struct shard_state *state = &replica->shards->state;
    uint64_t index = keyspace_applied_index(replica->keyspace);
    slot_set_add(&state->owned, &state->move_slots);
    state->token_offset = max_u64(state->token_offset, minus_u64(step->token + 1, index));
    import_mark_clear(replica->keyspace);
    /* A client may have watched an absent key since before its slot moved away from here. */
    keyspace_forget_history(replica->keyspace);
    if (state->first_accept == 0 && state->number != SHARD_FIRST) {
        state->first_accept = index;
    }
    const struct shard_handover handover = {
        state->move_partner, shards_tag(replica->shards->catalog, state->move_partner),
        step->index};
    struct buf bytes = {0};
    shard_handover_encode(&handover, &bytes);
    tell_change_feeds(replica, CHANGE_BY_SLOTS_ADDED, buf_slice(&bytes));
    buf_deinit(&bytes);
    end(replica, MOVE_ACCEPTED, MOVE_DONE);
}

static void take_chunk(struct replica *replica, const struct shard_step *step)
{
    struct shard_state *state = &replica->shards->state;
    const struct transfer_target target = {.keyspace = replica->keyspace,
                                           .slots = &state->move_slots,
                                           .shift_ms = state->move_shift_ms};
    enum move_outcome outcome = MOVE_FLUSHED;
    state->move.chunks++;
    if (step->bytes.size >= MOVE_CHUNK_BYTES / 2) {
        backlog_note_bulk(replica, false);
    }
    /* The source may have been flushed or swapped already, and this shard is about to be. */
    if (import_mark_is_set(replica->keyspace) && !locks_hold_moves(replica)) {
        outcome = transfer_apply(&target, step->bytes) == RESULT_OK ? MOVE_DONE : MOVE_MISMATCH;
    }
    if (outcome == MOVE_DONE && step->type == STEP_ACCEPT) {
        outcome = judge_copy(replica, step);
    }
    if (outcome != MOVE_DONE) {
        reject(replica, outcome);
    } else if (step->type == STEP_ACCEPT) {
        accept(replica, step);
    }
}

/* Returns whether the state has changed. */
static bool apply_on_target(struct replica *replica, const struct shard_step *step)
{
    struct shard_state *state = &replica->shards->state;
    const struct catalog_move *move = move_apply_awaited(replica, step->move);
    bool is_importing = is_in(state, step->move, MOVE_IMPORTING);
    if (step->type == STEP_IMPORT && move != NULL &&
        !shards_replacement(replica, move->from).is_pending &&
        !slot_set_overlaps(&state->purging, &move->slots) &&
        !slot_set_overlaps(&state->owned, &move->slots)) {
        begin(state, move, MOVE_IMPORTING);
        state->move_shift_ms = step->time_ms;
        import_mark_set(replica->keyspace);
    } else if (step->type == STEP_REJECT && step->outcome != MOVE_DONE &&
               (move != NULL || is_importing)) {
        if (move != NULL) {
            begin(state, move, MOVE_REJECTED);
        }
        reject(replica, step->outcome);
    } else if ((step->type == STEP_DATA || step->type == STEP_ACCEPT) && is_importing &&
               step->chunk == state->move.chunks + 1) {
        take_chunk(replica, step);
    } else {
        return false;
    }
    return true;
}

void move_apply(struct replica *replica, uint64_t term, const struct shard_step *step)
{
    if (step->type < STEP_IMPORT ? apply_on_source(replica, term, step)
                                 : apply_on_target(replica, step)) {
        shard_store_state(replica);
    }
}

void move_apply_loss(struct replica *replica, uint32_t lost, uint64_t accepted)
{
    struct shard_state *state = &replica->shards->state;
    const enum move_phase phase = state->move_partner == lost ? state->move.phase : MOVE_NONE;
    if (phase == MOVE_FROZEN && state->move.number == accepted) {
        release(replica);
    } else if (phase == MOVE_FROZEN) {
        /* The lost shard may have accepted the slots, and given out tokens for their keys. */
        state->token_offset = max_u64(state->token_offset, shards_replacement(replica, lost).token);
        end(replica, MOVE_THAWED, MOVE_CANCELLED);
    } else if (phase == MOVE_EXPORTING) {
        end(replica, MOVE_THAWED, MOVE_CANCELLED);
    } else if (phase == MOVE_IMPORTING) {
        reject(replica, MOVE_CANCELLED);
    }
    shard_store_state(replica);
}

/* The source has ended the move without the target, so it has never frozen the slots. */
void move_apply_catalog(struct replica *replica)
{
    const struct shards *shards = replica->shards;
    const struct catalog_move *move = shard_catalog_move_of(shards->catalog, shards->state.number);
    if (shards->state.move.phase != MOVE_IMPORTING ||
        (move != NULL && move->number == shards->state.move.number)) {
        return;
    }
    enum move_outcome outcome = MOVE_CANCELLED;
    for (uint32_t i = 0; i < shards->catalog->moves_count; i++) {
        if (shards->catalog->moves[i].number == shards->state.move.number) {
            outcome = shards->catalog->moves[i].outcome;
        }
    }
    const bool is_lost =
        outcome == MOVE_DONE && keyspace_level(replica->keyspace) >= LEVEL_LOST_MOVES;
    reject(replica, is_lost ? MOVE_CANCELLED : outcome);
    shard_store_state(replica);
}
