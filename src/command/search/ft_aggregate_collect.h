/* ft_aggregate_collect.h -- feeds the documents of one shard into the pipeline of FT.AGGREGATE. */
#ifndef QUORUM_COMMAND_SEARCH_FT_AGGREGATE_COLLECT_H
#define QUORUM_COMMAND_SEARCH_FT_AGGREGATE_COLLECT_H

#include "command/search/search_run.h"
#include "search/aggregate/pipeline.h"

/* A parsed command. Each shard and the client's node make an equal one. */
struct aggregation {
    enum round_task task;
    struct search_profile *profile;
    struct aggregate_request request;
    struct query query;
    struct plan plan;
    struct pipeline *pipeline;
    bool must_be_small; /* a large result is refused, and gets a round of its own */
};

void aggregation_deinit(struct aggregation *aggregation);

/* The rows in a page of its cursor. */
static inline uint64_t aggregation_page_rows(const struct aggregation *aggregation)
{
    enum { CURSOR_ROWS_DEFAULT = 1000 };
    const uint64_t rows = (uint64_t)aggregation->request.cursor_rows;
    return rows == 0 ? CURSOR_ROWS_DEFAULT : rows;
}

/* Collects the part that the brief asks for. False: an error, or the work was stopped. */
MUST_CHECK bool ft_aggregate_collect(struct search_run *run, const struct aggregation *aggregation,
                                     struct buf *part);

/* Appends the number of hits, and for each a row with the values that the plan loads. Their scores
 * and distances are the caller's to add. False: an error, or the work was stopped. */
MUST_CHECK bool ft_aggregate_put_sources(struct search_run *run,
                                         const struct aggregation *aggregation,
                                         const struct hits *hits, struct buf *part);

#endif
