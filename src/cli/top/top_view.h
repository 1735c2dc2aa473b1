/* top_view.h -- what quorumctl top shows of one look at a cluster. */
#ifndef QUORUM_CLI_TOP_TOP_VIEW_H
#define QUORUM_CLI_TOP_TOP_VIEW_H

#include <jansson.h>

#include "cli/cluster/ctl_survey.h"
#include "cli/ctl_shards.h"
#include "cli/top/top_load.h"

/* A look: all nodes, and of those that answer what they do. */
struct top_look {
    int64_t unix_ms;
    bool is_of_shard;                /* of one among several */
    const struct ctl_shards *shards; /* borrowed, if the named node was surveyed; or NULL */
    struct ctl_survey survey;
    struct top_load loads[LIMIT_MEMBERS + 1];  /* in the order of survey.nodes */
    struct top_rates rates[LIMIT_MEMBERS + 1]; /* since the look before */
};

/* Appends a headline, a line for each node, and what is wrong. A table that is wider than width
 * loses the columns that matter least, and other lines are broken; width 0: there is no limit. */
void top_view_write(const struct top_look *look, size_t width, struct buf *out);

/* The same for programs; the caller owns it. */
json_t *top_view_json(const struct top_look *look);

/* Appends a line for each shard and running move, and what is wrong with the shards as a whole. */
void top_view_write_shards(const struct ctl_shards *shards, size_t width, struct buf *out);

#endif
