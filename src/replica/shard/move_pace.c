/* move_pace.c -- adapts a move, and the writes of its source, to the target's rate.
 *
 * Slots may be frozen only when the rest of their changes can be sent in a moment. That moment
 * never comes if clients change them faster than the target stores the changes. The source's leader
 * therefore counts the changes as a debt, which the chunks repay, and write/throttle.h delays its
 * next entry while the debt is high.
 */
#include "replica/shard/shards_internal.h"

#include "base/level.h"
#include "base/logger.h"
#include "command/transfer/transfer.h"
#include "replica/write/pace.h"
#include "wire/shard/move_room.h"

enum {
    PERIOD_MS = 2000,
    SHORT_FREEZE_MS = 500,
    LONG_FREEZE_MS = 5000,
    DRAIN_MS = 10000,  /* After this time, a freeze no longer waits for the chunks in flight. */
    BUDGET_FACTOR = 4, /* budget_bytes is this multiple of the bytes sent plus the backlog. */
};

/* Bytes that the target applies in `ms` at its recent rate, and at least the smallest window. */
static uint64_t target_bytes_in(const struct move_pace *pace, uint64_t ms)
{
    return max_u64(max_u64(pace->period_bytes[0], pace->period_bytes[1]) * ms / PERIOD_MS,
                   MOVE_WINDOW_MIN * MOVE_CHUNK_BYTES);
}

static bool is_budget_spent(const struct move_pace *pace)
{
    return pace->budget_bytes != 0 && pace->sent_bytes > pace->budget_bytes;
}

void move_pace_turn(struct replica *replica, const struct transfer_progress *progress,
                    uint64_t lacking_bytes)
{
    struct move_pace *pace = &replica->shards->source.pace;
    if (replica->now_ms >= pace->period_ms + PERIOD_MS) {
        pace->period_ms = replica->now_ms;
        pace->period_bytes[1] = pace->period_bytes[0];
        pace->period_bytes[0] = 0;
    }
    if (replica->now_ms >=
        pace->released_ms + PERIOD_MS) { /* Something has prevented the freeze. */
        pace->released_ms = 0;
    }
    /* One change to a huge value must not delay writes until all of it is sent again. */
    const uint64_t debt_max = target_bytes_in(pace, PERIOD_MS) + LIMIT_TURN_ENTRY_BYTES;
    pace->debt_bytes += minus_u64(progress->backlog_bytes, pace->backlog_bytes);
    pace->debt_bytes = min_u64(pace->debt_bytes, debt_max);
    if (progress->is_copied) { /* Before that, even a small backlog can starve the first copy. */
        pace->debt_bytes = min_u64(pace->debt_bytes, lacking_bytes);
        if (pace->near_ms == 0 && pace->budget_bytes == 0) {
            pace->near_ms = replica->now_ms;
        }
    }
    pace->lacking_bytes = lacking_bytes;
    pace->backlog_bytes = progress->backlog_bytes;
    if (move_pace_write_wait_ms(replica) > 0) {
        pace->held_ms = replica->now_ms;
    }
}

/* The backlog shrinks if clients get half of the move's rate. It need not shrink during the first
 * copy, unless the changes are delaying that copy. */
void move_pace_note_step(struct move_pace *pace, const struct transfer_progress *progress,
                         uint64_t bytes)
{
    const bool must_shrink = progress->is_copied || progress->is_congested;
    pace->debt_bytes = minus_u64(pace->debt_bytes, must_shrink ? bytes / 2 : bytes);
    pace->backlog_bytes = progress->backlog_bytes;
    const bool was_spent = is_budget_spent(pace);
    pace->sent_bytes += bytes;
    pace->is_late |= pace->budget_bytes != 0 && pace->sent_bytes > pace->budget_bytes / 2;
    if (!was_spent && is_budget_spent(pace)) {
        logger_log(LOGGER_WARNING,
                   "clients change the moving slots faster than the target stores them. The move "
                   "continues, but may not finish until that load falls");
    }
    if (!progress->is_copied) {
        pace->copied_backlog_bytes = pace->backlog_bytes;
    }
    if (!progress->is_copied || pace->backlog_bytes <= target_bytes_in(pace, SHORT_FREEZE_MS)) {
        pace->budget_bytes = 0;
    } else if (pace->budget_bytes == 0) {
        pace->budget_bytes = BUDGET_FACTOR * (pace->sent_bytes + pace->backlog_bytes);
    }
}

void move_pace_note_applied(struct move_pace *pace, uint64_t bytes)
{
    pace->period_bytes[0] += bytes;
}

/* On a congested link, more chunks would only delay the other messages. */
uint64_t move_pace_window(const struct replica *replica)
{
    const uint32_t target = replica->shards->state.move_partner;
    if (shards_level(replica, target) < LEVEL_WIDE_MOVES ||
        shard_lag_ms(replica, target, NULL) > 0) {
        return MOVE_WINDOW_MIN;
    }
    return min_u64(target_bytes_in(&replica->shards->source.pace, PERIOD_MS) / MOVE_CHUNK_BYTES,
                   MOVE_WINDOW_MAX);
}

/* If the backlog does not shrink, a long freeze is the only way to finish under this load. */
bool move_pace_may_freeze(const struct move_pace *pace, uint64_t now_ms)
{
    const uint64_t short_bytes = target_bytes_in(pace, SHORT_FREEZE_MS);
    const bool has_grown = pace->backlog_bytes > pace->copied_backlog_bytes + short_bytes;
    if (pace->released_ms != 0 || ((has_grown || is_budget_spent(pace)) &&
                                   pace->lacking_bytes <= target_bytes_in(pace, LONG_FREEZE_MS))) {
        return true;
    }
    const bool is_overdue = pace->near_ms != 0 && now_ms >= pace->near_ms + DRAIN_MS;
    return pace->backlog_bytes <= short_bytes &&
           (is_overdue || pace->lacking_bytes <= 2 * short_bytes);
}

bool move_pace_release_writes(struct replica *replica)
{
    enum { RELEASE_MS = 500 };
    struct move_pace *pace = &replica->shards->source.pace;
    if (pace->held_ms == 0 || replica->now_ms >= pace->held_ms + PERIOD_MS) {
        return true;
    }
    pace->released_ms = pace->released_ms == 0 ? replica->now_ms : pace->released_ms;
    return (replica->shards->turn_bytes > 0 && !replica->pace->has_backlog) ||
           replica->now_ms >= pace->released_ms + RELEASE_MS;
}

/* The wait doubles once half of budget_bytes is sent. It ends when it cannot help, because the
 * target has stopped or the budget is spent. The move then continues until the load falls. */
uint64_t move_pace_write_wait_ms(const struct replica *replica)
{
    const struct move_source *source = &replica->shards->source;
    const struct move_pace *pace = &source->pace;
    if (source->sender == NULL || replica->shards->state.move.phase != MOVE_EXPORTING ||
        pace->released_ms != 0 || pace->debt_bytes <= target_bytes_in(pace, SHORT_FREEZE_MS) ||
        replica->now_ms >= source->progress_ms + PERIOD_MS || is_budget_spent(pace)) {
        return 0;
    }
    return replica->options.request_timeout_ms / (pace->is_late ? 2 : 4);
}
