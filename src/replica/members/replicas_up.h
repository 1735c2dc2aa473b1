/* replicas_up.h -- min-replicas-to-write: how many other nodes are up, and refusing writes for want
 * of them.
 *
 * The leader hears from all, and tells the others how many it counts. So each node refuses its own
 * clients, by its own options, before anything is proposed.
 */
#ifndef QUORUM_REPLICA_MEMBERS_REPLICAS_UP_H
#define QUORUM_REPLICA_MEMBERS_REPLICAS_UP_H

#include <stdbool.h>
#include <stdint.h>

struct command;
struct replica;

/* So many other nodes have to be up for a write; 0: a majority is enough. */
uint32_t replicas_up_wanted(const struct replica *replica);

/* Whether there are fewer. */
bool replicas_up_are_few(const struct replica *replica);

/* The error for a write, or for EXEC of writes, or NULL. */
const char *replicas_up_find_refusal(const struct replica *replica, const struct command *command,
                                     uint32_t flags);

/* As this node knows: counted by the leader. */
uint32_t replicas_up_count(const struct replica *replica);

/* Once a turn: a leader counts, and tells the others when the number has changed. */
void replicas_up_turn(struct replica *replica);

#endif
