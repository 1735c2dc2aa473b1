/* forward_memory.c -- makes large commands take turns while memory is short. */
#include "client/forward/forward_internal.h"

#include "base/min_max.h"
#include "command/command_search.h"
#include "replica/resources/memory_guard.h"

uint64_t forward_large_bytes(const struct forwarding *forwarding)
{
    enum { LARGE_BYTES = 1024 * 1024 };
    const uint64_t bytes = buf_size(&forwarding->items);
    if (bytes < LARGE_BYTES || forwarding->is_held) {
        return 0;
    }
    const struct forward_item *item = forward_item_at(forwarding, 0);
    return item->waiter.may_block || command_is_query(item->command) ? 0 : bytes;
}

static bool has_turn(const struct forwarding *forwarding)
{
    return forwarding->tries.count > 0 && !forwarding->tries.was_unsent;
}

static bool awaits_shard(struct replica *replica, const struct forwarding *forwarding)
{
    return forwarding->tries.was_unsent &&
           !calls_can_reach(replica, forwarding->tries.unsent_shard);
}

/* The memory that the copies of a large queue may take during its turn. */
static uint64_t count_turn_bytes(struct replica *replica, const struct forwarding *forwarding)
{
    /* The queue, the plan, the call, the batch, the assembly, the log entry and the value. A call
     * to another shard that is down has only the first three. */
    enum { COPIES = 7, CALL_COPIES = 3 };
    const uint64_t bytes = forward_large_bytes(forwarding);
    if (bytes == 0 || awaits_shard(replica, forwarding)) {
        return 0;
    }
    const struct run *run = forwarding->run;
    const bool is_stuck = run != NULL && run->shares_count == 1 &&
                          run->shares[0]->shard != shards_state(replica)->number &&
                          calls_is_shard_down(replica, run->shares[0]->shard);
    return bytes * (is_stuck ? CALL_COPIES : COPIES);
}

bool forward_waits_for_memory(const struct session *session)
{
    struct replica *replica = session->executor->replica;
    const struct forwarding *own = session->forwarding;
    if (forward_large_bytes(own) == 0 || has_turn(own)) {
        return false;
    }
    if (awaits_shard(replica, own)) { /* Even a refused try copies the command, so it is rare. */
        return executor_now_ms(session->executor) <
               own->tries.unsent_ms + replica_options(replica)->request_timeout_ms / 8;
    }
    uint64_t earlier = 0;
    const struct list *sessions = &session->executor->forwarder->sessions;
    for (struct list *link = sessions->next; link != sessions; link = link->next) {
        const struct forwarding *other = LIST_MEMBER(link, struct forwarding, link);
        const uint64_t size = count_turn_bytes(replica, other);
        if (size > 0 &&
            (has_turn(other) || forward_waiting_since_ms(other) < forward_waiting_since_ms(own))) {
            earlier += size;
        }
    }
    const struct memory_guard *guard = memory_guard_of(replica);
    return earlier > 0 && guard->is_known &&
           earlier + count_turn_bytes(replica, own) >
               minus_u64(guard->available_bytes, guard->resident_bytes);
}
