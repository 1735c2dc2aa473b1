/* throttle.h -- private: a leader spaces its entries out while saves or members do not keep up.
 *
 * The log is compacted only after a save. If a disk takes entries faster than rows, each save has
 * more to write than the one before. A node therefore announces that its save is behind
 * (resources/log_debt.h). While the leader or an up-to-date voter does so, entries are spaced out,
 * like the delayed writes of RocksDB. snapshot/catch_up.h asks for the same for a lagging member,
 * and shard/move_pace.c for a slot move, which sets its own limit for the wait.
 *
 * No write is refused. The rate rises with the queue, so that a write waits for about half a second
 * at most. That wait shrinks the write windows, and with them the queue (write_window.h).
 */
#ifndef QUORUM_REPLICA_WRITE_THROTTLE_H
#define QUORUM_REPLICA_WRITE_THROTTLE_H

#include <stdbool.h>
#include <stdint.h>

struct replica;

/* All zero at first. */
struct throttle {
    bool is_on;            /* a save is behind */
    uint64_t cut_bytes;    /* of the last entries */
    uint64_t cut_ms;       /* when they were cut */
    uint64_t queued_bytes; /* of all pending writes at that time */
    uint64_t move_wait_ms;
    uint64_t next_us;    /* when the next entry may be cut */
    uint64_t delayed_us; /* the total delay for saves since the start */

    uint64_t applied_us;    /* when the last turn stopped applying; 0: no rests are wanted */
    uint64_t apply_rest_us; /* the idle time that is still due for applied entries */
    bool is_applying;       /* The last turn has left committed entries. */
};

/* Whether a member's save is a reason to slow writes. A member that lags by more than
 * request-timeout saves at its limit under any load, so snapshot/catch_up.h decides for it. */
bool throttle_awaits_save_of(const struct replica *replica, uint64_t member);

/* Once a turn, behind the save's own. */
void throttle_turn(struct replica *replica);

/* Whether what has gathered is to wait, until throttle_deadline_ms at most. */
bool throttle_holds(const struct replica *replica);

/* Sets how long the queued writes wait for a slot move. Returns whether that has released them. */
bool throttle_set_move_wait(struct replica *replica, uint64_t wait_ms);

/* Entries of so many bytes were cut. */
void throttle_note_cut(struct replica *replica, uint64_t bytes);

/* Takes the duration of the leader's last log flush, and delays the next entry of a bulk load.
 * While a save is behind, the delay is twice that duration, because a fixed rate would not limit
 * a slow disk. For a lagging member, it is a third, so that an equally fast disk can catch up. */
void throttle_note_flush(struct replica *replica, uint64_t took_us);

/* Call these around each turn's applying. For a lagging member, they delay entries so that the
 * leader spends at most three quarters of its time on executing them and reading their values. */
void throttle_begin_apply(struct replica *replica);
void throttle_end_apply(struct replica *replica, bool has_advanced);

/* UINT64_MAX: nothing is held. */
uint64_t throttle_deadline_ms(const struct replica *replica);

#endif
