/* build_wait.h -- private: a transaction waits for the builds of the indexes that it searches.
 *
 * Its queries run within a log entry, where they cannot wait, unless it only reads several shards.
 * So EXEC stalls before it is sent, for at most request-timeout. The other shards begin a build at
 * about the same time as this node.
 */
#ifndef QUORUM_CLIENT_REQUEST_BUILD_WAIT_H
#define QUORUM_CLIENT_REQUEST_BUILD_WAIT_H

#include <stdbool.h>

struct command;
struct session;

/* Whether the command is an EXEC that has to stall. transaction_reset ends the wait. */
bool build_wait_holds(struct session *session, const struct command *command);

#endif
