/* container_type.h -- everything that the keyspace needs to know about a type of container.
 *
 * Each type has one row in types/type_table.c. Several types may share their operations.
 */
#ifndef QUORUM_KV_CONTAINER_TYPE_H
#define QUORUM_KV_CONTAINER_TYPE_H

#include "base/state_row.h"
#include "kv/container.h"

struct cold_operations;
struct encode_budget;

/* How snapshots take a large container part by part (container_parts.h). */
struct parts_operations {
    /* Marks all parts of a container that has just become large as changed. */
    void (*begin)(struct container_parts *parts);
    /* Moves the walk of a snapshot to its start. */
    void (*begin_walk)(struct container_parts *parts);
    /* Encodes changed parts within the budget. Returns whether the walk is past all. */
    bool (*walk)(struct container_parts *parts, struct encode_budget *budget);
    /* Adds the part in a row. Rows come by ascending number, and are untrusted: RESULT_CORRUPT. */
    enum result (*restore)(struct container_parts *parts, uint64_t number,
                           const struct state_row *row);
    const struct cold_operations *cold; /* NULL: its parts leave memory only all together */
    /* Appends the elements of one part, which may be empty. If this is set, dense_parts.h takes the
     * number of parts from cold->count instead of from the number of elements. */
    void (*encode_part)(const struct container *container, uint64_t part, struct buf *out);
    uint32_t small_bytes_max; /* a container with more memory gets parts */
    uint8_t position_bits;    /* for dense_parts.h: a part has 2 to this power positions */
    bool is_permanent;        /* a container keeps its parts when it shrinks */
};

#define LARGE_CONTAINER_BYTES_MIN (256u * 1024)

/* How changes are taken back, by the steps of an inverse log (inverse_log.h). The steps apply to
 * any container with the same elements in the same order. A type has either log or listen. */
struct undo_operations {
    /* Appends the step for a change that is about to be made. Returns the work that the step costs
     * besides its bytes, in units that take as long as copying one data byte of the container. */
    uint64_t (*log)(struct buf *log, const struct element_change *change);
    /* Makes the container append its own steps until the next call. NULL for both ends that. */
    void (*listen)(const struct container *container, struct buf *log);
    /* Applies the steps to a full container, none of whose fields may be due. The caller restores
     * the encoding. */
    void (*apply)(struct container *container, struct slice log);
};

/* The argument that commands usually look up in a dense table (keyspace/keyspace_prefetch.h). */
enum prefetched_argument { PREFETCH_NONE, PREFETCH_AFTER_KEY, PREFETCH_LAST };

struct container_type {
    const struct container_operations *operations;
    const struct parts_operations *parts;
    const struct undo_operations *undo;
    /* A hash that is equal for equal values, however they are stored (keyspace/value_digest.h).
     * NULL: the value is the set of its encoded elements, in any order. */
    uint64_t (*digest)(const struct container *container);

    enum state_row_type row;       /* of a key that is stored with its elements */
    enum state_row_type large_row; /* of a key whose container has parts */
    enum prefetched_argument prefetched;
    bool has_labels; /* queries find its keys by their labels: keyspace/keyspace_labeled.h */

    /* Prices, which are replicated behaviour: roughly the memory of an element besides its text,
     * and the steps that adding, changing or removing an element costs. */
    uint8_t element_bytes;
    uint8_t change_steps;
    /* Optional: how many of the elements count only as text, without element_bytes. */
    uint64_t (*packed_count)(const struct container *container);

    /* Optional: the Raft index of the last change that WATCH ignores, or 0 (is_unwatched in
     * keyspace/keyspace_change.h). */
    uint64_t (*unwatched_index)(const struct container *container);
    void (*set_unwatched_index)(struct container *container, uint64_t index);
};

/* The seed for hashing elements in a digest. It is fixed, so that nodes can compare digests. */
#define CONTAINER_DIGEST_SEED 0x656c656d656e742du

#endif
