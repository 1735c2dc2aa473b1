/* pipeline.h -- runs the steps of a plan, partly on each shard and partly at the client's node.
 *
 * A shard pushes the rows of its documents as far as the first step that sorts, limits or groups.
 * Its part is the state of that step. The client's node merges the parts in a pipeline of its own,
 * and runs the remaining steps. The result does not depend on how the documents were divided.
 *
 * False or NULL means an error, or that the work was stopped. Only pipeline_destroy may follow.
 */
#ifndef QUORUM_SEARCH_AGGREGATE_PIPELINE_H
#define QUORUM_SEARCH_AGGREGATE_PIPELINE_H

#include "search/aggregate/plan.h"
#include "search/search_profile.h"

struct pipeline;

/* The row is valid during the call. */
typedef bool row_visitor(void *context, struct datum *row);

/* Borrows its arguments. */
struct pipeline *pipeline_create(const struct plan *plan, struct search_work *work,
                                 struct search_error *error);
/* Accepts NULL. */
void pipeline_destroy(struct pipeline *pipeline);

/* pipeline_destroy adds the figures of the steps to this profile, which may be NULL. */
void pipeline_set_profile(struct pipeline *pipeline, struct search_profile *profile);

/* Runs only the APPLY and FILTER steps, for a row that a plan without GROUPBY has chosen earlier.
 */
MUST_CHECK bool pipeline_compute(struct pipeline *pipeline, struct datum *row, bool *passes);

/* The memory of the rows that it keeps for the part. */
uint64_t pipeline_part_bytes(const struct pipeline *pipeline);

/* Takes a row with a column for each of the plan's sources, and fills the columns of APPLY. */
MUST_CHECK bool pipeline_push(struct pipeline *pipeline, struct datum *row);

/* Counts rows that were not pushed because the first step would have dropped them. */
void pipeline_skip(struct pipeline *pipeline, uint64_t count);

/* Appends the part. The visitor gets each document's row before it is written, and may fill the
 * columns that no step uses. */
MUST_CHECK bool pipeline_put_part(struct pipeline *pipeline, struct buf *out, row_visitor *complete,
                                  void *context);

/* The part may be malformed. */
MUST_CHECK bool pipeline_merge_part(struct pipeline *pipeline, struct slice part);

/* Visits the rows of the result in order. The total also counts those that the limits after the
 * last GROUPBY have dropped. */
MUST_CHECK bool pipeline_finish(struct pipeline *pipeline, row_visitor *visit, void *context,
                                uint64_t *total);

/* Returns where the visitor of pipeline_finish finds the key of its row. Call it at most once, and
 * only for a plan without GROUP. */
const struct datum *pipeline_track_keys(struct pipeline *pipeline);

#endif
