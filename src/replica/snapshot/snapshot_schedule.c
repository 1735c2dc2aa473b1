/* snapshot_schedule.c -- see snapshot_schedule.h. */
#include "replica/snapshot/snapshot_schedule.h"
#include "base/min_max.h"

enum {
    /* Snapshots, merges and backups need this multiple of the state's size on disk. */
    STATE_DISK_FACTOR = 5,
    /* The log's files take up to three intervals. */
    LOG_DISK_FACTOR = 4,
    /* A member that saved within this fraction of an interval is already in its place. */
    CLOSE_DIVISOR = 8,
    /* A follower that is behind by less than this part of the data is cheaper to serve from the
       log. */
    TRAILING_DIVISOR = 10,
};

void schedule_resize(struct snapshot_schedule *schedule,
                     const struct replica_snapshot_options *options, uint64_t state_bytes)
{
    uint64_t free_bytes = schedule->resources.disk_free_bytes;
    uint64_t spare_bytes = free_bytes - min_u64(free_bytes, state_bytes * STATE_DISK_FACTOR);
    uint64_t bytes = min_u64(state_bytes / 100 * options->log_percentage, SCHEDULE_GROWN_BYTES_MAX);
    bytes = min_u64(bytes, schedule->resources.memory_bytes);
    bytes = min_u64(bytes, spare_bytes / LOG_DISK_FACTOR);
    schedule->interval_bytes = max_u64(bytes, options->log_bytes);
    schedule->peak_bytes = max_u64(schedule->peak_bytes, bytes);
}

uint64_t schedule_trailing_bytes(const struct snapshot_schedule *schedule,
                                 const struct replica_snapshot_options *options,
                                 uint64_t data_bytes)
{
    if (options->trailing_bytes != 0) {
        return options->trailing_bytes;
    }
    uint64_t bytes = data_bytes / TRAILING_DIVISOR;
    if (schedule->resources.memory_bytes != 0) { /* else the disk was not measured yet */
        bytes = min_u64(bytes, schedule->resources.disk_free_bytes / LOG_DISK_FACTOR);
    }
    return max_u64(bytes, options->log_bytes / 2);
}

void schedule_anchor(struct snapshot_schedule *schedule, struct schedule_point point)
{
    schedule->anchor = point;
    schedule->has_anchor = true;
}

void schedule_note_applied(struct snapshot_schedule *schedule, struct schedule_point point,
                           uint64_t term)
{
    if (term != schedule->term || point.index % SCHEDULE_ANCHOR_ENTRIES == 0) {
        schedule_anchor(schedule, point);
    }
    schedule->term = term;
}

void schedule_note_data(struct snapshot_schedule *schedule, uint64_t data_bytes, uint64_t now_ms)
{
    schedule->data_peak_bytes = max_u64(schedule->data_peak_bytes, data_bytes);
    if (!schedule->is_shrunk) {
        schedule->shrunk_ms = now_ms;
    }
    /* Deleted data should not take more disk space than the log of one interval may. */
    const uint64_t least = schedule->interval_bytes == 0
                               ? SCHEDULE_SHRUNK_BYTES_MIN
                               : min_u64(schedule->interval_bytes, SCHEDULE_SHRUNK_BYTES_MIN);
    schedule->is_shrunk = schedule->data_peak_bytes - data_bytes > max_u64(data_bytes, least);
}

uint32_t schedule_shrunk_percent(const struct snapshot_schedule *schedule, uint64_t data_bytes)
{
    return schedule->is_shrunk ? (uint32_t)(100 - data_bytes * 100 / schedule->data_peak_bytes) : 0;
}

void schedule_reset_peak(struct snapshot_schedule *schedule, uint64_t data_bytes)
{
    schedule->data_peak_bytes = data_bytes;
    schedule->is_shrunk = false;
}

/* Whether parts / whole of an interval has passed since a point. */
static bool has_passed(const struct snapshot_schedule *schedule, const struct schedule_view *view,
                       struct schedule_point since, uint64_t parts, uint64_t whole)
{
    uint64_t entries = (view->now.index - since.index) * whole;
    uint64_t bytes = (view->now.log_bytes - since.log_bytes) * whole;
    uint64_t ms = (view->now.ms - since.ms) * whole;
    return entries >= view->options->log_entries * parts ||
           bytes >= schedule->interval_bytes * parts ||
           (bytes >= view->options->log_bytes * parts && ms >= SCHEDULE_GROWTH_MS * parts);
}

bool schedule_take_due(struct snapshot_schedule *schedule, const struct schedule_view *view)
{
    uint32_t count = view->members_count;
    if (schedule->is_shrunk && view->now.ms >= schedule->shrunk_ms + SCHEDULE_SHRUNK_MS) {
        return true;
    }
    if (schedule->has_anchor && count > 1 &&
        has_passed(schedule, view, schedule->anchor, count - view->position % count, count)) {
        schedule->has_anchor = false;
        return has_passed(schedule, view, view->saved, 1, CLOSE_DIVISOR);
    }
    return has_passed(schedule, view, view->saved, 1, 1);
}

void schedule_note_begun(struct snapshot_schedule *schedule)
{
    schedule->running_bytes = schedule->peak_bytes;
    schedule->peak_bytes = 0;
}

uint64_t schedule_running_bytes(const struct snapshot_schedule *schedule,
                                const struct replica_snapshot_options *options)
{
    return max_u64(schedule->running_bytes, options->log_bytes);
}
