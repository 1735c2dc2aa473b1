/* exec_weight.h -- private: how large the reply of a transaction will be at least.
 *
 * Its commands run in one go, so their replies cannot be made as the client takes them. What is
 * certain to be more than one client may be owed is not made at all.
 */
#ifndef QUORUM_REPLICA_APPLY_EXEC_WEIGHT_H
#define QUORUM_REPLICA_APPLY_EXEC_WEIGHT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"

struct command_arguments;
struct keyspace;

/* Whether the strings that the first commands of a transaction ask for, up to its first write, have
 * more bytes than that. commands is as in an entry; arguments is room to read them into. */
bool exec_weight_exceeds(struct keyspace *keyspace, struct slice commands,
                         struct command_arguments *arguments, uint64_t bytes_max);

#endif
