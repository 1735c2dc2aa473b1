/* slab.h -- memory for the many small things that a keyspace is made of.
 *
 * A slab is cut into pieces of one size class, which have no header. Freed pieces are reused before
 * fresh ones. slab_trim returns empty slabs to the system in small steps, and compaction empties
 * sparse ones. After Bonwick, "The Slab Allocator: An Object-Caching Kernel Memory Allocator",
 * USENIX Summer 1994.
 *
 * Only the loop thread may use slabs.
 */
#ifndef QUORUM_BASE_SLAB_H
#define QUORUM_BASE_SLAB_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The size of a slab for pieces of up to 2 KiB. Slabs for larger pieces have four times as much. */
#define SLAB_BYTES ((size_t)64 * 1024)

/* A piece takes a multiple of this. */
#define SLAB_UNIT_BYTES ((size_t)8)

/* The largest piece. */
#define SLAB_PIECE_BYTES_MAX ((size_t)32 * 1024)

/* Size classes are 8 bytes apart up to this size. Above it, each doubling has 32 classes, so that a
 * piece wastes at most 3 %. Every size class of jemalloc, which Redis uses, is among them. */
#define SLAB_LINEAR_BYTES_MAX ((size_t)512)
#define SLAB_DOUBLING_BITS 5

struct slab_statistics {
    size_t allocated_bytes;   /* of the pieces in use */
    size_t active_bytes;      /* of the slabs that hold such pieces */
    size_t resident_bytes;    /* the same, plus the empty slabs that were not yet returned */
    size_t reclaimable_bytes; /* of the slabs that a perfect compaction would empty */
    uint64_t pieces_count;    /* in use */
    uint64_t reclaimed_bytes; /* of the slabs that compaction has emptied so far */
    uint64_t moved_count;     /* pieces that slab_compact has moved */
    uint64_t unmoved_count;   /* pieces that it has left in place */
    bool is_compacting;
};

/* Returns the distance between the size classes around size, which is a power of two. */
static inline size_t slab_class_step(size_t size)
{
    return size <= SLAB_LINEAR_BYTES_MAX
               ? SLAB_UNIT_BYTES
               : (size_t)1 << (63 - __builtin_clzll(size - 1) - SLAB_DOUBLING_BITS);
}

/* Returns size bytes (1 to SLAB_PIECE_BYTES_MAX), uninitialised, at a multiple of 8. */
void *slab_alloc(size_t size) __attribute__((malloc, returns_nonnull, alloc_size(1)));

/* Frees a piece. The size must be in the class that the piece was allocated with. */
void slab_free(void *memory, size_t size);

/* A compaction pass calls slab_compact for every piece that can move, between these two calls. */
void slab_begin_compaction(void);
void slab_end_compaction(void);

/* Moves the piece if its slab is sparse and other slabs have room for all of that slab's pieces, so
 * compaction never takes more memory. Returns the piece's address. Outside a pass nothing moves. */
void *slab_compact(void *memory, size_t size) __attribute__((returns_nonnull));

/* Returns up to a megabyte to the system if many slabs are empty. Returns true if more is left. */
bool slab_trim(void);

/* For the simulator: slab_trim never reports that more is left. That depends on earlier runs of the
 * process, and would give the nodes extra turns. */
void slab_trim_silently(void);

/* Returns all empty slabs, also the few that slab_trim keeps for reuse. */
void slab_trim_all(void);

/* Whether trimmed and unused slabs are inaccessible, so that RLIMIT_DATA does not count them.
 * Each trimmed slab can take a mapping, of which a process has about 65,000. Off at first. */
void slab_revoke_when_trimmed(bool revokes);

/* Whether regions that do not request huge pages follow the system's THP setting. By default they
 * are excluded from huge pages. */
void slab_allow_huge_pages(bool allows);

/* Sets moved_count and unmoved_count to 0. */
void slab_reset_counts(void);

/* About active_bytes of the statistics, in constant time. */
size_t slab_active_bytes(void);

/* Takes time in proportion to the number of size classes. */
struct slab_statistics slab_statistics(void);

#endif
