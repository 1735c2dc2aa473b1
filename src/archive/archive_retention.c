/* archive_retention.c -- see archive_retention.h. */
#include "archive/archive_retention.h"

#include "archive/archive_backups.h"
#include "archive/archive_log.h"
#include "archive/archive_merge.h"
#include "archive/archive_point.h"
#include "archive/archive_snapshot.h"
#include "archive/archive_timeline.h"
#include "base/mem.h"
#include "base/min_max.h"

enum { ABANDONED_SECONDS = 24 * 3600, EXTRA_SETS_MAX = 2 };

/* Sets take varying times to complete. Up to this fraction of the interval is not late. */
enum { LATENESS_DIVISOR = 24 };

/* As archive_keep_from, but returns count if all sets together do not reach back far enough. */
static uint32_t find_enough(const struct archive_object *objects, uint32_t count,
                            struct archive_keep keep)
{
    uint64_t counted = 0;
    uint64_t counted_key = 0;
    for (uint32_t at = count; at-- > 0;) {
        if (counted < keep.count &&
            (counted == 0 || counted_key - objects[at].key >= keep.every_ms)) {
            counted++;
            counted_key = objects[at].key;
        }
        /* A set is restorable from its point, which may be much later than it was due. */
        const uint64_t reach_ms = minus_u64(objects[count - 1].detail, objects[at].detail);
        if (counted == keep.count &&
            reach_ms + keep.every_ms / LATENESS_DIVISOR >= (counted - 1) * keep.every_ms) {
            return at;
        }
    }
    return count;
}

uint32_t archive_keep_from(const struct archive_object *objects, uint32_t count,
                           struct archive_keep keep)
{
    const uint32_t from = find_enough(objects, count, keep);
    return from == count ? 0 : from;
}

bool archive_set_read_stamp(struct archive *archive, const struct archive_object *set,
                            int64_t *stamp_ms)
{
    struct archive_point point;
    struct archive_mark mark = {.time_ms = 0};
    const bool is_read = archive_set_load(archive, set, &point) &&
                         archive_part_read_mark(archive, &point.parts[0], &mark);
    *stamp_ms = mark.time.stamp_ms;
    return is_read || archive_is_damaged(archive);
}

/* Other snapshots hold values that were deleted before their set's first point. */
static bool is_at_cuts(const struct archive_point *point)
{
    for (uint32_t i = 0; i < point->count; i++) {
        if (point->parts[i].snapshot != point->parts[i].cut) {
            return false;
        }
    }
    return true;
}

/* The search is bounded, because a cluster may never give an exact set. Deleting up to an inexact
 * one then still erases more than keeping everything would. */
static uint32_t prefer_pinned(struct archive *archive, const struct archive_object *sets,
                              uint32_t from)
{
    for (uint32_t extra = 0; extra <= min_u64(from, EXTRA_SETS_MAX); extra++) {
        struct archive_point point;
        if (archive_set_load(archive, &sets[from - extra], &point) && is_at_cuts(&point)) {
            return from - extra;
        }
    }
    return from;
}

/* Finds out whether sets before the oldest one were deleted without a note, as in a full store. */
static bool find_unnoted(struct archive *archive, const struct archive_object *oldest, bool *out)
{
    struct archive_point point;
    bool is_noted = false;
    const bool is_read = archive_find_note(archive, ARCHIVE_KEPT, oldest, &is_noted) &&
                         (is_noted || archive_set_load(archive, oldest, &point));
    *out = is_read && !is_noted && point.previous != 0;
    return is_read || archive_is_damaged(archive);
}

/* Finds out whether the published points pass over the set's first point, as when a suspended
 * archiver has uploaded the set after its standby took over. The next point then follows one from
 * before the set, whose deletion would look like damage. Fails if no point has reached the set. */
static bool find_bypass(struct archive *archive, const struct archive_point *point, bool *exists)
{
    struct archive_point published;
    struct archive_point after;
    if (!archive_points_find(archive, point->time_ms, &published, &after)) {
        return false;
    }
    const bool is_published = published.time_ms == point->time_ms;
    *exists = !is_published && published.number != 0 && after.previous <= published.number;
    return is_published || after.number != 0 ||
           archive_fail(archive, STORE_UNAVAILABLE,
                        "the point of the oldest set to keep is not published yet");
}

/* Finds out whether a point from the set's key on needs an earlier set, because a second archiver
 * has published it or a shard was replaced. The search ends at the first set after last_set. */
static bool find_straggler(struct archive *archive, const struct archive_point *first,
                           uint64_t last_set, bool *exists)
{
    struct archive_points points;
    struct archive_point before = *first;
    *exists = false;
    archive_points_begin(&points, archive, first->time_ms);
    while (!*exists && before.set <= last_set && archive_points_next(&points)) {
        const struct archive_point *point = &points.current;
        *exists = point->time_ms >= first->time_ms &&
                  archive_point_falls_behind(point, &before, first->set);
        before = point->set >= first->set ? *point : before;
    }
    archive_points_close(&points);
    return !points.has_failed || archive_is_damaged(archive);
}

/* Finds out whether the points that follow the set need anything that precedes it. */
static bool find_need(struct archive *archive, const struct archive_object *set, uint64_t last_set,
                      bool *exists)
{
    struct archive_point point;
    return archive_set_load(archive, set, &point) && find_bypass(archive, &point, exists) &&
           (*exists || find_straggler(archive, &point, last_set, exists));
}

/* Steps back to the newest set before which nothing is needed, or to the oldest one. To wait for
 * the next set instead would never end in a full store. */
static bool step_back(struct archive *archive, const struct archive_object *sets, uint32_t *from)
{
    for (const uint32_t last = *from; *from > 0; --*from) {
        bool is_needed;
        if (!find_need(archive, &sets[*from], sets[last].key, &is_needed)) {
            return false;
        }
        if (!is_needed) {
            break;
        }
    }
    return true;
}

/* Finds the first object of the oldest key to keep. Its key is 0 if nothing is to be deleted. */
static bool find_oldest_kept(struct archive *archive, struct archive_keep keep,
                             struct archive_object *out)
{
    struct archive_sets sets;
    bool is_read = archive_sets_list(archive, &sets);
    struct archive_object *firsts = sets.items;
    const uint32_t keys = sets.count;
    struct archive_object *stamped = mem_alloc_zeroed(keys + 1, sizeof(*stamped));
    for (uint32_t i = 0; i < keys && keys >= keep.count && is_read; i++) {
        int64_t stamp_ms;
        is_read = archive_set_read_stamp(archive, &firsts[i], &stamp_ms);
        stamped[i] = (struct archive_object){.key = firsts[i].key, .detail = (uint64_t)stamp_ms};
    }
    uint32_t from = keys > keep.count && is_read ? archive_keep_from(stamped, keys, keep) : 0;
    from = from > 0 ? prefer_pinned(archive, firsts, from) : from;
    is_read = is_read && step_back(archive, firsts, &from);
    bool deletes = from > 0;
    is_read = is_read && (deletes || keys == 0 ||
                          archive_find_note(archive, ARCHIVE_EXPIRING, firsts, &deletes));
    if (is_read && !deletes && keys >= keep.count && find_enough(stamped, keys, keep) < keys) {
        is_read = find_unnoted(archive, firsts, &deletes);
    }
    bool is_needed = false;
    is_read =
        is_read && (!deletes || from > 0 || find_need(archive, firsts, firsts->key, &is_needed));
    *out = keys > 0 && deletes && !is_needed ? firsts[from] : (struct archive_object){.key = 0};
    mem_free(stamped);
    mem_free(firsts);
    return is_read;
}

/* ---- Checking what stays ---- */

static bool check_log(struct archive *archive, const struct archive_part *part, uint64_t after)
{
    struct archive_log log;
    bool is_sound = true;
    archive_log_begin(&log, archive, &part->group, after);
    log.last_index = part->end;
    while (is_sound && log.index < part->end) {
        is_sound = archive_log_next(&log) == ARCHIVE_LOG_ENTRY &&
                   (log.index != part->cut + 1 ||
                    archive_entry_checksum(&log.current.entry) == part->mark_checksum ||
                    archive_log_lacks_mark(&log));
    }
    archive_log_close(&log);
    return is_sound;
}

static bool check_part(struct archive *archive, const struct archive_part *part, uint64_t set)
{
    const struct archive_tree files = archive_tree_of(archive, ARCHIVE_FILES, &part->group);
    struct archive_object object;
    struct archive_snapshot snapshot = {.files = NULL};
    bool is_sound = archive_snapshot_find_for(archive, part, set, &object) &&
                    archive_snapshot_load(archive, &part->group, &object, &snapshot) &&
                    archive_tree_get_all(&files, snapshot.files, snapshot.count, NULL, NULL);
    mem_free(snapshot.files);
    return is_sound && check_log(archive, part, object.key);
}

static bool check_point(struct archive *archive, const struct archive_point *point)
{
    bool is_sound = true;
    for (uint32_t i = 0; i < point->count && is_sound; i++) {
        const struct archive_part part = archive_part_stored(&point->parts[i]);
        is_sound = check_part(archive, &part, point->set);
    }
    return is_sound;
}

/* ---- Deleting ---- */

/* Finds the index below which no kept snapshot needs the group's log. A group without a kept
 * snapshot has left the cluster if its last mark precedes the point. */
static bool find_log_end(struct archive *archive, const struct archive_group *group,
                         const struct archive_point *point, uint64_t *out)
{
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_SNAPSHOTS, group);
    struct archive_cursor cursor;
    struct archive_object object;
    struct archive_log_end end;
    struct log_time time;
    bool had_snapshot = false;
    archive_cursor_begin(&cursor, &tree, 0);
    while (archive_cursor_next(&cursor, &object)) {
        if (object.detail >= point->set) {
            *out = object.key;
            return true;
        }
        had_snapshot = true;
    }
    if (cursor.has_failed) {
        return false;
    }
    if (!archive_log_find_end(archive, group, UINT64_MAX, &end) ||
        !archive_log_find_time(archive, group, end.span.last, &time)) {
        /* No archiver repairs the log of a former shard, so its damage must not end retention. */
        *out = had_snapshot ? UINT64_MAX : 0;
        return archive_is_damaged(archive);
    }
    const bool has_left = time.mark != 0 ? time.mark < point->number : had_snapshot;
    *out = has_left ? end.span.last + 1 : 0;
    return true;
}

static bool delete_from(struct archive *archive, enum archive_kind kind,
                        const struct archive_group *group, uint64_t key_end, uint64_t detail_end)
{
    const struct archive_tree tree = archive_tree_of(archive, kind, group);
    return archive_tree_delete(&tree, key_end, detail_end);
}

static bool note_kept(struct archive *archive, const struct archive_point *point)
{
    const struct archive_tree notes = archive_tree_of(archive, ARCHIVE_KEPT, NULL);
    return archive_tree_put_note(&notes, point->set, (uint64_t)point->time_ms, "") &&
           archive_tree_delete(&notes, point->set, UINT64_MAX);
}

/* A full store refuses the notes. The deletion continues, and tries them again after each step that
 * may have freed space. False: the archiver is stopping. */
static bool try_notes(struct archive *archive, const struct archive_point *kept, bool *is_noted)
{
    const struct archive_tree notes = archive_tree_of(archive, ARCHIVE_EXPIRING, NULL);
    *is_noted =
        *is_noted || (archive_tree_put_note(&notes, kept->set, 0, "") && note_kept(archive, kept));
    return *is_noted || archive->outcome != STORE_STOPPED;
}

static bool expire_sets(struct archive *archive, const struct archive_point *kept, bool *is_noted)
{
    return try_notes(archive, kept, is_noted) &&
           delete_from(archive, ARCHIVE_SETS, NULL, kept->set, UINT64_MAX) &&
           try_notes(archive, kept, is_noted);
}

bool archive_find_note(struct archive *archive, enum archive_kind kind,
                       const struct archive_object *oldest, bool *is_noted)
{
    const struct archive_tree notes = archive_tree_of(archive, kind, NULL);
    struct archive_object note;
    const bool is_listed = archive_tree_find_last(&notes, UINT64_MAX, &note);
    *is_noted = oldest->key != 0 && note.key >= oldest->key;
    return is_listed;
}

static bool delete_before(struct archive *archive, const struct archive_point *point)
{
    struct archive_groups groups;
    bool is_done = archive_list_groups(archive, &groups);
    uint64_t *log_ends = mem_alloc_zeroed(groups.count, sizeof(*log_ends));
    for (uint32_t i = 0; i < groups.count && is_done; i++) {
        is_done = find_log_end(archive, &groups.items[i], point, &log_ends[i]);
    }
    bool is_noted = false;
    is_done = is_done && expire_sets(archive, point, &is_noted) &&
              delete_from(archive, ARCHIVE_POINTS, NULL, (uint64_t)point->time_ms, UINT64_MAX);
    for (uint32_t i = 0; i < groups.count && is_done; i++) {
        const struct archive_group *group = &groups.items[i];
        is_done = delete_from(archive, ARCHIVE_SNAPSHOTS, group, UINT64_MAX, point->set) &&
                  delete_from(archive, ARCHIVE_FILES, group, point->set, UINT64_MAX) &&
                  try_notes(archive, point, &is_noted) &&
                  delete_from(archive, ARCHIVE_ABANDONED, group, point->set, UINT64_MAX) &&
                  delete_from(archive, ARCHIVE_LOG, group, log_ends[i], UINT64_MAX) &&
                  (log_ends[i] == 0 || log_ends[i] == UINT64_MAX ||
                   archive_log_trim(archive, group, log_ends[i]));
    }
    mem_free(log_ends);
    mem_free(groups.items);
    return is_done && (is_noted || note_kept(archive, point)) &&
           delete_from(archive, ARCHIVE_EXPIRING, NULL, UINT64_MAX, UINT64_MAX);
}

/* The log of a new archive begins a moment before its first snapshots. A restarted archiver may
 * read on from any snapshot, also from one that the first point does not use. A suspended
 * archiver may still publish an earlier set that needs the trimmed log. Readers ignore a set before
 * the ARCHIVE_KEPT note, so that note is written before the log is trimmed. */
static bool trim_first_set(struct archive *archive)
{
    struct archive_object set;
    struct archive_point point = {.count = 0};
    bool is_noted = false;
    bool is_done = archive_set_find_oldest(archive, &set) &&
                   (set.key == 0 || archive_set_load(archive, &set, &point));
    if (is_done && set.key != 0 && point.previous == 0) {
        is_done = archive_find_note(archive, ARCHIVE_KEPT, &set, &is_noted) &&
                  (is_noted || note_kept(archive, &point));
    }
    for (uint32_t i = 0; i < point.count && point.previous == 0 && is_done; i++) {
        const struct archive_part *part = &point.parts[i];
        uint64_t end;
        is_done = find_log_end(archive, &part->group, &point, &end) &&
                  archive_log_trim(archive, &part->group, min_u64(end, part->snapshot));
    }
    return is_done || archive_is_damaged(archive);
}

bool archive_keep_sets(struct archive *archive, struct archive_keep keep, struct archive_kept *out)
{
    struct archive_object oldest;
    struct archive_point point;
    if (!find_oldest_kept(archive, keep, &oldest)) {
        return false;
    }
    const bool is_done = oldest.key == 0
                             ? trim_first_set(archive)
                             : archive_set_load(archive, &oldest, &point) &&
                                   check_point(archive, &point) && delete_before(archive, &point);
    *out = is_done && oldest.key != 0
               ? (struct archive_kept){archive_point_read_time(archive, &point), is_at_cuts(&point)}
               : (struct archive_kept){.from_ms = 0};
    return is_done;
}

bool archive_keep_backups(struct archive *archive, uint64_t count)
{
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_BACKUPS, NULL);
    struct archive_backups backups;
    bool is_done = archive_backups_list(archive, &backups) &&
                   (backups.count <= count ||
                    archive_tree_get(&tree, &backups.items[backups.count - 1].object, NULL, NULL));
    for (uint64_t i = 0; is_done && i + count < backups.count; i++) {
        char name[ARCHIVE_NAME_BYTES];
        const char *names[] = {archive_tree_name(&tree, &backups.items[i].object, name)};
        is_done = archive_check(archive, archive->host->remove(archive, names, 1));
    }
    mem_free(backups.items);
    return is_done;
}

bool archive_abort_uploads(struct archive *archive)
{
    char folder[ARCHIVE_FOLDER_BYTES];
    archive_folder(archive, NULL, folder);
    return archive_check(archive, archive->host->abort_uploads(archive, folder, ABANDONED_SECONDS));
}
