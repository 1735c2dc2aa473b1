/* groups.h -- the groups of one GROUPBY step. Private to this directory.
 *
 * False or NULL means that the work was stopped, or that a reader is bad.
 */
#ifndef QUORUM_SEARCH_AGGREGATE_GROUPS_H
#define QUORUM_SEARCH_AGGREGATE_GROUPS_H

#include "search/aggregate/plan.h"

/* Zeroed memory has no groups, and may be passed to groups_deinit. */
struct groups {
    const struct plan_step *step;
    struct reducer_memory memory;
    struct row_set set;   /* the link of a node points to its reducers' states */
    struct row_list list; /* the rows of the set */
    struct datum *row;    /* of the step's output width */
    uint32_t *positions;  /* in the arrays among a row's keys */
    struct datum_store store;
    struct datum_store scratch;
};

MUST_CHECK bool groups_init(struct groups *groups, const struct plan_step *step,
                            struct search_work *work);
void groups_deinit(struct groups *groups);

/* Adds a row to its group. With arrays as keys, it is in a group for each combination of items. */
MUST_CHECK bool groups_add(struct groups *groups, const struct datum *row);

/* Appends all groups for groups_merge. */
MUST_CHECK bool groups_put(struct groups *groups, struct buf *out);
MUST_CHECK bool groups_merge(struct groups *groups, struct bytes_reader *reader);

/* Sorts the list by the keys of the groups. */
MUST_CHECK bool groups_sort(struct groups *groups);

/* The output row of a group in the list, without column 0. It is valid until the next call. */
struct datum *groups_finish(struct groups *groups, size_t position);

#endif
