/* keyspace_uses.h -- passes the LRU and LFU data of keys from one node's keyspace to another's.
 *
 * A read is recorded only if it changes that data: once a second for a key under LRU, and when the
 * counter or its minute changes under LFU. None of this is replicated state.
 */
#ifndef QUORUM_KV_KEYSPACE_KEYSPACE_USES_H
#define QUORUM_KV_KEYSPACE_KEYSPACE_USES_H

#include <stdint.h>

#include "base/slice.h"

struct buf;
struct item;
struct keyspace;

enum {
    /* A record: u64 hash of the key, u8 database, u8 LFU counter. Under LRU the last byte is
     * the idle time, rounded up by at most an eighth; 0 means now. */
    KEYSPACE_USE_BYTES = 10,
    /* Reads are not recorded while this many records wait. */
    KEYSPACE_USES_MAX = 64 * 1024,
};

/* Reads append their records to uses from now on; NULL: nowhere. The buffer is borrowed, also by a
 * keyspace that buries this one. */
void keyspace_record_uses(struct keyspace *keyspace, struct buf *uses);

/* As keyspace_lookup_read, for a read that every node executes, and that needs no record. */
const struct item *keyspace_lookup_applied(struct keyspace *keyspace, uint32_t database,
                                           struct slice key, int64_t access_ms);

/* A walk over all databases. Zeroed memory is its beginning. */
struct keyspace_uses_walk {
    uint32_t database;
    uint64_t cursor;
};

/* Appends records for about the next thousand keys, except those whose use this node does not know.
 * Returns false at the end of the walk. */
bool keyspace_walk_uses(struct keyspace *keyspace, struct keyspace_uses_walk *walk, int64_t now_ms,
                        struct buf *out);

/* Takes in another node's records. A key gets the later of the two uses, or under LFU the higher of
 * the two counters, so a repeated record is harmless. Unknown keys are ignored. */
void keyspace_merge_uses(struct keyspace *keyspace, struct slice records, int64_t now_ms);

#endif
