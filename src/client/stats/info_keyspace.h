/* info_keyspace.h -- private: INFO's section Keyspace, which covers all shards for a session whose
 * commands are forwarded.
 */
#ifndef QUORUM_CLIENT_STATS_INFO_KEYSPACE_H
#define QUORUM_CLIENT_STATS_INFO_KEYSPACE_H

#include <stdbool.h>

#include "base/buf.h"

struct executor;
struct session;

/* Whether INFO has to stall for the counts of the shards. Call it each time that the command is
 * offered, and end the session's wait after writing the section. It never stalls for long. */
bool info_keyspace_holds(struct session *session);

/* A shard that has not answered counts as in its last report. */
void info_keyspace_write(const struct session *session, struct buf *out);

#endif
