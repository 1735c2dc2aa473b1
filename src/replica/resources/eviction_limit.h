/* eviction_limit.h -- private: the size of the data above which the leader evicts keys.
 *
 * The target is maxmemory, or what the smallest member can hold if that is less. The data can be
 * far above the target although no client wrote too much: after a restore, a recovery or a restart
 * with less memory, or when a small member joins. Evicting that excess at once would turn an
 * operator's mistake into a loss of data. So the limit follows the target down only as far as the
 * data has shrunk. Until they meet, no key is evicted without a write, and a write evicts twice its
 * size. Only lowering maxmemory itself evicts at once, as in Redis.
 *
 * maxdata has a limit of the same kind, for cold_limit_data_bytes.
 *
 * Every node keeps its own limit, because it admits its own clients' writes and may become leader.
 */
#ifndef QUORUM_REPLICA_RESOURCES_EVICTION_LIMIT_H
#define QUORUM_REPLICA_RESOURCES_EVICTION_LIMIT_H

#include <stdbool.h>
#include <stdint.h>

struct replica;

/* UINT64_MAX: no limit. All zero at first. */
struct eviction_limit {
    uint64_t target_bytes;
    uint64_t bytes;        /* in effect; at least target_bytes */
    uint64_t option_bytes; /* the option at the last review; UINT64_MAX for 0 */
    bool has_caught_up;    /* the data that this node started with or fetched is complete */
    bool is_excess_logged;
    uint64_t next_log_ms;
};

/* Once a turn, from the memory guard. members_bytes: the target that the members' memory allows. */
void eviction_limit_review(struct replica *replica, uint64_t members_bytes);

/* How many bytes the leader has to evict now from data of this size. */
uint64_t eviction_limit_due_bytes(const struct eviction_limit *limit, uint64_t data_bytes);

/* The leader has chosen keys of this many bytes from data of that size. Whatever they take beyond
 * the limit lowers it toward the target. */
void eviction_limit_note_chosen(struct eviction_limit *limit, uint64_t data_bytes,
                                uint64_t chosen_bytes);

#endif
