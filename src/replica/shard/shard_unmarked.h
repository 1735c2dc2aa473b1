/* shard_unmarked.h -- keeps restorable points from splitting a transaction of version 0.3.0.
 *
 * That version passes on no marks (shard_marks.h). When it runs a transaction, one shard's call can
 * therefore precede a mark while its cause follows the same mark in another shard. No point forms
 * while a shard of 0.3.0 has slots, but an empty or removed shard can still run transactions.
 *
 * A log that has applied an unmarked call cuts no point until its leader has made a survey: a
 * linearizable read of shard 0 and of the owner of each slot. The answers carry every mark that
 * precedes a cause of the call. The log skips the points up to the highest of those marks.
 *
 * From LEVEL_UNMARKED_CALLS on, the row SHARD_MARK_ROW records that a survey is needed. Below that
 * level, a node forgets this when it loads a snapshot.
 */
#ifndef QUORUM_REPLICA_SHARD_SHARD_UNMARKED_H
#define QUORUM_REPLICA_SHARD_SHARD_UNMARKED_H

#include "base/slot_set.h"

struct open_call;
struct replica;

struct shard_unmarked {
    bool is_needed;     /* An unmarked call has been applied since the last survey ended. */
    bool is_outdated;   /* The running survey began before that call, and must begin again. */
    uint64_t last_mark; /* The highest mark that this node knew when the last survey ended. */
    /* The running survey. */
    bool has_read_first;    /* Shard 0 has answered. */
    struct slot_set unread; /* No owner of these slots has answered. */
    struct open_call *read;
    uint64_t due_ms;
};

/* Call this when the node applies an unmarked call, or loads a state that needs a survey. */
void shard_unmarked_require_survey(struct replica *replica);

/* Call this when the node applies a mark that cuts a point. Its leader has made the survey. */
void shard_unmarked_note_point(struct replica *replica);

/* Whether the applied calls allow a mark to cut the points above previous. */
bool shard_unmarked_allow_points(const struct replica *replica, uint64_t previous);

/* Call this in every turn. The survey proceeds only while is_wanted is true. */
void shard_unmarked_turn(struct replica *replica, bool is_wanted);

#endif
