/* log_clock.h -- private: the clock that the log carries, in Unix milliseconds.
 *
 * The leader stamps every entry; the stamps never fall. Inside the state machine the stamp of the
 * entry being applied is the only "now", so every node agrees on what is expired.
 *
 * A leader's clock runs by its monotonic clock. It starts where the cluster's clock is: at what the
 * last leader said plus the time since, or, when this node has heard of none since it started, at
 * its wall clock; never below the last stamp in the log. From there it is slewed towards the wall
 * clock by at most one part in SLEW_DIVISOR. So neither a stepped wall clock nor a change of
 * leader between nodes whose wall clocks differ moves a TTL by more than that.
 *
 * The wall clock is that of the majority (wall_clocks.h). Where it is found to be far from the
 * log's clock, that is not moved: an entry says what it shows at Unix time 0, its epoch
 * (settings.h), and times of day that clients give or are told are reckoned from there. (After
 * LogCabin's ClusterClock; starting from the former leader's clock instead of the own wall clock is
 * ours.)
 *
 * TIME in a script is this clock. Its microseconds count the scripts within a millisecond, and
 * carry over into the next one. If the wall clocks are set back by up to a minute, it advances by
 * one microsecond a script until they have caught up.
 */
#ifndef QUORUM_REPLICA_TIME_LOG_CLOCK_H
#define QUORUM_REPLICA_TIME_LOG_CLOCK_H

#include <stdbool.h>
#include <stdint.h>

struct raft_entry;

struct log_clock {
    int64_t value_us;  /* microseconds, so that slewing does not round away */
    uint64_t as_of_ms; /* monotonic time value_us was true at */
    bool is_known;     /* a leader's clock was heard, or this node has led */
    int64_t stamp_ms;  /* highest stamp seen in the log; the clock never falls below it */
    uint64_t heard_ms; /* monotonic time a leader was heard last; 0: never */
};

/* A stamp that is in the log (appended, restored or applied). */
void log_clock_saw_stamp(struct log_clock *clock, int64_t stamp_ms);

/* The entries that a node has recovered from its disk: the last stamp among them counts. */
void log_clock_saw_entries(struct log_clock *clock, const struct raft_entry *entries,
                           uint64_t count);

/* A leader's clock came with a message just now. The messages that were under way for the shortest
 * time tell it best: a later one that is behind them by a few milliseconds sets nothing back. */
void log_clock_heard(struct log_clock *clock, uint64_t now_ms, int64_t leader_clock_ms);

/* This node became leader. */
void log_clock_lead(struct log_clock *clock, uint64_t now_ms, int64_t wall_ms);

/* A leader's next stamp: moves the clock on to now_ms, slewing it towards wall_ms. */
int64_t log_clock_stamp(struct log_clock *clock, uint64_t now_ms, int64_t wall_ms);

/* Where the clock probably is now, on any node; at least the highest stamp. */
int64_t log_clock_estimate(const struct log_clock *clock, uint64_t now_ms);

/* The same for what clients of this node are told of a key's life: by its wall clock, if that is a
 * little ahead, as when a leader began by what a late message had told it. Who lets a key expire at
 * a time, and asks how long it has, is then not told more than there is until that time. */
int64_t log_clock_tell(const struct log_clock *clock, uint64_t now_ms, int64_t wall_ms);

#endif
