/* left_out.h -- the commands and options of Redis 8 and Valkey that Quorum lacks, and what to use
 * instead.
 *
 * Programs detect features by the beginning of an error, so the explanation is only appended to it.
 * From LEVEL_VALKEY_SCRIPTS on, scripts see these texts and ACL rules may name these commands. The
 * table is therefore replicated behaviour: after a release, a change needs a new feature level.
 */
#ifndef QUORUM_COMMAND_LEFT_OUT_H
#define QUORUM_COMMAND_LEFT_OUT_H

#include "base/slice.h"
#include "wire/reply.h"

struct command_context;

/* Whether a name such as "zmove" or "bless|set", in any case, is that of a missing command. */
bool left_out_has_command(struct slice name);

/* The last reply must be the error for these arguments. Appends an explanation to that error if
 * they use a missing command or option. Call it only for a request that is refused before it enters
 * the log. */
void left_out_explain(const struct slice *arguments, uint32_t count, struct reply *reply);

/* Calls left_out_explain for a running command, from LEVEL_VALKEY_SCRIPTS on. */
void left_out_explain_command(const struct command_context *context);

#endif
