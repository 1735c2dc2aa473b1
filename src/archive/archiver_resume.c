/* archiver_resume.c -- see archiver_resume.h. */
#include "archive/archiver_resume.h"

#include "archive/archive_log.h"
#include "archive/archive_snapshot.h"
#include "base/mem.h"
#include "base/min_max.h"

enum { COUNTED_SEGMENTS_MAX = 10000 };

bool resume_find_newest(struct archive *archive, bool skips_damage, struct archive_point *out)
{
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_POINTS, NULL);
    struct archive_object last = {.key = UINT64_MAX};
    while (archive_tree_find_last(&tree, last.key - 1, &last)) {
        *out = (struct archive_point){.number = 0};
        if (last.key == 0 || archive_points_find(archive, (int64_t)last.key, out, NULL)) {
            return true;
        }
        if (!archive_is_damaged(archive) || !skips_damage) {
            break;
        }
    }
    return false;
}

bool resume_publish_set(struct archive *archive, struct archive_point *newest)
{
    const struct archive_tree sets = archive_tree_of(archive, ARCHIVE_SETS, NULL);
    struct archive_object set;
    struct archive_point first = {.number = 0};
    if (!archive_tree_find_last(&sets, UINT64_MAX, &set) ||
        (set.detail > (uint64_t)newest->time_ms && !archive_set_load(archive, &set, &first))) {
        return archive_is_damaged(archive);
    }
    if (first.number == 0 || first.previous != newest->number) {
        return true;
    }
    *newest = first;
    return archive_points_put(archive, &first, 1) || archive_is_damaged(archive);
}

uint64_t resume_adopt_set(uint64_t complete_set, uint64_t newest_set, bool is_running)
{
    return is_running && complete_set == 0 ? 0 : max_u64(complete_set, newest_set);
}

void resume_after(struct tracks *tracks, const struct archive_point *newest, uint64_t oldest_set,
                  uint64_t *set)
{
    *set = max_u64(*set, newest->set);
    tracks->newest = *newest;
    tracks->set_min = max_u64(oldest_set, newest->set);
    if (newest->set < oldest_set) {
        /* A repair must not reuse a part that may be damaged, and retention may delete it. */
        tracks->newest.parts[0].mark.basis = 0;
    }
    tracks->next_number = newest->number + 1;
}

uint64_t resume_begin_track(struct track *track, const struct archive_point *published,
                            uint64_t oldest_set, uint64_t complete_set)
{
    const struct archive_part *part = archive_point_group_part(published, &track->group);
    track->cut = part != NULL ? part->cut : 0;
    /* Retention may delete the snapshots of a group that the newest set has left out. */
    return max_u64(oldest_set, part == NULL ? complete_set : 0);
}

static bool list_snapshots(struct archive *archive, struct track *track, uint64_t from_index,
                           uint64_t oldest_set)
{
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_SNAPSHOTS, &track->group);
    struct archive_cursor cursor;
    struct archive_object object;
    track->snapshots_count = 0;
    archive_cursor_begin(&cursor, &tree, from_index);
    while (archive_cursor_next(&cursor, &object)) {
        /* After two archivers, a later snapshot may belong to an earlier set. No point can use it
         * once the newer set is complete. */
        const struct archive_object *last = track_newest_snapshot(track);
        if (object.detail >= (last == NULL ? oldest_set : last->detail)) {
            track_add_snapshot(track, &object);
        }
    }
    return !cursor.has_failed;
}

/* Lists up to COUNTED_SEGMENTS_MAX segments after the snapshot that the next point would use, and
 * adds the sizes of those after the newest snapshot to replay_bytes. *hole_end is the last index
 * that is missing before a listed segment, or 0. A hole after the track's cut does not count,
 * because it is reported as damage when the marks are read. */
static bool list_log(struct archive *archive, struct track *track, uint64_t *hole_end)
{
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_LOG, &track->group);
    const uint64_t newest = track_newest_snapshot(track)->key;
    struct archive_cursor cursor;
    struct archive_object segment;
    uint64_t index = track_snapshot_at(track, max_u64(track->cut, track->snapshots[0].key))->key;
    *hole_end = 0;
    archive_cursor_begin(&cursor, &tree, index + 1);
    for (int i = 0; i < COUNTED_SEGMENTS_MAX && index < track->durable &&
                    archive_segment_list_next(&cursor, index, &segment);
         i++) {
        if (segment.detail > index + 1 && (track->cut == 0 || index < track->cut)) {
            *hole_end = segment.detail - 1;
        }
        index = max_u64(index, segment.key);
        if (segment.key > newest) {
            track->replay_bytes += max_u64(segment.size, ARCHIVER_SEGMENT_COST);
        }
    }
    return !cursor.has_failed;
}

bool resume_read_snapshots(struct archive *archive, struct track *track, uint64_t oldest_set)
{
    /* A suspended archiver may upload a snapshot after retention has deleted some of the log that
     * follows it. Only the snapshots after such a hole are usable. */
    uint64_t from_index = track->start;
    do {
        track->replay_bytes = 0;
        if (!list_snapshots(archive, track, from_index, oldest_set)) {
            return false;
        }
        if (track->snapshots_count == 0) {
            return true;
        }
        if (!list_log(archive, track, &from_index)) {
            return false;
        }
    } while (from_index != 0);
    const struct archive_object *newest = track_newest_snapshot(track);
    struct archive_snapshot snapshot;
    const bool is_read = archive_snapshot_load(archive, &track->group, newest, &snapshot);
    mem_free(snapshot.files);
    track->state_bytes = snapshot.bytes;
    if (!is_read && archive_is_damaged(archive)) {
        track->wanted_index = newest->key + 1;
        return true;
    }
    return is_read;
}

uint64_t resume_finish_track(struct track *track, uint64_t complete_set)
{
    const struct archive_object *newest = track_newest_snapshot(track);
    track->scanned = max_u64(max_u64(track->start, track->cut),
                             newest == NULL ? track->durable : track->snapshots[0].key);
    if (newest == NULL) {
        return 0;
    }
    const bool has_point = newest->key <= track->cut && newest->detail <= complete_set;
    track->unmarked_index = has_point ? 0 : max_u64(track->durable, newest->key);
    return newest->detail;
}
