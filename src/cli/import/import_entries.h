/* import_entries.h -- a stream value of an RDB file, in any of its five versions, and its
 * conversion to the version that RESTORE reads. command/rdb/dump_groups.h decodes what the versions
 * share.
 */
#ifndef QUORUM_CLI_IMPORT_IMPORT_ENTRIES_H
#define QUORUM_CLI_IMPORT_IMPORT_ENTRIES_H

#include "base/number.h"
#include "command/rdb/dump_groups.h"

enum { IMPORT_ID_TEXT_BYTES = 2 * NUMBER_INT64_BYTES + 2 };

/* Writes "ms-seq" into out, and returns it. */
struct slice import_id_format(struct stream_id id, char out[IMPORT_ID_TEXT_BYTES]);

/* Slices are borrowed from the value, and begin with the number of their items. */
struct import_entries {
    uint32_t type;
    struct slice nodes;
    struct dump_counters counters;
    struct slice groups;
    struct dump_receipts receipts;
    bool has_released; /* pending entries that no consumer owns, after XNACK */
};

/* Reads a stream, and sets reader->bad if it is malformed. The nodes are not opened. */
struct import_entries import_entries_read(struct bytes_reader *reader, uint32_t type);

/* Sets the length to what the nodes hold, because some versions of Redis stored a wrong one.
 * Returns whether it changed. */
bool import_entries_recount(struct import_entries *stream);

/* What the groups of a stream hold, all together. */
struct import_group_counts {
    uint64_t groups;
    uint64_t consumers;
    uint64_t pending;
};

struct import_group_counts import_entries_count_groups(const struct import_entries *stream);

/* IDs in ascending order. */
struct import_ids {
    struct stream_id *all;
    uint32_t count;
    uint32_t capacity;
};

/* Appends the stream as a value, and returns its type: RDB_STREAM_5 if it has receipts or released
 * entries, and otherwise RDB_STREAM_3. Pending entries with an ID in omitted are left out; NULL
 * omits none. */
uint8_t import_entries_put(struct buf *out, const struct import_entries *stream,
                           const struct import_ids *omitted);

/* For a cluster below LEVEL_LATER_STREAMS: turns a well-formed value of a later stream type into
 * RDB_STREAM_3, in scratch. Returns a static note on what is lost, or NULL for any other type. */
const char *import_entries_make_plain(uint8_t *type, struct slice *value, struct buf *scratch);
extern const char import_note_producers[];

/* Decodes a name that dump_groups.h has left encoded. */
struct slice import_entries_decode(struct slice encoded, struct buf *scratch);

struct import_pending {
    struct slice group;
    struct slice consumer;
    bool is_released; /* it has no consumer */
    struct dump_pending entry;
};

/* Returns false to stop. */
typedef bool import_pending_visitor(void *context, const struct import_pending *pending);

/* Visits the pending entries with an ID in wanted. False: stopped, or the groups are malformed. */
bool import_entries_visit_pending(const struct import_entries *stream,
                                  const struct import_ids *wanted, import_pending_visitor *visit,
                                  void *context);

#endif
