/* shard_events.h -- a node follows the events that other shards have while they apply their logs.
 *
 * DESIGN. All nodes of a shard get the same events from the same entry (command/command_events.h),
 * so the index of an entry is a position that is valid on each of them. A follower tells all nodes
 * of a shard which classes it wants, and its position. That is a lease, which it keeps renewing.
 * Each of those nodes keeps the events after that position, and the leader sends them, in whole
 * entries. So a lost message is sent again, and a new leader goes on where the old one stopped.
 * Events are lost only if a node has skipped entries, or has had to drop its backlog. The follower
 * always notices that.
 *
 *     shard_events_give.c     leases and the backlog
 *     shard_events_follow.c   the follower
 */
#ifndef QUORUM_REPLICA_SHARD_SHARD_EVENTS_H
#define QUORUM_REPLICA_SHARD_SHARD_EVENTS_H

#include <stdbool.h>
#include <stdint.h>

#include "command/command_events.h"

struct replica;

/* ---- This shard's events ---- */

/* The NOTIFY_ classes that other nodes follow. */
uint32_t shard_events_asked(const struct replica *replica);

/* An event of the entry that is being applied. No effect unless its class is asked for. */
void shard_events_record(struct replica *replica, const struct command_event *event);

/* Some events up to the entry that was applied last, or is being applied, were not recorded. */
void shard_events_note_gap(struct replica *replica);

/* ---- Those of the other shards ---- */

/* Follows these classes from now on. A class is given up if nobody asks for it again within
 * SHARD_EVENTS_LINGER_MS. */
enum { SHARD_EVENTS_LINGER_MS = 10000 };
void shard_events_want(struct replica *replica, uint32_t classes);
uint32_t shard_events_wanted(const struct replica *replica);

/* Returns the deadline for the shards that have not begun to send one of these classes, or 0 if all
 * have begun. Each shard gets one second to answer. */
uint64_t shard_events_awaited_until_ms(const struct replica *replica, uint32_t classes);

/* Whether a shard is sending all events of these classes now. */
bool shard_events_are_heard(const struct replica *replica, uint32_t shard, uint32_t classes);

enum shard_break {
    SHARD_BREAK_BEGUN,      /* the events begin after the index */
    SHARD_BREAK_BEGUN_LATE, /* they begin after shard_events_awaited_until_ms */
    SHARD_BREAK_LOST,       /* some are missing; they will begin again */
    SHARD_BREAK_SILENT,     /* none have come for seconds; they may go on without a loss */
    SHARD_BREAK_REMOVED,    /* the shard has left the cluster */
};

struct shard_place {
    uint32_t shard;
    uint64_t index;
};

struct shard_listener {
    void *context;
    /* A NOTIFY_ALL_READY for LIMIT_DATABASES means that the shard has given slots away. Its key
     * has the encoded slots, or is empty if they are not known. */
    void (*hear)(void *context, struct shard_place place, const struct command_event *event);
    void (*note_break)(void *context, struct shard_place place, enum shard_break kind,
                       uint32_t classes);
};

/* Hands out what has come since the last call, in the order of each shard's log. */
void shard_events_take(struct replica *replica, const struct shard_listener *listener);

/* ---- Both ---- */

/* Sends events and renews leases, also while a script is paused. True: there is more to send. */
bool shard_events_turn(struct replica *replica);
uint64_t shard_events_due_ms(const struct replica *replica);

#endif
