/* metrics_internal.h -- what the files of the metrics share, one for each subject. */
#ifndef QUORUM_CLIENT_STATS_METRICS_INTERNAL_H
#define QUORUM_CLIENT_STATS_METRICS_INTERNAL_H

#include "client/executor_internal.h"
#include "client/stats/lifetime.h"
#include "client/stats/metrics.h"
#include "replica/figures.h"
#include "replica/replica.h"
#include "replica/service.h"
#include "replica/snapshot/snapshot.h"
#include "wire/metric_text.h"

struct metrics {
    struct metric_text text;
    const struct executor *executor;
    struct replica *replica;
    struct host_facts facts;
    struct replica_figures figures;
    struct lifetime_totals totals;
};

/* Labels the next sample with a node: its name, or its number while that is not known. */
void metrics_label_peer(struct metrics *metrics, uint64_t id);

void metrics_write_process(struct metrics *metrics);  /* metrics.c */
void metrics_write_raft(struct metrics *metrics);     /* metrics_raft.c */
void metrics_write_peers(struct metrics *metrics);    /* metrics_peers.c */
void metrics_write_disk(struct metrics *metrics);     /* metrics_disk.c */
void metrics_write_commands(struct metrics *metrics); /* metrics_commands.c */
void metrics_write_clients(struct metrics *metrics);  /* metrics_clients.c */
void metrics_write_keys(struct metrics *metrics);     /* metrics_keys.c */
void metrics_write_search(struct metrics *metrics);   /* metrics_search.c */
void metrics_write_shards(struct metrics *metrics);   /* metrics_shards.c */

#endif
