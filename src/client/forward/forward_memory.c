/* forward_memory.c -- makes large commands take turns while memory is short. */
#include "client/forward/forward_internal.h"

#include "base/mem_reclaim.h"
#include "base/min_max.h"
#include "command/command_search.h"
#include "command/command_slots.h"
#include "command/command_values.h"
#include "replica/resources/memory_guard.h"
#include "replica/shard/definitions.h"

/* A write has a copy in the queue, the plan, the call, the batch, the assembly, the log entry and
 * the value. A write for one shard frees its plan at once. If that is another shard, two copies of
 * its message replace the last four. */
enum { COPIES = 7, OWN_SHARD_COPIES = 6, OTHER_SHARD_COPIES = 4 };

uint64_t forward_large_bytes(const struct forwarding *forwarding)
{
    const uint64_t bytes = buf_size(&forwarding->items);
    if (bytes < MEM_LARGE_WRITE_BYTES || forwarding->is_held) {
        return 0;
    }
    const struct forward_item *item = forward_item_at(forwarding, 0);
    return item->waiter.may_block || command_is_query(item->command) ? 0 : bytes;
}

static bool has_turn(const struct forwarding *forwarding)
{
    return forwarding->tries.count > 0 && !forwarding->tries.must_wait &&
           !forwarding->tries.was_unsent;
}

static bool awaits_shard(struct replica *replica, const struct forwarding *forwarding)
{
    return forwarding->tries.was_unsent &&
           !calls_can_reach(replica, forwarding->tries.unsent_shard);
}

static bool is_stuck(struct replica *replica, const struct share *share)
{
    return share->shard != shards_state(replica)->number &&
           (!calls_can_reach(replica, share->shard) ||
            calls_is_shard_stalled(replica, share->shard));
}

/* The memory that other large commands may still take. */
struct demand {
    uint64_t running_bytes;
    uint64_t waiting_bytes;
    uint64_t stuck_bytes; /* the size of the largest call to a failed shard */
};

/* Detecting a failed shard takes longer than measuring the free memory. The measurement therefore
 * includes the copies that a call to such a shard has made, and they must not count twice. */
static void add_turn(struct replica *replica, const struct forwarding *forwarding,
                     struct demand *demand)
{
    const struct run *run = forwarding->run;
    uint64_t healthy_bytes = 0;
    bool has_stuck_share = false;
    for (uint32_t i = 0; run != NULL && i < run->shares_count; i++) {
        const struct share *share = run->shares[i];
        const uint64_t bytes = run->form == RUN_DIRECT
                                   ? forward_large_bytes(forwarding)
                                   : buf_size(&share->commands) + buf_size(&share->effects);
        if (is_stuck(replica, share)) {
            has_stuck_share = true;
            demand->stuck_bytes = max_u64(demand->stuck_bytes, max_u64(bytes, 1));
        } else {
            healthy_bytes += bytes;
        }
    }
    demand->running_bytes +=
        COPIES * (has_stuck_share ? healthy_bytes : forward_large_bytes(forwarding));
}

/* Returns how many copies of the oldest command this node will hold. */
static uint8_t count_copies(const struct forwarding *own)
{
    struct executor *executor = own->session->executor;
    const struct command *command = forward_item_at(own, 0)->command;
    const uint32_t place = command->id == COMMAND_EXEC ? PLACE_ANY : forward_find_first_place(own);
    if (place >= LIMIT_SHARDS || command_uses_other_keys(command) ||
        definitions_need_first_shard(command)) {
        return COPIES;
    }
    return place == shards_state(executor->replica)->number ? OWN_SHARD_COPIES : OTHER_SHARD_COPIES;
}

/* The memory that a command needs to overtake a stuck call. Waiting would take seconds, so the
 * estimate has no margin, and omits the copy in the queue, which already exists. Resending the
 * stuck call takes two copies, one of them in the message buffer that all calls share. */
static uint64_t count_passing_bytes(struct forwarding *own, uint64_t stuck_bytes)
{
    const uint64_t bytes = forward_large_bytes(own);
    if (own->tries.copies == 0) {
        own->tries.copies = count_copies(own);
    }
    return (own->tries.copies - 1U) * bytes + 2 * stuck_bytes - min_u64(bytes, stuck_bytes);
}

bool forward_waits_for_memory(const struct session *session)
{
    struct replica *replica = session->executor->replica;
    struct forwarding *own = session->forwarding;
    struct list *queues = &session->executor->forwarder->large_queues;
    list_remove(&own->large_link);
    if (forward_large_bytes(own) == 0) {
        return false;
    }
    list_push_back(queues, &own->large_link);
    if (has_turn(own)) {
        return false;
    }
    if (awaits_shard(replica, own)) { /* Even a refused try copies the command, so it is rare. */
        return executor_now_ms(session->executor) <
               own->tries.unsent_ms + replica_options(replica)->request_timeout_ms / 8;
    }
    struct demand demand = {0};
    for (struct list *link = queues->next; link != queues; link = link->next) {
        const struct forwarding *other = LIST_MEMBER(link, struct forwarding, large_link);
        if (forward_large_bytes(other) == 0 || awaits_shard(replica, other)) {
            continue;
        }
        if (has_turn(other)) {
            add_turn(replica, other, &demand);
        } else if (forward_waiting_since_ms(other) < forward_waiting_since_ms(own)) {
            demand.waiting_bytes += COPIES * forward_large_bytes(other);
        }
    }
    const struct memory_guard *guard = memory_guard_of(replica);
    const uint64_t free_bytes =
        guard->is_known ? minus_u64(guard->available_bytes, guard->resident_bytes) : UINT64_MAX;
    /* Older commands may not fit until a stuck call times out, so one that fits overtakes them. */
    if (demand.stuck_bytes > 0) {
        return demand.running_bytes + count_passing_bytes(own, demand.stuck_bytes) > free_bytes;
    }
    const uint64_t earlier = demand.running_bytes + demand.waiting_bytes;
    /* A shard may have failed unnoticed, so leave room for one more command of this size. */
    return earlier > 0 && earlier + (2 * COPIES - 1) * forward_large_bytes(own) > free_bytes;
}
