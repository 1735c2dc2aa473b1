/* dense_index.h -- from the hash of a member to its position in a dense table.
 *
 * Private to kv. Open addressing in segments, which a directory finds by the upper bits of the
 * hash: a segment that fills up splits in two, two that are nearly empty join, and no change moves
 * more than two segments' slots, however many members there are. Zeroed memory is an index of none.
 *
 * Source: Fagin, Nievergelt, Pippenger, Strong: Extendible Hashing, ACM TODS 4(3), 1979.
 */
#ifndef QUORUM_KV_TYPES_DENSE_INDEX_H
#define QUORUM_KV_TYPES_DENSE_INDEX_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct dense_segment {
    uint32_t depth; /* the upper bits that all hashes in it share */
    uint32_t count;
    uint64_t slots[]; /* hash in the upper half, position + 1 in the lower; 0: free */
};

struct dense_index {
    union {
        struct dense_segment *only;       /* depth 0; NULL: it holds none */
        struct dense_segment **directory; /* 2^depth; segments of less depth stand there again */
    };
    uint16_t depth;
    uint16_t mask;  /* a segment's slots - 1; an only one may have fewer than others */
    uint32_t freed; /* places at the end whose segments dense_index_free_some has freed */
};

static inline bool dense_index_holds_some(const struct dense_index *index)
{
    return index->only != NULL; /* or the directory, in the same place */
}

/* A search for the positions with a hash. */
struct dense_probe {
    const uint64_t *slots;
    uint32_t mask;
    uint32_t at;
    uint32_t hash;
};

static inline struct dense_segment *dense_index_segment(const struct dense_index *index,
                                                        uint32_t hash)
{
    return index->depth == 0 ? index->only : index->directory[hash >> (32 - index->depth)];
}

/* Begins a search; the index holds something. */
static inline struct dense_probe dense_index_probe(const struct dense_index *index, uint32_t hash)
{
    return (struct dense_probe){.slots = dense_index_segment(index, hash)->slots,
                                .mask = index->mask,
                                .at = hash & index->mask,
                                .hash = hash};
}

/* The next position with the hash; false: there is none. */
static inline bool dense_probe_next(struct dense_probe *probe, uint32_t *position)
{
    for (uint64_t slot = 0; (slot = probe->slots[probe->at]) != 0;) {
        probe->at = (probe->at + 1) & probe->mask;
        if ((uint32_t)(slot >> 32) == probe->hash) {
            *position = (uint32_t)slot - 1;
            return true;
        }
    }
    return false;
}

/* These three add to bytes, modulo 2^64, what memory the index takes more or less. */
void dense_index_add(struct dense_index *index, uint32_t hash, uint32_t position, uint64_t *bytes);
void dense_index_remove(struct dense_index *index, uint32_t hash, uint32_t position,
                        uint64_t *bytes);

/* Frees up to segments_max segments, after which only this may be called; true when all are gone:
 * it is an index of none again. */
bool dense_index_free_some(struct dense_index *index, uint32_t segments_max, uint64_t *bytes);

/* Passes the segment at a place of the directory to cell_compact (base/cell.h), and at place 0 also
 * the directory. Returns the place of the next segment, or 0 after the last. */
uint32_t dense_index_compact(struct dense_index *index, uint32_t place);

/* What has a hash and was at one position is at another now. */
void dense_index_move(struct dense_index *index, uint32_t hash, uint32_t from, uint32_t to);

#endif
