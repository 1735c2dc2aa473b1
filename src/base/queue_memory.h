/* queue_memory.h -- memory for small things that are freed about in the order they were made, as
 * the entries of a log are, and the rows of a snapshot.
 *
 * They are cut one behind the other from pieces of QUEUE_MEMORY_PIECE_BYTES, each of which goes
 * back to the system when the last thing in it is freed, but for a few that are kept for the next.
 * So they leave no holes in the heap among what stays, and no turn of the loop gives much back at
 * once.
 *
 * For one thread, the loop thread.
 */
#ifndef QUORUM_BASE_QUEUE_MEMORY_H
#define QUORUM_BASE_QUEUE_MEMORY_H

#include <stddef.h>

#define QUEUE_MEMORY_PIECE_BYTES ((size_t)2 * 1024 * 1024)

/* So many empty pieces are kept at most: what a snapshot has on its way to the disk comes back all
 * at once, and fresh memory is dear. */
#define QUEUE_MEMORY_SPARES 16

/* The largest thing: the rest of a piece that it does not fit into stays unused. An entry of the
 * usual size, and one large value, go in. */
#define QUEUE_MEMORY_BYTES_MAX (QUEUE_MEMORY_PIECE_BYTES / 8)

/* What goes at a pace of its own has pieces of its own. */
enum queue_memory_use { QUEUE_MEMORY_LOG, QUEUE_MEMORY_SNAPSHOT, QUEUE_MEMORY_USES };

/* Returns size bytes (at least 1), uninitialised, aligned for anything. */
void *queue_memory_alloc(enum queue_memory_use use, size_t size)
    __attribute__((malloc, returns_nonnull, alloc_size(2)));

/* Frees what was returned for that size. */
void queue_memory_free(void *memory, size_t size);

/* Gives back an empty piece, if one was left over all the time since the last call: to be called
 * every second or so. */
void queue_memory_trim(void);

/* Returns all empty pieces to the system. */
void queue_memory_trim_all(void);

/* Bytes that it has of the system now. */
size_t queue_memory_mapped_bytes(void);

#endif
