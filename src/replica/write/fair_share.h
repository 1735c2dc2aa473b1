/* fair_share.h -- private: one connection cannot fill the log with work ahead of the others.
 *
 * DESIGN. What a command costs is known only after it has run. So a node's commands get a share of
 * steps in each entry. Once they have used it, every node stops applying them, and lets the
 * origin's sequence jump past all batches that it may have in flight: those are passed over, too.
 * The jump is committed, which proves that none of these commands was or will be done.
 *
 * The origin queues them again, and its clients notice nothing but a wait. The connection that used
 * up the share moves to the end of the queue, with its commands in their order. The origin then
 * sends one batch at a time, and more as they turn out to be cheap. So an expensive pipeline gets
 * one share for each round trip through the log, and the requests of others pass in between.
 * similar_writes.h does that for the costly writes of many connections.
 *
 * Containers that leave their packs use up the share as well, once they take a small part of the
 * entry's room (metering.h). The leader could not foresee that memory, and has given the same room
 * to all entries in flight. The commands that are queued again get a room that allows for it.
 */
#ifndef QUORUM_REPLICA_WRITE_FAIR_SHARE_H
#define QUORUM_REPLICA_WRITE_FAIR_SHARE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"

struct batch_header;
struct replica;

/* An origin's commands in one entry are costly from this many steps on: a few milliseconds. */
enum { FAIR_SHARE_COSTLY_STEPS = 500 * 1000 };

/* All zero at first. */
struct fair_share {
    uint64_t origin;
    uint64_t steps;          /* of that origin's consecutive batches; 0 when an entry begins */
    uint64_t unpacked_begin; /* keyspace_unpacked_bytes when the entry or section began */
    uint64_t altered_begin;  /* keyspace_altered_bytes when the section began, or 0 */
    uint64_t requeued_index; /* the last entry at which this node's own sequence jumped */
    uint64_t extended_ms;    /* the sum of fair_share_own_ms that postponed clients were given */
};

/* The time by which a client's own work extends its timeouts: several times what these steps
 * usually take, so that it covers round trips and a slow machine. */
static inline uint64_t fair_share_own_ms(uint64_t steps)
{
    return steps / 25000;
}

/* Gives the origins a new share, before the batches of an entry are applied. */
void fair_share_begin_entry(struct replica *replica);

/* Within a section, fair_share_is_used_up ignores what the entry has done before it. outer is a
 * copy of replica.share from before the section. */
void fair_share_begin_section(struct replica *replica);
void fair_share_end_section(struct replica *replica, const struct fair_share *outer);

/* Whether these steps, or the containers that the entry has unpacked, use up a whole share. */
bool fair_share_is_used_up(const struct replica *replica, uint64_t steps);

/* Charges an applied command to its origin. True: the share is used up, and the origin's sequence
 * has jumped; the rest of the batch must not be applied. */
bool fair_share_charge(struct replica *replica, const struct batch_header *header, uint64_t steps);

/* On the origin, after that: done_count commands of its first sent batch were applied, the last of
 * them for client. command has the bytes of that last command in the entry. */
void fair_share_requeue(struct replica *replica, uint32_t done_count, const void *client,
                        struct slice command);

/* This node discards its state from an entry on. A jump since then may not happen on the other
 * nodes, so it gives up its writes and continues with a new incarnation. */
void fair_share_discard_from(struct replica *replica, uint64_t index);

/* For the origin's sequence in a snapshot: the last batch that was applied, whole or in part. */
uint64_t fair_share_last_applied(const struct replica *replica, uint64_t sequence);
/* Call this once those batches are gone: if the sequence had jumped, the rest is queued again. */
void fair_share_follow_snapshot(struct replica *replica, uint64_t sequence);

#endif
