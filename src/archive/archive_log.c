/* archive_log.c -- see archive_log.h. */
#include "archive/archive_log.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/entry_checksum.h"
#include "base/min_max.h"
#include "wire/entry_payload.h"

enum {
    KIND = 'l',
    TRAILER_BYTES = 8,
    KEPT_BYTES_MAX = LIMIT_ENTRY_BYTES + ARCHIVE_SEGMENT_BYTES,
    /* Another archiver's segment that covers a hole is among this many. */
    OVERLAP_SEGMENTS_MAX = 1000,
    /* Nearly every segment has a mark. */
    UNMARKED_SEGMENTS_MAX = 32,
};

void archive_segment_put_head(const struct archive *archive, const struct archive_group *group,
                              const struct archive_span *span, struct buf *out)
{
    archive_put_header(archive, KIND, out);
    shard_id_encode(&group->id, out);
    bytes_put_u64(out, span->first);
    bytes_put_u64(out, span->last);
    bytes_put_u64(out, span->start);
    bytes_put_u64(out, span->previous_checksum);
}

bool archive_segment_put(const struct archive_tree *tree, const struct archive_group *group,
                         const struct archive_span *span, struct slice entries,
                         struct archive_object *out)
{
    struct buf bytes = {0};
    archive_segment_put_head(tree->archive, group, span, &bytes);
    buf_append_slice(&bytes, entries);
    bytes_put_u64(&bytes, span->last_checksum);
    *out = (struct archive_object){.key = span->last, .detail = span->first};
    const bool is_put = archive_tree_put(tree, out, buf_slice(&bytes));
    buf_deinit(&bytes);
    return is_put;
}

void archive_entry_set(struct archive_entry *out, const struct entry_run_head *head,
                       struct slice payload)
{
    out->payload = (struct blob){.references = 1,
                                 .size = (uint32_t)payload.size,
                                 .bytes = (uint8_t *)(uintptr_t)payload.bytes};
    out->entry = (struct raft_entry){.index = head->index,
                                     .term = head->term,
                                     .type = head->type,
                                     .payload = payload.size == 0 ? NULL : &out->payload};
}

uint64_t archive_entry_checksum(const struct raft_entry *entry)
{
    return hash_bytes(entry_checksum_seed(entry->index, entry->term, (uint32_t)entry->type),
                      blob_slice(entry->payload));
}

int64_t archive_entry_stamp(const struct raft_entry *entry, int64_t fallback_ms)
{
    struct bytes_reader reader = bytes_reader_of(blob_slice(entry->payload));
    struct entry_header header;
    return entry->type == RAFT_ENTRY_COMMAND &&
                   entry_payload_get_header(&reader, &header) == RESULT_OK
               ? header.stamp_ms
               : fallback_ms;
}

/* ---- One segment ---- */

struct loading {
    struct archive_segment *segment;
    uint64_t last_bytes; /* the last eight, as a little-endian number */
};

static bool take_bytes(void *context, struct slice bytes)
{
    struct loading *loading = context;
    struct archive_segment *segment = loading->segment;
    uint64_t limit = segment->keeps_large ? KEPT_BYTES_MAX : ARCHIVE_SEGMENT_BYTES;
    buf_append(&segment->bytes, bytes.bytes,
               min_u64(bytes.size, limit - buf_size(&segment->bytes)));
    segment->size += bytes.size;
    for (size_t i = minus_u64(bytes.size, TRAILER_BYTES); i < bytes.size; i++) {
        loading->last_bytes = loading->last_bytes >> 8 | (uint64_t)bytes.bytes[i] << 56;
    }
    return true;
}

bool archive_segment_next(struct archive_segment *segment, struct archive_entry *out)
{
    struct bytes_reader *reader = &segment->entries;
    struct entry_run_head head;
    if (bytes_left(reader) == 0 || !entry_run_get_head(reader, &head)) {
        return false;
    }
    bool is_cut = !segment->keeps_large && segment->size > ARCHIVE_SEGMENT_BYTES;
    uint64_t size = is_cut ? min_u64(head.payload_bytes, bytes_left(reader)) : head.payload_bytes;
    archive_entry_set(out, &head, bytes_get_bytes(reader, size));
    return !reader->bad;
}

static bool has_its_entries(struct archive_segment segment)
{
    struct archive_entry entry;
    uint64_t index = segment.span.first;
    while (archive_segment_next(&segment, &entry) && entry.entry.index == index) {
        index++;
    }
    return index == segment.span.last + 1 && !segment.entries.bad &&
           bytes_left(&segment.entries) == 0;
}

bool archive_segment_load(struct archive *archive, const struct archive_group *group,
                          const struct archive_object *object, struct archive_segment *segment)
{
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_LOG, group);
    struct loading loading = {.segment = segment};
    char name[ARCHIVE_NAME_BYTES];
    buf_clear_and_shrink(&segment->bytes, ARCHIVE_SEGMENT_BYTES);
    *segment =
        (struct archive_segment){.keeps_large = segment->keeps_large, .bytes = segment->bytes};
    if (!archive_tree_get(&tree, object, take_bytes, &loading)) {
        return false;
    }
    buf_truncate(&segment->bytes,
                 min_u64(buf_size(&segment->bytes), minus_u64(segment->size, TRAILER_BYTES)));
    struct bytes_reader *reader = &segment->entries;
    *reader = bytes_reader_of(buf_slice(&segment->bytes));
    if (!archive_get_header(archive, archive_tree_name(&tree, object, name), KIND, reader)) {
        return false;
    }
    struct archive_span *span = &segment->span;
    struct shard_id id;
    shard_id_decode(reader, &id);
    span->first = bytes_get_u64(reader);
    span->last = bytes_get_u64(reader);
    span->start = bytes_get_u64(reader);
    span->previous_checksum = bytes_get_u64(reader);
    span->last_checksum = loading.last_bytes;
    return (shard_id_equals(&id, &group->id) && span->first == object->detail &&
            span->last == object->key && span->start < span->first && has_its_entries(*segment)) ||
           archive_damaged(archive, name, "holds another part of a log than its name says");
}

static bool keep_earliest(void *context, const struct archive_object *object)
{
    struct archive_object *earliest = context;
    *earliest = object->detail < earliest->detail ? *object : *earliest;
    return true;
}

bool archive_segment_list_next(struct archive_cursor *cursor, uint64_t index,
                               struct archive_object *out)
{
    bool has_next = archive_cursor_next(cursor, out);
    if (has_next && out->detail > index + 1) {
        struct archive_object cover = *out;
        has_next = archive_cursor_look_ahead(cursor, 1, keep_earliest, &cover);
        /* A shorter segment that continues the log will do too. */
        while (has_next && out->detail > max_u64(cover.detail, index + 1) &&
               out->key <= cover.key) {
            has_next = archive_cursor_next(cursor, out);
        }
    }
    return has_next && !cursor->has_failed;
}

bool archive_segment_load_listed(struct archive_cursor *cursor, const struct archive_group *group,
                                 struct archive_object *object, struct archive_segment *segment)
{
    while (!archive_segment_load(cursor->tree.archive, group, object, segment)) {
        if (!archive_cursor_replace(cursor, object)) {
            return false;
        }
    }
    return true;
}

bool archive_segment_follows(struct archive_segment *segment, uint64_t index, uint64_t checksum)
{
    uint64_t found = segment->span.previous_checksum;
    struct archive_entry entry;
    for (uint64_t at = segment->span.first; at <= index; at++) {
        if (archive_segment_next(segment, &entry) && at == index) {
            found = at == segment->span.last ? segment->span.last_checksum
                                             : archive_entry_checksum(&entry.entry);
        }
    }
    return checksum == 0 || found == 0 || found == checksum;
}

bool archive_log_find_end(struct archive *archive, const struct archive_group *group,
                          uint64_t index_max, struct archive_log_end *out)
{
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_LOG, group);
    struct archive_segment segment = {.keeps_large = false};
    struct archive_object object;
    struct archive_entry entry;
    bool is_read = false;
    /* A merge may replace the segment between the listing and the download. */
    for (int i = 0; i < 2 && !is_read && (i == 0 || archive->outcome == STORE_MISSING); i++) {
        is_read = archive_tree_find_last(&tree, index_max, &object) &&
                  (object.key == 0 || archive_segment_load(archive, group, &object, &segment));
    }
    *out = (struct archive_log_end){.span = segment.span};
    while (is_read && archive_segment_next(&segment, &entry)) {
        (void)log_time_follow(&out->time, &entry.entry);
    }
    buf_deinit(&segment.bytes);
    return is_read;
}

bool archive_log_find_time(struct archive *archive, const struct archive_group *group,
                           uint64_t index_max, struct log_time *out)
{
    struct archive_log_end end = {.span.first = 1};
    *out = (struct log_time){.is_known = false};
    for (int i = 0; i < UNMARKED_SEGMENTS_MAX && out->mark == 0 && end.span.first != 0; i++) {
        if (!archive_log_find_end(archive, group, index_max, &end)) {
            return false;
        }
        out->stamp_ms = out->stamp_ms == 0 ? end.time.stamp_ms : out->stamp_ms;
        out->offset_ms = out->is_known ? out->offset_ms : end.time.offset_ms;
        out->is_known |= end.time.is_known;
        out->mark = end.time.mark;
        index_max = end.span.first - 1;
    }
    return true;
}

bool archive_log_lacks(struct archive *archive, const struct archive_group *group, uint64_t first,
                       uint64_t last)
{
    char what[128];
    if (last == UINT64_MAX) {
        (void)snprintf(what, sizeof(what), "is missing the segment with entry %" PRIu64, first);
    } else {
        (void)snprintf(what, sizeof(what),
                       "is missing the segments with the entries %" PRIu64 " to %" PRIu64, first,
                       last);
    }
    return archive_damaged(archive, archive_tree_of(archive, ARCHIVE_LOG, group).folder, what);
}

bool archive_log_differs(const struct archive_tree *tree, const struct archive_object *object)
{
    return archive_tree_damaged(
        tree, object,
        "does not continue the log before it, so it comes from a copy of the cluster");
}

/* ---- Reading entries in order ---- */

void archive_log_begin(struct archive_log *log, struct archive *archive,
                       const struct archive_group *group, uint64_t after_index)
{
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_LOG, group);
    *log = (struct archive_log){.group = *group, .index = after_index, .last_index = UINT64_MAX};
    archive_cursor_begin(&log->cursor, &tree, after_index + 1);
}

void archive_log_close(struct archive_log *log)
{
    buf_deinit(&log->segment.bytes);
}

bool archive_log_lacks_mark(struct archive_log *log)
{
    return archive_damaged(log->cursor.tree.archive, log->cursor.tree.folder,
                           "lacks the mark of the point, so it comes from a copy of the cluster");
}

/* next is the first segment after the hole, if there is one. */
static enum archive_log_step explain_hole(struct archive_log *log, struct archive_object *next)
{
    struct archive *archive = log->cursor.tree.archive;
    if (log->cursor.has_failed ||
        (next->key != 0 &&
         !archive_segment_load_listed(&log->cursor, &log->group, next, &log->segment))) {
        return ARCHIVE_LOG_FAILED;
    }
    (void)archive_log_lacks(archive, &log->group, log->index + 1, next->detail - 1);
    return next->key == 0 || log->segment.span.start > log->index ? ARCHIVE_LOG_END
                                                                  : ARCHIVE_LOG_FAILED;
}

/* Finds the segment with the entry after index. If there is none, out is the first one after the
 * hole, or has the key 0. */
static bool find_next(struct archive_cursor *cursor, uint64_t index, struct archive_object *out)
{
    struct archive_object object;
    *out = (struct archive_object){.key = 0};
    for (uint32_t i = 0; i < OVERLAP_SEGMENTS_MAX && archive_cursor_next(cursor, &object);) {
        if (object.key > index && object.detail <= index + 1) {
            *out = object;
            return true;
        }
        *out = object.key > index && out->key == 0 ? object : *out;
        /* Any number of parts may precede the result of their merge. */
        i += !archive_tree_share_folder(&cursor->tree, out->key, object.key);
    }
    return false;
}

bool archive_log_check_listing(struct archive *archive, const struct archive_group *group,
                               struct archive_log_listing *listing)
{
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_LOG, group);
    struct archive_cursor cursor;
    struct archive_object object;
    uint64_t index = listing->after_index;
    uint64_t hole_end = 0;
    archive_cursor_begin(&cursor, &tree, index + 1);
    while (archive_cursor_next(&cursor, &object)) {
        if (object.detail <= listing->end && object.key > listing->compared &&
            (listing->overlap_from == 0 || object.detail < listing->overlap_from)) {
            listing->overlap_from = object.detail;
        }
        listing->end = object.key;
        if (object.detail > index + 1) {
            hole_end = hole_end > index ? hole_end : object.detail - 1;
        } else if (object.key > index && index < listing->last_index) {
            if (!archive_cursor_check_size(&cursor)) {
                return false;
            }
            index = object.key;
        }
    }
    return !cursor.has_failed &&
           (index >= listing->last_index ||
            archive_log_lacks(archive, group, index + 1,
                              hole_end > index ? hole_end : listing->last_index));
}

static enum archive_log_step load_next(struct archive_log *log)
{
    const uint64_t checksum = log->segment.span.last_checksum;
    struct archive_object object;
    if (!find_next(&log->cursor, log->index, &object)) {
        return explain_hole(log, &object);
    }
    archive_cursor_prefetch(&log->cursor, log->last_index);
    bool is_loaded =
        archive_segment_load_listed(&log->cursor, &log->group, &object, &log->segment) &&
        (object.detail <= log->index + 1 || archive_log_lacks(log->cursor.tree.archive, &log->group,
                                                              log->index + 1, object.detail - 1)) &&
        (archive_segment_follows(&log->segment, log->index, checksum) ||
         archive_log_differs(&log->cursor.tree, &object));
    return is_loaded ? ARCHIVE_LOG_ENTRY : ARCHIVE_LOG_FAILED;
}

enum archive_log_step archive_log_next(struct archive_log *log)
{
    while (!archive_segment_next(&log->segment, &log->current)) {
        enum archive_log_step step = load_next(log);
        if (step != ARCHIVE_LOG_ENTRY) {
            return step;
        }
    }
    log->index++;
    return ARCHIVE_LOG_ENTRY;
}

bool archive_log_find_mark(struct archive *archive, const struct archive_group *group,
                           uint64_t after_index, struct log_time *out)
{
    struct archive_log log;
    enum archive_log_step step = ARCHIVE_LOG_ENTRY;
    *out = (struct log_time){.is_known = false};
    archive_log_begin(&log, archive, group, after_index);
    while (out->mark == 0 && (step = archive_log_next(&log)) == ARCHIVE_LOG_ENTRY) {
        (void)log_time_follow(out, &log.current.entry);
    }
    archive_log_close(&log);
    return step != ARCHIVE_LOG_FAILED;
}

enum archive_log_step archive_log_next_present(struct archive_log *log)
{
    struct archive *archive = log->cursor.tree.archive;
    struct archive_object object;
    for (;;) {
        while (archive_segment_next(&log->segment, &log->current)) {
            if (log->current.entry.index > log->index) {
                log->index = log->current.entry.index;
                return ARCHIVE_LOG_ENTRY;
            }
        }
        if (!archive_segment_list_next(&log->cursor, log->index, &object)) {
            return log->cursor.has_failed ? ARCHIVE_LOG_FAILED : ARCHIVE_LOG_END;
        }
        archive_cursor_prefetch(&log->cursor, log->last_index);
        if (!archive_segment_load_listed(&log->cursor, &log->group, &object, &log->segment)) {
            if (!archive_is_damaged(archive)) {
                return ARCHIVE_LOG_FAILED;
            }
            log->segment.entries = bytes_reader_of(slice_of(NULL, 0));
        }
        ARCHIVE_HINT(archive, add_progress, object.size);
    }
}
