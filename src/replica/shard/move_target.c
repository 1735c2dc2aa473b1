/* move_target.c -- the leader of a move's target puts the source's steps into its log. */
#include "replica/resources/cold_limit.h"
#include "replica/resources/eviction.h"
#include "replica/resources/log_debt.h"
#include "replica/resources/memory_guard.h"
#include "replica/settings/settings.h"
#include "replica/shard/shards_internal.h"
#include "replica/write/commit_time.h"
#include "replica/write/pace.h"
#include "replica/write/throttle.h"
#include "wire/shard/move_room.h"

#include <stdio.h>

/* How much later this shard's log clock is than the source's, including the time that the message
 * took. Times stay exactly as they are if the clocks agree within the limits below. Keys can then
 * expire up to AHEAD_MS early, and the handover can wait up to BEHIND_MS for the clock. */
static int64_t find_shift_ms(const struct replica *replica, int64_t source_ms)
{
    enum { AHEAD_MS = 100, BEHIND_MS = 10 };
    int64_t shift_ms = log_clock_estimate(&replica->clock, replica->now_ms) - source_ms;
    return shift_ms >= -BEHIND_MS && shift_ms <= AHEAD_MS ? 0 : shift_ms;
}

static void enqueue(struct replica *replica, const struct shard_message *message,
                    const struct shard_step *step)
{
    const struct move_report *move = &replica->shards->state.move;
    struct move_target *target = &replica->shards->target;
    if (target->move != move->number || target->term != replica->status.term) {
        target->move = move->number;
        target->term = replica->status.term;
        target->chunks_taken = target->chunks_proposed = move->chunks;
        buf_clear(&target->queue);
    }
    (void)snprintf(target->sender, sizeof(target->sender), "%s", message->address);
    if (step->chunk == target->chunks_taken + 1 && step->chunk <= move->chunks + MOVE_WINDOW_MAX) {
        target->chunks_taken++;
        bytes_put_slice(&target->queue, message->body);
    } else if (step->chunk <= move->chunks) {
        shard_status_send_to(replica, message->address);
    }
}

void move_target_receive(struct replica *replica, const struct shard_message *message,
                         const struct shard_step *step)
{
    const struct shard_state *state = &replica->shards->state;
    const struct catalog_move *awaited = move_apply_awaited(replica, step->move);
    bool is_importing = state->move.number == step->move && state->move.phase == MOVE_IMPORTING;
    /* A negative clock would give a shift that no step can hold. */
    if (step->type == STEP_IMPORT && awaited != NULL && step->time_ms >= 0 &&
        !slot_set_overlaps(&state->purging, &awaited->slots)) {
        int64_t shift_ms = find_shift_ms(replica, step->time_ms);
        (void)shards_propose(
            replica,
            &(struct shard_step){.type = STEP_IMPORT, .move = step->move, .time_ms = shift_ms});
    } else if (step->type == STEP_REJECT && (awaited != NULL || is_importing)) {
        (void)shards_propose(replica, step);
    } else if (step->type != STEP_IMPORT && is_importing) {
        enqueue(replica, message, step);
    } else if (state->standing == SHARD_MEMBER) {
        shard_status_send_to(replica, message->address);
    }
}

enum room { ROOM_ENOUGH, ROOM_AFTER_EVICTION, ROOM_LACKING };

/* A cache makes room as it does for writes, and the import waits if eviction falls behind. Any
 * other import stops short of the limit, so that this shard's own keys keep their room. */
static enum room find_room(const struct replica *replica, uint64_t more_bytes)
{
    const struct memory_guard *guard = memory_guard_of(replica);
    uint64_t limit = shard_status_memory_limit(replica);
    uint64_t bytes = memory_guard_data_bytes(replica);
    uint64_t grown_bytes = bytes + move_room_for_chunk(more_bytes);
    /* Slots without keys need no room, unless the shard is so full that it refuses writes. */
    bool is_empty = more_bytes == 0 && replica->shards->state.move.chunks == 0;
    if (!is_empty && eviction_exceeds_maxdata(replica, more_bytes)) {
        return eviction_limit_due_bytes(&replica->eviction->data_limit,
                                        cold_limit_data_bytes(replica)) > 0 &&
                       eviction_has_victims(replica->keyspace, eviction_in_effect(replica))
                   ? ROOM_AFTER_EVICTION
                   : ROOM_LACKING;
    }
    if (limit == 0 || (is_empty && bytes <= limit) || grown_bytes <= move_room_ceiling(limit)) {
        return ROOM_ENOUGH;
    }
    if (!eviction_has_victims(replica->keyspace, eviction_in_effect(replica))) {
        return ROOM_LACKING;
    }
    uint64_t due_bytes = eviction_limit_due_bytes(&replica->eviction->limit, bytes);
    if (guard->is_known && grown_bytes > guard->full_bytes) {
        return due_bytes > 0 ? ROOM_AFTER_EVICTION : ROOM_LACKING;
    }
    return due_bytes > limit / MOVE_RESERVED_PART ? ROOM_AFTER_EVICTION : ROOM_ENOUGH;
}

/* As find_room, and rejects the move if the room is lacking, or if this shard refuses writes for
 * another reason. The slots would be writable no longer. */
static enum room require_room(struct replica *replica, uint64_t more_bytes)
{
    enum move_outcome refusal =
        shard_obstacle_outcome(shards_obstacle(replica, replica->shards->state.number));
    enum room room = refusal == MOVE_DONE ? find_room(replica, more_bytes) : ROOM_LACKING;
    if (room == ROOM_LACKING) {
        shards_decide(replica, &(struct shard_step){.type = STEP_REJECT,
                                                    .move = replica->shards->state.move.number,
                                                    .outcome = refusal == MOVE_DONE ? MOVE_NO_MEMORY
                                                                                    : refusal});
    }
    return room;
}

/* Whether ACCEPT would pass the checks that only need time. */
static bool may_accept(struct replica *replica, const struct shard_step *step)
{
    const struct shard_state *state = &replica->shards->state;
    int64_t stamp_ms =
        log_clock_stamp(&replica->clock, replica->now_ms, settings_clock_now(replica));
    return stamp_ms >= step->time_ms + state->move_shift_ms &&
           state->definitions >= step->definitions;
}

/* Returns whether the first chunk of the queue was proposed. ahead_bytes is the size of the chunks
 * that this turn has already proposed, which take no memory yet. */
static bool propose_first(struct replica *replica, uint64_t ahead_bytes)
{
    struct move_target *target = &replica->shards->target;
    struct bytes_reader queue = bytes_reader_of(buf_slice(&target->queue));
    struct bytes_reader reader = bytes_reader_of(bytes_get_slice(&queue));
    struct shard_step step;
    if (shard_step_decode(&reader, &step) != RESULT_OK) {
        return false;
    }
    if (require_room(replica, step.bytes.size) != ROOM_ENOUGH ||
        (ahead_bytes > 0 && find_room(replica, ahead_bytes + step.bytes.size) != ROOM_ENOUGH)) {
        return false;
    }
    if ((step.type == STEP_ACCEPT && !may_accept(replica, &step)) ||
        !shards_propose(replica, &step)) {
        return false;
    }
    target->chunks_proposed = step.chunk;
    buf_consume(&target->queue, buf_size(&target->queue) - bytes_left(&queue));
    return true;
}

/* In each write to the disk, chunks get as many bytes as the clients. They get at least one chunk,
 * and more if a commit is slow whatever its size. */
static uint64_t find_share_bytes(const struct replica *replica)
{
    enum { BYTES_PER_COMMIT_MS = 4096 };
    if (pace_awaits_disk(replica, replica->shards->turn_index) || shards_is_throttled(replica) ||
        replica->debt->holds_writes) {
        return 0;
    }
    /* This disk does not pace the chunks while it is ahead of the followers' disks or behind them.
     * The whole window would then enter the log at once, and delay every commit by seconds. */
    const struct shards *shards = replica->shards;
    if (shards->target.chunks_proposed >= shards->state.move.chunks + MOVE_WINDOW_MIN &&
        shards->turn_bytes < MOVE_CHUNK_BYTES) {
        return 0;
    }
    const uint64_t least_bytes = 1 + replica->commit_time->ms * BYTES_PER_COMMIT_MS;
    return min_u64(max_u64(shards->turn_bytes, least_bytes), LIMIT_TURN_ENTRY_BYTES);
}

/* The last chunks do not wait for their share, because clients wait for them. */
void move_target_turn(struct replica *replica)
{
    enum { LAST_BYTES = 32 * 1024, LOOK_MS = 2 };
    struct shards *shards = replica->shards;
    struct move_target *target = &shards->target;
    if (shards->state.move.phase == MOVE_IMPORTING && require_room(replica, 0) == ROOM_LACKING) {
        return;
    }
    if (shards->state.move.phase != MOVE_IMPORTING || target->move != shards->state.move.number ||
        target->term != replica->status.term) {
        buf_deinit(&target->queue);
        return;
    }
    const uint64_t queued_bytes = buf_size(&target->queue);
    const uint64_t share_bytes = find_share_bytes(replica);
    uint64_t bytes = 0;
    while (bytes < queued_bytes && (bytes < share_bytes || queued_bytes - bytes <= LAST_BYTES) &&
           propose_first(replica, bytes)) {
        bytes = queued_bytes - buf_size(&target->queue);
    }
    if (bytes > 0) {
        throttle_note_cut(replica, bytes);
    }
    if (buf_size(&target->queue) > 0) {
        shards_wake_at(replica, replica->now_ms + LOOK_MS);
    }
}
