/* archive_merge.c -- see archive_merge.h. */
#include "archive/archive_merge.h"

#include "archive/archive_log.h"
#include "base/mem.h"

enum {
    SMALL_BYTES = 256 << 10, /* in the store; a larger object takes longer than its request */
    MERGED_BYTES = 4 << 20,
    MERGE_AGE_MS = 5 * 60 * 1000,
};

struct loaded {
    struct archive_object object;
    struct archive_segment segment; /* of points, only bytes and entries are used */
};

struct merging {
    struct archive_tree tree;
    const struct archive_group *group;
    /* The objects of one folder. */
    struct archive_object *objects;
    uint32_t count;
    uint32_t capacity;
    uint64_t key_before;
    struct loaded part;
    struct loaded whole;
    /* The run of objects from position first on that is being joined. */
    uint32_t first;
    uint32_t length;
    struct archive_span span;
    uint64_t last_point;
    struct buf body;
};

static struct slice body_of(const struct loaded *loaded)
{
    return slice_of(loaded->segment.entries.at, bytes_left(&loaded->segment.entries));
}

static bool load(const struct merging *merging, const struct archive_object *object,
                 struct loaded *out)
{
    struct archive_segment *segment = &out->segment;
    const bool is_loaded =
        merging->group != NULL
            ? archive_segment_load(merging->tree.archive, merging->group, object, segment)
            : archive_points_load(&merging->tree, object, &segment->bytes, &segment->entries);
    out->object = is_loaded ? *object : (struct archive_object){.key = 0};
    return is_loaded;
}

/* ---- What an interrupted merge has left ---- */

static bool is_within(const struct archive_object *part, const struct archive_object *whole)
{
    return whole->detail <= part->detail && part->key <= whole->key &&
           (whole->detail != part->detail || whole->key != part->key);
}

static bool has_part(const struct merging *merging)
{
    const struct archive_span *part = &merging->part.segment.span;
    const struct archive_span *whole = &merging->whole.segment.span;
    const struct slice all = body_of(&merging->whole);
    const struct slice some = body_of(&merging->part);
    return part->start == whole->start &&
           (part->previous_checksum != 0 || part->first == whole->first) &&
           memmem(all.bytes, all.size, some.bytes, some.size) != NULL;
}

/* Deletes the objects that the one at this position contains. */
static bool delete_parts(struct merging *merging, uint32_t at)
{
    const struct archive_object *whole = &merging->objects[at];
    struct archive_object *parts = NULL;
    uint32_t count = 0;
    uint32_t capacity = 0;
    uint32_t i = at;
    bool is_read = true;
    while (i > 0 && merging->objects[i - 1].key >= whole->detail) {
        i--;
    }
    merging->whole.object.key = 0;
    for (; is_read && i < merging->count && merging->objects[i].key <= whole->key; i++) {
        const struct archive_object *part = &merging->objects[i];
        if (!is_within(part, whole)) {
            continue;
        }
        is_read = (merging->whole.object.key != 0 || load(merging, whole, &merging->whole)) &&
                  load(merging, part, &merging->part);
        if (is_read && has_part(merging)) {
            parts = mem_grow(parts, count, &capacity, sizeof(*parts));
            parts[count++] = *part;
        }
    }
    const bool is_done = (is_read || archive_is_damaged(merging->tree.archive)) &&
                         archive_tree_delete_all(&merging->tree, parts, count);
    mem_free(parts);
    return is_done;
}

/* ---- Joining ---- */

static bool put_run(struct merging *merging, struct archive_object *out)
{
    if (merging->group != NULL) {
        return archive_segment_put(&merging->tree, merging->group, &merging->span,
                                   buf_slice(&merging->body), out);
    }
    struct buf bytes = {0};
    archive_put_header(merging->tree.archive, ARCHIVE_POINTS_KIND, &bytes);
    buf_append_slice(&bytes, buf_slice(&merging->body));
    *out =
        (struct archive_object){.key = merging->objects[merging->first + merging->length - 1].key,
                                .detail = merging->objects[merging->first].detail};
    const bool is_put = archive_tree_put(&merging->tree, out, buf_slice(&bytes));
    buf_deinit(&bytes);
    return is_put;
}

static bool end_run(struct merging *merging)
{
    struct archive_object merged;
    const bool is_done = merging->length < 2 ||
                         (put_run(merging, &merged) && load(merging, &merged, &merging->whole) &&
                          archive_tree_delete_all(&merging->tree, merging->objects + merging->first,
                                                  merging->length));
    merging->length = 0;
    buf_clear(&merging->body);
    return is_done;
}

/* The name of a manifest whose key follows the last one by 1 shows a clock step, so it stays. */
static bool is_mergeable(const struct merging *merging, uint32_t at)
{
    const struct archive_object *object = &merging->objects[at];
    const uint64_t key_before = at == 0 ? merging->key_before : object[-1].key;
    return object->size <= SMALL_BYTES && object->detail > key_before + (merging->group == NULL) &&
           (at + 1 == merging->count || object[1].detail > object->key);
}

static bool continues_run(const struct merging *merging)
{
    const struct archive_span *next = &merging->part.segment.span;
    const struct archive_span *span = &merging->span;
    return buf_size(&merging->body) + body_of(&merging->part).size <= MERGED_BYTES &&
           (merging->group == NULL ||
            (next->first == span->last + 1 && next->start == span->start &&
             next->previous_checksum == span->last_checksum && next->previous_checksum != 0));
}

static bool join(struct merging *merging, uint32_t at)
{
    const struct archive_span *span = &merging->part.segment.span;
    if (!load(merging, &merging->objects[at], &merging->part)) {
        return archive_is_damaged(merging->tree.archive) && end_run(merging);
    }
    /* The result of an interrupted merge may have the points between two manifests. */
    const uint64_t last_point = merging->last_point;
    uint64_t previous = 0;
    if (merging->group == NULL) {
        archive_points_read_ends(merging->part.segment.entries, &previous, &merging->last_point);
    }
    if ((previous != last_point || !continues_run(merging)) && !end_run(merging)) {
        return false;
    }
    if (body_of(&merging->part).size > MERGED_BYTES) {
        return true;
    }
    if (merging->length++ == 0) {
        merging->first = at;
        merging->span = *span;
    }
    merging->span.last = span->last;
    merging->span.last_checksum = span->last_checksum;
    buf_append_slice(&merging->body, body_of(&merging->part));
    return true;
}

static bool merge_folder(struct merging *merging)
{
    bool is_done = true;
    for (uint32_t i = 0; i < merging->count && is_done; i++) {
        is_done = delete_parts(merging, i);
    }
    for (uint32_t i = 0, announced = 0; i < merging->count && is_done; i++) {
        const bool has_next = i + 1 < merging->count && is_mergeable(merging, i + 1);
        if (is_mergeable(merging, i) && (merging->length > 0 || has_next)) {
            archive_tree_prefetch(&merging->tree, merging->objects, i, merging->count, &announced);
            is_done = join(merging, i);
        } else {
            is_done = end_run(merging);
        }
    }
    is_done = is_done && end_run(merging);
    merging->key_before = merging->objects[merging->count - 1].key;
    merging->count = 0;
    return is_done;
}

/* After a step back, keys advance at half speed (archive_point.h). */
int64_t archive_merge_last_key(const struct archive_point *newest)
{
    return newest->time_ms - (newest->time_ms > newest->clock_ms ? MERGE_AGE_MS / 2 : MERGE_AGE_MS);
}

bool archive_merge(struct archive *archive, const struct archive_group *group, uint64_t after_key,
                   uint64_t last_key)
{
    struct merging merging = {
        .tree = archive_tree_of(archive, group == NULL ? ARCHIVE_POINTS : ARCHIVE_LOG, group),
        .group = group};
    struct archive_cursor cursor;
    struct archive_object object;
    bool is_done = archive_tree_find_last(&merging.tree, after_key, &object);
    merging.key_before = object.key;
    archive_cursor_begin(&cursor, &merging.tree, after_key + 1);
    while (is_done && archive_cursor_next(&cursor, &object) && object.key <= last_key) {
        if (merging.count > 0 &&
            !archive_tree_share_folder(&merging.tree, merging.objects[0].key, object.key)) {
            is_done = merge_folder(&merging);
        }
        merging.objects =
            mem_grow(merging.objects, merging.count, &merging.capacity, sizeof(object));
        merging.objects[merging.count++] = object;
    }
    is_done = is_done && !cursor.has_failed && (merging.count == 0 || merge_folder(&merging));
    buf_deinit(&merging.part.segment.bytes);
    buf_deinit(&merging.whole.segment.bytes);
    buf_deinit(&merging.body);
    mem_free(merging.objects);
    return is_done;
}

bool archive_merge_between(struct archive *archive, const struct archive_point *merged,
                           const struct archive_point *point)
{
    bool is_done =
        archive_merge(archive, NULL, (uint64_t)merged->time_ms, (uint64_t)point->time_ms);
    for (uint32_t i = 0; i < point->count && is_done; i++) {
        const struct archive_part *part = &point->parts[i];
        const struct archive_part *before = archive_point_group_part(merged, &part->group);
        const uint64_t from = before == NULL ? 0 : archive_part_stored(before).cut;
        const uint64_t to = archive_part_stored(part).cut;
        is_done = from >= to || archive_merge(archive, &part->group, from, to);
    }
    return is_done;
}

/* ---- Trimming ---- */

static bool put_rest(const struct archive_tree *tree, const struct archive_group *group,
                     const struct archive_object *object, uint64_t index)
{
    struct loaded loaded = {.object = *object};
    struct archive_segment *segment = &loaded.segment;
    bool is_put = archive_segment_load(tree->archive, group, object, segment) &&
                  archive_segment_follows(segment, index, 0);
    struct archive_span span = segment->span;
    span.first = index + 1;
    span.previous_checksum = 0;
    is_put = is_put && archive_segment_put(tree, group, &span, body_of(&loaded), &loaded.object) &&
             archive_segment_load(tree->archive, group, &loaded.object, segment);
    buf_deinit(&segment->bytes);
    return is_put;
}

bool archive_log_trim(struct archive *archive, const struct archive_group *group, uint64_t index)
{
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_LOG, group);
    struct archive_cursor cursor;
    struct archive_object object;
    uint64_t first_key = 0;
    bool is_done = true;
    archive_cursor_begin(&cursor, &tree, index + 1);
    /* An overlapping segment may sort after those that it contains. */
    for (uint32_t i = 0;
         is_done && i < ARCHIVE_CURSOR_OBJECTS && archive_cursor_next(&cursor, &object);) {
        first_key = first_key == 0 ? object.key : first_key;
        i += !archive_tree_share_folder(&tree, first_key, object.key);
        is_done = object.detail > index ||
                  (put_rest(&tree, group, &object, index) &&
                   archive_tree_delete_all(&tree, &object, 1)) ||
                  archive_is_damaged(archive);
    }
    return is_done && !cursor.has_failed &&
           (first_key == 0 || archive_tree_delete(&tree, index + 1, UINT64_MAX));
}
