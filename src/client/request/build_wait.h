/* build_wait.h -- private: a transaction waits for the builds of the indexes that it searches.
 *
 * On the direct transport its queries run within a log entry, where they cannot wait. So EXEC
 * stalls before it is sent, for at most request-timeout.
 */
#ifndef QUORUM_CLIENT_REQUEST_BUILD_WAIT_H
#define QUORUM_CLIENT_REQUEST_BUILD_WAIT_H

#include <stdbool.h>

struct session;

/* Whether the EXEC of a transaction with searches has to stall. transaction_reset ends the wait. */
bool build_wait_holds(struct session *session);

#endif
