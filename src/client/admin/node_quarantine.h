/* node_quarantine.h -- private: what clients see of a quarantine (replica/quarantine/quarantine.h).
 */
#ifndef QUORUM_CLIENT_ADMIN_NODE_QUARANTINE_H
#define QUORUM_CLIENT_ADMIN_NODE_QUARANTINE_H

struct buf;
struct command;
struct replica;

/* The error for a command that needs a current state on a quarantined node; NULL: it may run. */
const char *node_quarantine_find_refusal(const struct replica *replica,
                                         const struct command *command);

/* Appends the raft_quarantined_* lines of INFO. */
void node_quarantine_write_info(const struct replica *replica, struct buf *out);

#endif
