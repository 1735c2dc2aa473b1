/* exec_entry.h -- recognizes a transaction among the commands of an entry. exec.h runs it. */
#ifndef QUORUM_REPLICA_APPLY_EXEC_ENTRY_H
#define QUORUM_REPLICA_APPLY_EXEC_ENTRY_H

#include <stdbool.h>

#include "wire/entry_payload.h"

enum { EXEC_ARGUMENTS = 3 };

static inline bool exec_is_entry(const struct command_arguments *arguments)
{
    return arguments->count == EXEC_ARGUMENTS && slice_is_word(arguments->slices[0], "exec");
}

#endif
