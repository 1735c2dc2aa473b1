/* init_rebuild.h -- rebuilds a deployment's lost directory from the files of its machines. */
#ifndef QUORUM_CLI_INIT_INIT_REBUILD_H
#define QUORUM_CLI_INIT_INIT_REBUILD_H

#include "cli/init/init_secrets.h"

/* Adds to each machine's folder what a rebuild needs beyond the nodes' files. Failures are printed.
 */
MUST_CHECK bool init_rebuild_prepare(const char *directory, const struct init_plan *plan);

/* Writes the plan, the secrets apart from the CA's key, and the machines' certificates. Each folder
 * in copies has the directories quorum-deployment and quorum from one machine's /etc. The newest
 * with a node of shard 0 counts. Failures are printed. */
MUST_CHECK bool init_rebuild(const char *directory, const char *copies);

#endif
