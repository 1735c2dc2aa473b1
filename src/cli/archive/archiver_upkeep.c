/* archiver_upkeep.c -- the thread that applies retention, and merges old small objects. */
#include "cli/archive/archiver_internal.h"

#include "archive/archive_merge.h"
#include "archive/archive_retention.h"

#define KEPT_FOR_NOW "old objects are kept for now: %s"

enum {
    EXPIRY_RETRY_MS = 60 * 1000,
    /* A merge costs some listings, so it waits for this many publications of points. */
    MERGE_PUBLICATIONS = 300,
};

struct upkeep {
    struct archiver *archiver;
    uint64_t outage_set; /* the newest complete set when the last outage began */
    struct archive archive;
    struct complaint expiry_complaint;
    struct complaint merge_complaint;
    struct archive_point merged; /* the objects before it are done; number 0: none are */
    uint64_t merge_due;          /* in publications */
};

/* Retention reads a whole set back, so it waits through outages instead of starting again. It does
 * not retry an upload, because a full store needs the deletions first. It also stops waiting when a
 * new set is complete, which shows that the store works and only this request fails. */
static bool await_store(void *context, const struct store_outage *outage)
{
    struct upkeep *upkeep = context;
    archiver_lock(upkeep->archiver);
    const uint64_t set = upkeep->archiver->session.complete_set;
    archiver_unlock(upkeep->archiver);
    upkeep->outage_set = outage->count == 0 ? set : upkeep->outage_set;
    if (outage->is_upload || set != upkeep->outage_set) {
        return false;
    }
    archiver_complain(&upkeep->expiry_complaint, 0, KEPT_FOR_NOW, outage->error);
    archiver_pause(upkeep->archiver, ARCHIVER_TICK_MS);
    return true;
}

/* False: it is to be tried again soon. Damage waits for the next set. */
static bool expire(struct archiver *archiver, struct archive *archive, struct complaint *complaint)
{
    const struct ctl_options *options = archiver->options;
    const struct archive_keep keep = {options->keep, archiver_every_ms(archiver)};
    struct archive_kept kept = {.from_ms = 0};
    bool is_done =
        !ctl_options_has(options, CTL_OPTION_KEEP) || archive_keep_sets(archive, keep, &kept);
    if (kept.from_ms != 0) {
        archiver_say("deleted the archive before %s", archive_time_text(kept.from_ms).text);
    }
    if (kept.from_ms != 0 && !kept.is_exact) {
        archiver_warn("the oldest set may contain values that were deleted before that time, "
                      "because a node failed or ran version 0.4.0 when the set was taken. "
                      "They are erased when the set expires");
    }
    is_done = is_done && archive_abort_uploads(archive);
    if (is_done || archive->outcome == STORE_STOPPED) {
        archiver_relieve(complaint, "old objects can be deleted again");
    } else {
        archiver_complain(complaint, 0, KEPT_FOR_NOW, archive->error);
    }
    return is_done || archive_is_damaged(archive);
}

static void merge(struct upkeep *upkeep, int64_t last_key)
{
    struct archive *archive = &upkeep->archive;
    struct archive_point point;
    const bool is_found = archive_points_find(archive, last_key, &point, NULL);
    if (is_found && point.number <= upkeep->merged.number) {
        return;
    }
    if (is_found && archive_merge_between(archive, &upkeep->merged, &point)) {
        upkeep->merged = point;
        archiver_relieve(&upkeep->merge_complaint, "small objects can be merged again");
    } else if (archive->outcome == STORE_REFUSED) {
        upkeep->merge_due = UINT64_MAX;
        archiver_warn("small objects are not merged until the archiver is restarted, which only "
                      "makes reading the archive slower: %s",
                      archive->error);
    } else if (archive->outcome != STORE_STOPPED) {
        archiver_complain(&upkeep->merge_complaint, 0, "small objects are not merged for now: %s",
                          archive->error);
    }
}

void *archiver_keep_up(void *context)
{
    struct archiver *archiver = context;
    const struct archiver_session *session = &archiver->session;
    struct upkeep upkeep = {.archiver = archiver, .merge_due = 1};
    uint64_t done_set = 0;
    uint64_t tried_set = 0;
    double retry_ms = 0;
    if (!archiver_open(archiver, &upkeep.archive)) {
        return NULL;
    }
    archiver_lock(archiver);
    while (!archiver_is_stopping()) {
        const uint64_t set = session->is_loaded ? session->complete_set : 0;
        const int64_t last_key = archive_merge_last_key(&session->published);
        if (set != done_set && (set != tried_set || archiver_now_ms() >= retry_ms)) {
            archiver_unlock(archiver);
            object_store_on_outage(upkeep.archive.store, await_store, &upkeep);
            done_set = expire(archiver, &upkeep.archive, &upkeep.expiry_complaint) ? set : done_set;
            object_store_on_outage(upkeep.archive.store, NULL, NULL);
            tried_set = set;
            retry_ms = archiver_now_ms() + EXPIRY_RETRY_MS;
            archiver_lock(archiver);
        } else if (session->publications >= upkeep.merge_due && !session->is_damaged) {
            upkeep.merge_due = session->publications + MERGE_PUBLICATIONS;
            archiver_unlock(archiver);
            merge(&upkeep, last_key);
            archiver_lock(archiver);
        } else {
            (void)archiver_wait(archiver, archiver_now_ms() + ARCHIVER_TICK_MS);
        }
    }
    archiver_unlock(archiver);
    archive_close(&upkeep.archive);
    return NULL;
}
