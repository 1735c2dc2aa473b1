/* throttle.h -- private: a leader takes writes more slowly while saves do not keep up with them.
 *
 * The log goes only behind a save. Where a disk takes entries faster than rows, each save has more
 * to write than the one before, and the log grows to many times what its option says. So a node
 * tells the others when its log is overlong and a save is under way. While that is so of the
 * leader, or of a follower that is in step with it, entries are spaced out, as RocksDB does with
 * its delayed writes. Nothing is refused, and nothing waits for more than about half a second: the
 * more has gathered, the faster it goes. A follower that is too slow for the log itself costs a
 * bulk load at most a quarter of its rate. If that is not enough for a node's memory, log_debt.h
 * stops writes.
 *
 * Entries are also spaced out while the log that is kept for a snapshot transfer would outgrow its
 * budget (snapshot/log_retention.h).
 */
#ifndef QUORUM_REPLICA_WRITE_THROTTLE_H
#define QUORUM_REPLICA_WRITE_THROTTLE_H

#include <stdbool.h>
#include <stdint.h>

struct replica;

/* All zero at first. */
struct throttle {
    bool is_on;
    uint64_t cut_bytes;   /* of the last entries */
    uint64_t lagging_sum; /* of the match indexes of lagging voters */
    uint64_t lagging_ms;  /* when that sum last changed */
    uint64_t next_us;     /* when the next entry may be cut */
    uint64_t delayed_us;  /* by how much entries were spaced out, since the start */
};

/* Once a turn, behind the save's own. */
void throttle_turn(struct replica *replica);

/* Whether what has gathered is to wait, until throttle_deadline_ms at most. */
bool throttle_holds(const struct replica *replica);

/* Entries of so many bytes were cut. */
void throttle_note_cut(struct replica *replica, uint64_t bytes);

/* Takes the duration of the leader's last log flush, and delays the next entry of a bulk load.
 * While the throttle is on, the delay is twice that duration, because a fixed rate would not limit
 * a slow disk. While a voter lags, it is a third, so that an equally fast disk can catch up. */
void throttle_note_flush(struct replica *replica, uint64_t took_us);

/* UINT64_MAX: nothing is held. */
uint64_t throttle_deadline_ms(const struct replica *replica);

#endif
