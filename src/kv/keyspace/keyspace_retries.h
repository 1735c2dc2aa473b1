/* keyspace_retries.h -- the size of KEYSPACE_RETRIES, which holds the stored replies of numbered
 * writes (command/admin/retry_store.h). Records are written only through this interface. */
#ifndef QUORUM_KV_KEYSPACE_KEYSPACE_RETRIES_H
#define QUORUM_KV_KEYSPACE_KEYSPACE_RETRIES_H

#include <stdint.h>

#include "base/slice.h"

struct keyspace;

struct retry_use {
    uint64_t bytes;       /* the sum of keyspace_retry_bytes: the same on every node */
    uint64_t item_memory; /* what this node has allocated for the records */
    uint64_t dropped;     /* records removed before they expired, since this node started */
};

/* Borrowed for the life of the keyspace. */
const struct retry_use *keyspace_retry_use(const struct keyspace *keyspace);

/* What a record counts against the budget. It depends on no allocator. */
uint64_t keyspace_retry_bytes(struct slice key, struct slice value);

/* Creates or replaces a record. */
void keyspace_set_retry(struct keyspace *keyspace, struct slice key, struct slice value,
                        int64_t expiry_ms);

/* Sets the library's row STATE_ROW_DROPS_KEY, whose memory counts as that of the records. */
void keyspace_set_retry_drops(struct keyspace *keyspace, struct slice value);

/* Removes the record that would expire first. There must be one. */
void keyspace_drop_retry(struct keyspace *keyspace);

/* The memory of the records and their tables, or 0 while the cluster's level gives them no budget.
 */
uint64_t keyspace_budgeted_retry_memory(const struct keyspace *keyspace);

#endif
