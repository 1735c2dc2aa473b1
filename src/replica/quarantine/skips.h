/* skips.h -- private: the SKIP entries in this node's log, and what they do to applying.
 *
 * A SKIP entry makes one command of an earlier entry fail. It takes effect before its own position
 * in the log, so the replica looks ahead:
 *
 *   - It does not apply an entry while a SKIP for it is in the log and not yet committed.
 *   - A leader that sends the entry to a lagging member first sends a notice, and the member waits
 *     until it has the SKIP, too.
 *   - A node that has run the command all the same discards its state and fetches a snapshot.
 *
 * A node that has skipped the command saves no snapshot until it has applied the SKIP entry. A
 * snapshot from between the two entries therefore always contains the command's effects. The state
 * hashes in check entries between the two may be of such states, and are ignored.
 */
#ifndef QUORUM_REPLICA_QUARANTINE_SKIPS_H
#define QUORUM_REPLICA_QUARANTINE_SKIPS_H

#include <stdbool.h>
#include <stdint.h>

#include "wire/entry_skip.h"
#include "wire/peer_skip.h"

struct raft_entry;
struct raft_ready;
struct replica;

/* The error of a skipped command. Numbered writes store it, so it is part of the state. */
#define SKIPS_ERROR                                                                                \
    "SKIPPED An operator skipped this command with QUORUM SKIP, because nodes died in it. It "     \
    "changed nothing"

struct skip {
    struct command_position position;
    uint64_t skip_index;
    bool is_taken; /* the present state was made by skipping the command */
};

struct skips {
    struct skip *rows; /* in the order of the log, which bounds their number */
    uint32_t count;
    uint64_t taken_index;           /* of the SKIP entry that skips_take followed last */
    struct peer_skip_notice notice; /* covers all that were received */
    uint64_t held_index;            /* this entry is not applied before held_until_ms */
    uint64_t held_until_ms;
    uint64_t ignored_index; /* of the last SKIP entry that a single member could not follow */
    uint64_t foreign_index; /* check entries up to it hold hashes of states that did follow it */
};

void skips_deinit(struct skips *skips);

/* The log has these entries at the start. */
void skips_note_entries(struct skips *skips, const struct raft_entry *entries, uint64_t count);
/* Follows what a step of raft did to the log, and queues the notices that precede its messages. */
void skips_note_step(struct replica *replica, const struct raft_ready *ready);
void skips_on_notice(struct replica *replica, const struct peer_skip_notice *notice);
/* A snapshot has replaced the state. */
void skips_note_snapshot(struct skips *skips);
void skips_note_quarantine_end(struct replica *replica, struct command_position position);

/* Keeps the entry at index from being applied, or from being continued, for ms from now. */
void skips_hold(struct replica *replica, uint64_t index, uint32_t ms);

/* Discards the state if it contains a skipped command. Call it before applying. */
void skips_review(struct replica *replica);
uint64_t skips_deadline_ms(const struct replica *replica);

/* The last entry that may be applied now: the commit index, unless a quarantine or a SKIP holds an
 * entry back. */
uint64_t skips_last_to_apply(const struct replica *replica);
/* Whether a paused script belongs to an entry that is held back. */
bool skips_hold_script(const struct replica *replica);

/* The newest SKIP for a command of the entry at index, borrowed until the next step; NULL: none. */
const struct skip *skips_find(const struct replica *replica, uint64_t index);
bool skips_is_committed(const struct replica *replica, struct command_position position);
/* Whether the command that is about to run is skipped; if so, records that it was. */
bool skips_take(struct replica *replica, struct command_position position);
/* Whether a snapshot of index may contain a command that is about to be skipped. A node whose own
 * state is from before that command must keep it, because the other nodes may need it. */
bool skips_spoil_snapshot(const struct replica *replica, uint64_t index);
/* Whether a command was skipped whose SKIP entry is not applied yet, or a single member that has
 * kept a skipped command is still replaying its former cluster's log. In both cases the log's state
 * hashes do not describe this state. */
bool skips_are_ahead(const struct replica *replica);

#endif
