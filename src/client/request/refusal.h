/* refusal.h -- private: what clients are told of requests that nobody took or confirmed in time. */
#ifndef QUORUM_CLIENT_REQUEST_REFUSAL_H
#define QUORUM_CLIENT_REQUEST_REFUSAL_H

struct replica;

/* What provably was not done, and may be tried again; and what may have been done. */
#define ERROR_NO_LEADER "CLUSTERDOWN No Raft leader"
#define ERROR_UNKNOWN_OUTCOME                                                                      \
    "UNKNOWN The outcome of this write is not known: it was sent to the leader and not confirmed " \
    "in time. Read before you write again"

#define ERROR_REPLY_LOST                                                                           \
    "UNKNOWN The outcome of this write is not known: this node caught up from a snapshot, which "  \
    "does not contain replies. Read before you write again"
/* No write nor read gets further than this, and none was done. */
#define ERROR_STATE_MISSING "CLUSTERDOWN This node has lost its state and waits for a snapshot"

/* The text of an error reply. It says "No Raft leader" only where there is none: who looks for one
 * would look in the wrong place. */
const char *refusal_find_reason(struct replica *replica);

#endif
