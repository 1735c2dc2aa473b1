/* server_copy.h -- keeps a node that runs on a copied disk away from the original's members.
 *
 * The log of a copy lists the original's addresses, and the original's nodes cannot tell the copy
 * from a member that has moved. A node with a new Raft address therefore avoids those addresses:
 *
 *   - for good, if the option peers gives all other members new addresses too;
 *   - otherwise until it has found that no node with its ID runs at its former address.
 */
#ifndef QUORUM_SERVER_SERVER_COPY_H
#define QUORUM_SERVER_SERVER_COPY_H

#include "raft/raft.h"

struct server;

struct server_copy {
    uint64_t avoided[LIMIT_MEMBERS]; /* hashes of a member's ID and its former address */
    uint32_t avoided_count;
    char former[LIMIT_ADDRESS_BYTES]; /* this node's; while it is set, no member is dialled */
    bool has_twin;
};

/* Call this before the first member is dialled. bootstrap: the members when the data directory was
 * new. False: the directory cannot be written (logged). */
MUST_CHECK bool server_copy_open(struct server *server, const struct raft_configuration *bootstrap);
void server_copy_turn(struct server *server);

/* Where to dial a member; "": only at an address that it reports, or that peers suggests. */
const char *server_copy_address(const struct server *server, const struct raft_member *member);

#endif
