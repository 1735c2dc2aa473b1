/* node_health.h -- this node's findings by the health rules, for INFO and the metrics.
 *
 * facts is the text of the INFO fields that the rules read (info_write_health_facts).
 */
#ifndef QUORUM_CLIENT_STATS_NODE_HEALTH_H
#define QUORUM_CLIENT_STATS_NODE_HEALTH_H

#include "wire/metric_text.h"

struct replica;

void node_health_write_info(struct replica *replica, const char *facts, struct buf *out);
void node_health_write_metrics(struct replica *replica, const char *facts,
                               struct metric_text *text);

#endif
