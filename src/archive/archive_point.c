/* archive_point.c -- see archive_point.h. */
#include "archive/archive_point.h"

#include <stdio.h>

#include "base/assert.h"
#include "wire/shard/shard_mark.h"

enum { KIND = ARCHIVE_POINTS_KIND };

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

const char *archive_point_gap_cause(const struct archive_point *point)
{
    return point->is_lost ? "a part of a log was lost before it was archived, or damaged later"
                          : "a shard was down, or had no snapshot in the archive yet, or the "
                            "clocks of the shards differed";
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

bool archive_set_find_oldest(struct archive *archive, struct archive_object *out)
{
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_SETS, NULL);
    struct archive_cursor cursor;
    *out = (struct archive_object){.key = 0};
    archive_cursor_begin(&cursor, &tree, 0);
    return archive_cursor_next(&cursor, out) || !cursor.has_failed;
}

/* ---- Reading points in order ---- */

void archive_points_begin(struct archive_points *points, struct archive *archive, int64_t time_ms)
{
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_POINTS, NULL);
    *points = (struct archive_points){.from_ms = time_ms};
    archive_cursor_begin(&points->cursor, &tree, (uint64_t)time_ms);
}

void archive_points_close(struct archive_points *points)
{
    buf_deinit(&points->bytes);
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

static bool load_manifest(struct archive_points *points)
{
    struct archive_cursor *cursor = &points->cursor;
    points->has_sought_cover = false;
    archive_cursor_prefetch(cursor, UINT64_MAX);
    while (!archive_points_load(&cursor->tree, &points->object, &points->bytes, &points->reader)) {
        if (!archive_cursor_replace(cursor, &points->object)) {
            return false;
        }
    }
    return true;
}

static bool may_follow_hole(const struct archive_points *points, const struct archive_point *point)
{
    return !points->has_sought_cover && point->previous > points->current.number &&
           point->time_ms > points->from_ms;
}

/* Continues in a merged manifest that has the points before this one. False: there is no sound
 * one, and nothing has changed. If the store fails, this ends the reading instead. */
static bool switch_to_cover(struct archive_points *points, const struct archive_point *point)
{
    struct archive_cursor *cursor = &points->cursor;
    struct archive_object cover;
    struct buf bytes = {0};
    struct bytes_reader reader;
    points->has_sought_cover = true;
    if (archive_cursor_find_cover(cursor, (uint64_t)point->time_ms, &cover)) {
        if (archive_points_load(&cursor->tree, &cover, &bytes, &reader)) {
            buf_deinit(&points->bytes);
            points->object = cover;
            points->bytes = bytes;
            points->reader = reader;
            return true;
        }
        buf_deinit(&bytes);
        cursor->has_failed = !archive_is_damaged(cursor->tree.archive);
    }
    if (cursor->has_failed) {
        cursor->has_ended = true;
        points->reader = bytes_reader_of(slice_of(NULL, 0));
    }
    return cursor->has_failed;
}

/* An overtaken archiver's point may have a later key than points of its standby with higher
 * numbers. Those are not missing: the reading has skipped them, or has begun after them. */
static bool follows_hidden(const struct archive_points *points, const struct archive_point *point)
{
    struct archive archive = *points->cursor.tree.archive; /* A failure only leaves the hole. */
    const struct archive_tree tree = archive_tree_of(&archive, ARCHIVE_POINTS, NULL);
    struct archive_object object;
    struct buf bytes = {0};
    struct bytes_reader reader;
    uint64_t unused;
    uint64_t last = points->hidden_number;
    if (last != point->previous && points->from_ms > 0 &&
        archive_tree_find_last(&tree, (uint64_t)points->from_ms - 1, &object) && object.key != 0 &&
        archive_points_load(&tree, &object, &bytes, &reader)) {
        archive_points_read_ends(reader, &unused, &last);
    }
    buf_deinit(&bytes);
    return last == point->previous;
}

bool archive_points_next(struct archive_points *points)
{
    struct archive_point point;
    points->has_failed = false;
    for (;;) {
        while (bytes_left(&points->reader) > 0 && decode(&points->reader, &point)) {
            if (point.number > points->current.number && point.time_ms > points->current.time_ms &&
                !(may_follow_hole(points, &point) && switch_to_cover(points, &point))) {
                if (points->current.number != 0 && point.previous > points->current.number &&
                    follows_hidden(points, &point)) {
                    point.previous = points->current.number;
                }
                points->current = point;
                return true;
            }
            if (point.time_ms <= points->current.time_ms && point.number > points->hidden_number) {
                points->hidden_number = point.number;
            }
        }
        if (!archive_cursor_next(&points->cursor, &points->object)) {
            points->has_failed = points->cursor.has_failed;
            return false;
        }
        if (!load_manifest(points)) {
            points->reader = bytes_reader_of(slice_of(NULL, 0));
            points->has_failed = true;
            return false;
        }
    }
}

bool archive_points_lack(struct archive *archive, int64_t after_ms, int64_t before_ms)
{
    char what[192];
    (void)snprintf(what, sizeof(what), "is missing the points between %s and %s",
                   archive_time_text(after_ms).text, archive_time_text(before_ms).text);
    return archive_damaged(archive, archive_tree_of(archive, ARCHIVE_POINTS, NULL).folder, what);
}

/* Reads from the manifest with that key until the time is passed. */
static bool read_around(struct archive *archive, int64_t from_ms, int64_t time_ms,
                        struct archive_point *before, struct archive_point *after)
{
    struct archive_points points;
    archive_points_begin(&points, archive, from_ms);
    while ((before->number == 0 || before->time_ms < time_ms) && after->number == 0 &&
           archive_points_next(&points)) {
        *(points.current.time_ms <= time_ms ? before : after) = points.current;
    }
    archive_points_close(&points);
    return !points.has_failed;
}

bool archive_points_find(struct archive *archive, int64_t time_ms, struct archive_point *before,
                         struct archive_point *after)
{
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_POINTS, NULL);
    struct archive_point unused;
    struct archive_object last;
    after = after == NULL ? &unused : after;
    *before = *after = (struct archive_point){.number = 0};
    time_ms = time_ms < 0 ? 0 : time_ms;
    /* An earlier manifest is read only if it is needed, because it may be damaged. */
    bool is_read = read_around(archive, time_ms, time_ms, before, after);
    if (!is_read || before->number != 0) {
        return is_read;
    }
    after->number = 0;
    return archive_tree_find_last(&tree, (uint64_t)time_ms, &last) &&
           read_around(archive, (int64_t)last.key, time_ms, before, after);
}
