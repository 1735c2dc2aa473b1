/* prefetch.h -- private: fetches the memory that the next commands will read, by their arguments.
 */
#ifndef QUORUM_REPLICA_APPLY_PREFETCH_H
#define QUORUM_REPLICA_APPLY_PREFETCH_H

#include "base/bytes.h"

struct replica;

/* Passes over some commands, as batch_put_command writes them. It uses replica.arguments. */
void prefetch_commands(struct replica *replica, struct bytes_reader *ahead);

/* Call this before each command is read. Both readers began at the same command. */
static inline void prefetch_if_due(struct replica *replica, const struct bytes_reader *reader,
                                   struct bytes_reader *ahead)
{
    if (reader->at >= ahead->at) {
        prefetch_commands(replica, ahead);
    }
}

#endif
