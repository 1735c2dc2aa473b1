/* archiver_publish.c -- see archiver_publish.h. */
#include "archive/archiver_publish.h"

#include "archive/archiver_resume.h"

bool publish_add_point(struct tracks *tracks, struct archive_point *batch, uint32_t *count)
{
    if (!tracks_advance(tracks, *count > 0)) {
        return false;
    }
    *count += *count == 0 || tracks->newest.time_ms != batch[*count - 1].time_ms;
    batch[*count - 1] = tracks->newest;
    return true;
}

static bool has_snapshot_at_cut(const struct tracks *tracks, const struct archive_part *part,
                                uint64_t set)
{
    for (const struct track *track = tracks->first; track != NULL; track = track->next) {
        const bool is_of_part = shard_id_equals(&track->group.id, &part->group.id);
        for (uint32_t i = 0; is_of_part && i < track->snapshots_count; i++) {
            if (track->snapshots[i].key == part->cut && track->snapshots[i].detail == set) {
                return true;
            }
        }
    }
    return false;
}

struct archive_point tracks_first_of_set(const struct tracks *tracks,
                                         const struct archive_point *completing)
{
    struct archive_point first = tracks->pinned;
    bool is_pinned = first.number != 0 && first.number < completing->number;
    first.set = completing->set;
    for (uint32_t i = 0; i < first.count && is_pinned; i++) {
        first.parts[i].snapshot = first.parts[i].cut;
        is_pinned = has_snapshot_at_cut(tracks, &first.parts[i], first.set);
    }
    /* An idle part is restored from before its cut, where the set has no snapshot. */
    return is_pinned && archive_point_is_valid(&first) ? first : *completing;
}

void tracks_end_outdated(struct tracks *tracks, const struct archive_point *completing)
{
    for (struct track *track = tracks->first; track != NULL; track = track->next) {
        const struct archive_object *newest = track_newest_snapshot(track);
        const uint32_t shard = track->group.number;
        if (archive_point_part(completing, shard) == NULL &&
            (newest == NULL ? tracks_leave_out(tracks, shard) : newest->detail < completing->set)) {
            track->is_ended = true;
            track->snapshots_count = 0;
        }
    }
}

bool publish_find_set(struct tracks *tracks, const struct archive_point *batch, uint32_t count,
                      uint64_t complete_set, struct archive_point *first)
{
    for (uint32_t i = 0; i < count; i++) {
        if (batch[i].set > complete_set) {
            *first = tracks_first_of_set(tracks, &batch[i]);
            tracks_end_outdated(tracks, first);
            return true;
        }
    }
    return false;
}

bool publish_is_overtaken(struct archive *archive, const struct archive_point *published,
                          const struct archive_point *sent, uint32_t count, bool *is_overtaken)
{
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_POINTS, NULL);
    struct archive_object last;
    struct archive_point newest = {.number = 0};
    *is_overtaken = false;
    /* Damaged manifests are skipped, because a repair resumes from the last intact one. */
    if (!archive_tree_find_last(&tree, UINT64_MAX, &last) ||
        ((int64_t)last.key > published->time_ms && !resume_find_newest(archive, true, &newest))) {
        return false;
    }
    *is_overtaken = newest.time_ms > published->time_ms;
    for (uint32_t i = 0; i < count; i++) {
        *is_overtaken &= newest.time_ms != sent[i].time_ms;
    }
    return true;
}

/* A point begins a new manifest if it belongs to another folder, or if its key follows that of the
 * previous point by 1 (archive_point.h). */
static bool put_points(struct archive *archive, const struct archive_point *batch, uint32_t count)
{
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_POINTS, NULL);
    for (uint32_t first = 0, end = 1; end <= count; end++) {
        const uint64_t last_key = (uint64_t)batch[end - 1].time_ms;
        if (end == count || (uint64_t)batch[end].time_ms == last_key + 1 ||
            !archive_tree_share_folder(&tree, last_key, (uint64_t)batch[end].time_ms)) {
            if (!archive_points_put(archive, batch + first, end - first)) {
                return false;
            }
            first = end;
        }
    }
    return true;
}

/* A set precedes its first point, because no point before the oldest set counts. It follows the
 * earlier points, so that resume_publish_set can finish the work after a crash. */
bool publish_batch(struct archive *archive, const struct archive_point *batch, uint32_t count,
                   const struct archive_point *completing)
{
    uint32_t earlier = 0;
    while (earlier < count && (completing == NULL || batch[earlier].number < completing->number)) {
        earlier++;
    }
    return put_points(archive, batch, earlier) &&
           (completing == NULL || archive_set_put(archive, completing)) &&
           put_points(archive, batch + earlier, count - earlier);
}
