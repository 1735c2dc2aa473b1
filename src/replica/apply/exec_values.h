/* exec_values.h -- private: applies the rules of command/command_values.h to whole transactions.
 *
 * The values that the commands name are weighed first. If they fit, the transaction runs without
 * the rules. Otherwise, or if a script or SORT may use further keys, only running the commands
 * shows whether a rule refuses them. Most such transactions run once, under the undo journal.
 *
 * The journal cannot undo definitions, node commands or the shares of other shards, and only the
 * client's node would notice a refused read. These transactions get a dry run on every node, which
 * no client sees and which is always undone. If it passes, they run again without the rules.
 *
 * With maxdata, a transaction that may add much more data than its arguments, or unpack many
 * collections, is checked in the same ways, even while all data fits into memory.
 */
#ifndef QUORUM_REPLICA_APPLY_EXEC_VALUES_H
#define QUORUM_REPLICA_APPLY_EXEC_VALUES_H

#include "command/meter.h"

struct command_arguments;
struct replica;

/* Equal on all nodes. All zero without maxdata, and below LEVEL_WHOLE_TRANSACTIONS. */
struct exec_values {
    bool are_limited;
    bool is_whole; /* a lack of memory must not make the transaction fail in part */
    bool uses_other_keys;
    bool may_amplify; /* a command may be refused for the data that it adds */
    bool needs_dry_run;
    enum meter_refusal refusal; /* if every command changed all the values that it may */
    uint64_t changed_bytes;
};

/* Weighs commands of the entry that is being applied, and the transactions among them. */
struct exec_values exec_values_weigh(const struct replica *replica, struct slice commands);

/* The error for a transaction in which a rule has stopped a command of this meter, or NULL. */
const char *exec_values_find_error(const struct meter *meter);

/* The command in the form in which it runs, or NULL if it only gets an error. */
const struct command *exec_values_find_command(const struct keyspace *keyspace,
                                               const struct command_arguments *arguments);

/* Whether a command is a read whose values cannot be weighed, because a pattern names them. */
bool exec_values_reads_by_pattern(const struct command *command,
                                  const struct command_arguments *arguments);

/* Whether a meter allows values of this weight. */
bool exec_values_fit(const struct meter *meter, uint64_t bytes);

#endif
