/* script_sharing.h -- private: a plain client's EVALSHA finds the script of its EVAL on any shard.
 *
 * Before SCRIPT LOAD, and when a command first names such a script by its digest, the node loads
 * the script on all shards. The command is stalled meanwhile. SCRIPT LOAD then runs in this shard's
 * log, so it also works while shard 0 is down. A node that does not know a digest first asks the
 * shards.
 */
#ifndef QUORUM_CLIENT_SHARD_SCRIPT_SHARING_H
#define QUORUM_CLIENT_SHARD_SCRIPT_SHARING_H

#include "client/shard/questions.h"
#include "command/command.h"

struct session;

/* For every command that has passed the checks, also within MULTI. True: it has to stall. If the
 * script cannot be loaded, the command continues, and runs with this node's copy. */
bool script_sharing_holds(struct session *session, const struct command *command,
                          const struct slice *arguments, uint32_t arguments_count);

/* For QUESTION_SCRIPT_TEXT and QUESTION_SCRIPT_NOTE. */
asked_function script_sharing_answer, script_sharing_take;

#endif
