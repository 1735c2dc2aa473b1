/* slab.h -- memory for the many small things that a keyspace is made of.
 *
 * A slab is 64 KiB cut into pieces of one size; freed pieces are given out again before fresh ones.
 * The memory of empty slabs goes back to the system in small steps, by slab_trim; libc would keep
 * it until what lies above it is free too, and return it all in one call, which takes milliseconds
 * after a value of a million elements. Nor has a piece a header: it takes its size, rounded up to a
 * multiple of 8. After Bonwick, "The Slab Allocator: An Object-Caching Kernel Memory Allocator",
 * USENIX Summer 1994.
 *
 * For one thread, the loop thread.
 */
#ifndef QUORUM_BASE_SLAB_H
#define QUORUM_BASE_SLAB_H

#include <stdbool.h>
#include <stddef.h>

#define SLAB_BYTES ((size_t)64 * 1024)

/* A piece takes a multiple of this. */
#define SLAB_UNIT_BYTES ((size_t)8)

/* The largest piece. */
#define SLAB_PIECE_BYTES_MAX ((size_t)2048)

/* Returns size bytes (1 to SLAB_PIECE_BYTES_MAX), uninitialised, at a multiple of 8. */
void *slab_alloc(size_t size) __attribute__((malloc, returns_nonnull, alloc_size(1)));

/* Frees what was returned for that size. */
void slab_free(void *memory, size_t size);

/* Gives up to a megabyte back to the system when many slabs are empty; true when more is to go. */
bool slab_trim(void);

/* Whether slab_trim also makes the slabs inaccessible, so that RLIMIT_DATA no longer counts them.
 * Each such slab can take a mapping, of which a process has about 65,000. Off at first. */
void slab_revoke_when_trimmed(bool revokes);

/* Bytes of the slabs that have memory, in use or kept to be used again. */
size_t slab_resident_bytes(void);

#endif
