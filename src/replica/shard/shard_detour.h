/* shard_detour.h -- sends messages through another node while the direct link to a node is broken.
 *
 * Only a transaction's home can end its locks. Without a detour, a participant that the home cannot
 * reach would keep its locks, and the home its decision records, although both shards are healthy.
 *
 * Nothing happens until a shard is silent. This node then probes each of its nodes directly, and if
 * no echo comes, also through relays: the other nodes of both shards and of a third one. An echo
 * returns by the way of its probe, so it proves both directions. The first relay that brings one
 * carries the messages for that node, until it falls silent or a direct echo arrives. The other
 * node is invited to probe too, and so finds its own way back.
 *
 * A relay stores nothing. It passes each piece on directly, only to a node in the roster of a shard
 * at LEVEL_DETOURS. The senders' windows span both links, and limit its queue. Each link checks the
 * secret and the identity of its own sender, and the receiver then checks the enclosed message as
 * if it had come directly. Published messages have no flow control, and take no detour.
 */
#ifndef QUORUM_REPLICA_SHARD_SHARD_DETOUR_H
#define QUORUM_REPLICA_SHARD_SHARD_DETOUR_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"

struct detour;
struct replica;
struct shard_message;

/* All zero at first. */
struct shard_detours {
    struct detour *nodes; /* that are being probed, or were a moment ago */
    uint32_t count;
    uint32_t capacity;
    struct buf envelope; /* the SHARD_MESSAGE_DETOUR that is being sent */
};

void shard_detours_deinit(struct shard_detours *detours);

/* An answer or a report of this shard is overdue: probes its nodes for a few seconds. */
void shard_detour_suspect(struct replica *replica, uint32_t shard);

/* Sends an encoded message through the relay for this address. False: there is none. */
bool shard_detour_send(struct replica *replica, const char *address, struct slice message);

/* A SHARD_MESSAGE_DETOUR has arrived from a member of the cluster. */
void shard_detour_receive(struct replica *replica, const struct shard_message *message);

void shard_detour_turn(struct replica *replica);

#endif
