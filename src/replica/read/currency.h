/* currency.h -- whether this node's state and its view of the cluster are current enough to show.
 *
 * A node is loading from its start until it has applied what the first leader that it hears had
 * committed. Until then its state may lack any key, however old. A node that restarts with its own
 * data stops waiting if it finds no leader, so that local reads work without a majority.
 */
#ifndef QUORUM_REPLICA_READ_CURRENCY_H
#define QUORUM_REPLICA_READ_CURRENCY_H

#include <stdbool.h>
#include <stdint.h>

struct replica;

struct currency {
    uint64_t started_ms;
    uint64_t started_index; /* the end of its log then */
    uint64_t awaited_index; /* the first commit index that a leader reported; 0: none yet */
    bool has_own_data;      /* it has held the cluster's data, in this run or an earlier one */
    bool has_caught_up;
};

/* Call the first once the node has replayed its log, and the second once a turn. */
void currency_start(struct replica *replica);
void currency_turn(struct replica *replica);

bool replica_is_loading(const struct replica *replica);

/* Whether the node has never held the cluster's data, and so does not even know the shards. */
bool replica_lacks_data(const struct replica *replica);

/* Whether the node lacks the data, and has not been without a leader for longer than an election.
 */
bool replica_expects_data(const struct replica *replica);

/* Whether the node has just restarted with its own data, and will probably stop loading soon. */
bool replica_is_resuming(const struct replica *replica);

/* Whether the node has no leader, and no election explains that: it does not reach a majority, or
 * has had no leader for longer than an election takes. Others may have a leader meanwhile. */
bool replica_is_stranded(const struct replica *replica);

/* Whether a node that has found no leader since it restarted may be missing keys that it had
 * before. A crash loses the commit index, and with it the effects of the last entries in the log.
 */
bool replica_may_miss_keys(const struct replica *replica);

/* The error reply for a local read that must not run now, or NULL. */
const char *replica_find_local_refusal(const struct replica *replica);

#define ERROR_KEY_NOT_LOADED                                                                       \
    "LOADING This node has restarted, and needs a leader to apply the end of its log"
#define ERROR_LOADING "LOADING This node has not received the cluster's data yet"

#endif
