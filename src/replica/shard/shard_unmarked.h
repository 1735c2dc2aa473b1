/* shard_unmarked.h -- keeps restorable points from splitting a transaction of version 0.3.0.
 *
 * That version passes on no marks (shard_marks.h), so its calls are "unmarked". Such a call can
 * precede a mark in one shard, yet depend on an entry that follows the same mark in another. No
 * point forms while a shard of 0.3.0 has slots, but an empty or removed one can run transactions.
 *
 * A log that has applied an unmarked call cuts no point until its leader has made a survey: a
 * linearizable read of shard 0 and of each shard that is not empty. Each answer carries that
 * shard's highest mark. The log skips all points up to the highest of them.
 *
 * SHARD_MARK_ROW records the need for a survey only for calls that are applied at
 * LEVEL_UNMARKED_CALLS or above. A node that restarts from a snapshot forgets earlier calls.
 */
#ifndef QUORUM_REPLICA_SHARD_SHARD_UNMARKED_H
#define QUORUM_REPLICA_SHARD_SHARD_UNMARKED_H

#include <stdbool.h>
#include <stdint.h>

struct open_call;
struct replica;

struct shard_unmarked {
    bool is_needed;     /* An unmarked call has been applied since the last survey ended. */
    bool is_outdated;   /* The running survey began before that call, and must begin again. */
    uint64_t last_mark; /* The highest mark that this node knew when the last survey ended. */
    /* The running survey. */
    uint64_t answered; /* A bit is set for each shard that has answered. */
    struct open_call *read;
    uint64_t due_ms;
};

/* Call this when the node applies an unmarked call, or loads a state that needs a survey. */
void shard_unmarked_require_survey(struct replica *replica);

/* Call this when the node applies a mark that cuts a point. Its leader has made the survey. */
void shard_unmarked_note_point(struct replica *replica);

/* Whether the next mark may cut points. previous is the highest mark that is in the log. */
bool shard_unmarked_allow_points(const struct replica *replica, uint64_t previous);

/* Call this in every turn. The survey proceeds only while is_wanted is true. */
void shard_unmarked_turn(struct replica *replica, bool is_wanted);

#endif
