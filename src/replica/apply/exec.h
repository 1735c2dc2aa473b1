/* exec.h -- private: a transaction as the log has it, and running it on every node.
 *
 * It is one command, "exec", with two more arguments: the watches (watches.h), and the commands as
 * a batch has them. All of it runs, or nothing where a watched key is not as it was. Its commands
 * share one budget; once that is used up, the rest of them fail.
 */
#ifndef QUORUM_REPLICA_APPLY_EXEC_H
#define QUORUM_REPLICA_APPLY_EXEC_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "command/command.h"
#include "replica/apply/exec_entry.h"

struct applied_command;
struct command_arguments;
struct prng;
struct replica;

/* What waits for something other than the keyspace, and has no place in one unit. */
bool exec_may_wait(const struct replica *replica, const struct command *command);

/* Runs the transaction that replica->arguments hold, with exactly one reply. */
void exec_run(struct replica *replica, struct applied_command *whole, struct prng *prng);

struct dry_run_result {
    const char *error; /* why the transaction must not run, or NULL */
    uint64_t steps;
    uint64_t added_bytes;
};

/* Makes a dry run (exec_values.h) of commands of a call that has not begun, without checking
 * permissions. If there is a filter, only the commands that it selects run. The commands may
 * include transactions, and all share one budget. */
typedef bool exec_filter(const struct command_context *command);
struct dry_run_result exec_dry_run(struct replica *replica, struct slice commands,
                                   const struct prng *prng, exec_filter *selects);

/* Makes a dry run in which each command or transaction has its own budgets, as in a pipeline.
 * Returns the added bytes, or UINT64_MAX if a lack of memory or disk space has stopped a command.
 */
uint64_t exec_measure_pipeline(struct replica *replica, struct slice commands,
                               const struct prng *prng, exec_filter *selects);

/* The commands of the transaction if a share consists of one EXEC, or else an empty slice. */
struct slice exec_unwrap(struct slice share);

#endif
