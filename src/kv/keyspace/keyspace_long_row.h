/* keyspace_long_row.h -- private to kv: the snapshot row of a long string, copied in many steps.
 *
 * Copying 100 MB at once would hold up every client. The walk passes such a key as usual, and the
 * next steps complete its row. A change of the key completes it at once.
 */
#ifndef QUORUM_KV_KEYSPACE_KEYSPACE_LONG_ROW_H
#define QUORUM_KV_KEYSPACE_KEYSPACE_LONG_ROW_H

#include "kv/keyspace/dict.h"
#include "kv/snapshot_window.h"
#include "kv/state_hash.h"

struct database;
struct item;
struct keyspace;

/* Zeroed memory: there is none. */
struct long_row {
    struct buf row;
    size_t missing; /* bytes at the end of the string */
    uint32_t database;
    struct buf key;
};

void long_row_deinit(struct long_row *long_row);

/* Like dict_scan, but it stops after a large value, so the cursor may stay in the same bucket. One
 * step of a snapshot would otherwise copy all the large values that share a bucket. */
uint64_t long_row_scan(const struct dict *dict, uint64_t cursor, dict_visitor *visit,
                       void *context);

/* False: the item has to be encoded at once, because it is short, or another one is under way. */
bool long_row_begin(struct keyspace *keyspace, const struct database *database, struct item *item);

/* Copies some more, and hands over the row once it is whole. Returns true if there is none left. */
bool long_row_step(struct keyspace *keyspace, struct encode_budget *budget);

/* Completes the row if a mutation is about to change its string; NULL: any key may change. */
void long_row_preserve(struct keyspace *keyspace, const struct mutation *mutation);

#endif
