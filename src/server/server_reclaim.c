/* server_reclaim.c -- decides which cursors and queries are dropped when memory runs out. */
#include "base/mem_reclaim.h"
#include "base/min_max.h"
#include "client/forward/forward.h"
#include "command/search/search_node.h"
#include "replica/call/call_answers.h"
#include "replica/service.h"
#include "server/memory_limit.h"
#include "server/server_internal.h"

enum { RESERVE_DIVISOR = 16, RESERVE_BYTES_MAX = 64 * 1024 * 1024 };

/* Leaves out two copies of the longest string, because the threads that save snapshots make such
 * copies and cannot reclaim memory. */
static uint64_t measure_free_bytes(void *context)
{
    const struct server *server = context;
    const uint64_t bytes = loop_free_bytes(&server->loop);
    return minus_u64(bytes != UINT64_MAX ? bytes : server->memory.free_bytes,
                     2 * memory_guard_of(server->loop.replica)->longest_string_bytes);
}

static uint64_t find_reserve(const struct server *server)
{
    return min_u64(server->memory.usable_bytes / RESERVE_DIVISOR, RESERVE_BYTES_MAX);
}

/* Makes one query fail, and returns whether that has freed memory. */
static bool end_query(const struct server *server, bool is_settled)
{
    struct replica *replica = server->loop.replica;
    const struct memory_shortage shortage = {
        .spared_bytes = find_reserve(server) / 4,
        .counts_stacks = memory_limit_counts_addresses(&server->memory),
        .is_settled = is_settled && !replica_is_paused(replica)};
    return forward_drop_query_parts(executor_of(replica), shortage.spared_bytes) ||
           search_node_end_query(replica_search(replica), shortage) ||
           (shortage.is_settled && call_answers_drop_query(replica));
}

/* Prefers to free cursor rows that can be loaded again. If those are not enough, it aborts queries,
 * and drops cursors only as a last resort. */
static uint64_t reclaim(void *context, uint64_t size, bool is_settled)
{
    struct server *server = context;
    struct search_node *search = replica_search(server->loop.replica);
    const uint64_t reserve = find_reserve(server);
    if (search_node_bytes(search) == 0) {
        return reserve / 8;
    }
    struct cursors *cursors = search_node_cursors(search);
    const uint64_t reloadable = cursors_figures(cursors, slice_of(NULL, 0)).spare_bytes;
    const uint64_t needed = size + reserve;
    uint64_t free_bytes = measure_free_bytes(server);
    while (minus_u64(needed, free_bytes) > reloadable && end_query(server, is_settled)) {
        free_bytes = measure_free_bytes(server);
    }
    /* An aborted query frees its memory only after it has next checked its state. No cursor is
     * dropped for that memory meanwhile, as long as half of the reserve is really free. Rows that
     * can be loaded again are freed in any case. */
    const uint64_t lacking = minus_u64(needed, free_bytes);
    const uint64_t coming =
        lacking > 0 ? min_u64(search_node_ending_bytes(search), reserve / 2) : 0;
    cursors_give_way(cursors, max_u64(minus_u64(lacking, coming), min_u64(lacking, reloadable)));
    return max_u64(minus_u64(free_bytes, needed) / 2, reserve / 8);
}

void server_reclaim_watch(struct server *server)
{
    cursors_set_gauge(search_node_cursors(replica_search(server->loop.replica)),
                      (struct memory_gauge){measure_free_bytes, server, find_reserve(server)});
    mem_reclaim_set(reclaim, server);
}

uint64_t server_reclaim_query_bytes(const struct server *server)
{
    struct replica *replica = server->loop.replica;
    const bool counts_stacks = memory_limit_counts_addresses(&server->memory);
    return forward_query_parts_bytes(executor_of(replica)) + call_answers_query_bytes(replica) +
           (counts_stacks ? search_node_stack_bytes(replica_search(replica)) : 0);
}
