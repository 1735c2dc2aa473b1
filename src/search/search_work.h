/* search_work.h -- lets long work on an index pause, and lets a query be stopped.
 *
 * Indexing and queries report their steps as they go, at least every few microseconds. A step
 * should take 1 to 10 ns. Indexes are local to a node, so steps are no replicated behaviour.
 * During a pause the keyspace may change, and other queries may read the same index. So nothing
 * that a query uses may be static, or belong to the index.
 */
#ifndef QUORUM_SEARCH_SEARCH_WORK_H
#define QUORUM_SEARCH_SEARCH_WORK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/result.h"

/* Zeroed memory never pauses or stops, and has no limit on memory. */
struct search_work {
    uint64_t steps;
    uint64_t look_at; /* look is called when steps reaches this, and sets it again */
    /* May pause, and may set is_stopped. */
    void (*look)(struct search_work *work);
    void *context;
    uint64_t bytes;     /* that a query holds */
    uint64_t bytes_max; /* 0: no limit */
    bool is_stopped;
    bool lacks_memory; /* which has stopped it */
};

/* For a change of an index, which may pause but always completes. */
static inline void search_charge(struct search_work *work, uint64_t steps)
{
    if ((work->steps += steps) >= work->look_at && work->look != NULL) {
        work->look(work);
    }
}

/* For a query. False: it frees what it holds and fails. Its caller knows the reason. */
MUST_CHECK static inline bool search_spend(struct search_work *work, uint64_t steps)
{
    search_charge(work, steps);
    return !work->is_stopped;
}

/* Call this before a query allocates memory in proportion to the data. False as for search_spend.
 */
MUST_CHECK static inline bool search_reserve(struct search_work *work, uint64_t bytes)
{
    work->bytes += bytes;
    if (work->bytes_max != 0 && work->bytes > work->bytes_max) {
        work->is_stopped = work->lacks_memory = true;
    }
    return !work->is_stopped;
}

/* Optional, for memory that is freed long before the query ends. */
static inline void search_release(struct search_work *work, uint64_t bytes)
{
    work->bytes -= bytes;
}

#endif
