/* log_debt.h -- private: keeps the memory that the Raft log costs within the node's limit.
 *
 * An entry costs memory until it is applied and durable. After that it still does until a snapshot
 * covers it: the keyspace remembers removed keys and old values for the snapshot, and a restart
 * reads the entry again. This sum is the node's debt. Its budget is half of the memory that the
 * data leaves, or less while the node measures that little memory is free. It is also at most a
 * third of the free disk space, so that the snapshot still fits when the disk becomes full.
 *
 * At half of the budget a snapshot begins, and at three quarters the node asks for writes to be
 * spaced out (throttle.h). Beyond the budget the node takes no new writes until the snapshot is
 * saved: a leader proposes none, and a follower ignores appends. A follower also ignores them while
 * committed entries of a quarter of the budget wait to be applied or written.
 *
 * To Raft an ignored append is a lost message, which the leader sends again. Heartbeats and votes
 * are never ignored. A node waits only for work that ends without further entries, so it does not
 * wait for a snapshot that has failed, or for a script or SKIP that needs the rest of the log.
 */
#ifndef QUORUM_REPLICA_RESOURCES_LOG_DEBT_H
#define QUORUM_REPLICA_RESOURCES_LOG_DEBT_H

#include <stdbool.h>
#include <stdint.h>

struct raft_message;
struct replica;

/* The node's files may take this part of a low disk's free space before it can become critical
 * (disk_full.h). */
enum { DISK_CRITICAL_DIVISOR = 3 };

/* The result of the last review. All zero at first, and while the node's memory is not known. */
struct log_debt {
    /* The committed entries that are not applied or not durable: (waiting_from, waiting_to]. */
    uint64_t waiting_from;
    uint64_t waiting_to;
    uint64_t waiting_bytes;
    /* The value of snapshot_save.log_bytes when disk space became low. Earlier entries are already
     * stored, so only later ones count against the reduced budget that delays writes. */
    uint64_t low_log_bytes;
    bool wants_snapshot;
    bool wants_throttle;
    bool holds_writes;  /* of a leader */
    bool holds_appends; /* of a follower */
};

/* Reviews the debt: once a turn, after entries are applied and before the snapshot's turn. */
void log_debt_turn(struct replica *replica);

/* Whether a save is running, and has neither failed nor hung. */
bool log_debt_is_save_advancing(const struct replica *replica);

/* Whether writes should be slowed until this node's running save has ended. */
bool log_debt_is_save_behind(const struct replica *replica);

/* Whether a nearly full disk needs a snapshot to free the space of deleted keys. Deletions hardly
 * lengthen the log, so the usual snapshot may be far away. */
bool log_debt_wants_space(const struct replica *replica);

/* Whether a message is an append that this node does not take now. */
bool log_debt_ignores(const struct replica *replica, const struct raft_message *message);

#endif
