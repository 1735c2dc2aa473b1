/* move_source.c -- the leader of a move's source sends the keys, freezes the slots, and follows the
 * target's decision.
 *
 * Only the leader of the term that applied EXPORT sends keys. A later leader rolls the move back.
 */
#include "replica/shard/shards_internal.h"

#include "base/assert.h"
#include "base/logger.h"
#include "command/transfer/transfer.h"
#include "kv/keyspace/keyspace_slots.h"
#include "replica/call/calls.h"
#include "replica/call/locks.h"
#include "replica/resources/recency.h"
#include "wire/shard/move_room.h"

enum {
    /* The slots are frozen when the target lacks no more than this, or when it has tried to catch
     * up for this time and move_pace.c agrees. Clients then wait a little longer. */
    FREEZE_BYTES = 64 * 1024,
    CATCH_UP_MS = 3000,
    /* A move rolls back if it exceeds one of these limits. */
    STALLED_MS = 10000,
    FROZEN_STALLED_MS = 5000,
    FROZEN_MS_MAX = 20000,
    HELD_BYTES_MAX = 128 * 1024 * 1024,
};

void move_source_end(struct move_source *source)
{
    if (source->move == 0) {
        return;
    }
    if (source->sender != NULL) {
        transfer_sender_destroy(source->sender);
    }
    buf_deinit(&source->records);
    for (uint32_t i = 0; i < MOVE_WINDOW_MAX; i++) {
        buf_deinit(&source->chunks[i]);
    }
    *source = (struct move_source){.move = 0};
}

static void decide(struct replica *replica, enum shard_step_type type, enum move_outcome outcome)
{
    uint64_t move = replica->shards->state.move.number;
    shards_decide(replica, &(struct shard_step){.type = type, .move = move, .outcome = outcome});
}

/* Whether it is time to send something again. The interval grows with the chunks in flight. */
static bool is_resend_due(struct replica *replica)
{
    struct move_source *source = &replica->shards->source;
    uint64_t lag_ms = shard_lag_ms(replica, replica->shards->state.move_partner, NULL);
    uint64_t extra_ms = minus_u64(source->chunks_sent - source->chunks_applied, MOVE_WINDOW_MIN) *
                        SHARD_RESEND_MS / MOVE_WINDOW_MIN;
    bool is_due = replica->now_ms >= source->resend_ms + lag_ms + extra_ms;
    if (is_due) {
        source->resend_ms = replica->now_ms + SHARD_RESEND_MS;
    }
    return is_due;
}

static void resend_step(struct replica *replica, struct shard_step step)
{
    const struct shard_state *state = &replica->shards->state;
    if (is_resend_due(replica)) {
        step.move = state->move.number;
        shard_send_begin_step(replica, state->move_partner, &step);
        shard_send_to_leader(replica, state->move_partner, replica->shards->source.attempts++);
    }
}

/* ---- Chunks ---- */

static void send_chunk(struct replica *replica, uint64_t number)
{
    const struct move_source *source = &replica->shards->source;
    uint32_t target = replica->shards->state.move_partner;
    shard_send_begin(replica, SHARD_MESSAGE_STEP, target,
                     buf_slice(&source->chunks[number % MOVE_WINDOW_MAX]));
    shard_send_to_leader(replica, target, source->attempts);
}

static void cut_chunk(struct replica *replica, struct shard_step step)
{
    struct move_source *source = &replica->shards->source;
    DEBUG_ASSERT(source->chunks_sent - source->chunks_applied < MOVE_WINDOW_MAX);
    if (source->chunks_sent == source->chunks_applied) {
        source->resend_ms = replica->now_ms + SHARD_RESEND_MS;
    }
    step.move = source->move;
    step.chunk = ++source->chunks_sent;
    step.bytes = buf_slice(&source->records);
    struct buf *chunk = &source->chunks[step.chunk % MOVE_WINDOW_MAX];
    shard_step_encode(&step, chunk);
    buf_clear(&source->records);
    send_chunk(replica, step.chunk);
}

static void follow_target(struct replica *replica, uint64_t chunks_applied)
{
    struct move_source *source = &replica->shards->source;
    if (chunks_applied > source->chunks_applied && chunks_applied <= source->chunks_sent) {
        while (source->chunks_applied < chunks_applied) {
            struct buf *chunk = &source->chunks[++source->chunks_applied % MOVE_WINDOW_MAX];
            move_pace_note_applied(&source->pace, buf_size(chunk));
            buf_deinit(chunk);
        }
        source->progress_ms = replica->now_ms;
        source->resend_ms = replica->now_ms + SHARD_RESEND_MS;
    }
    if (source->chunks_applied == source->chunks_sent) {
        source->progress_ms = replica->now_ms;
        source->attempts = 0;
    } else if (is_resend_due(replica)) {
        source->attempts++;
        for (uint64_t i = source->chunks_applied + 1; i <= source->chunks_sent; i++) {
            send_chunk(replica, i);
        }
    }
}

static uint64_t count_lacking_bytes(const struct move_source *source, uint64_t backlog_bytes)
{
    uint64_t bytes = backlog_bytes + buf_size(&source->records);
    for (uint64_t i = source->chunks_applied + 1; i <= source->chunks_sent; i++) {
        bytes += buf_size(&source->chunks[i % MOVE_WINDOW_MAX]);
    }
    return bytes;
}

/* An earlier one would reject newer records. */
static bool is_target_at_level_5(const struct replica *replica)
{
    return shard_identity_is_at_level_5(replica, replica->shards->state.move_partner);
}

static void send_accept(struct replica *replica)
{
    struct shards *shards = replica->shards;
    DEBUG_ASSERT(shards->state.move.phase == MOVE_FROZEN && !shards->source.is_complete);
    if (is_target_at_level_5(replica)) {
        transfer_put_drops(&shards->source.records, replica->keyspace);
    }
    struct slot_keys keys = keyspace_slot_keys(replica->keyspace, &shards->state.move_slots);
    cut_chunk(replica, (struct shard_step){.type = STEP_ACCEPT,
                                           .time_ms = keyspace_clock(replica->keyspace),
                                           .token = shards_token(replica, replica->applied_index),
                                           .index = replica->applied_index,
                                           .keys = keys.all,
                                           .lasting_keys = keys.lasting,
                                           .definitions = shards->state.definitions});
    transfer_sender_destroy(shards->source.sender);
    shards->source.sender = NULL;
    shards->source.is_complete = true;
}

static void consider_freezing(struct replica *replica, const struct transfer_progress *progress)
{
    const struct shard_state *state = &replica->shards->state;
    struct move_source *source = &replica->shards->source;
    const struct shard_status *target = shards_status(replica, state->move_partner);
    source->copied_ms = source->copied_ms == 0 ? replica->now_ms : source->copied_ms;
    bool is_close = count_lacking_bytes(source, progress->backlog_bytes) <= FREEZE_BYTES ||
                    (replica->now_ms - source->copied_ms >= CATCH_UP_MS &&
                     move_pace_may_freeze(&source->pace, replica->now_ms));
    bool is_responsive =
        source->attempts == 0 || replica->now_ms < source->progress_ms + SHARD_RESEND_MS;
    if (is_close && is_responsive && target->definitions >= state->definitions &&
        !locks_hold_moves(replica) && move_pace_release_writes(replica)) {
        decide(replica, STEP_FREEZE, MOVE_DONE);
    }
}

/* Frozen slots get no new locks, but the transactions that have some still change their keys. A
 * shard that gives up its last slots may be removed, so it must not be needed as a home either. */
static bool waits_for_transactions(const struct replica *replica)
{
    const struct shard_state *state = &replica->shards->state;
    struct call_figures figures;
    calls_get_figures(replica, &figures);
    return locks_touch(replica, &state->move_slots) ||
           (figures.decisions > 0 && state->number != SHARD_FIRST &&
            slot_set_contains(&state->move_slots, &state->owned));
}

/* A chunk with one huge element counts as several, once the smallest window is full. */
static bool is_chunk_window_full(const struct replica *replica)
{
    const struct move_source *source = &replica->shards->source;
    const uint64_t count = source->chunks_sent - source->chunks_applied;
    return count >= MOVE_WINDOW_MIN &&
           max_u64(count, count_lacking_bytes(source, 0) / MOVE_CHUNK_BYTES) >=
               move_pace_window(replica);
}

/* Returns whether there is more to do at once. */
static bool send_keys(struct replica *replica)
{
    struct move_source *source = &replica->shards->source;
    bool is_frozen = replica->shards->state.move.phase == MOVE_FROZEN;
    bool is_final = is_frozen && !waits_for_transactions(replica);
    if (is_frozen && source->frozen_ms == 0) {
        source->frozen_ms = replica->now_ms;
    }
    if (is_final) {
        transfer_sender_finish(source->sender);
    }
    struct transfer_progress progress = transfer_sender_progress(source->sender);
    move_pace_turn(replica, &progress, count_lacking_bytes(source, progress.backlog_bytes));
    if (!is_frozen && progress.is_copied) {
        consider_freezing(replica, &progress);
    }
    if (is_chunk_window_full(replica) || (source->copied_ms == 0 && !shards_may_walk(replica))) {
        return false;
    }
    if (recency_is_shared(replica) && is_target_at_level_5(replica)) {
        transfer_sender_carry_uses(source->sender,
                                   log_clock_estimate(&replica->clock, replica->now_ms));
    }
    transfer_sender_set_target_level(
        source->sender, shards_status(replica, replica->shards->state.move_partner)->level);
    const size_t size_before = buf_size(&source->records);
    transfer_sender_step(source->sender, &source->records, MOVE_CHUNK_BYTES - size_before / 2);
    progress = transfer_sender_progress(source->sender);
    move_pace_note_step(&source->pace, &progress, buf_size(&source->records) - size_before);
    source->keys_sent = progress.keys;
    if (is_final && progress.is_level && !progress.is_spoiled) {
        send_accept(replica);
        return false;
    }
    bool is_idle = source->chunks_sent == source->chunks_applied;
    if (buf_size(&source->records) >= MOVE_CHUNK_BYTES / 2 ||
        (progress.is_level && is_idle && buf_size(&source->records) > 0)) {
        cut_chunk(replica, (struct shard_step){.type = STEP_DATA});
    }
    return (!progress.is_level && !progress.awaits_values) ||
           (!is_frozen && progress.is_copied && source->copied_ms == 0);
}

/* ---- The move ---- */

/* Clients keep waiting while the target applies chunks (shards_handover_progress_ms). */
static bool is_freeze_overdue(const struct replica *replica)
{
    const struct shards *shards = replica->shards;
    const uint64_t frozen_ms = shards->source.frozen_ms;
    const uint64_t step_ms =
        max_u64(frozen_ms, shards->contacts[shards->state.move_partner].move_step_ms);
    return frozen_ms != 0 &&
           replica->now_ms > min_u64(step_ms + FROZEN_STALLED_MS, frozen_ms + FROZEN_MS_MAX);
}

static enum move_outcome find_failure(struct replica *replica)
{
    const struct shards *shards = replica->shards;
    const struct move_source *source = &shards->source;
    const struct catalog_move *move = shard_catalog_move_of(shards->catalog, shards->state.number);
    struct transfer_progress progress = {.is_spoiled = false};
    if (source->sender != NULL) {
        progress = transfer_sender_progress(source->sender);
    }
    if (shards->state.move_term != replica->status.term) {
        return MOVE_LEADER_CHANGED;
    }
    if (move == NULL || move->is_cancelled) {
        return MOVE_CANCELLED;
    }
    /* A target whose disk is completely full cannot log its rejection. */
    enum shard_obstacle obstacle = shards_obstacle(replica, shards->state.move_partner);
    if (shard_obstacle_outcome(obstacle) != MOVE_DONE) {
        logger_log(LOGGER_WARNING, "shard %u takes no slots, because it %s",
                   shards->state.move_partner, shard_obstacle_text(obstacle));
        return shard_obstacle_outcome(obstacle);
    }
    if (replica->now_ms - source->progress_ms >
            STALLED_MS + shard_lag_ms(replica, shards->state.move_partner, NULL) ||
        is_freeze_overdue(replica)) {
        return MOVE_TIMED_OUT;
    }
    if (keyspace_paused_ms(replica->keyspace) > 0) {
        return MOVE_EXPIRY_PAUSED;
    }
    if (progress.needs_level) { /* older shards would not understand an outcome of its own */
        logger_log(LOGGER_WARNING,
                   "the slots hold JSON documents, sketches, or streams that have used IDMP or "
                   "XNACK, and shard %u is below the feature level that they need: upgrade its "
                   "nodes, and remove max-feature-level",
                   shards->state.move_partner);
        return MOVE_MISMATCH;
    }
    const bool is_outpaced = progress.held_bytes > HELD_BYTES_MAX;
    return progress.is_spoiled ? MOVE_FLUSHED : is_outpaced ? MOVE_OUTPACED : MOVE_DONE;
}

/* Frozen slots wait for the target's answer, which may be that it has already accepted. */
static void roll_back(struct replica *replica)
{
    struct move_source *source = &replica->shards->source;
    if (source->sender != NULL) {
        transfer_sender_destroy(source->sender);
        source->sender = NULL;
    }
    if (replica->shards->state.move.phase == MOVE_EXPORTING) {
        decide(replica, STEP_ABANDON, source->failure);
    } else {
        uint32_t level = shards_level(replica, replica->shards->state.move_partner);
        resend_step(replica,
                    (struct shard_step){.type = STEP_REJECT,
                                        .outcome = move_outcome_for_level(source->failure, level)});
    }
}

static void ask_to_import(struct replica *replica)
{
    const struct shard_state *state = &replica->shards->state;
    const struct shard_status *target = shards_status(replica, state->move_partner);
    if (target != NULL && target->is_purging &&
        shards_silent_ms(replica, state->move_partner) < SHARD_RETRY_MS) {
        replica->shards->source.progress_ms = replica->now_ms;
    }
    int64_t clock_ms = log_clock_estimate(&replica->clock, replica->now_ms);
    resend_step(replica, (struct shard_step){.type = STEP_IMPORT, .time_ms = clock_ms});
}

static bool go_on(struct replica *replica, const struct move_report *target)
{
    const struct shard_state *state = &replica->shards->state;
    struct move_source *source = &replica->shards->source;
    follow_target(replica, target->chunks);
    if (source->is_complete) {
        return false;
    }
    /* A Redis replica has the recorder until this node has closed its connection. */
    if (source->sender == NULL && keyspace_has_slot_counts(replica->keyspace)) {
        source->sender = transfer_sender_create(replica->keyspace, &state->move_slots);
        source->keys = keyspace_slot_keys(replica->keyspace, &state->move_slots).all;
    }
    return source->sender != NULL && send_keys(replica);
}

static bool drive(struct replica *replica)
{
    enum { LOOK_MS = 50 };
    const struct shard_state *state = &replica->shards->state;
    struct move_source *source = &replica->shards->source;
    struct move_report target = shard_status_move(replica, state->move_partner);
    enum move_phase phase = target.number == state->move.number ? target.phase : MOVE_NONE;
    shards_wake_at(replica, replica->now_ms + LOOK_MS);
    if (source->move != state->move.number) {
        move_source_end(source);
        *source = (struct move_source){.move = state->move.number, .progress_ms = replica->now_ms};
    }
    source->failure = source->failure == MOVE_DONE ? find_failure(replica) : source->failure;
    /* After a recovery from quorum loss, the target may have chunks from the lost leader. */
    if (source->failure == MOVE_DONE && phase != MOVE_NONE && target.chunks > source->chunks_sent) {
        source->failure = MOVE_LEADER_CHANGED;
    }
    if (phase == MOVE_ACCEPTED && state->move.phase == MOVE_FROZEN) {
        decide(replica, STEP_RELEASE, MOVE_DONE);
    } else if (phase == MOVE_REJECTED) {
        decide(replica, STEP_THAW, target.outcome);
    } else if (source->failure != MOVE_DONE) {
        roll_back(replica);
    } else if (phase == MOVE_IMPORTING) {
        return go_on(replica, &target);
    } else {
        ask_to_import(replica);
    }
    return false;
}

bool move_source_turn(struct replica *replica)
{
    struct shards *shards = replica->shards;
    const struct shard_state *state = &shards->state;
    if (state->move.phase == MOVE_EXPORTING || state->move.phase == MOVE_FROZEN) {
        return drive(replica);
    }
    move_source_end(&shards->source);
    const struct catalog_move *move = shard_catalog_move_of(shards->catalog, state->number);
    if (move != NULL && move->from == state->number && move->number > state->move.number) {
        shards_decide(replica, &(struct shard_step){.type = STEP_EXPORT, .move = move->number});
    }
    return false;
}
