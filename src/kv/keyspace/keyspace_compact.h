/* keyspace_compact.h -- walks over everything that the keys own, so that it can move out of sparse
 * slabs (base/slab.h).
 *
 * A step changes only addresses. Like a write, it invalidates every pointer to an item, a value or
 * an element, so it must not run while a command or script is under way. Snapshots and scans may be
 * in progress, and the keyspace may change between steps. A cell that the walk misses because of
 * such a change stays where it is.
 */
#ifndef QUORUM_KV_KEYSPACE_KEYSPACE_COMPACT_H
#define QUORUM_KV_KEYSPACE_KEYSPACE_COMPACT_H

#include <stdbool.h>
#include <stdint.h>

struct item;
struct keyspace;

/* How far the walk has come. Zeroed memory is its start. */
struct compact_walk {
    uint32_t database;
    uint32_t stage;
    uint64_t buckets_count; /* of the table, when position was last advanced */
    uint64_t position;      /* of the bucket */
    uint32_t depth;         /* of the item in the bucket's chain */
    uint64_t cursor;        /* within the item's container, or within another structure */
};

/* Passes about cells_max cells to cell_compact. Returns false when the walk has reached its end;
 * the next step then starts a new one. */
bool keyspace_compact_step(struct keyspace *keyspace, uint32_t cells_max);

/* Compacts the whole value of one item, without moving the item. It may be called during a command,
 * unless that command has borrowed the value. */
void keyspace_compact_value(struct item *item);

/* Makes the next step start a new walk. */
void keyspace_compact_rewind(struct keyspace *keyspace);

/* Whether deleted values still wait to be freed. The walk does not move them. */
bool keyspace_has_garbage(const struct keyspace *keyspace);

#endif
