/* large_containers.h -- all containers of a keyspace that have parts (container_parts.h): which
 * ones get them, and their rows in a snapshot, there and back.
 *
 * Private to kv.
 */
#ifndef QUORUM_KV_KEYSPACE_LARGE_CONTAINERS_H
#define QUORUM_KV_KEYSPACE_LARGE_CONTAINERS_H

#include "base/result.h"
#include "kv/container_parts.h"

/* A container is large above this count, or above the small_bytes_max of its type. */
#define LARGE_CONTAINER_ELEMENTS_MIN 1024u

struct garbage;
struct item;

struct large_containers {
    struct container_parts_shared shared;
    struct garbage *garbage; /* takes those that were held */
    bool has_flushed;        /* the running snapshot needs some of a flushed database */
    /* From this much memory on, a container gets parts if they can leave memory singly
     * (kv/cold_parts.h). 0: it is treated like any other. */
    uint32_t cold_bytes_min;
    /* The first of the dead slots, which the running snapshot drops. */
    uint32_t leaving_count;
    uint32_t leaving_at; /* of the walk */
    /* While rows are restored: the keys of large values. The first part sorts them by slot. */
    struct restored_value {
        struct item *item;
        uint64_t count; /* of its elements; 0: it has them all */
        uint32_t slot;
        uint32_t database_slot;
    } * restored;
    uint32_t restored_count;
    uint32_t restored_capacity;
    bool is_sorted;
};

/* There are none. */
void large_containers_init(struct large_containers *large, struct snapshot_window *window,
                           struct garbage *garbage);

/* Forgets everything, at the keyspace's end. */
void large_containers_deinit(struct large_containers *large);

/* Gives the container parts if it is large and has none. All of them count as changed now.
 * database_slot: of the database its key is in. */
void large_containers_watch(struct large_containers *large, uint32_t database_slot,
                            struct container *container);

/* Takes its parts from a container that has shrunk to half of the limits above, unless the running
 * snapshot needs them. Its key has just been stamped, so the next snapshot writes it as one row.
 * Some types keep their parts (is_permanent). A container that was huge also loses them when it
 * becomes small enough to be dropped, and large_containers_watch then gives it a new slot. */
void large_containers_unwatch(struct full_container *container);

/* The database with a slot is flushed; who owns its containers keeps them. */
void large_containers_flush(struct large_containers *large, uint32_t database_slot);

/* ---- Snapshots (keyspace_snapshot.c) ---- */

void large_containers_begin(struct large_containers *large);

/* Encodes further rows; true when there are no more. */
bool large_containers_step(struct large_containers *large, struct encode_budget *budget);

void large_containers_end(struct large_containers *large, bool is_saved);

/* The value of the row of a key whose container has parts, and the row's type. */
enum state_row_type large_container_encode_head(const struct container_parts *parts,
                                                struct buf *out);

/* ---- Restore (keyspace_restore.c): rows come in the order of slots and keys ---- */

/* Makes the item for a key's row; NULL: the row is damaged. It is the stub of an empty value until
 * its first part comes, so that values which will be dropped take little memory meanwhile. */
struct item *large_containers_restore_head(struct large_containers *large,
                                           const struct state_row *row);

/* The value that still awaits the rows of a slot, or NULL. */
struct restored_value *large_containers_find_restored(struct large_containers *large,
                                                      uint32_t slot);

/* RESULT_CORRUPT when elements are missing. */
MUST_CHECK enum result large_containers_restore_end(struct large_containers *large);

#endif
