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

struct pipeline;

/* The row is valid during the call. */
typedef bool row_visitor(void *context, struct datum *row);

/* Borrows its arguments. */
struct pipeline *pipeline_create(const struct plan *plan, struct search_work *work,
                                 struct search_error *error);
/* Accepts NULL. */
void pipeline_destroy(struct pipeline *pipeline);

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

/* Fails because of a malformed part. */
bool pipeline_refuse_part(struct search_error *error);

#endif
