/* cold_writes.h -- private: writes whose values are cold. Their state is in cold_reads.h.
 *
 * A write or a transaction waits for its values before it is proposed. Otherwise its entry would
 * hold up this node's later entries and reads. The other nodes load the values as it is replicated.
 */
#ifndef QUORUM_CLIENT_REQUEST_COLD_WRITES_H
#define QUORUM_CLIENT_REQUEST_COLD_WRITES_H

#include "client/executor.h"

struct admitted;
struct session;

/* For a write that is about to be admitted. False: it is stalled until its values have come, or is
 * refused because the disk hangs, as result says. */
bool cold_writes_admit(struct session *session, const struct admitted *write,
                       enum execute_result *result);

/* Parks a write whose load is in flight. Returns false instead if the disk hangs. */
bool cold_writes_park(struct session *session);

#endif
