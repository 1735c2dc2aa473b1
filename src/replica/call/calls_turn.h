/* calls_turn.h -- private: what the rest of the replica calls in this directory. */
#ifndef QUORUM_REPLICA_CALL_CALLS_TURN_H
#define QUORUM_REPLICA_CALL_CALLS_TURN_H

#include "wire/shard/call_entry.h"

struct prng;
struct replica;
struct shard_message;

void calls_create(struct replica *replica, uint64_t incarnation, uint64_t now_ms);
void calls_destroy(struct replica *replica);

/* The keyspace has been replaced. */
void calls_load(struct replica *replica);

/* SHARD_MESSAGE_CALLS or SHARD_MESSAGE_ANSWERS. */
void calls_receive(struct replica *replica, const struct shard_message *message);

/* Applies the call that replica->arguments hold, and returns the steps that its writes took.
 * is_own: this node has proposed it, and sends the answer. */
uint64_t calls_apply(struct replica *replica, bool is_own, struct prng *prng);
/* After the last batch of an entry. */
void calls_end_entry(struct replica *replica);

/* Between entries, on the stack that can pause: answers the reads and the locks that are ready.
 * True: there are more. */
bool calls_answer_reads(struct replica *replica);

/* Sends calls and answers. Call it before entries are proposed, and at the end of a turn. True: it
 * has given this node more to do. */
bool calls_turn(struct replica *replica);
uint64_t calls_deadline_ms(const struct replica *replica);

#endif
