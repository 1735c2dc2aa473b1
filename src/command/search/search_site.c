/* search_site.c -- see search_site.h. */
#include "command/search/search_site.h"

#include "base/fiber.h"
#include "base/min_max.h"
#include "kv/keyspace/keyspace_limits.h"

enum {
    QUERY_BYTES_MIN = 32 * 1024 * 1024,
    COLD_QUERY_BYTES_MIN = 2 * LIMIT_COLD_VALUE_BYTES,
};

void search_site_deinit(struct search_site *site)
{
    key_routes_deinit(&site->routes);
    while (site->idle_count > 0) {
        fiber_destroy(site->idle_fibers[--site->idle_count]);
    }
}

uint64_t search_site_query_room(const struct search_site *site)
{
    /* A small node has no large results, unless its data exceeds its memory. */
    const bool has_maxdata =
        site->keyspace != NULL && keyspace_budgets(site->keyspace)->data_bytes_max != 0;
    return max_u64(site->host.find_query_room(site->host.context),
                   has_maxdata ? COLD_QUERY_BYTES_MIN : QUERY_BYTES_MIN);
}

bool search_task_run(struct search_task *task, uint64_t end_us)
{
    struct search_site *site = task->site;
    task->end_us = end_us;
    task->end_steps = task->work.steps + SEARCH_SLICE_STEPS;
    task->work.look_at = task->work.steps + SEARCH_LOOK_STEPS;
    bool is_paused = false;
    if (task->fiber != NULL) {
        is_paused = fiber_resume(task->fiber);
    } else {
        task->fiber = site->idle_count > 0 ? site->idle_fibers[--site->idle_count]
                                           : fiber_create(SEARCH_STACK_BYTES);
        is_paused = fiber_run(task->fiber, task->function, task->work.context);
    }
    if (is_paused) {
        return true;
    }
    if (site->idle_count < SEARCH_IDLE_FIBERS_MAX) {
        site->idle_fibers[site->idle_count++] = task->fiber;
    } else {
        fiber_destroy(task->fiber);
    }
    task->fiber = NULL;
    return false;
}

bool search_site_want(const struct search_site *site, const struct item *item, enum load_rank rank,
                      struct value_wait *wait)
{
    *wait = (struct value_wait){keyspace_await(site->keyspace, 0, item, rank) != WANTED_IS_THERE,
                                keyspace_arrivals(site->keyspace)};
    return !wait->is_waiting;
}

bool search_site_is_waiting(const struct search_site *site, const struct value_wait *wait)
{
    return wait->is_waiting && site->keyspace != NULL &&
           wait->arrivals == keyspace_arrivals(site->keyspace);
}
