/* config_reload.h -- reading the configuration file again while the node runs (SIGHUP).
 *
 * All sources are read as at the start, so flags and environment go on winning over the file. An
 * option whose value is another than when they were last read gets it, whatever CONFIG SET has made
 * of it meanwhile; every other keeps what it has. An option that is gone from the file gets its
 * default, but requirepass stays until the file says requirepass "", and so does cluster-secret. A
 * mistake anywhere, and a file without any option, where there were some, change nothing at all.
 *
 * What it did, what needs a restart and what is wrong goes into the log.
 */
#ifndef QUORUM_SERVER_CONFIG_CONFIG_RELOAD_H
#define QUORUM_SERVER_CONFIG_CONFIG_RELOAD_H

#include <stdbool.h>

#include "server/config/config.h"

struct config_reload;

/* What a node was started with, borrowed for good, and config as config_load made it of that. */
struct config_reload *config_reload_create(int argc, char *const *argv, char *const *environment,
                                           const struct config *config);
void config_reload_destroy(struct config_reload *reload);

/* Whether the node can go by next. False with a reason; then nothing changes. */
typedef bool config_reload_check(const struct config *next, struct buf *reason, void *context);

/* Whether config has changed. has_cluster: the cluster has options, and what the file says of them
 * is only noted. check is called at most once, last. */
bool config_reload_run(struct config_reload *reload, struct config *config, bool has_cluster,
                       config_reload_check *check, void *context);

/* False if a reload has found that the operator has removed this node from peers. reload may be
 * NULL. */
bool config_reload_still_lists(const struct config_reload *reload, const char *name);

/* "command line" or "environment" if that source gives another cluster-secret than config has, so
 * that a restart would undo the change even after CONFIG REWRITE. Otherwise "". */
const char *config_reload_secret_override(const struct config_reload *reload,
                                          const struct config *config);

#endif
