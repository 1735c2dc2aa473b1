/* archive_point.c -- see archive_point.h. */
#include "archive/archive_point.h"

#include <stdio.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "wire/shard/shard_mark.h"

enum { KIND = ARCHIVE_POINTS_KIND };

/* Two archivers' keys for one point number differ by at most this, if the clocks are right. */
enum { RIVAL_MS = 2000 };

const struct archive_part *archive_point_part(const struct archive_point *point, uint32_t number)
{
    for (uint32_t i = 0; i < point->count; i++) {
        if (point->parts[i].group.number == number) {
            return &point->parts[i];
        }
    }
    return NULL;
}

const struct archive_part *archive_point_group_part(const struct archive_point *point,
                                                    const struct archive_group *group)
{
    const struct archive_part *part = archive_point_part(point, group->number);
    return part != NULL && shard_id_equals(&part->group.id, &group->id) ? part : NULL;
}

bool archive_point_reuses_first(const struct archive_point *point)
{
    const struct archive_mark *mark = &point->parts[0].mark;
    return mark->basis != 0 && mark->time.mark < point->number;
}

bool archive_point_falls_behind(const struct archive_point *point,
                                const struct archive_point *before, uint64_t set)
{
    for (uint32_t i = 0; i < point->count && point->set < set && set <= before->set; i++) {
        const struct archive_part *known = archive_point_group_part(before, &point->parts[i].group);
        if (known == NULL || archive_part_stored(&point->parts[i]).cut < known->snapshot) {
            return true;
        }
    }
    return false;
}

const char *archive_point_gap_cause(const struct archive_point *point)
{
    if (point->follows_expired) {
        return "a second archiver wrote the points of that period, which need a snapshot that had "
               "already expired";
    }
    return point->is_lost ? "a part of a log was lost before it was archived, or damaged later"
                          : "a shard was down, ran version 0.3.0 or had no snapshot in the archive "
                            "yet, or the clocks of the shards differed";
}

struct archive_part archive_part_stored(const struct archive_part *part)
{
    return part->idle_from == 0 ? *part
                                : (struct archive_part){.group = part->group,
                                                        .snapshot = part->snapshot,
                                                        .cut = part->idle_from,
                                                        .end = part->idle_from};
}

bool archive_mark_read(const struct raft_entry *entry, struct archive_mark *out)
{
    struct shard_mark mark;
    if (!shard_mark_read(entry, &mark)) {
        return false;
    }
    *out = (struct archive_mark){.time_ms = mark.time_ms,
                                 .has_lead = mark.has_lead,
                                 .basis = mark.shard == SHARD_FIRST ? mark.basis : 0};
    (void)log_time_follow(&out->time, entry);
    return true;
}

/* ---- Invariants ---- */

/* Sums of a few such times cannot overflow. */
static bool is_valid_time(int64_t ms)
{
    return ms > INT64_MIN / 16 && ms < INT64_MAX / 16;
}

static bool has_valid_times(const struct archive_mark *mark)
{
    return is_valid_time(mark->time_ms) && is_valid_time(mark->time.stamp_ms) &&
           is_valid_time(mark->time.offset_ms);
}

static bool is_valid_part(const struct archive_part *part)
{
    const uint64_t stored = archive_part_stored(part).cut;
    return part->group.number < LIMIT_SHARDS && part->snapshot <= stored && stored <= part->cut &&
           part->cut < part->end && has_valid_times(&part->mark);
}

bool archive_point_is_valid(const struct archive_point *point)
{
    bool is_valid =
        point->number > point->previous && point->time_ms > 0 && is_valid_time(point->time_ms) &&
        point->gap_ms >= 0 && point->gap_ms <= point->time_ms && point->stepped_ms >= 0 &&
        point->stepped_ms <= point->time_ms && point->count > 0 && point->count <= LIMIT_SHARDS;
    for (uint32_t i = 0; is_valid && i < point->count; i++) {
        const struct archive_part *part = &point->parts[i];
        is_valid = is_valid_part(part) && (i == 0 ? part->group.number == SHARD_FIRST
                                                  : part->group.number > part[-1].group.number);
    }
    return is_valid;
}

/* ---- Bytes ---- */

static void encode_mark(const struct archive_mark *mark, struct buf *out)
{
    bytes_put_varint(out, mark->time.mark);
    bytes_put_varint(out, mark->time.term);
    bytes_put_varint(out, (uint64_t)mark->time.stamp_ms);
    bytes_put_varint(out, (uint64_t)mark->time.offset_ms);
    bytes_put_varint(out, (uint64_t)mark->time_ms);
    bytes_put_varint(out, mark->basis << 1 | mark->has_lead);
}

static void decode_mark(struct bytes_reader *reader, struct archive_mark *out)
{
    out->time.mark = bytes_get_varint(reader);
    out->time.term = bytes_get_varint(reader);
    out->time.stamp_ms = (int64_t)bytes_get_varint(reader);
    out->time.offset_ms = (int64_t)bytes_get_varint(reader);
    out->time.is_known = out->time.mark != 0;
    out->time_ms = (int64_t)bytes_get_varint(reader);
    const uint64_t bits = bytes_get_varint(reader);
    out->has_lead = (bits & 1) != 0;
    out->basis = bits >> 1;
    out->time.lead_ms =
        out->has_lead && has_valid_times(out) ? out->time_ms - log_time_now(&out->time) : 0;
}

static void encode(const struct archive_point *point, struct buf *out)
{
    const uint64_t numbers[] = {0,
                                point->number,
                                point->previous,
                                (uint64_t)point->time_ms,
                                (uint64_t)point->gap_ms,
                                point->is_lost,
                                point->set,
                                (uint64_t)point->stepped_ms,
                                point->count};
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        bytes_put_varint(out, numbers[i]);
    }
    for (const struct archive_part *part = point->parts; part < point->parts + point->count;
         part++) {
        bytes_put_varint(out, part->group.number);
        shard_id_encode(&part->group.id, out);
        bytes_put_varint(out, part->snapshot);
        bytes_put_varint(out, part->cut);
        bytes_put_varint(out, part->end);
        bytes_put_u64(out, part->mark_checksum);
        bytes_put_varint(out, part->idle_from);
        encode_mark(&part->mark, out);
    }
}

static bool decode(struct bytes_reader *reader, struct archive_point *out)
{
    out->number = bytes_get_varint(reader);
    const bool has_marks = out->number == 0;
    out->number = has_marks ? bytes_get_varint(reader) : out->number;
    out->previous = bytes_get_varint(reader);
    out->clock_ms = out->time_ms = (int64_t)bytes_get_varint(reader);
    out->gap_ms = (int64_t)bytes_get_varint(reader);
    out->is_lost = bytes_get_varint(reader) != 0;
    out->follows_expired = false;
    out->set = bytes_get_varint(reader);
    out->stepped_ms = has_marks ? (int64_t)bytes_get_varint(reader) : 0;
    out->count = shard_number_decode(reader, LIMIT_SHARDS + 1);
    for (struct archive_part *part = out->parts; part < out->parts + out->count; part++) {
        *part = (struct archive_part){.idle_from = 0};
        part->group.number = shard_number_decode(reader, LIMIT_SHARDS);
        shard_id_decode(reader, &part->group.id);
        part->snapshot = bytes_get_varint(reader);
        part->cut = bytes_get_varint(reader);
        part->end = bytes_get_varint(reader);
        part->mark_checksum = bytes_get_u64(reader);
        if (has_marks) {
            part->idle_from = bytes_get_varint(reader);
            decode_mark(reader, &part->mark);
        }
    }
    return !reader->bad && archive_point_is_valid(out);
}

static bool put(struct archive_tree tree, struct archive_object object,
                const struct archive_point *points, uint32_t count)
{
    struct buf bytes = {0};
    archive_put_header(tree.archive, KIND, &bytes);
    for (uint32_t i = 0; i < count; i++) {
        ASSERT(archive_point_is_valid(&points[i]));
        ASSERT(i == 0 || (points[i].previous == points[i - 1].number &&
                          points[i].time_ms > points[i - 1].time_ms));
        encode(&points[i], &bytes);
    }
    bool is_put = archive_tree_put(&tree, &object, buf_slice(&bytes));
    buf_deinit(&bytes);
    return is_put;
}

bool archive_points_put(struct archive *archive, const struct archive_point *points, uint32_t count)
{
    const struct archive_object object = {.key = (uint64_t)points[count - 1].time_ms,
                                          .detail = (uint64_t)points[0].time_ms};
    return put(archive_tree_of(archive, ARCHIVE_POINTS, NULL), object, points, count);
}

/* ---- Sets ---- */

bool archive_set_put(struct archive *archive, const struct archive_point *point)
{
    const struct archive_object object = {.key = point->set, .detail = (uint64_t)point->time_ms};
    return put(archive_tree_of(archive, ARCHIVE_SETS, NULL), object, point, 1);
}

bool archive_set_load(struct archive *archive, const struct archive_object *object,
                      struct archive_point *out)
{
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_SETS, NULL);
    struct buf bytes = {0};
    struct bytes_reader reader;
    bool is_loaded = archive_tree_load(&tree, object, KIND, &bytes, &reader) &&
                     ((decode(&reader, out) && out->set == object->key &&
                       (uint64_t)out->time_ms == object->detail) ||
                      archive_tree_damaged(&tree, object, "is not the set that its name says"));
    buf_deinit(&bytes);
    return is_loaded;
}

bool archive_sets_list(struct archive *archive, struct archive_sets *out)
{
    const struct archive_tree notes = archive_tree_of(archive, ARCHIVE_KEPT, NULL);
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_SETS, NULL);
    struct archive_cursor cursor;
    struct archive_object kept;
    struct archive_object set;
    *out = (struct archive_sets){.count = 0};
    if (!archive_tree_find_last(&notes, UINT64_MAX, &kept)) {
        return false;
    }
    const uint32_t noted = kept.key != 0;
    archive_cursor_begin(&cursor, &tree, 0);
    while (archive_cursor_next(&cursor, &set)) {
        /* The note is ignored if neither its set nor a later one exists. */
        if (set.key > kept.key || (set.key == kept.key && set.detail >= kept.detail)) {
            out->count = 0;
            kept.key = UINT64_MAX;
        }
        /* After a clock was set back, a late set may have a later point than the next one has. */
        while (out->count > noted && set.detail < out->items[out->count - 1].detail) {
            out->count--;
        }
        const struct archive_object *last = out->count == 0 ? NULL : &out->items[out->count - 1];
        if (last == NULL || (set.key > last->key && set.detail >= last->detail)) {
            out->items = mem_grow(out->items, out->count, &out->capacity, sizeof(set));
            out->items[out->count++] = set;
        }
    }
    archive->kept_set = out->count == 0 ? 0 : out->items[0].key;
    archive->kept_from_ms = out->count == 0 ? 0 : (int64_t)out->items[0].detail;
    return !cursor.has_failed;
}

bool archive_set_find_oldest(struct archive *archive, struct archive_object *out)
{
    struct archive_sets sets;
    const bool is_listed = archive_sets_list(archive, &sets);
    *out = sets.count == 0 ? (struct archive_object){.key = 0} : sets.items[0];
    mem_free(sets.items);
    return is_listed;
}

/* ---- Reading points in order ---- */

struct open_manifest {
    struct archive_object object;
    struct buf bytes;
    struct bytes_reader reader;
    struct archive_point next;
};

void archive_points_begin(struct archive_points *points, struct archive *archive, int64_t time_ms)
{
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_POINTS, NULL);
    *points = (struct archive_points){.ahead_key_max = UINT64_MAX};
    archive_cursor_begin(&points->cursor, &tree, (uint64_t)time_ms);
}

static void close_manifests(struct archive_points *points, uint64_t key_end)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < points->count; i++) {
        if (points->manifests[i].object.key < key_end) {
            buf_deinit(&points->manifests[i].bytes);
        } else {
            points->manifests[count++] = points->manifests[i];
        }
    }
    points->count = count;
}

void archive_points_close(struct archive_points *points)
{
    close_manifests(points, UINT64_MAX);
    mem_free(points->manifests);
}

bool archive_points_load(const struct archive_tree *tree, const struct archive_object *object,
                         struct buf *bytes, struct bytes_reader *reader)
{
    if (!archive_tree_load(tree, object, KIND, bytes, reader)) {
        return false;
    }
    struct bytes_reader rest = *reader;
    struct archive_point point;
    bool is_valid = decode(&rest, &point) && (uint64_t)point.time_ms == object->detail;
    while (is_valid && bytes_left(&rest) > 0) {
        is_valid = decode(&rest, &point);
    }
    return (is_valid && (uint64_t)point.time_ms == object->key) ||
           archive_tree_damaged(tree, object, "has other points than its name says");
}

void archive_points_read_ends(struct bytes_reader reader, uint64_t *previous, uint64_t *last)
{
    struct archive_point point;
    *previous = *last = 0;
    while (bytes_left(&reader) > 0 && decode(&reader, &point)) {
        *previous = *last == 0 ? point.previous : *previous;
        *last = point.number;
    }
}

static bool open_manifest(struct archive_points *points, const struct archive_object *object)
{
    for (uint32_t i = 0; i < points->count; i++) {
        if (memcmp(&points->manifests[i].object, object, sizeof(*object)) == 0) {
            return true;
        }
    }
    struct open_manifest added = {.object = *object};
    if (!archive_points_load(&points->cursor.tree, object, &added.bytes, &added.reader)) {
        buf_deinit(&added.bytes);
        return false;
    }
    points->manifests =
        mem_grow(points->manifests, points->count, &points->capacity, sizeof(added));
    points->manifests[points->count++] = added;
    return true;
}

/* Damage in a manifest that only overlaps is reported when the cursor reaches it. */
static bool open_overlapping(void *context, const struct archive_object *object)
{
    struct archive_points *points = context;
    return object->detail > points->object.key || open_manifest(points, object) ||
           archive_is_damaged(points->cursor.tree.archive);
}

static bool open_manifests(struct archive_points *points)
{
    struct archive_cursor *cursor = &points->cursor;
    close_manifests(points, points->object.key);
    archive_cursor_prefetch(cursor, points->ahead_key_max);
    while (!open_manifest(points, &points->object)) {
        if (!archive_cursor_replace(cursor, &points->object)) {
            return false;
        }
    }
    /* Before version 0.6.0, a manifest could span folders. Its name has its last key, so manifests
     * that overlap it may be listed first. The reader finds it if it is among the next four. */
    enum { VISITS_MIN = 4 };
    return archive_cursor_look_ahead(cursor, VISITS_MIN, open_overlapping, points);
}

/* Of two points with one key, the one with more data comes first, and so hides the other. */
static bool comes_first(const struct archive_point *a, const struct archive_point *b)
{
    const uint64_t pairs[][2] = {{(uint64_t)b->time_ms, (uint64_t)a->time_ms},
                                 {a->number, b->number},
                                 {a->set, b->set},
                                 {a->count, b->count},
                                 {a->parts[0].cut, b->parts[0].cut},
                                 {a->previous, b->previous},
                                 {b->is_lost, a->is_lost}};
    for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]); i++) {
        if (pairs[i][0] != pairs[i][1]) {
            return pairs[i][0] > pairs[i][1];
        }
    }
    return false;
}

/* An expired point does not hide a kept one. */
static bool follows_current(const struct archive_points *points, const struct archive_point *point)
{
    const struct archive_point *current = &points->current;
    const int64_t kept_from_ms = points->cursor.tree.archive->kept_from_ms;
    return point->time_ms > current->time_ms &&
           (point->number > current->number ||
            (current->time_ms < kept_from_ms && point->time_ms >= kept_from_ms));
}

/* Moves next to the manifest's first point that can follow the current one. False: it has none. */
static bool skip_past(struct archive_points *points, struct open_manifest *manifest)
{
    const struct archive_point *next = &manifest->next;
    const uint64_t kept_set = points->cursor.tree.archive->kept_set;
    do {
        if (archive_point_falls_behind(next, &points->current, kept_set)) {
            if (next->previous <= max_u64(points->current.number, points->unusable_to)) {
                points->unusable_to = max_u64(points->unusable_to, next->number);
            }
        } else if (follows_current(points, next)) {
            return true;
        }
    } while (bytes_left(&manifest->reader) > 0 && decode(&manifest->reader, &manifest->next));
    return false;
}

/* A second archiver may publish points of a set that has just expired. They are skipped and not
 * missing, so the next point reports a gap instead of damage. */
static void take_point(struct archive_points *points, const struct archive_point *point)
{
    const uint64_t number = points->current.number;
    const int64_t time_ms = points->current.time_ms;
    points->current = *point;
    if (point->previous > number && point->previous == points->unusable_to) {
        points->current.previous = number;
        points->current.gap_ms = time_ms;
        points->current.is_lost = points->current.follows_expired = true;
    }
}

bool archive_points_next(struct archive_points *points)
{
    do {
        const struct archive_point *best = NULL;
        bool has_successor = false;
        for (uint32_t i = 0; i < points->count; i++) {
            struct open_manifest *manifest = &points->manifests[i];
            if (skip_past(points, manifest)) {
                has_successor |= manifest->next.previous <= points->current.number;
                best = best == NULL || comes_first(&manifest->next, best) ? &manifest->next : best;
            }
        }
        /* A manifest that is not open yet may have any later key. */
        if (best != NULL && (uint64_t)best->time_ms <= points->object.key) {
            /* best skips some numbers, but another manifest continues from the current point at a
             * later key. The skipped points of best's archiver may have expired, so they count as
             * a gap instead of damage. */
            if (has_successor && points->current.number != 0 &&
                best->previous > points->current.number) {
                points->unusable_to = best->previous;
            }
            take_point(points, best);
            points->has_failed = false;
            return true;
        }
        if (!archive_cursor_next(&points->cursor, &points->object)) {
            points->has_failed = points->cursor.has_failed;
            return false;
        }
    } while (open_manifests(points));
    points->has_failed = true;
    return false;
}

bool archive_points_lack(struct archive *archive, int64_t after_ms, int64_t before_ms)
{
    char what[192];
    (void)snprintf(what, sizeof(what), "is missing the points between %s and %s",
                   archive_time_text(after_ms).text, archive_time_text(before_ms).text);
    return archive_damaged(archive, archive_tree_of(archive, ARCHIVE_POINTS, NULL).folder, what);
}

/* Reads from the manifest with that key until the time is passed. Damage is no failure if a sound
 * point up to the time follows it. */
static bool read_around(struct archive *archive, int64_t from_ms, int64_t time_ms,
                        struct archive_point *before, struct archive_point *after)
{
    struct archive_points points;
    bool is_read = true;
    *before = *after = (struct archive_point){.number = 0};
    archive_points_begin(&points, archive, from_ms);
    points.ahead_key_max = (uint64_t)time_ms;
    while ((before->number == 0 || before->time_ms < time_ms) && after->number == 0) {
        if (archive_points_next(&points)) {
            *(points.current.time_ms <= time_ms ? before : after) = points.current;
            is_read |= after->number == 0;
            continue;
        }
        is_read &= !points.has_failed;
        if (!points.has_failed || points.cursor.has_failed || !archive_is_damaged(archive) ||
            points.object.key >= (uint64_t)time_ms) {
            break;
        }
    }
    archive_points_close(&points);
    return is_read;
}

static bool is_key_ahead(const struct archive_point *point)
{
    bool is_ahead = point->parts[0].mark.time.is_known;
    for (uint32_t i = 0; i < point->count; i++) {
        is_ahead &= point->time_ms > point->parts[i].mark.time_ms + RIVAL_MS;
    }
    return is_ahead;
}

bool archive_points_find(struct archive *archive, int64_t time_ms, struct archive_point *before,
                         struct archive_point *after)
{
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_POINTS, NULL);
    struct archive_point unused;
    after = after == NULL ? &unused : after;
    time_ms = time_ms < 0 ? 0 : time_ms;
    /* The reading begins with a manifest that ends well before the result, so that it meets any
     * point that hides the result. After a step back, the keys of two archivers may differ by more,
     * so it also goes back past the few manifests that a late batch can have. */
    int extra = 2;
    struct archive_object first = {.key = (uint64_t)time_ms};
    do {
        if (!archive_tree_find_last(&tree, minus_u64(first.key, 2 * RIVAL_MS), &first) ||
            !read_around(archive, (int64_t)first.key, time_ms, before, after)) {
            return false;
        }
    } while (first.key != 0 && ((int64_t)first.key > before->time_ms - RIVAL_MS ||
                                (is_key_ahead(before) && extra-- > 0)));
    return true;
}
