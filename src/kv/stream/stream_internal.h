/* stream_internal.h -- what a stream is made of, for the stream*.c files alone.
 *
 * DESIGN. A stream consists of parts, each of which can be a row of a snapshot (stream_parts.h):
 *
 *     KIND      STRUCT           HOLDS
 *     head      stream           last ID and counters
 *     group     stream_group     name, last delivered ID
 *     consumer  stream_consumer  name, time
 *     node      stream_node      entries, as many as the limits allow
 *     pending   id_chunk         some pending entries of a group, in the order of their IDs
 *     idmp      stream_receipts  the settings and counters of receipts
 *     receipt   kept_receipt     producer, name, ID
 *
 * Which entries are pending for a consumer is kept besides, as IDs alone: that follows from the
 * group's. The parts of a kind are kept in the order of their numbers, which are never used twice;
 * nodes lie in the order of their entries, too, as new entries only come at the end.
 *
 * Many streams are tiny, so the structs are small. What only groups need is allocated with the
 * first group, and the struct stream_part of the head lies in the struct container_parts of a large
 * stream. Everything except receipts is a cell (base/cell.h) that stream_compact.c can move.
 */
#ifndef QUORUM_KV_STREAM_STREAM_INTERNAL_H
#define QUORUM_KV_STREAM_STREAM_INTERNAL_H

#include <endian.h>

#include "base/buf.h"
#include "base/bytes.h"
#include "base/heap.h"
#include "base/name_table.h"
#include "kv/container_parts.h"
#include "kv/pointer_list.h"
#include "kv/stream/stream.h"
#include "kv/stream/stream_group.h"
#include "kv/stream/stream_receipts.h"

/* In the order in which parts are restored: later ones refer to earlier ones. Part of the numbers
 * in stored rows. */
enum stream_part_kind {
    STREAM_PART_HEAD,
    STREAM_PART_GROUP,
    STREAM_PART_CONSUMER,
    STREAM_PART_NODE,
    STREAM_PART_PENDING,
    STREAM_PART_IDMP,
    STREAM_PART_RECEIPT,
    STREAM_PART_KINDS,
};

/* Parts come first in their structs. */
struct stream_node {
    struct stream_part part;
    struct stream_id base;   /* of its first entry, be that deleted or not */
    uint32_t entries_offset; /* in bytes */
    uint32_t entries_end;
    uint32_t listpack_size; /* that Redis would have, entries deleted included */
    uint16_t live;          /* entries that are there; trimming by ID may leave none */
    uint16_t added;         /* with those deleted */
    uint8_t tail_size;
    bool is_kept : 1;   /* stream_trim.c: all its entries are pending for some group */
    bool has_slack : 1; /* its cell has room to grow: stream_node.h */
    bool is_cold : 1;   /* it is a stub without entries: stream_cold.h */
    uint8_t bytes[];    /* stream_node.h */
};

/* Records in the order of the IDs that they begin with: stream_ids.h. */
struct id_table {
    struct stream_group *group; /* that owns it, or whose consumer does */
    struct pointer_list chunks; /* struct id_chunk */
    uint64_t count;             /* records */
};

struct id_chunk {
    /* These four are unused in the table of a consumer. */
    struct stream_part part;
    struct id_chunk *next; /* by number, among those of all groups */
    struct id_chunk *previous;
    struct stream_group *group;
    int64_t oldest_ms; /* no entry that is there was delivered before: stream_idle.c */
    uint32_t count;    /* at least one */
    uint32_t capacity;
    uint8_t *records;
};

struct stream_group {
    struct stream_part part;
    struct stream *stream;
    struct stream_id last_id;
    int64_t entries_read;
    struct pointer_list consumers; /* by name */
    struct id_table pending;       /* struct stream_pending */
    uint32_t released_count;       /* of those, the ones without a consumer */
    uint32_t name_size;
    uint8_t name[];
};

struct stream_consumer {
    struct stream_part part;
    int64_t seen_ms;
    int64_t active_ms;
    struct id_table pending; /* struct stream_id */
    uint32_t name_size;
    uint8_t name[];
};

/* What a stream has only while it has a group. */
struct stream_groups {
    struct pointer_list by_name;
    struct pointer_list named; /* groups and consumers by number */
    struct id_chunk *first_chunk;
    struct id_chunk *last_chunk;
    struct stream_id kept_until; /* no node behind it is_kept */
};

struct kept_receipt {
    struct stream_part part;
    struct kept_receipt *next; /* by number, among those of all producers */
    struct kept_receipt *previous;
    struct stream_producer *producer;
    struct stream_id id;
    struct heap_node age;
    struct name_entry entry; /* in the producer's table */
};

/* What a stream has from its first use of receipts on. */
struct stream_receipts {
    struct stream_part part;
    struct stream_idmp idmp;
    struct name_table producers;
    struct kept_receipt *first;
    struct kept_receipt *last;
    struct heap by_age; /* by the time in the ID, which need not follow the order of arrival */
    uint64_t count;
};

struct stream {
    struct full_container container;
    struct stream_head head;
    uint64_t unwatched_index;
    uint64_t next_number;
    struct pointer_list nodes;        /* by ID */
    struct stream_groups *groups;     /* or NULL */
    struct stream_receipts *receipts; /* or NULL */
};

/* The sizes of their cells. */
static inline size_t stream_group_size(size_t name_size)
{
    return offsetof(struct stream_group, name) + name_size;
}

static inline size_t stream_consumer_size(size_t name_size)
{
    return offsetof(struct stream_consumer, name) + name_size;
}

static inline struct stream_node *stream_node_at(const struct stream *stream, uint32_t position)
{
    return pointer_list_at(&stream->nodes, position);
}

#define STREAM_ID_BYTES (2 * sizeof(uint64_t))

/* An ID as bytes for a note, the same on every machine. */
static inline struct slice stream_id_bytes(struct stream_id id, uint8_t bytes[STREAM_ID_BYTES])
{
    /* GCC merges two calls of bytes_set_u64 into 70 instructions. */
    const uint64_t halves[] = {htole64(id.ms), htole64(id.seq)};
    memcpy(bytes, halves, STREAM_ID_BYTES);
    return slice_of(bytes, STREAM_ID_BYTES);
}

/* ---- stream.c ---- */

/* Notes a change of the stream as container_note does; from the first one on it exists. */
void stream_note(struct stream *stream, enum container_change change, uint64_t index,
                 struct slice element, struct slice value);

/* Puts a node, filled and unlinked, at the end; number 0: a new one. */
void stream_add_node(struct stream *stream, struct stream_node *node, uint64_t number);

/* The same at any position, for a node that was there before. */
void stream_insert_node(struct stream *stream, uint32_t position, struct stream_node *node,
                        uint64_t number);

/* Stores the new address of the node at a position. */
void stream_replace_node(struct stream *stream, uint32_t position, struct stream_node *node);

/* The position of the last node that begins at or before an ID; 0 when there is none. */
uint32_t stream_node_of(const struct stream *stream, struct stream_id id);

/* Frees a node with all its entries. Returns how many elements that were. */
uint32_t stream_drop_node(struct stream *stream, uint32_t position);

/* Removes some entries of a node that is not cold, from that at an offset on. The node stays, but
 * may move. Returns the new offset of the entry after them. */
uint32_t stream_thin_out(struct stream *stream, uint32_t position, uint32_t offset, uint32_t count);

/* ---- stream_tree.c ---- */

/* Call it after a node was added at a position, and before one is removed from there. */
void stream_tree_note(struct stream *stream, uint32_t position, bool is_added);

/* ---- stream_group.c ---- */

/* As stream_group_create and stream_consumer_create, without a note; number 0: a new one. */
struct stream_group *stream_add_group(struct stream *stream, struct slice name, uint64_t number);
struct stream_consumer *stream_add_consumer(struct stream_group *group, struct slice name,
                                            uint64_t number);

/* The group or consumer with a part's number, or NULL. */
struct stream_part *stream_find_named(const struct stream *stream, uint64_t number);

/* Where a group or consumer stands in the list that is ordered by name. */
struct stream_name_slot {
    struct pointer_list *list;
    uint32_t position;
};
struct stream_name_slot stream_name_slot_of(struct stream_part *part);

/* An entry, or any, may not be pending any more (stream_trim.c). */
void stream_let_go(struct stream *stream, struct stream_id id);
void stream_let_all_go(struct stream *stream);

/* IDs that were deleted may come again (stream_idle.c). */
void stream_forget_deleted(struct stream *stream);
void stream_forget_deleted_between(struct stream *stream, struct stream_id first,
                                   struct stream_id last);

/* Adds a record of a group's table to the table of its consumer, or counts it as released; and the
 * reverse (stream_pending.c). */
void stream_pending_attach(struct stream_group *group, const struct stream_pending *pending);
void stream_pending_detach(struct stream_group *group, const struct stream_pending *pending);

/* The part number of the consumer; 0 for a released entry. */
static inline uint64_t stream_pending_owner(const struct stream_pending *pending)
{
    return pending->consumer == NULL ? 0 : pending->consumer->part.number;
}

/* Ends all that is pending for a consumer, without a note (stream_pending.c). */
void stream_pending_remove_all(struct stream_consumer *consumer);

/* Frees some of what groups hold, and then the groups; true when none is left. */
bool stream_free_some_groups(struct stream *stream, uint32_t elements_max);

/* ---- stream_receipts.c: these make no notes ---- */

/* stream_add_idmp adds zeroed settings. stream_drop_idmp removes the settings, and requires that no
 * receipt is left. */
void stream_add_idmp(struct stream *stream);
void stream_drop_idmp(struct stream *stream);

struct stream_receipt stream_receipt_of(const struct kept_receipt *kept);
struct kept_receipt *stream_find_kept(const struct stream *stream,
                                      const struct stream_receipt *receipt);

/* Adds a receipt that the stream lacks after `previous`, or at the front if that is NULL. If
 * `number` is 0, the receipt gets a new part number. */
struct kept_receipt *stream_add_kept(struct stream *stream, const struct stream_receipt *receipt,
                                     uint64_t number, struct kept_receipt *previous);
void stream_drop_kept(struct stream *stream, struct kept_receipt *kept);

/* ---- stream_compact.c: the operations relocate and compact of container.h ---- */

struct container *stream_relocate(struct container *container);
uint64_t stream_compact(struct container *container, uint64_t cursor, uint32_t *budget);

#endif
