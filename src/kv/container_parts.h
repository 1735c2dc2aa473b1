/* container_parts.h -- a container too large to be encoded in one turn: snapshots take it part by
 * part, and only the parts that changed.
 *
 * Private to kv. DESIGN. Most containers are one row of a snapshot. One that grew large
 * (large_containers.h) gets a struct container_parts until it is small again. Its key's row
 * then tells its type, encoding, number of elements and slot, and the elements lie in rows of their
 * own under that slot, which is no database's: one a part, by the part's number, big-endian.
 *
 *   hashes, sets, sorted sets   a part is 64 positions (dense_parts.h)
 *   documents and sketches      a part is one block (dense_parts.h, block/blocks.h)
 *   lists                       a part is a chunk (list_internal.h), its number says its place
 *   streams                     a part is a node of entries, a group, ... (stream_parts.h)
 *
 * A part knows the index of its last change, as an item does, and the same two facts tell whether
 * the running snapshot still has to encode it: that index lies in the snapshot's window, and the
 * walk is not past it. One about to change is encoded first. So nothing is copied at the begin, and
 * the work for a change is bound by the part.
 *
 * Rows are found by slot, not by key: RENAME, MOVE and SWAPDB touch none of them. When the key
 * goes, one row tells the store to drop the slot (STATE_ROW_SLOT_REMOVED); if the running snapshot
 * still needs parts, the container is held until the walk is through with it.
 *
 * Which containers have parts, and their slots, is of this node alone: nothing that is replicated
 * depends on it.
 */
#ifndef QUORUM_KV_CONTAINER_PARTS_H
#define QUORUM_KV_CONTAINER_PARTS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "base/state_row.h"
#include "kv/cold_state.h"
#include "kv/container_type.h"
#include "kv/snapshot_window.h"

struct chunk;

/* What snapshots know of a part of a stream (stream_parts.h). */
struct stream_part {
    uint64_t number; /* with its kind in the highest bits */
    uint64_t modified_index : 63;
    uint64_t is_stored : 1; /* the store may hold its row */
};

/* A chunk, or a part of a stream, that went and whose row the store may hold. */
struct gone_part {
    uint64_t number;
    uint64_t modified_index; /* of its going */
};

struct container_parts {
    struct container_parts_shared *shared;
    struct full_container *container;
    const struct container_type *type;
    struct container_parts *next; /* of all */
    struct container_parts *previous;
    uint32_t slot;           /* of its rows */
    uint32_t database_slot;  /* of the database its key is in */
    uint64_t modified_index; /* the greatest of all parts */
    uint64_t oldest_index;   /* no row of its slot is older */
    uint64_t walked_in;      /* the last snapshot whose walk is past it */
    uint64_t awaited;        /* elements that a restore or a load has not added yet */
    enum value_encoding awaited_encoding;
    bool is_stored; /* the store may hold rows of its slot */
    bool is_orphan; /* its key is gone */
    bool was_huge;  /* older files may have too many rows of its slot for one load */
    bool is_held;   /* and the container is this one's to free */
    bool is_walked; /* the walk is in its middle: */
    /* For dense_parts.h: the index of each part's last change; also of parts at the end
     * that are empty by now, until a snapshot has shown that. */
    uint64_t next_part; /* of the walk */
    uint64_t *modified;
    uint32_t modified_count;
    uint32_t modified_capacity;
    /* Lists. */
    struct chunk *next_chunk; /* of the walk; NULL: past all */
    uint64_t number_first;    /* no chunk had one below or above */
    uint64_t number_last;
    /* Streams. */
    struct stream_part stream_head;       /* here, because a small stream does not need it */
    struct stream_part *next_stream_part; /* of the walk; NULL: past all */
    /* Lists and streams: gone_parts.h. */
    struct gone_part *gone;
    uint32_t gone_at; /* of the walk: those before are still to come */
    uint32_t gone_count;
    uint32_t gone_capacity;
    struct cold_parts cold; /* of a type with struct cold_operations */
};

/* What remains in memory of a container with parts while its key is a stub
 * (keyspace/keyspace_cold.h). The stub owns it, and it keeps the rows of its slot alive. */
struct dropped_parts {
    struct container_parts_shared *shared; /* NULL: its rows are marked for deletion */
    struct list link;
    uint32_t slot; /* these four as in struct container_parts */
    uint32_t database_slot;
    uint64_t modified_index;
    uint64_t oldest_index;
    uint32_t count;
    uint32_t data_bytes;
    uint32_t memory_bytes;
    enum value_encoding encoding;
};

/* What the large containers of a keyspace share. */
struct container_parts_shared {
    struct snapshot_window *window;
    struct container_parts *first;
    struct container_parts *walk;   /* the next one to be encoded; NULL: past all */
    struct container_parts *warmed; /* whose cold parts are being loaded back, or NULL */
    struct list dropped;
    struct list sweepable; /* the containers that may have parts to drop (cold_parts.h) */
    struct part_cache cache;
    uint32_t next_slot;
    uint64_t bytes; /* of this file's structures, and of held containers */
    /* Slots whose containers are gone and whose rows the store may hold. */
    uint32_t *dead_slots;
    uint32_t dead_count;
    uint32_t dead_capacity;
};

/* Gives a container, which has none, parts under a slot. */
struct container_parts *container_parts_create(struct container_parts_shared *shared, uint32_t slot,
                                               uint32_t database_slot,
                                               struct full_container *container,
                                               const struct container_type *type);

/* The container has no parts any more, and its rows are dead. Returns it if it was held: it is the
 * caller's to free then; else NULL. */
struct full_container *container_parts_release(struct container_parts *parts);

/* The container, which has parts, is to be freed. Returns whether it must not be yet: then it is
 * held until the running snapshot is through with it. Else its parts are gone when this returns. */
bool container_parts_leave(struct full_container *container);

/* Whether no running snapshot needs anything more of the parts. */
bool container_parts_is_past(const struct container_parts *parts);

/* Its key is in a database with another slot now. */
void container_parts_moved(const struct container *container, uint32_t database_slot);

/* ---- Dropping and loading ---- */

/* Frees the parts of a saved container but keeps its rows. Returns what a load needs. */
struct dropped_parts *container_parts_drop(struct container_parts *parts);

/* Allocates a copy of model, and adds it to model->shared->dropped. */
struct dropped_parts *dropped_parts_create(const struct dropped_parts *model);

/* Its rows are dead from now on. */
void dropped_parts_release(struct dropped_parts *dropped);

/* Frees it. Its rows are dead, unless a container has taken them over. Accepts NULL. */
void dropped_parts_free(struct dropped_parts *dropped, bool is_loaded);

/* Returns the parts of a new, empty container that awaits count elements from those rows. The
 * container takes the rows over if the caller sets is_stored. */
struct container_parts *dropped_parts_begin_load(const struct dropped_parts *dropped,
                                                 struct container *container,
                                                 const struct container_type *type, uint64_t count);

/* Adds the elements of a part's row. Rows come by ascending number, and are untrusted. */
MUST_CHECK enum result container_parts_load(struct container_parts *parts,
                                            const struct state_row *row);

/* ---- For dense_parts.c, list_parts.c and stream_parts.c ---- */

/* Whether the running snapshot has to encode a part that changed last at an index, if the walk is
 * not past it. */
bool container_parts_is_wanted(const struct container_parts *parts, uint64_t modified_index);

/* Appends the row of a part; with elements NULL, that there is none. */
void container_parts_put_row(struct container_parts *parts, struct gone_part part,
                             const struct slice *elements, struct buf *out);

/* Its rows go to a new slot, all of them; the old one is dead. Nothing of it is wanted. */
void container_parts_renew_slot(struct container_parts *parts);

#endif
