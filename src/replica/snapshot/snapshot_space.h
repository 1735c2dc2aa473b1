/* snapshot_space.h -- gets a snapshot to a follower whose disk is nearly full.
 *
 * A follower needs a snapshot if it is behind the leader's log, or if it has stopped applying
 * entries for lack of disk space (resources/cold_limit.h). The leader offers it a merged one, and a
 * new one whenever the data has shrunk. Deleting keys therefore helps that follower too.
 *
 * If the snapshot fits only in place of the follower's state files, the follower deletes them. It
 * keeps its log and its vote, like a node whose state files are damaged. It does so only while a
 * majority without it has free space, and has all the state that precedes its log.
 */
#ifndef QUORUM_REPLICA_SNAPSHOT_SNAPSHOT_SPACE_H
#define QUORUM_REPLICA_SNAPSHOT_SNAPSHOT_SPACE_H

#include <stdbool.h>
#include <stdint.h>

struct peer_snapshot;
struct replica;
struct snapshot_receiver;

/* All zero at first. */
struct snapshot_space {
    uint64_t free_bytes;
    uint64_t files_bytes;    /* of the state files; 0: they may not be deleted */
    uint64_t low_since_us;   /* when this node announced that its disk is low */
    uint64_t declined_index; /* of the last offer, if it did not fit; else 0 */
    uint64_t needed_bytes;   /* for that offer */
    uint64_t advised_bytes;  /* see disk_full_set_advice */
    uint32_t overruns;       /* transfers that have run out of space since the last install */
};

/* Takes a new measurement of the disk. */
void snapshot_space_note_disk(struct replica *replica, uint64_t free_bytes, uint64_t files_bytes);

/* Whether a follower begins to fetch an offered snapshot. If it does not, it may have ordered the
 * deletion of its state files, so that the repeated offer will fit. */
bool snapshot_space_accepts(struct replica *replica, uint64_t from,
                            const struct peer_snapshot *snapshot);

/* Whether a follower has no space to store or to apply further entries, and therefore reaches later
 * deletions only through a snapshot. */
bool snapshot_space_has_stopped(const struct replica *replica);

/* Deletes the state files of an up-to-date follower that can write nothing, once its data is much
 * smaller than they are. */
void snapshot_space_turn(struct replica *replica);

/* Whether a follower ignores new entries, because they would take the snapshot's space. */
bool snapshot_space_holds_appends(const struct replica *replica);

/* The space that must become free for the snapshot that this node needs; 0: none. */
uint64_t snapshot_space_missing_bytes(const struct replica *replica);

/* What a node with a full disk will write as soon as it gets space: its waiting log entries, its
 * unsaved changes, and the leader's snapshot if it needs one. All of them can exist at once. */
uint64_t snapshot_space_pending_bytes(const struct replica *replica);

/* Whether the leader should replace its idle copy for the sake of this receiver. If so, this notes
 * in the receiver which state the next copy must have, or when it may be made. */
bool snapshot_space_renews_copy(const struct replica *replica, struct snapshot_receiver *receiver);

/* Whether the running snapshot waits for log entries that the full disk cannot store. */
bool snapshot_space_blocks_save(const struct replica *replica);

#endif
