/* ft_aggregate_collect.h -- feeds the documents of one shard into the pipeline of FT.AGGREGATE. */
#ifndef QUORUM_COMMAND_SEARCH_FT_AGGREGATE_COLLECT_H
#define QUORUM_COMMAND_SEARCH_FT_AGGREGATE_COLLECT_H

#include "command/search/search_run.h"
#include "search/aggregate/pipeline.h"

/* A parsed command. Each shard and the client's node make an equal one. */
struct aggregation {
    struct aggregate_request request;
    struct query query;
    struct plan plan;
    struct pipeline *pipeline;
};

/* False: an error, or the work was stopped. */
MUST_CHECK bool ft_aggregate_collect(struct search_run *run, const struct aggregation *aggregation,
                                     struct buf *part);

#endif
