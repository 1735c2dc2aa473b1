/* release_schedule.c -- see release_schedule.h. */
#include "server/release_schedule.h"

#include "base/min_max.h"

enum {
    MB = 1024 * 1024,
    /* Waste is left alone up to this size plus a share of the data. */
    WASTE_BYTES_MIN = 4 * MB,
    REMOVED_DIVISOR = 16,
    RECLAIMABLE_DIVISOR = 10,
    SHRUNK_DIVISOR = 16,
    HEAP_DIVISOR = 16,
    /* The gaps may take this part of the memory that the data leaves, and as much again during the
     * pass that closes them. */
    URGENT_DIVISOR = 12,
    /* The program and the history of the change feed take about this much. */
    FIXED_RESIDENT_BYTES = 24 * MB,

    /* A snapshot waits for the deletions to end, but not for ever. */
    REMOVED_QUIET_MS = 2000,
    REMOVED_WAIT_MS_MAX = 20 * 1000,

    /* A step takes about 10 microseconds on a busy node, so that it hardly delays a command. */
    BUSY_STEP_CELLS = 64,
    IDLE_STEP_CELLS = 1024,
    BUSY_TIME_DIVISOR = 20,
    IDLE_TIME_DIVISOR = 3,
    /* Timers count milliseconds, so steps may catch up on that much waiting. */
    CATCH_UP_US = 2000,
    /* After a pass in vain, the next waits for a minute plus a multiple of the pass's time. */
    PINNED_MS = 60 * 1000,
    PINNED_PASS_FACTOR = 10,

    QUIET_MS = 2000,
    /* Trims go on for this long after their cause, while snapshots and merges free their memory. */
    SETTLE_MS = 60 * 1000,
    TRIM_INTERVAL_MS = 3000,
    TRIM_TIME_DIVISOR = 200,
};

static uint64_t waste_max(uint64_t bytes, uint64_t divisor)
{
    return WASTE_BYTES_MIN + bytes / divisor;
}

static void look_at_removed(struct release_schedule *schedule, const struct release_view *view)
{
    if (view->removed_bytes > schedule->view.removed_bytes) {
        schedule->removed_grew_ms = view->now_ms;
    }
    if (view->removed_bytes <= waste_max(view->used_bytes, REMOVED_DIVISOR)) {
        schedule->removed_since_ms = 0;
    } else if (schedule->removed_since_ms == 0) {
        schedule->removed_since_ms = view->now_ms;
    }
}

static void look_at_data(struct release_schedule *schedule, const struct release_view *view)
{
    uint64_t peak_bytes = schedule->data_peak_bytes;
    if (view->data_bytes + waste_max(peak_bytes, SHRUNK_DIVISOR) < peak_bytes) {
        schedule->shrunk_until_ms = view->now_ms + SETTLE_MS;
        schedule->data_peak_bytes = view->data_bytes;
    } else if (view->data_bytes > peak_bytes) {
        schedule->data_peak_bytes = view->data_bytes;
    }
}

void release_schedule_look(struct release_schedule *schedule, const struct release_view *view)
{
    look_at_removed(schedule, view);
    look_at_data(schedule, view);
    if (view->now_ms >= schedule->pinned_until_ms) {
        schedule->pinned_bytes = 0;
    } else if (view->slabs.reclaimable_bytes < schedule->pinned_bytes) {
        schedule->pinned_bytes = view->slabs.reclaimable_bytes;
    }
    bool has_written = view->writes != schedule->view.writes;
    if (has_written || schedule->written_ms == 0) {
        schedule->written_ms = view->now_ms;
    }
    schedule->is_idle = !has_written && view->reads == schedule->view.reads;
    schedule->view = *view;
}

bool release_schedule_wants_snapshot(const struct release_schedule *schedule)
{
    uint64_t now_ms = schedule->view.now_ms;
    return schedule->removed_since_ms != 0 &&
           (now_ms >= schedule->removed_grew_ms + REMOVED_QUIET_MS ||
            now_ms >= schedule->removed_since_ms + REMOVED_WAIT_MS_MAX);
}

bool release_schedule_wants_pass(const struct release_schedule *schedule)
{
    const struct slab_statistics *slabs = &schedule->view.slabs;
    return slabs->reclaimable_bytes >
           schedule->pinned_bytes + waste_max(slabs->allocated_bytes, RECLAIMABLE_DIVISOR);
}

/* When a cache replaces its values with ones of another size, eviction leaves gaps everywhere and
 * every new value needs fresh memory. So the pass is paced by that growth, and not by time. */
uint64_t release_schedule_urgent_cells(const struct release_schedule *schedule,
                                       uint64_t grown_bytes)
{
    const struct release_view *view = &schedule->view;
    uint64_t free_bytes = minus_u64(view->node_bytes, view->used_bytes);
    uint64_t allowed_bytes = max_u64(free_bytes / URGENT_DIVISOR, WASTE_BYTES_MIN);
    if (view->node_bytes == 0 ||
        view->slabs.reclaimable_bytes <= schedule->pinned_bytes + allowed_bytes) {
        return 0;
    }
    /* A step counts a cell, and each kilobyte that it copies. */
    uint64_t pass_cells = view->slabs.pieces_count + view->slabs.allocated_bytes / 1024;
    return (uint64_t)((double)pass_cells * (double)grown_bytes / (double)allowed_bytes);
}

void release_schedule_begin_pass(struct release_schedule *schedule)
{
    schedule->pass_view = schedule->view;
}

/* Cells that no key owns, such as those of client tracking, do not move and can pin their slabs. */
void release_schedule_end_pass(struct release_schedule *schedule)
{
    const struct release_view *before = &schedule->pass_view;
    const struct release_view *after = &schedule->view;
    uint64_t wanted = before->slabs.reclaimable_bytes;
    uint64_t left = after->slabs.reclaimable_bytes;
    if (after->slabs.reclaimed_bytes - before->slabs.reclaimed_bytes < wanted / 8) {
        schedule->pinned_bytes = left < wanted ? left : wanted;
        schedule->pinned_until_ms =
            after->now_ms + PINNED_MS + (after->now_ms - before->now_ms) * PINNED_PASS_FACTOR;
    }
}

uint32_t release_schedule_step_cells(const struct release_schedule *schedule)
{
    return schedule->is_idle ? IDLE_STEP_CELLS : BUSY_STEP_CELLS;
}

void release_schedule_note_step(struct release_schedule *schedule, uint64_t begun_us,
                                uint64_t ended_us)
{
    if (schedule->step_at_us + CATCH_UP_US < begun_us) {
        schedule->step_at_us = begun_us - CATCH_UP_US;
    }
    uint64_t divisor = schedule->is_idle ? IDLE_TIME_DIVISOR : BUSY_TIME_DIVISOR;
    schedule->step_at_us += (ended_us - begun_us + 1) * divisor;
}

bool release_schedule_is_quiet(const struct release_schedule *schedule)
{
    return schedule->view.now_ms >= schedule->written_ms + QUIET_MS;
}

/* A node under steady writes needs its free pages again soon, so it keeps them. Long after the last
 * write, a trim finds nothing new. */
bool release_schedule_may_trim(const struct release_schedule *schedule)
{
    uint64_t now_ms = schedule->view.now_ms;
    bool has_calmed =
        release_schedule_is_quiet(schedule) && now_ms < schedule->written_ms + SETTLE_MS;
    return now_ms >= schedule->trim_at_ms && (has_calmed || now_ms < schedule->shrunk_until_ms);
}

bool release_schedule_wants_trim(const struct release_schedule *schedule, uint64_t resident_bytes)
{
    const struct release_view *view = &schedule->view;
    return resident_bytes > FIXED_RESIDENT_BYTES + view->used_bytes +
                                view->used_bytes / HEAP_DIVISOR + view->slabs.reclaimable_bytes;
}

void release_schedule_note_trim(struct release_schedule *schedule, uint64_t took_us)
{
    schedule->trim_at_ms =
        schedule->view.now_ms + TRIM_INTERVAL_MS + took_us * TRIM_TIME_DIVISOR / 1000;
}
