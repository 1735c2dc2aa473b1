/* info_raft.h -- the Raft section of INFO. */
#ifndef QUORUM_CLIENT_STATS_INFO_RAFT_H
#define QUORUM_CLIENT_STATS_INFO_RAFT_H

#include "base/buf.h"
#include "replica/figures.h"
#include "replica/host.h"

void info_raft(struct buf *out, struct replica *replica, const struct replica_figures *figures,
               const struct host_facts *facts);

#endif
