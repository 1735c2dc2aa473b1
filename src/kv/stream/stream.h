/* stream.h -- streams: entries of fields and values in the order of their IDs, which only grow. See
 * container.h for how one is reached and changed, stream_group.h for its consumer groups.
 *
 * A stream may be without entries: it is there from its first change on, until its key is deleted.
 * So container.count is not its length (stream_head): it counts the stream itself, nodes, entries,
 * groups, consumers, pending entries, and the receipts of stream_receipts.h with their settings.
 *
 * Entries lie packed in nodes. Which node an entry is in is replicated, for trimming about removes
 * whole nodes.
 *
 * The older nodes of a large stream may be only on disk (kv/cold_parts.h). Whatever needs their
 * entries loads them, and pauses or blocks as keyspace_load does. So an entry is borrowed only
 * until three more were found, or a walk has reached three more nodes.
 */
#ifndef QUORUM_KV_STREAM_STREAM_H
#define QUORUM_KV_STREAM_STREAM_H

#include "kv/container.h"
#include "kv/container_limits.h"
#include "kv/element.h"
#include "kv/part_cache.h"
#include "kv/stream/stream_id.h"

/* A node that has so many entries, deleted ones included, or would have so many bytes in Redis,
 * gets no further ones, whatever the limits are: all are looked through for one of them, and it is
 * saved as a whole. */
#define STREAM_NODE_ENTRIES_MAX 4096u
#define STREAM_NODE_BYTES_MAX (1024u * 1024u)

struct stream;

static inline struct stream *stream_of(struct container *container)
{
    return (struct stream *)(void *)container;
}

static inline const struct stream *stream_of_const(const struct container *container)
{
    return (const struct stream *)(const void *)container;
}

/* What a stream knows of itself, besides its entries. */
struct stream_head {
    uint64_t length;                 /* entries */
    struct stream_id last_id;        /* the greatest that was ever added, or what XSETID said */
    struct stream_id max_deleted_id; /* the greatest of those deleted one by one; 0-0: none */
    uint64_t entries_added;          /* in its whole life */
};

/* Borrowed until the stream changes. */
const struct stream_head *stream_head(const struct stream *stream);

/* The ID of the first entry, or 0-0 when there is none. */
struct stream_id stream_first_id(const struct stream *stream);

/* The ID of the last entry, or 0-0 when there is none. Neither function loads a node. */
struct stream_id stream_top_id(const struct stream *stream);

/* The nodes that the entries lie in (XINFO STREAM, radix-tree-keys). */
uint32_t stream_nodes_count(const struct stream *stream);

/* How many nodes the tree over them would have in Redis (radix-tree-nodes). */
uint64_t stream_tree_nodes_count(const struct stream *stream);

/* ---- Reading ---- */

/* An entry; borrowed until entries of the stream change. */
struct stream_entry {
    struct stream_id id;
    uint32_t pairs_count;
    bool begins_node; /* is the first one there in its node */
    /* Private: what stream_entry_next goes on with. */
    uint32_t pairs_left;
    const uint8_t *at;
    const uint8_t *fields; /* NULL: they lie beside the values */
    struct element_scratch field_text;
    struct element_scratch value_text;
};

/* The entry's next field with its value; false after the last one. Both are borrowed until the next
 * call, and no longer than the entry struct lasts. */
bool stream_entry_next(struct stream_entry *entry, struct slice *field, struct slice *value);

/* Whether two entries have the same fields in the same order; no pair was taken from them yet. */
bool stream_entry_has_fields_of(const struct stream_entry *entry, const struct stream_entry *other);

/* Finds the entry with an ID; false when there is none. out may be NULL. */
bool stream_find(const struct stream *stream, struct stream_id id, struct stream_entry *out);

/* As stream_find, but never loads. It may return true for a deleted entry of a cold node. */
bool stream_may_have(const struct stream *stream, struct stream_id id);

/* About how many entries lie between two IDs: those of the nodes that a walk would go through. */
uint64_t stream_estimate(const struct stream *stream, struct stream_id first,
                         struct stream_id last);

enum { STREAM_WALK_OFFSETS = 128 };

/* A walk over entries, forwards or backwards; void when entries of the stream change. Its groups
 * may change meanwhile. */
struct stream_walk {
    struct stream_id first;
    struct stream_id last;
    const struct stream *stream;
    struct part_reader reader;
    bool is_starved;   /* it polls, and has ended at a node that is being loaded */
    const void *node;  /* NULL: at its end */
    uint32_t position; /* of the node */
    /* In the node: forwards one, of the next entry; backwards those of the last entries that are to
     * come, each at its number modulo the size. */
    uint32_t left;       /* entries that are to come */
    uint32_t known_from; /* the first whose offset is there */
    uint32_t offsets[STREAM_WALK_OFFSETS];
};

/* Begins with the first entry, backwards with the last one, whose ID is from first to last, both
 * included; there may be none. */
void stream_walk_begin(struct stream_walk *walk, const struct stream *stream,
                       struct stream_id first, struct stream_id last, bool is_backward);

/* Begins a walk to the end that never waits for a load, but orders it with this rank. */
void stream_walk_begin_polling(struct stream_walk *walk, const struct stream *stream,
                               struct stream_id first, enum load_rank rank);

/* The next entry; false when there are no more. */
bool stream_walk_next(struct stream_walk *walk, struct stream_entry *out);

/* ---- Cold nodes. None of these functions waits for a load. ---- */

struct stream_range {
    struct stream_id first;
    struct stream_id last;
    uint64_t count_max; /* 0: all */
    bool is_backward;
};

bool stream_has_cold(const struct stream *stream);

/* Orders the cold nodes that a walk over the range would read first. */
void stream_want(const struct stream *stream, const struct stream_range *range,
                 struct value_request *request);

/* Estimates the size of the entries in a range, and stops above bytes_max. It is deterministic. */
uint64_t stream_range_bytes(const struct stream *stream, const struct stream_range *range,
                            uint64_t bytes_max);

/* The size and the base of the node that would have an ID. There is at least one node. */
uint64_t stream_node_bytes_at(const struct stream *stream, struct stream_id id,
                              struct stream_id *base);

/* ---- Changing ---- */

/* Adds an entry. texts are pairs_count fields, each followed by its value; at least one pair. The
 * ID is greater than the last one. A node that is full by the limits gets no more. */
void stream_append(struct stream *stream, struct stream_id id, const struct slice *texts,
                   uint32_t pairs_count, const struct container_limits *limits);

/* Has the next entry, added by the same limits, begin a node, as it did where it comes from
 * (RESTORE). */
void stream_end_node(struct stream *stream, const struct container_limits *limits);

/* Removes the entry with an ID; returns whether it was there. */
bool stream_delete(struct stream *stream, struct stream_id id);

/* What becomes of an entry that is to go while consumer groups still refer to it. */
enum stream_references {
    STREAM_REFERENCES_STAY,   /* KEEPREF: it goes, and stays pending */
    STREAM_REFERENCES_GO,     /* DELREF: it goes, also from all groups' lists */
    STREAM_REFERENCES_DECIDE, /* ACKED: it stays until all groups have read and acknowledged it */
};

/* What XTRIM and XADD are told. */
struct stream_trim {
    enum stream_references references;
    bool is_by_id;
    bool is_about;           /* ~: only whole nodes go */
    uint64_t length_max;     /* MAXLEN: so many entries stay */
    struct stream_id id_min; /* MINID: those from this ID on stay */
    uint64_t removed_max;    /* LIMIT; 0: none. Only with is_about. */
    /* Below LEVEL_REWOUND_ACKED: pending entries below the base of their node are overlooked
     * (stream_rewound.h), so that old entries of the log replay as they did. */
    bool misses_rewound;
};

/* Removes the oldest entries; returns how many. With STREAM_REFERENCES_GO also all that is pending
 * and comes before the first one left. */
uint64_t stream_trim(struct stream *stream, const struct stream_trim *trim);

/* Finds the first ID of the node that a trim would cut after `added` more entries. */
bool stream_find_edge(const struct stream *stream, const struct stream_trim *trim, uint64_t added,
                      struct stream_id *out);

/* Sets last_id, which is not below that of an entry, max_deleted_id and entries_added (XSETID,
 * RESTORE). Makes a stream that did not exist yet one without entries. */
void stream_set_head(struct stream *stream, const struct stream_head *head);

/* ---- For a stream in no keyspace that is rebuilt from its rows, one node at a time ---- */

/* Whether a row is that of a node with entries. It does not check the entries. */
bool stream_row_has_entries(const struct state_row *row);

/* Adds the part in a row. Rows come by ascending number, and are untrusted. */
MUST_CHECK enum result stream_add_row(struct stream *stream, const struct state_row *row);

/* Begins a walk at the last node, which has entries. */
void stream_walk_begin_last(struct stream_walk *walk, const struct stream *stream);

/* Frees the entries of the last node. They still count, but must not be read any more. */
void stream_drop_last_entries(struct stream *stream);

/* For the stream's row of struct container_type (container_type.h). */
uint64_t stream_entries_count(const struct container *container);
uint64_t stream_unwatched_index(const struct container *container);
void stream_set_unwatched_index(struct container *container, uint64_t index);

extern const struct container_operations stream_operations;

#endif
