/* met_locks.h -- private: the locks of transactions across shards that a command would meet if it
 * ran in this node's shard now. For EXEC, these are the locks on the keys that its transaction uses
 * or watches.
 *
 * For 5 to 10 seconds after any lock in a slot, a cluster client's commands in that slot queue for
 * their keys. A command that meets an unannounced lock runs again when the lock ends, with a new
 * request-timeout. It gets TRYAGAIN instead if later commands of its pipeline or other parts of its
 * transaction have run. So may the first blocking command or numbered write in a quiet slot.
 */
#ifndef QUORUM_CLIENT_SHARD_MET_LOCKS_H
#define QUORUM_CLIENT_SHARD_MET_LOCKS_H

#include <stdbool.h>
#include <stdint.h>

#include "command/command.h"

struct session;

struct met_locks {
    bool has_any;
    /* The command should be forwarded, so that it can join a shared lock, or queue behind another
     * one. That also holds if its slot had locks lately. */
    bool needs_calls;
};

/* Whether a script that is forwarded for this reason sees only the keys of its shard, as it would
 * have without a call. */
bool met_locks_confine(const struct session *session);

/* Whether a command that has met a lock where it ran can wait for it as a call. */
bool met_locks_may_queue_again(const struct session *session, const struct command_context *run);

/* WATCH meets none, nor does a command that an open transaction only queues. */
struct met_locks met_locks_find(const struct session *session, const struct command *command,
                                const struct slice *arguments, uint32_t arguments_count);

#endif
