/* command_doubles.h -- doubles in replies, with the digits that the option redis-compat asks for.
 */
#ifndef QUORUM_COMMAND_COMMAND_DOUBLES_H
#define QUORUM_COMMAND_COMMAND_DOUBLES_H

#include "kv/keyspace/keyspace_limits.h"
#include "wire/reply.h"

static inline bool command_has_short_doubles(const struct keyspace *keyspace)
{
    return keyspace_redis_compat(keyspace) >= REDIS_COMPAT_7_4;
}

static inline void command_reply_double(const struct keyspace *keyspace, struct reply *reply,
                                        double value)
{
    (command_has_short_doubles(keyspace) ? reply_short_double : reply_double)(reply, value);
}

#endif
