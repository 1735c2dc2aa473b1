/* wall_clocks.h -- private: the time of day, by the clocks of all voters.
 *
 * One machine may have started with a clock that is a day off (no battery, a restored virtual
 * machine) or be set at any time. So the leader goes by the middle one of all voters' clocks, as
 * they tell it (announce.h); between two announcements a clock runs on by this node's monotonic
 * one. Without a majority, of two clocks that differ the earlier counts: a key that lives too long
 * does less harm than one that is gone too early.
 */
#ifndef QUORUM_REPLICA_TIME_WALL_CLOCKS_H
#define QUORUM_REPLICA_TIME_WALL_CLOCKS_H

#include <stdbool.h>
#include <stdint.h>

struct replica;

struct wall_clocks {
    bool is_far;         /* this node's clock is far from the others', which was logged */
    uint64_t far_log_ms; /* when it may be logged next */
};

/* The time of day, Unix milliseconds. */
int64_t wall_clocks_now(const struct replica *replica);

/* How far this node's clock is ahead of that. */
int64_t wall_clocks_error_ms(const struct replica *replica);

/* A peer has told its time: logs when this node's clock is found to be far from the others', or no
 * longer. */
void wall_clocks_compare(struct replica *replica);

#endif
