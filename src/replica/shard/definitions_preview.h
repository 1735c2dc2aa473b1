/* definitions_preview.h -- the definitions as the commands of a transaction will leave them.
 *
 * Shard 0 runs the commands that change definitions, and the other shards get the result only after
 * the transaction. So the origin runs these commands on a private copy as well, and learns which of
 * the later commands would meet outdated definitions. The node's own state does not change.
 */
#ifndef QUORUM_REPLICA_SHARD_DEFINITIONS_PREVIEW_H
#define QUORUM_REPLICA_SHARD_DEFINITIONS_PREVIEW_H

#include "command/command.h"

struct acl_user;
struct definitions_preview;
struct replica;

/* Begins with the node's definitions. It borrows the user, so it must end before the next entry is
 * applied. The replica must not be paused. definitions_preview_end accepts NULL. */
struct definitions_preview *definitions_preview_begin(struct replica *replica,
                                                      const struct acl_user *user);
void definitions_preview_end(struct definitions_preview *preview);

/* Notes what a permitted command does to the definitions, if anything. */
void definitions_preview_note(struct definitions_preview *preview,
                              const struct command_context *given);

/* The transaction's user after the commands so far. */
const struct acl_user *definitions_preview_user(const struct definitions_preview *preview);

/* The keyspace in which to look for the script, function or index that a command names. */
struct keyspace *definitions_preview_library(const struct definitions_preview *preview,
                                             const struct command_context *given);

/* Replies with the command's error, and returns true, if its script or function is gone. */
bool definitions_preview_refuses(struct definitions_preview *preview,
                                 const struct command_context *given);

/* Whether a permitted command needs code or permissions that only shard 0 will have. */
bool definitions_preview_affects(const struct definitions_preview *preview,
                                 const struct command_context *given);

#endif
