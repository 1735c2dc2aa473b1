/* slot_stats.h -- private: the arguments and the reply of CLUSTER SLOT-STATS.
 *
 * Every reply has key-count, as in Redis 8 and Valkey with cluster-slot-stats-enabled no. It has
 * memory-bytes or operations only if it is ordered by that metric.
 *
 * The nodes of a shard always count the keys in each slot. Any other node begins with its first
 * SLOT-STATS, which waits while the existing keys are counted. From then until it restarts, the
 * node computes the slot of each key that is created or deleted, and of one in 16 keys that are
 * used.
 */
#ifndef QUORUM_CLIENT_DISCOVERY_SLOT_STATS_H
#define QUORUM_CLIENT_DISCOVERY_SLOT_STATS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slot_set.h"

struct session;

enum slot_stats_order { SLOT_STATS_BY_SLOT, SLOT_STATS_ASCENDING, SLOT_STATS_DESCENDING };

enum slot_stats_metric { SLOT_STATS_KEYS, SLOT_STATS_BYTES, SLOT_STATS_OPERATIONS };

struct slot_stats_query {
    struct slot_range range;
    enum slot_stats_order order;
    uint32_t limit;
    enum slot_stats_metric metric;
};

/* False: the arguments are invalid, and the session has got the error. */
bool slot_stats_parse(struct session *session, const struct slice *arguments,
                      uint32_t arguments_count, struct slot_stats_query *out);

/* Replies for the slots that this shard owns, with their keys in all databases. If the keyspace has
 * no counts yet (keyspace_has_slot_counts), this walks all keys at once. bytes has a number for
 * each slot, and is read only for SLOT_STATS_BYTES. */
void slot_stats_reply(struct session *session, const struct slot_stats_query *query,
                      const uint64_t *bytes);

#endif
