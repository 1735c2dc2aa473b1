/* catch_up.h -- private: decides when a leader slows writes down so that a member can catch up.
 *
 * A member that could follow the load can still stay behind for three reasons:
 *
 *   - A bulk load keeps an equally fast disk busy, so the member never gains. The leader then rests
 *     between flushes. If the member does not gain from that, the rests end. They resume only after
 *     the member has kept up with the full load.
 *
 *   - The member stores the log in time, but applying it keeps an equal CPU or disk busy. The
 *     leader then pauses applying and saving, on the same conditions. An entry's size does not
 *     show that work, so the member's lag shows whether it is catching up.
 *
 *   - The log outgrows its budget during a snapshot transfer (log_retention.h). The leader then
 *     limits the write rate during the next transfer, and until the replay has freed most of the
 *     budget. After an attempt that fails, it runs at full speed for 16 times as long as all
 *     attempts have taken.
 *
 * Writes are never slowed for a learner, which docs/zones.md guarantees.
 *
 * members/lag.h decides which members lag, and write/throttle.h delays the writes.
 */
#ifndef QUORUM_REPLICA_SNAPSHOT_CATCH_UP_H
#define QUORUM_REPLICA_SNAPSHOT_CATCH_UP_H

struct replica;

/* Sets log_retention.pace after each review of the holds. Call it once a turn, after
 * snapshot_save_turn. */
void catch_up_turn(struct replica *replica);

#endif
