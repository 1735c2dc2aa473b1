/* exec_values.h -- private: applies the rules of command/command_values.h to whole transactions.
 *
 * The values that the commands name are weighed first. If they fit, the transaction runs without
 * the rules. Otherwise, or if a script or SORT may use further keys, it runs under the undo
 * journal, because many of its commands may change nothing. A share of a transaction across shards
 * cannot be undone, so its weight alone decides, before that transaction commits.
 */
#ifndef QUORUM_REPLICA_APPLY_EXEC_VALUES_H
#define QUORUM_REPLICA_APPLY_EXEC_VALUES_H

#include "command/meter.h"

struct replica;

/* Equal on all nodes. All zero if the rules do not apply, and below LEVEL_WHOLE_TRANSACTIONS. */
struct exec_values {
    bool are_limited;
    bool uses_other_keys;
    bool can_be_tried;          /* only running the commands shows whether a rule refuses them */
    enum meter_refusal refusal; /* if every command changed all the values that it may */
    uint64_t changed_bytes;
};

/* Weighs commands of the entry that is being applied, and the transactions among them. */
struct exec_values exec_values_weigh(const struct replica *replica, struct slice commands);

#endif
