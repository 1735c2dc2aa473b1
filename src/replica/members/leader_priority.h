/* leader_priority.h -- moves leadership to the best voter: the option leader-priority.
 *
 * Elections ignore priorities, so a failover is as fast as without them. The one exception is that
 * a node of priority 0 campaigns late (raft/preference.c). The winner then transfers leadership to
 * a voter of a higher priority, once that voter has been fit without interruption for a while.
 *
 * Every node counts each peer's restarts and failures as a leader, and each of them doubles that
 * while. All nodes count, so that the delay survives the leader change that a failure causes.
 *
 * An operator's transfer suspends priorities for a minute. The old leader announces the term that
 * it hands over, and the leader of that term waits.
 */
#ifndef QUORUM_REPLICA_MEMBERS_LEADER_PRIORITY_H
#define QUORUM_REPLICA_MEMBERS_LEADER_PRIORITY_H

#include <stdbool.h>
#include <stdint.h>

#include "base/limits.h"
#include "base/placement.h"

struct replica;

enum {
    /* A fit voter has everything that was committed one review and one round trip earlier. */
    LEADER_PRIORITY_REVIEW_MS = 500,
    LEADER_PRIORITY_FIT_MS = 5000,
    LEADER_PRIORITY_FIT_MS_FROM_ZERO = 1000, /* if the leader has priority 0 */
    LEADER_PRIORITY_DOUBLINGS_MAX = 6,
    LEADER_PRIORITY_FORGET_MS = 10 * 60 * 1000, /* without another restart or failure */
    LEADER_PRIORITY_MANUAL_MS = 60 * 1000,
};

struct priority_member {
    uint64_t id; /* RAFT_ID_NONE: the row is free */
    uint32_t priority;
    uint64_t start_id; /* as in struct peer_candidacy */
    uint32_t restarts;
    uint32_t failures; /* transfers to it that failed, and losses of its leadership */
    uint64_t forget_at_ms;
    /* Only a leader keeps these. */
    uint64_t expected_index; /* it is lagging unless it has this entry at expected_at_ms */
    uint64_t expected_at_ms;
    bool is_lagging;
    bool is_fit;
    uint64_t fit_since_ms;
};

/* Zeroed memory is valid. */
struct leader_priority {
    struct priority_member members[LIMIT_MEMBERS];
    bool has_news; /* a report has arrived since the last look */
    uint64_t review_at_ms;
    uint64_t leader; /* the last known one, and its term */
    uint64_t term;
    uint64_t manual_until_ms;
    uint64_t target; /* of this node's transfer, until its outcome is known */
};

/* What a member has reported, or zeroes; never NULL. Borrowed until the next turn. */
const struct placement *replica_placement(const struct replica *replica, uint64_t id);

/* Sets this node's zone and priority, and sends its whole report to the other members. */
void replica_set_placement(struct replica *replica, const struct placement *placement);

/* Orders a leader's possible successors: higher is better, and 0 is a member that is not fit. */
uint32_t leader_priority_rank(const struct replica *replica, uint64_t id);

/* This leader has begun a transfer that an operator asked for. */
void leader_priority_note_manual(struct replica *replica);

/* Once a turn. It needs no deadline, because heartbeats cause turns wherever there is a leader. */
void leader_priority_turn(struct replica *replica);

#endif
