/* shard_replace.h -- a new Raft group takes the place of a shard whose nodes are all lost.
 *
 * The new group gets the lost shard's number and ID, and is its next generation (shard_identity.h).
 * A client (replica/replace/replace.h) has the leaders log the steps of
 * wire/shard/shard_replacement.h. It keeps nothing that their reports do not show, so it may fail
 * at any time and start again.
 *
 *     each survivor   FENCE
 *     the new group          ADOPT, DEFINITIONS ..., LOAD ..., OPEN
 *
 * FENCE puts the replacement into the survivor's catalog. From then on the survivor drops the old
 * nodes' messages, and catalogs from before the fence. The target of its calls changes, so a call
 * in doubt never reaches the new group, and it commits nothing that relies on a lock of the old
 * one. It ends its move with the lost shard, and begins none while the replacement is pending.
 *
 * One winner. Clients fence the survivors in ascending order, and stop when a report shows another
 * group. Of two claims for one generation, the first in the lowest survivor's log therefore wins.
 * A higher generation supersedes a lower one like any old nodes.
 *
 * One owner for each slot. Once all survivors are fenced, no slot can move to or from the lost
 * shard. A survivor begins a move only if its catalog has it, so the newest catalog among them
 * knows every move that has had an effect, even if shard 0 is the lost one. The new group owns what
 * that catalog lists, corrected by the partner's outcome of a running move. It reports that outcome
 * as its own, and shard 0 ends the move as usual.
 *
 * Between ADOPT and OPEN the group has REJECTION_UNOPENED: it serves nobody, exchanges no messages,
 * and hides its keys and holds their expiry. Each LOAD names a hash of all earlier ones, and OPEN
 * that of all, so the data of two clients cannot mix. OPEN's mark exceeds those of all fences, so
 * every restorable point that has the new group also has the fences. After OPEN the group asks the
 * other shards whether it is still their choice, as a starting node does.
 *
 * The saved locks and records of transactions are loaded with the keys. So are the records that the
 * survivors' receipts prove (replica/call/receipts.h), which no FINISH can change after the fence.
 * Ordinary recovery (replica/call/call_recovery.c) finishes each lock whose home has a record, and
 * releases the others. A transaction stays half done if the lock or the record that it needed is
 * missing, or if the lock was extended after it was saved. A share runs whole or not at all.
 *
 *     replace_apply.c    the steps at their place in the log
 *     replace_report.c   a leader's side of the client's requests
 */
#ifndef QUORUM_REPLICA_SHARD_SHARD_REPLACE_H
#define QUORUM_REPLICA_SHARD_SHARD_REPLACE_H

#include <stdbool.h>
#include <stdint.h>

#include "wire/shard/shard_replacement.h"

struct replica;

/* Whether this node can take the calls below: it leads its group, rejected or not. */
bool shard_replace_is_led(const struct replica *replica);

/* Appends an encoded struct replacement_report about the lost shard. */
void shard_replace_put_report(struct replica *replica, uint32_t lost, uint64_t maxmemory_bytes,
                              struct buf *out);

/* Appends an encoded STEP_DEFINITIONS for a group with this encoded state, or nothing if that lacks
 * none. False: the state is malformed. */
MUST_CHECK bool shard_replace_put_definitions(struct replica *replica, struct slice state,
                                              struct buf *out);

/* Sends a message to each node of an encoded roster, whose reports then show whether it has
 * arrived. False: the roster is malformed. */
MUST_CHECK bool shard_replace_greet(struct replica *replica, struct slice roster);

/* An error reply if this group takes no such step; else NULL. text is scratch space. */
enum { SHARD_REPLACE_REFUSAL_BYTES = 512 };
const char *shard_replace_find_refusal(const struct replica *replica, const struct shard_step *step,
                                       char text[SHARD_REPLACE_REFUSAL_BYTES]);

/* Appends a step that is not refused to the log. False: call again after a turn. */
bool shard_replace_propose(struct replica *replica, const struct shard_step *step);

#endif
