/* archiver_points.c -- the thread that publishes points and sets. */
#include "cli/archive/archiver_internal.h"

#include <inttypes.h>

#include "archive/archive_log.h"
#include "archive/archive_retention.h"
#include "archive/archive_timeline.h"
#include "archive/archiver_absence.h"
#include "archive/archiver_publish.h"
#include "archive/archiver_resume.h"
#include "base/mem.h"
#include "base/min_max.h"

enum {
    BATCH_POINTS = 256,
    STALL_MS = 2 * ARCHIVER_TICK_MS,
};

bool archiver_read_sets(struct archiver *archiver, struct archive *archive)
{
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_SETS, NULL);
    struct archiver_session *session = &archiver->session;
    struct archive_object newest;
    if (!archive_tree_find_last(&tree, UINT64_MAX, &newest)) {
        return false;
    }
    archiver_lock(archiver);
    session->complete_set = resume_adopt_set(session->complete_set, newest.key, session->is_loaded);
    session->set = max_u64(session->set, newest.key);
    archiver_unlock_changed(archiver);
    return true;
}

static bool find_newest_point(struct archiver *archiver, struct archive *archive,
                              struct archive_point *out)
{
    /* Only this thread changes is_repairing. */
    const bool is_found = resume_find_newest(archive, archiver->session.is_repairing, out);
    if (!is_found && archive_is_damaged(archive)) {
        archiver_note_damage(archiver, archive);
    }
    /* A full store refuses the point, and the session has to start in order to delete old objects.
     */
    struct archive_point first = *out;
    if (is_found && !archiver->session.is_repairing && resume_publish_set(archive, &first)) {
        *out = first;
    }
    return is_found;
}

/* The newest set is at least as old as the log after it, also if its name is in the future. So
 * restarts do not put off the next set for ever. */
static bool advance_set_clock(struct archiver *archiver, struct archive *archive)
{
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_SETS, NULL);
    const struct archive_group first = {SHARD_FIRST, archive->cluster};
    struct archive_object set;
    struct archive_log_end end = {.span.last = 0};
    int64_t stamp_ms = 0;
    if (!archive_tree_find_last(&tree, UINT64_MAX, &set) ||
        (set.key != 0 && !archive_set_read_stamp(archive, &set, &stamp_ms))) {
        return false;
    }
    if (stamp_ms == 0 || !archive_log_find_end(archive, &first, UINT64_MAX, &end)) {
        return stamp_ms == 0 || archive_is_damaged(archive);
    }
    const double offset_ms =
        (double)set.key + (double)(end.time.stamp_ms - stamp_ms) - archiver_now_ms();
    archiver_lock(archiver);
    if (offset_ms > archiver->set_clock_offset_ms) {
        archiver->set_clock_offset_ms = offset_ms;
    }
    archiver_unlock(archiver);
    return true;
}

static bool load_session(struct archiver *archiver, struct archive *archive)
{
    struct archiver_session *session = &archiver->session;
    struct archive_point newest = {.number = 0};
    struct archive_object oldest;
    const struct archive_tree points = archive_tree_of(archive, ARCHIVE_POINTS, NULL);
    /* The points that went into an emptied archive have no set, and would count as damage. */
    if (!archiver_read_sets(archiver, archive) || !archive_set_find_oldest(archive, &oldest) ||
        (session->is_repairing && oldest.key == 0 &&
         !archive_tree_delete(&points, UINT64_MAX, UINT64_MAX)) ||
        !advance_set_clock(archiver, archive) || !find_newest_point(archiver, archive, &newest)) {
        return !archive_is_damaged(archive) && archiver_note_store(archiver, archive, false);
    }
    if (oldest.key != 0 && session->published.number > newest.number) {
        newest = session->published;
    }
    if (newest.number != 0) {
        newest.clock_ms = archive_point_read_time(archive, &newest);
        archiver_say("continuing after the point of %s", archive_time_text(newest.clock_ms).text);
    }
    archiver_lock(archiver);
    session->published = newest;
    resume_after(&session->tracks, &newest, max_u64(session->oldest_set, session->complete_set),
                 &session->set);
    session->oldest_set = max_u64(session->oldest_set, oldest.key);
    session->is_loaded = true;
    archiver_unlock_changed(archiver);
    return true;
}

/* It is called with the lock held, and releases it meanwhile. False: the store has failed. */
static bool read_marks(struct archiver *archiver, struct archive *archive, struct track *track)
{
    struct archive_log log;
    bool is_read = true;
    archive_log_begin(&log, archive, &track->group, track->scanned);
    track->holders++;
    /* The follower goes on uploading, but the listing may not have its new segments. */
    const uint64_t durable = track->durable;
    for (bool has_room = true; is_read && has_room && track->scanned < durable;) {
        archiver_unlock(archiver);
        is_read = archive_log_next(&log) == ARCHIVE_LOG_ENTRY;
        archiver_lock(archiver);
        has_room = is_read && track_scan(&archiver->session.tracks, track, &log.current.entry);
    }
    track->holders--;
    archive_log_close(&log);
    if (!is_read && archive_is_damaged(archive)) {
        archiver_warn("%s. The archiver takes a new snapshot", archive->error);
        track_abandon(track);
        return true;
    }
    return is_read;
}

/* With the lock held. No shard is to blame for a time in which the archiver stood still or could
 * not upload. */
static void note_time(struct archiver *archiver)
{
    struct archiver_session *session = &archiver->session;
    const double now_ms = archiver_now_ms();
    const bool is_excused =
        now_ms > session->looked_ms + STALL_MS || archiver_outage_ms(archiver) > 0;
    session->looked_ms = now_ms;
    if (is_excused && session->point_complaint.begun_ms != 0) {
        session->point_complaint.begun_ms = now_ms; /* Only this thread uses it. */
    }
    absence_note_time(&session->tracks, now_ms, archiver_upload_ms(archiver), is_excused);
}

/* With the lock held. A request that hangs counts as an outage only after all its attempts. */
static bool awaits_store(const struct archiver_session *session, uint32_t shard)
{
    const struct follower *follower = session->followers[shard];
    const uint64_t since_ms = follower == NULL ? 0 : follower->store_since_ms;
    return since_ms != 0 && archiver_now_ms() > (double)since_ms + ARCHIVER_TICK_MS;
}

/* With the lock held, while no point can be made. */
static void note_delay(struct archiver *archiver)
{
    struct archiver_session *session = &archiver->session;
    uint32_t shard;
    if (archiver_has_point(session) && tracks_find_delay(&session->tracks, &shard)) {
        const double now_ms = archiver_now_ms();
        /* The last changes of an upload wait for the next one, which has their mark. */
        const double interval_ms = (double)archiver_upload_ms(archiver) - ARCHIVER_TICK_MS;
        const double begun_ms = session->point_complaint.begun_ms;
        session->is_held_up = begun_ms != 0 && now_ms > begun_ms + interval_ms + STALL_MS;
        if (awaits_store(session, shard) || awaits_store(session, SHARD_FIRST) ||
            archiver_outage_ms(archiver) > 0) {
            archiver_complain(
                &session->point_complaint, interval_ms + ARCHIVE_GAP_MS,
                "changes have waited for a point for over %d s, because the archive's storage is "
                "slow or does not respond. Check it, and the network path to it",
                ARCHIVE_GAP_MS / 1000);
            return;
        }
        archiver_complain(&session->point_complaint, interval_ms + ARCHIVE_GAP_MS,
                          "changes have waited for a point for over %d s, because shard %u holds "
                          "it up. That shard may be running a long script, be down, or have no "
                          "snapshot in the archive yet. Points do without a shard only if it has "
                          "no slots, and no unarchived move or definition. They also pause while "
                          "any shard runs version 0.3.0",
                          ARCHIVE_GAP_MS / 1000, shard);
    } else if (session->point_complaint.logged_ms == 0) {
        session->point_complaint.begun_ms = 0;
    }
}

/* Warns of a slot conflict, with the lock held. Points are still published, because they preserve
 * the writes to all other slots. */
static void note_conflict(struct archiver *archiver)
{
    struct complaint *complaint = &archiver->session.slot_complaint;
    for (uint32_t i = 0; i < archiver->view.count; i++) {
        if (archiver->view.shards[i].has_conflict) {
            archiver_complain(
                complaint, 0,
                CTL_SHARD_CONFLICT
                ". A restore of the new points may lack data of those slots; see docs/recovery.md",
                archiver->view.shards[i].number);
            return;
        }
    }
}

/* A standby may have taken over while this archiver was suspended or cut off. */
static bool may_publish(struct archiver *archiver, struct archive *archive,
                        const struct archive_point *sent, uint32_t count)
{
    struct archiver_session *session = &archiver->session;
    bool is_overtaken = false;
    archiver_lock(archiver);
    const bool is_alone = session->is_alone && archiver_has_lease(archiver);
    session->is_alone = true;
    archiver_unlock(archiver);
    const bool is_read =
        is_alone || publish_is_overtaken(archive, &session->published, sent, count, &is_overtaken);
    archiver_lock(archiver);
    session->is_alone &= is_read && !is_overtaken;
    session->is_overtaken = is_overtaken;
    archiver_unlock(archiver);
    return is_read ? !is_overtaken : archiver_note_store(archiver, archive, false);
}

/* Waits for points, and returns how many it has put into the batch. */
static uint32_t collect(struct archiver *archiver, struct archive *archive,
                        struct archive_point *batch)
{
    struct tracks *tracks = &archiver->session.tracks;
    uint32_t count = 0;
    bool is_read = true;
    archiver_lock(archiver);
    while (is_read && count < BATCH_POINTS && !archiver_is_stopping()) {
        struct track *unscanned;
        note_time(archiver);
        note_conflict(archiver);
        if (publish_add_point(tracks, batch, &count)) {
            continue;
        }
        if ((unscanned = tracks_find_unscanned(tracks)) != NULL) {
            is_read = read_marks(archiver, archive, unscanned);
        } else if (count == 0) {
            tracks_sweep(tracks, false);
            note_delay(archiver);
            (void)archiver_wait(archiver, archiver_now_ms() + ARCHIVER_TICK_MS);
        } else {
            break;
        }
    }
    archiver_unlock(archiver);
    /* A standby's retention may have deleted the log that an overtaken archiver reads. */
    struct archive copy = *archive;
    if ((!is_read && !may_publish(archiver, &copy, NULL, 0)) ||
        !archiver_note_store(archiver, archive, is_read)) {
        archiver_pause(archiver, ARCHIVER_TICK_MS);
    }
    return count;
}

static void say_news(const struct archive_point *before, const struct archive_point *batch,
                     uint32_t count, const struct archive_point *completing, bool follows_damage)
{
    for (const struct archive_point *point = batch; point < batch + count; before = point++) {
        if (point->clock_ms < before->clock_ms - LOG_TIME_STEP_MS) {
            archiver_warn(
                "the cluster's clock was set back from %s to %s. restore refuses the times "
                "that now occur twice, and offers their points instead",
                archive_time_text(before->clock_ms).text, archive_time_text(point->clock_ms).text);
        }
        if (point->skew_ms > ARCHIVE_GAP_MS && before->skew_ms <= ARCHIVE_GAP_MS) {
            archiver_warn("the clocks of the shards are %" PRId64
                          " s apart, so restore refuses times, and offers points "
                          "instead; synchronize the clocks (timedatectl, chrony)",
                          (point->skew_ms + 500) / 1000);
        }
        if (point->gap_ms != 0) {
            archiver_warn(
                "the archive has a gap from %s to %s: %s",
                archive_time_text(point->gap_ms - before->time_ms + before->clock_ms).text,
                archive_time_text(point->clock_ms).text,
                point->is_lost && follows_damage ? "a part of the archived log is damaged"
                                                 : archive_point_gap_cause(point));
        }
    }
    if (completing != NULL) {
        archiver_say("a full set of snapshots is complete, and restorable from %s",
                     archive_time_text(completing->clock_ms).text);
    }
}

static bool publish(struct archiver *archiver, struct archive *archive,
                    const struct archive_point *batch, uint32_t count)
{
    struct archiver_session *session = &archiver->session;
    const struct archive_point *completing = NULL;
    struct archive_point first;
    archiver_lock(archiver);
    const bool follows_damage = session->is_repairing || session->is_damaged;
    if (publish_find_set(&session->tracks, batch, count, session->complete_set, &first)) {
        completing = &first;
    }
    archiver_unlock(archiver);
    if (!publish_batch(archive, batch, count, completing)) {
        return archiver_note_store(archiver, archive, false);
    }
    archiver_relieve(&session->store_complaint, "the archive can be written again");
    archiver_relieve(&session->point_complaint, "points form again");
    say_news(&session->published, batch, count, completing, follows_damage);
    archiver_lock(archiver);
    session->is_repairing = session->is_held_up = false;
    session->publications++;
    session->published = batch[count - 1];
    session->complete_set =
        max_u64(session->complete_set, completing == NULL ? 0 : completing->set);
    archiver_unlock_changed(archiver);
    return true;
}

void *archiver_publish(void *context)
{
    struct archiver *archiver = context;
    struct archive archive;
    if (!archiver_open(archiver, &archive)) {
        return NULL;
    }
    struct archive_point *batch = mem_alloc(BATCH_POINTS * sizeof(*batch));
    while (!archiver_is_stopping() && !load_session(archiver, &archive)) {
        archiver_pause(archiver, ARCHIVER_TICK_MS);
    }
    while (!archiver_is_stopping()) {
        const uint32_t count = collect(archiver, &archive, batch);
        for (uint32_t sent = 0; count > 0 && !archiver_is_stopping();) {
            if (may_publish(archiver, &archive, batch, sent)) {
                if (publish(archiver, &archive, batch, count)) {
                    break;
                }
                sent = count;
            }
            archiver_pause(archiver, ARCHIVER_TICK_MS);
        }
    }
    mem_free(batch);
    archive_close(&archive);
    return NULL;
}
