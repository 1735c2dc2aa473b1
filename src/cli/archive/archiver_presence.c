/* archiver_presence.c -- the thread that notices if the newest point loses an object that it needs.
 *
 * Names have sizes, so listings show deleted and truncated objects, a thousand for one request.
 * Nothing is kept between two checks, so a restart changes nothing.
 */
#include "cli/archive/archiver_internal.h"

#include "archive/archive_log.h"
#include "archive/archive_snapshot.h"
#include "base/mem.h"
#include "base/min_max.h"

/* The pause after a check grows with its listings, which bounds their rate. */
enum { PAUSE_MS_MIN = 2000, BUCKET_LISTING_MS = 1000, DIRECTORY_LISTING_MS = 50 };
/* A bucket bills each listing. After the first checks of a session, one has to be earned by this
 * much time, or by this many publications of points, each of which costs at least two uploads. */
enum { EAGER_CHECKS = 2, IDLE_LISTING_MS = 60 * 1000, PUBLICATIONS_PER_LISTING = 4 };
enum { OUTAGE_GRACE_MS = 60 * 1000 };

/* The former ID is put back, because the nodes would report a lag for an abandoned one. */
static bool check_id(struct archiver *archiver, struct archive *archive)
{
    const uint64_t own = archiver->archive_id; /* Only this thread changes it. */
    uint64_t id;
    if (!archive_read_id(archive, &id)) {
        id = own;
        if (archive->outcome != STORE_MISSING || !archive_put_id(archive, &id)) {
            return false;
        }
        archiver_warn("the object " ARCHIVE_ID_NAME " has vanished from %s, so the archiver has "
                      "written it again",
                      archive->location);
    }
    if (id != own) {
        archiver_warn(
            "something has changed the ID of %s, and the archiver continues under the new "
            "one. The nodes still wait for the former ID, so archive_lag_ms grows until "
            "you run quorumctl backup --forget",
            archive->location);
        archiver_lock(archiver);
        archiver->archive_id = id;
        archiver_unlock(archiver);
    }
    return true;
}

static bool check_manifest(struct archive *archive, const struct archive_point *point)
{
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_POINTS, NULL);
    struct archive_cursor cursor;
    struct archive_object object;
    archive_cursor_begin(&cursor, &tree, (uint64_t)point->time_ms);
    if (archive_cursor_next(&cursor, &object)) {
        return archive_cursor_check_size(&cursor);
    }
    return !cursor.has_failed &&
           archive_damaged(archive, tree.folder, "is missing the newest point");
}

/* With the lock held. NULL: no follower has that group now. */
static struct track *find_track(const struct archiver *archiver, const struct archive_group *group)
{
    const struct follower *follower = archiver->session.followers[group->number];
    struct track *track = follower == NULL ? NULL : follower->track;
    return track != NULL && shard_id_equals(&track->group.id, &group->id) ? track : NULL;
}

/* The follower compares the segments that it has not written itself with the cluster's log. */
static bool check_log(struct archiver *archiver, struct archive *archive,
                      const struct archive_part *part, uint64_t after_index)
{
    struct archive_log_listing listing = {.after_index = after_index, .last_index = part->end};
    archiver_lock(archiver);
    struct track *track = find_track(archiver, &part->group);
    listing.compared = track == NULL ? 0 : track->compared;
    archiver_unlock(archiver);
    const bool is_there = archive_log_check_listing(archive, &part->group, &listing);
    archiver_lock(archiver);
    track = find_track(archiver, &part->group);
    if (track != NULL && (listing.overlap_from != 0 || listing.end > track->durable)) {
        track->stray_from = listing.overlap_from != 0 ? listing.overlap_from : track->durable + 1;
    }
    archiver_unlock(archiver);
    return is_there;
}

static bool check_part(struct archiver *archiver, struct archive *archive,
                       const struct archive_part *part, uint64_t set)
{
    struct archive_object object;
    struct archive_snapshot snapshot = {.files = NULL};
    const bool is_there = archive_snapshot_find(archive, &part->group, part->cut, set, &object) &&
                          ((object.key != 0 && object.key >= part->snapshot) ||
                           archive_snapshot_lacks(archive, &part->group, part->snapshot)) &&
                          archive_snapshot_load(archive, &part->group, &object, &snapshot) &&
                          archive_snapshot_check_listing(archive, &part->group, &snapshot);
    mem_free(snapshot.files);
    return is_there && check_log(archiver, archive, part, object.key);
}

static void note_soundness(struct archiver *archiver)
{
    struct archiver_session *session = &archiver->session;
    archiver_lock(archiver);
    if (session->awaits_check && !session->is_damaged) {
        archiver_say("the archive is repaired: its newest point can be restored again");
        session->awaits_check = false;
    }
    archiver_unlock(archiver);
}

/* False: the store has failed, which says nothing about its objects. */
static bool check_point(struct archiver *archiver, struct archive *archive,
                        const struct archive_point *point)
{
    bool is_there = check_manifest(archive, point);
    for (uint32_t i = 0; i < point->count && is_there; i++) {
        const struct archive_part part = archive_part_stored(&point->parts[i]);
        is_there = check_part(archiver, archive, &part, point->set);
    }
    if (is_there) {
        note_soundness(archiver);
    }
    if (is_there || !archive_is_damaged(archive)) {
        return is_there;
    }
    /* Retention, by any archiver, deletes a set only after a later one is complete. This session
     * then moves on to that set, and the next check is of a point in it. */
    if (!archiver_read_sets(archiver, archive)) {
        return false;
    }
    archiver_lock(archiver);
    const bool has_expired = archiver->session.complete_set > point->set;
    archiver_unlock(archiver);
    if (!has_expired) {
        archiver_note_damage(archiver, archive);
    }
    return true;
}

/* Returns whether the check could be made. */
static bool check(struct archiver *archiver, struct archive *archive,
                  const struct archive_point *point, struct complaint *complaint)
{
    const bool has_id = check_id(archiver, archive);
    archiver_lock(archiver);
    archiver->session.is_unreadable = !has_id && archive_is_damaged(archive);
    archiver_unlock(archiver);
    if (has_id && check_point(archiver, archive, point)) {
        archiver_relieve(complaint, "the archive can be checked again");
        return true;
    }
    if (archive_is_damaged(archive)) {
        archiver_complain(complaint, 0,
                          "cannot check the archive, and nothing can be restored from it: %s",
                          archive->error);
    } else if (archive->outcome != STORE_STOPPED && archiver_outage_ms(archiver) == 0) {
        archiver_complain(complaint, archive->outcome == STORE_UNAVAILABLE ? OUTAGE_GRACE_MS : 0,
                          "cannot check the archive: %s", archive->error);
    }
    return false;
}

bool archiver_has_earned_check(uint64_t listings, double elapsed_ms, uint64_t publications)
{
    return elapsed_ms / IDLE_LISTING_MS + (double)publications / PUBLICATIONS_PER_LISTING >=
           (double)listings;
}

void *archiver_check_presence(void *context)
{
    struct archiver *archiver = context;
    const struct archiver_session *session = &archiver->session;
    const bool is_billed = object_store_is_url(archiver->source.location);
    const uint64_t listing_ms = is_billed ? BUCKET_LISTING_MS : DIRECTORY_LISTING_MS;
    uint64_t checks = 0; /* since the last failure */
    uint64_t publications = 0;
    double checked_ms = 0;
    struct complaint complaint = {0, 0};
    struct archive archive;
    if (!archiver_open(archiver, &archive)) {
        return NULL;
    }
    archiver_lock(archiver);
    while (!archiver_is_stopping()) {
        if (!session->is_loaded || !archiver_has_point(session) || session->is_damaged ||
            (is_billed && checks >= EAGER_CHECKS &&
             !archiver_has_earned_check(archive.listings, archiver_now_ms() - checked_ms,
                                        session->publications - publications))) {
            (void)archiver_wait(archiver, archiver_now_ms() + ARCHIVER_TICK_MS);
            continue;
        }
        const struct archive_point point = session->published;
        publications = session->publications;
        archiver_unlock(archiver);
        archive.listings = 0;
        checks = check(archiver, &archive, &point, &complaint) ? checks + 1 : 0;
        checked_ms = archiver_now_ms();
        archiver_pause(archiver, (double)max_u64(PAUSE_MS_MIN, archive.listings * listing_ms));
        archiver_lock(archiver);
    }
    archiver_unlock(archiver);
    archive_close(&archive);
    return NULL;
}
