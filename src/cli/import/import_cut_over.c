/* import_cut_over.c -- see import_cut_over.h. */
#include "cli/import/import_cut_over.h"

#include "cli/import/import_compare.h"
#include "cli/import/import_control.h"

enum {
    CATCH_UP_MS = 30000,
    SILENCE_MS = 10000,
    STEP_MS = 200,
};

enum progress {
    PROGRESS_DONE,
    PROGRESS_NEEDS_FULL_SYNC,
    PROGRESS_FAILED, /* the reason was printed */
};

/* Reads the state of each feed, or only of those whose replication ID has changed. */
static bool read_states(struct import_live *live, bool reads_all)
{
    bool is_read = true;
    for (uint32_t i = 0; i < live->feeds_count && is_read; i++) {
        struct import_feed *feed = &live->feeds[i];
        is_read = (!reads_all && import_source_has_history(&feed->source, &feed->state.position)) ||
                  import_control_read_state(&feed->control, &feed->state);
    }
    return is_read;
}

static bool on_each(struct import_live *live, bool (*action)(struct import_control *control))
{
    bool is_done = true;
    for (uint32_t i = 0; i < live->feeds_count && is_done; i++) {
        is_done = action(&live->feeds[i].control);
    }
    return is_done;
}

static bool has_applied(const struct import_live *live)
{
    bool has_all = !import_live_has_failed(live);
    for (uint32_t i = 0; i < live->feeds_count; i++) {
        has_all =
            has_all && import_feed_has_applied(&live->feeds[i], &live->feeds[i].state.position);
    }
    return has_all;
}

static uint64_t count_writes(const struct import_live *live)
{
    uint64_t writes = 0;
    for (uint32_t i = 0; i < live->feeds_count; i++) {
        writes += live->feeds[i].stream.writes;
    }
    return writes;
}

static bool is_paused(const struct import_live *live)
{
    bool are_all = true;
    for (uint32_t i = 0; i < live->feeds_count; i++) {
        are_all = are_all && live->feeds[i].control.is_paused;
    }
    return are_all;
}

static void unpause(struct import_live *live)
{
    for (uint32_t i = 0; i < live->feeds_count; i++) {
        import_control_unpause(&live->feeds[i].control);
    }
}

/* Applies all that the source has done up to now. Leaves a full sync to the caller. */
static enum progress catch_up(struct import_live *live)
{
    int64_t end_ms = import_now_ms() + CATCH_UP_MS;
    if (!import_live_check_masters(live, true) || !read_states(live, true)) {
        return PROGRESS_FAILED;
    }
    while (!has_applied(live)) {
        if (import_live_is_over(live) || !import_live_keep_paused(live)) {
            return PROGRESS_FAILED;
        }
        if (import_live_needs_full_sync(live)) {
            return PROGRESS_NEEDS_FULL_SYNC;
        }
        if (import_now_ms() > end_ms) {
            import_report_say(live->target.report,
                              "The cluster did not catch up with the source in %d s. Check the "
                              "link to the source, or try again when there are fewer writes.",
                              CATCH_UP_MS / 1000);
            return PROGRESS_FAILED;
        }
        import_live_take_changes(live, STEP_MS);
        /* After a restart or a failover, either side may have a newer replication ID. */
        if (!read_states(live, false)) {
            return PROGRESS_FAILED;
        }
    }
    return PROGRESS_DONE;
}

/* Waits until nothing has been written for a while. */
static enum progress wait_for_silence(struct import_live *live)
{
    import_report_say(live->target.report,
                      "The source cannot pause writes. Stop its clients now: the cut-over waits "
                      "until there has been no write for ten seconds.");
    enum progress progress = PROGRESS_DONE;
    uint64_t writes = count_writes(live);
    int64_t end_ms = import_now_ms() + SILENCE_MS;
    for (bool is_silent = false; progress == PROGRESS_DONE && !is_silent;) {
        is_silent = import_now_ms() >= end_ms;
        import_live_take_changes(live, STEP_MS);
        if (is_silent || import_live_is_over(live) || import_live_needs_full_sync(live)) {
            progress = import_live_is_over(live) ? PROGRESS_FAILED : catch_up(live);
        }
        if (writes != count_writes(live)) {
            writes = count_writes(live);
            end_ms = import_now_ms() + SILENCE_MS;
            is_silent = false;
        }
    }
    return progress;
}

/* Stops the source's writes and applies the last of them. */
static enum progress stop_writes(struct import_live *live)
{
    enum progress progress = catch_up(live); /* so that the pause is short */
    if (progress != PROGRESS_DONE) {
        return progress;
    }
    if (!import_cut_over_is_possible(live) ||
        (!live->feeds[0].state.is_quorum && !on_each(live, import_control_pause))) {
        return PROGRESS_FAILED;
    }
    if (is_paused(live)) {
        return catch_up(live);
    }
    unpause(live); /* Only some of the masters may have accepted the pause. */
    return wait_for_silence(live);
}

/* Proves that the stream has had no more than `writes` writes. The pause may have run out or been
 * ended by somebody else. */
static enum progress confirm(struct import_live *live, uint64_t writes)
{
    enum progress progress = catch_up(live);
    if (progress == PROGRESS_DONE && count_writes(live) != writes) {
        import_report_say(live->target.report,
                          "The source was written to during the cut-over, because %s. Start "
                          "again with --force.",
                          is_paused(live) ? "its pause ended early" : "a client is still active");
        return PROGRESS_FAILED;
    }
    return progress;
}

static enum progress attempt(struct import_live *live)
{
    enum progress progress = stop_writes(live);
    if (progress != PROGRESS_DONE) {
        return progress;
    }
    uint64_t writes = count_writes(live);
    if (import_live_remove_lost(live) != CTL_OK) {
        return PROGRESS_FAILED;
    }
    bool is_equal = import_compare(live);
    progress = import_live_is_over(live) ? PROGRESS_FAILED : confirm(live, writes);
    if (progress != PROGRESS_DONE) {
        return progress;
    }
    if (!is_equal || import_target_resume_expiry(&live->target) != CTL_OK) {
        return PROGRESS_FAILED;
    }
    /* The long pause comes last, so that a crash of this program hardly ever leaves it behind. */
    if (is_paused(live) && !on_each(live, import_control_pause_long)) {
        return PROGRESS_FAILED;
    }
    return confirm(live, writes);
}

static void announce(const struct import_live *live)
{
    struct import_report *report = live->target.report;
    import_report_say(report, report->lost == 0 ? "Nothing is missing: move the clients now."
                                                : "The cluster lacks the items listed above. Move "
                                                  "the clients now only if they do not need them.");
    if (is_paused(live)) {
        import_report_say(report,
                          "Writes on the source stay paused for an hour, so that none is lost. Run "
                          "CLIENT UNPAUSE %s to end the pause.",
                          live->feeds_count > 1 ? "on each master" : "there");
    }
}

bool import_cut_over_is_possible(struct import_live *live)
{
    return read_states(live, true) && on_each(live, import_control_check_sentinel);
}

enum ctl_exit import_cut_over(struct import_live *live)
{
    enum progress progress = attempt(live);
    while (progress == PROGRESS_NEEDS_FULL_SYNC) {
        unpause(live); /* a full sync takes too long for clients to wait */
        progress = import_live_sync_again(live) ? attempt(live) : PROGRESS_FAILED;
    }
    if (progress == PROGRESS_DONE) {
        announce(live);
    } else {
        unpause(live);
        import_report_say(live->target.report, "The cut-over failed: do not move the clients.");
    }
    return progress == PROGRESS_DONE ? CTL_OK : CTL_NO;
}
