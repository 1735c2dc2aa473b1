/* shard_mail.h -- carries messages between the client layers of any two nodes of a sharded cluster.
 *
 * A message may be lost. The receiver gets it at the end of its next turn.
 */
#ifndef QUORUM_REPLICA_SHARD_SHARD_MAIL_H
#define QUORUM_REPLICA_SHARD_SHARD_MAIL_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"

struct replica;

struct shard_mail {
    uint32_t shard;      /* of the other node */
    const char *address; /* its Raft address; "": it is this node */
    struct slice body;
};

/* The node of a shard that is best asked first: this one, or else the leader. It is a position in
 * the shard's roster. */
uint32_t shard_mail_first_node(const struct replica *replica, uint32_t shard);

/* Sends to the node at that position of the shard's roster, modulo its size. */
void shard_mail_send_to_node(struct replica *replica, uint32_t shard, uint32_t node,
                             struct slice body);
void shard_mail_send(struct replica *replica, const struct shard_mail *mail);

/* Hands out what has come since the last call. The mail is borrowed for the call. */
typedef void shard_mail_reader(void *context, const struct shard_mail *mail);
void shard_mail_take(struct replica *replica, shard_mail_reader *read, void *context);
bool shard_mail_is_waiting(const struct replica *replica);

#endif
