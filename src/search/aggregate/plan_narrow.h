/* plan_narrow.h -- reduces a plan to choosing and ordering its documents. */
#ifndef QUORUM_SEARCH_AGGREGATE_PLAN_NARROW_H
#define QUORUM_SEARCH_AGGREGATE_PLAN_NARROW_H

#include "search/aggregate/plan.h"

/* Removes the steps and the loads that only the reply needs from a plan that selects. False: the
 * work was stopped. */
MUST_CHECK bool plan_narrow(struct plan *plan, struct search_work *work);

#endif
