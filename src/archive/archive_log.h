/* archive_log.h -- a shard's Raft log in an archive, as a chain of segments.
 *
 * A segment has the header of archive.h with the kind 'l', the group's ID, and four u64: first,
 * last, start and previous_checksum. Its entries follow (wire/entry_run.h), and then last_checksum
 * as a u64. The checksums are those of base/entry_checksum.h. The segments of two archivers
 * may overlap. A segment above ARCHIVE_SEGMENT_BYTES has a single entry.
 */
#ifndef QUORUM_ARCHIVE_ARCHIVE_LOG_H
#define QUORUM_ARCHIVE_ARCHIVE_LOG_H

#include "archive/archive_tree.h"
#include "archive/log_time.h"
#include "base/blob.h"
#include "wire/entry_run.h"

enum { ARCHIVE_SEGMENT_BYTES = ARCHIVE_CONTENTS_BYTES };

struct archive_span {
    uint64_t first;
    uint64_t last;
    /* The archiver has every entry after this index. A start above that of the previous segment
     * records a gap: entries were lost before they were archived. */
    uint64_t start;
    uint64_t previous_checksum; /* of the entry before the first; 0: it is not archived */
    uint64_t last_checksum;
};

/* Appends what precedes the entries. Its size does not depend on the numbers. */
void archive_segment_put_head(const struct archive *archive, const struct archive_group *group,
                              const struct archive_span *span, struct buf *out);

/* Uploads a segment with these entries, and describes it in out. */
MUST_CHECK bool archive_segment_put(const struct archive_tree *tree,
                                    const struct archive_group *group,
                                    const struct archive_span *span, struct slice entries,
                                    struct archive_object *out);

/* An entry that borrows its payload. It must not be copied. */
struct archive_entry {
    struct raft_entry entry;
    struct blob payload;
};

void archive_entry_set(struct archive_entry *out, const struct entry_run_head *head,
                       struct slice payload);
uint64_t archive_entry_checksum(const struct raft_entry *entry);
/* The entry's time by the log's clock, or fallback_ms if it has none. */
int64_t archive_entry_stamp(const struct raft_entry *entry, int64_t fallback_ms);

/* Zeroed memory is an empty segment. */
struct archive_segment {
    bool keeps_large; /* set before loading; otherwise a large payload is cut short */
    struct archive_span span;
    struct buf bytes;
    uint64_t size; /* without compression */
    struct bytes_reader entries;
};

/* Downloads and checks a segment. The caller frees bytes, also after a failure. */
MUST_CHECK bool archive_segment_load(struct archive *archive, const struct archive_group *group,
                                     const struct archive_object *object,
                                     struct archive_segment *segment);
/* As archive_cursor_next. If that segment does not continue the log after index, this skips to the
 * result of its merge, if there is one. */
MUST_CHECK bool archive_segment_list_next(struct archive_cursor *cursor, uint64_t index,
                                          struct archive_object *out);
/* Loads the object that the cursor gave last, or replaces it with the result of its merge. */
MUST_CHECK bool archive_segment_load_listed(struct archive_cursor *cursor,
                                            const struct archive_group *group,
                                            struct archive_object *object,
                                            struct archive_segment *segment);
MUST_CHECK bool archive_segment_next(struct archive_segment *segment, struct archive_entry *out);

/* Checks that a loaded segment continues the log that has this checksum at index, which is within
 * the segment or just before it. The next entry is then the one after index. A checksum of 0 is
 * not compared. */
MUST_CHECK bool archive_segment_follows(struct archive_segment *segment, uint64_t index,
                                        uint64_t checksum);

/* The last segment that ends at index_max or before; span.last is 0 if there is none. */
struct archive_log_end {
    struct archive_span span;
    struct log_time time; /* after that segment's entries alone */
};

MUST_CHECK bool archive_log_find_end(struct archive *archive, const struct archive_group *group,
                                     uint64_t index_max, struct archive_log_end *out);

/* Reads the segments before index_max as far back as the offset and the last mark need. */
MUST_CHECK bool archive_log_find_time(struct archive *archive, const struct archive_group *group,
                                      uint64_t index_max, struct log_time *out);
/* Reads from the index on up to the next mark. out->mark stays 0 if there is none. */
MUST_CHECK bool archive_log_find_mark(struct archive *archive, const struct archive_group *group,
                                      uint64_t after_index, struct log_time *out);

struct archive_log_listing {
    uint64_t after_index;
    uint64_t last_index;
    uint64_t compared; /* overlaps of the segments that end up to here are ignored */
    /* The results, also after damage: */
    uint64_t overlap_from; /* the first entry that two segments have; 0: there is none */
    uint64_t end;          /* the last entry of any segment */
};

/* Checks that the archive lists, with their sizes, the segments from which archive_log_next would
 * read the entries after after_index, up to last_index. It reads none of them. */
MUST_CHECK bool archive_log_check_listing(struct archive *archive,
                                          const struct archive_group *group,
                                          struct archive_log_listing *listing);

/* Fails with the error for entries that the archive lacks. */
bool archive_log_lacks(struct archive *archive, const struct archive_group *group, uint64_t first,
                       uint64_t last);

/* Fails with the error for a segment that does not continue the log. */
bool archive_log_differs(const struct archive_tree *tree, const struct archive_object *object);

/* ---- Reading entries in order ---- */

struct archive_log {
    struct archive_group group;
    struct archive_cursor cursor;
    struct archive_segment segment;
    uint64_t index;      /* of the last entry that was read */
    uint64_t last_index; /* nothing after it is downloaded ahead */
    struct archive_entry current;
};

enum archive_log_step {
    ARCHIVE_LOG_ENTRY, /* current has the next entry */
    ARCHIVE_LOG_END,   /* the log ends, or a recorded gap begins; the error is set all the same */
    ARCHIVE_LOG_FAILED,
};

/* Begins after an index. The caller may then set segment.keeps_large and last_index. */
void archive_log_begin(struct archive_log *log, struct archive *archive,
                       const struct archive_group *group, uint64_t after_index);
enum archive_log_step archive_log_next(struct archive_log *log);
/* As archive_log_next, but it skips gaps and damaged segments. */
enum archive_log_step archive_log_next_present(struct archive_log *log);
void archive_log_close(struct archive_log *log);
/* Fails with the error for an entry that is not the mark that a point names. */
bool archive_log_lacks_mark(struct archive_log *log);

#endif
