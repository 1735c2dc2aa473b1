/* eviction.h -- private: what a node does when the keys take more memory than they may.
 *
 * What is refused, and which keys go, is decided before the log, never at apply: memory differs a
 * little from node to node. A write that needs memory is refused where its client is, by the
 * cluster's limit; while there is none (shared_options.h), by that node's own or the leader's.
 * Under a policy that evicts, the leader alone chooses among its keys and writes their names into
 * the log: every node then deletes the same.
 *
 * What is chosen is counted as gone only when it is: the leader names no more keys until the entry
 * with the last ones is applied. So it never evicts twice for the same want of memory.
 */
#ifndef QUORUM_REPLICA_RESOURCES_EVICTION_H
#define QUORUM_REPLICA_RESOURCES_EVICTION_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/prng.h"
#include "replica/resources/eviction_limit.h"
#include "replica/resources/memory_guard.h"
#include "wire/entry_payload.h"

struct command;
struct keyspace;
struct replica;
struct victim;

struct eviction {
    struct prng prng;
    uint64_t settled_index;  /* a leader chooses again when this is applied */
    uint64_t expected_bytes; /* what the keys were to take after the last choice */
    uint64_t evicted_keys;
    struct buf names;          /* of the keys that were chosen */
    struct victim *candidates; /* of one choice; grows */
    uint32_t candidates_count;
    uint32_t candidates_capacity;
    bool is_refused_by_first; /* shard 0's last status has refuses_safe_eviction */
    struct memory_guard guard;
    struct eviction_limit limit;      /* for memory_guard_data_bytes */
    struct eviction_limit data_limit; /* for cold_limit_data_bytes, by maxdata */
    bool is_for_data;                 /* the last choice was for data_limit */
};

enum { EVICTION_REFUSAL_BYTES = 512 };

/* Tells the keyspace what to note of its keys, and self_info what peers are to know. */
void eviction_options_changed(struct replica *replica);
void eviction_deinit(struct eviction *eviction);

/* What the policy evicts: nothing, unless maxmemory, maxdata or evict-at-safe-limit is set. */
enum peer_eviction eviction_in_effect(const struct replica *replica);

/* Whether a policy of this kind finds any key to evict. */
bool eviction_has_victims(const struct keyspace *keyspace, enum peer_eviction eviction);

/* Whether memory is used up, and there is nothing to evict; then text is an error reply that says
 * so, and whose limit it is if it is not this node's. Memory is also used up when the data has
 * reached a member's safe limit (memory_guard.h), because eviction is off or cannot keep up. */
bool eviction_is_full(const struct replica *replica, char text[EVICTION_REFUSAL_BYTES]);

/* Whether the data would exceed maxdata after growing by so much, beyond what eviction allows. */
bool eviction_exceeds_maxdata(const struct replica *replica, uint64_t more_bytes);

/* Whether a write has to be refused for want of memory, and then why. flags: the command's, or, of
 * EXEC, those of all commands that it runs. */
bool eviction_refuses(const struct replica *replica, const struct command *command, uint32_t flags,
                      char text[EVICTION_REFUSAL_BYTES]);

/* A leader that is about to append an entry: names the keys that have to go, in a batch at the end
 * of what payload holds. Returns the number of batches, 0 or 1. */
uint32_t eviction_put_batch(struct replica *replica, struct buf *payload);

/* The leader's log goes up to index now, with what was chosen; or this node has become the leader
 * of a log that does. */
void eviction_wait_for(struct replica *replica, uint64_t index);

/* Whether a batch of an entry names keys to be evicted, and deleting them, on every node. */
bool eviction_is_batch(const struct batch_header *header);
void eviction_apply(struct replica *replica, const struct batch_header *header,
                    struct slice commands);

#endif
