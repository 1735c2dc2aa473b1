/* disk_stall.h -- notices that this node cannot serve requests because its disk hangs.
 *
 * A hung disk alone stops nothing: the other members commit, and this node applies entries from
 * memory. The node is stalled only if the disk has completed nothing for nearly request-timeout,
 * and requests depend on it:
 *
 *     its term is not stored, so a leader sends it no entries      all requests
 *     it has run out of memory for entries that wait (log_debt.h)  all; on a leader, writes
 *     it has lacked committed entries for just as long             all requests
 *     nothing in its log was committed for just as long            writes
 *
 * Such requests are then refused before they are proposed. The stall ends with the disk's next
 * completion, so a disk that is merely slow causes none. Nothing here is replicated.
 */
#ifndef QUORUM_REPLICA_RESOURCES_DISK_STALL_H
#define QUORUM_REPLICA_RESOURCES_DISK_STALL_H

#include <stdbool.h>
#include <stdint.h>

struct raft_event;
struct raft_persist;
struct replica;

enum stall_effect { STALL_NONE, STALL_WRITES, STALL_ALL };

/* How long some work has waited without progress. */
struct stall_timer {
    bool is_waiting;
    uint64_t progress; /* any number that changes when the work advances */
    uint64_t waited_ms;
};

/* All zero at first. */
struct disk_stall {
    uint64_t submitted_id; /* of the last write to the Raft log */
    uint64_t completed_id;
    uint64_t term_id; /* of the last write that has a term or a vote */
    uint64_t reviewed_ms;
    uint64_t state_progress;
    struct stall_timer log;
    struct stall_timer snapshot;
    struct stall_timer commit;
    enum stall_effect effect;
    bool is_for_snapshot; /* the Raft log is not the cause */
};

/* Call this after each step of Raft, with the write that the step has asked for. */
void disk_stall_note_step(struct replica *replica, const struct raft_event *event,
                          const struct raft_persist *persist);

/* Takes a number that changes while state files are being written. */
void disk_stall_note_state_progress(struct replica *replica, uint64_t progress);

/* Call this once a turn, after entries are proposed. */
void disk_stall_turn(struct replica *replica);
uint64_t disk_stall_deadline_ms(const struct replica *replica);

enum stall_effect disk_stall_effect(const struct replica *replica);

/* Whether the log has committed nothing for nearly request-timeout, although entries wait. A leader
 * with a healthy disk is in that state while the disks of too many followers hang. */
bool disk_stall_blocks_commits(const struct replica *replica);

/* The error reply for a request that was not executed. NULL: the stall is below that effect. */
const char *disk_stall_find_refusal(const struct replica *replica, enum stall_effect least);

/* For how long a snapshot has made no progress, if that stalls the node. Otherwise 0. */
uint64_t disk_stall_snapshot_ms(const struct replica *replica);

#define DISK_STALL_REFUSAL(cause)                                                                  \
    "CLUSTERDOWN the disk of this node " cause "; nothing was done: use another node, and check "  \
    "this disk"
#define ERROR_DISK_HANGS DISK_STALL_REFUSAL("does not complete writes")

#endif
