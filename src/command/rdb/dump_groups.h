/* dump_groups.h -- decodes what follows the entries of a stream in an RDB value: its counters and
 * its consumer groups. dump_stream_write.c describes the format.
 *
 * As in dump_walk.h, the input is untrusted, and what is accepted is replicated behaviour. Reading
 * allocates nothing and borrows the input.
 */
#ifndef QUORUM_COMMAND_RDB_DUMP_GROUPS_H
#define QUORUM_COMMAND_RDB_DUMP_GROUPS_H

#include "base/bytes.h"
#include "kv/stream/stream_receipts.h"

/* All dump_get functions set reader->bad if the input is malformed. type is an enum rdb_type. */

/* An ID of 16 bytes, and an ID of two lengths. */
struct stream_id dump_get_raw_id(struct bytes_reader *reader);
struct stream_id dump_get_id(struct bytes_reader *reader);

/* RDB_STREAM has only the first two fields. added is then the length. */
struct dump_counters {
    uint64_t length;
    struct stream_id last;
    struct stream_id first;
    struct stream_id max_deleted;
    uint64_t added;
};

struct dump_counters dump_get_counters(struct bytes_reader *reader, uint32_t type);

struct dump_pending {
    struct stream_id id; /* first, so that it is the key of a search */
    int64_t delivered_ms;
    uint64_t deliveries;
};

/* A list of pending entries. That of a group has details; any other has only the IDs. */
struct dump_pending_list {
    uint64_t count;
    struct slice items; /* for dump_get_pending */
    bool has_details;
};

struct dump_pending dump_get_pending(struct bytes_reader *reader, bool has_details);
struct dump_pending_list dump_get_pending_list(struct bytes_reader *reader, bool has_details);

struct dump_consumer {
    struct slice name; /* still encoded as an RDB string */
    int64_t seen_ms;
    int64_t active_ms;
    struct dump_pending_list pending;
};

struct dump_consumer dump_get_consumer(struct bytes_reader *reader, uint32_t type);

struct dump_group {
    uint32_t type;
    struct slice name; /* still encoded as an RDB string */
    struct stream_id last;
    uint64_t entries_read; /* UINT64_MAX in RDB_STREAM, which lacks it */
    struct dump_pending_list pending;
    uint64_t consumers_count;
    struct slice consumers;            /* for dump_get_consumer */
    struct dump_pending_list released; /* from RDB_STREAM_5 on, in the order of release */
};

struct dump_group dump_get_group(struct bytes_reader *reader, uint32_t type);

/* Each consumer is visited before its pending entries. Released entries come last, after a visit
 * of the consumer NULL. Returning false ends the walk. */
struct dump_group_visitor {
    bool (*consumer)(void *context, const struct dump_consumer *consumer);
    bool (*pending)(void *context, const struct dump_pending *pending);
    void *context;
};

/* Walks a group that was read without an error. False: the visitor has ended the walk, or the
 * pending entries are out of order, or one of them is not listed exactly once, either for a
 * consumer or as released. */
bool dump_walk_group(const struct dump_group *group, const struct dump_group_visitor *visitor);

/* The settings that Redis stores for a stream that has never used receipts. */
#define DUMP_IDMP_UNUSED ((struct stream_idmp){.duration_s = 100, .size_max = 100})

/* What follows the groups from RDB_STREAM_4 on. For an earlier type, nothing is read. */
struct dump_receipts {
    struct stream_idmp idmp;
    struct slice producers; /* begins with their number */
    bool is_used;           /* it has receipts, or idmp is not DUMP_IDMP_UNUSED */
};

struct dump_receipts dump_get_receipts(struct bytes_reader *reader, uint32_t type);

/* Appends what dump_get_receipts reads. An empty slice of producers stands for none. */
void dump_put_receipts(struct buf *out, const struct stream_idmp *idmp, struct slice producers);

/* Visits receipts that were read without an error. The producer and the name are still encoded as
 * RDB strings. False: the visitor has returned false. */
bool dump_walk_receipts(const struct dump_receipts *receipts,
                        bool (*visit)(void *context, const struct stream_receipt *encoded),
                        void *context);

/* Compares two struct stream_id, for bsearch. */
int dump_compare_ids(const void *one, const void *other);

#endif
