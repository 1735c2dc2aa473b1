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
    int64_t dated_ms;    /* the highest sum of an entry's stamp and lead */
};

/* The time of day, Unix milliseconds. */
int64_t wall_clocks_now(const struct replica *replica);

/* How far this node's clock is ahead of that. */
int64_t wall_clocks_error_ms(const struct replica *replica);

/* The time of a log entry for quorumctl log and --until is the sum of the two fields. */
struct entry_date {
    int64_t time_ms; /* the stamp less the epoch, or the time of day if the epoch is outdated */
    uint16_t lead_ms;
};

/* Dates an entry that the leader is about to append. The log's clock and the majority's clock both
 * lag by the delay of messages, and the stamp is from the beginning of the event-loop iteration. A
 * write must not be dated before it was sent, so the lead advances the date to this node's clock,
 * if that roughly agrees with the majority's. The lead also keeps dates from falling. */
struct entry_date wall_clocks_date(struct replica *replica, int64_t stamp_ms);

/* An entry is in the log, and this is its stamp plus its lead. */
void wall_clocks_saw_date(struct replica *replica, int64_t dated_ms);

/* A peer has told its time: logs when this node's clock is found to be far from the others', or no
 * longer. */
void wall_clocks_compare(struct replica *replica);

#endif
