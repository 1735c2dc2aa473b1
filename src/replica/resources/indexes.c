/* indexes.c -- see indexes.h. */
#include "replica/resources/indexes.h"

#include "base/min_max.h"
#include "command/search/search_node.h"
#include "replica/apply/metering.h"
#include "replica/apply/work.h"
#include "replica/read/currency.h"
#include "replica/replica_internal.h"
#include "replica/resources/memory_guard.h"

/* Writes may have filled the memory up to the limit, and the indexes have to fit again after a
 * restart. So a build may exceed the limit by this part. */
enum { OVERSHOOT_DIVISOR = 16 };

static uint64_t read_clock(void *context)
{
    return replica_monotonic_us(context);
}

static uint64_t find_room(void *context)
{
    const struct replica *replica = context;
    const struct memory_guard *guard = memory_guard_of(replica);
    const uint64_t room = metering_room_below_maxmemory(replica);
    const uint64_t limit = guard->full_bytes + guard->full_bytes / OVERSHOOT_DIVISOR;
    return guard->is_known ? min_u64(room, minus_u64(limit, memory_guard_data_bytes(replica)))
                           : room;
}

static uint64_t find_query_room(void *context)
{
    return metering_read_room(context);
}

static uint64_t find_timeout_ms(void *context)
{
    return replica_options(context)->request_timeout_ms;
}

void indexes_create(struct replica *replica, uint64_t seed)
{
    const struct search_host host = {.context = replica,
                                     .now_us = read_clock,
                                     .find_room = find_room,
                                     .find_query_room = find_query_room,
                                     .request_timeout_ms = find_timeout_ms,
                                     .pause = work_pause};
    replica->search = search_node_create(&host, seed);
}

bool indexes_turn(struct replica *replica)
{
    if (replica_is_paused(replica)) {
        return false;
    }
    const bool has_more = search_node_turn(replica->search);
    if (!replica_is_loading(replica)) {
        search_node_note_caught_up(replica->search);
    }
    return has_more;
}

bool indexes_have_work(const struct replica *replica)
{
    return !replica_is_paused(replica) && search_node_has_work(replica->search);
}

uint64_t indexes_deadline_ms(const struct replica *replica)
{
    return replica_is_paused(replica) ? UINT64_MAX : search_node_due_ms(replica->search);
}
