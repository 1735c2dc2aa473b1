/* init_clients.h -- how applications reach a deployment, so that they survive a lost machine.
 *
 * Each function appends text.
 */
#ifndef QUORUM_CLI_INIT_INIT_CLIENTS_H
#define QUORUM_CLI_INIT_INIT_CLIENTS_H

#include "cli/init/init_plan.h"

/* The options of a node for the plan's kinds of clients. */
void init_clients_put_options(const struct init_plan *plan, uint32_t shard, struct buf *out);

/* The configuration of HAProxy, which passes TLS through to the nodes that are ready. */
void init_clients_put_haproxy(const struct init_plan *plan, struct buf *out);

/* The connection URLs, for the operator. */
void init_clients_put_urls(const struct init_plan *plan, struct buf *out);

#endif
