/* wait_queue.c -- see wait_queue.h. The events of the queues are defined in request/wake.c. */
#include "client/wait_queue.h"

#include "base/min_max.h"
#include "client/executor_internal.h"

/* Some states change with time alone, so a node with parked entries has a turn this often. */
enum { STATE_CHECK_MS = 20 };

void wait_queues_deinit(struct wait_queues *waits)
{
    for (enum wait_queue queue = 0; queue < WAIT_QUEUES; queue++) {
        heap_deinit(&waits->queues[queue]);
    }
    heap_deinit(&waits->timers);
}

void wait_entry_cancel(struct executor *executor, struct wait_entry *entry)
{
    executor->waits->parked_count -= wait_entry_is_parked(entry);
    heap_remove(&entry->place);
    heap_remove(&entry->timer);
}

void wait_entry_wake(struct executor *executor, struct wait_entry *entry)
{
    const bool was_parked = wait_entry_is_parked(entry);
    wait_entry_cancel(executor, entry);
    if (was_parked) {
        executor->waits->wakes++;
        entry->wake(executor, entry);
    }
}

/* Whether the commands of a queue may fail or continue because a long command is suspended. */
static bool depends_on_suspension(enum wait_queue queue)
{
    return queue == QUEUE_ROUND || queue == QUEUE_ANSWER || queue == QUEUE_SHARD_REPLY ||
           queue == QUEUE_QUERY || queue == QUEUE_HOST || queue == QUEUE_ADMIN;
}

void wait_queue_wake(struct executor *executor, enum wait_queue queue)
{
    for (enum wait_queue other = 0; other < WAIT_QUEUES; other++) {
        const struct heap *heap = &executor->waits->queues[other];
        while (heap->count > 0 && (other == queue || queue == QUEUE_STATUS ||
                                   (queue == QUEUE_SUSPENSION && depends_on_suspension(other)))) {
            wait_entry_wake(executor, LIST_MEMBER(heap_first(heap), struct wait_entry, place));
        }
    }
}

void wait_queue_follow(struct executor *executor, enum wait_queue queue)
{
    struct wait_queues *waits = executor->waits;
    const uint64_t state = waits->read_state(executor, queue);
    if (state != waits->states[queue]) {
        waits->states[queue] = state;
        wait_queue_wake(executor, queue);
    }
}

/* Clients are also served after a turn has given its deadline to the host. */
static void want_turn_by(struct executor *executor, uint64_t due_ms)
{
    if (due_ms < executor->waits->due_ms) {
        executor->waits->due_ms = due_ms;
        replica_want_turn(executor->replica);
    }
}

void wait_entry_park(struct executor *executor, struct wait_entry *entry, enum wait_queue queue,
                     uint64_t target)
{
    executor->waits->parked_count += !wait_entry_is_parked(entry);
    heap_remove(&entry->place);
    /* The entry has seen the present state, which may change back before the turn ends. */
    wait_queue_follow(executor, QUEUE_STATUS);
    wait_queue_follow(executor, QUEUE_SUSPENSION);
    if (queue > QUEUE_SUSPENSION && queue < WAIT_STATE_QUEUES) {
        wait_queue_follow(executor, queue);
    }
    heap_put(&executor->waits->queues[queue], &entry->place, target);
    want_turn_by(executor, executor_now_ms(executor) + STATE_CHECK_MS);
    if (queue == QUEUE_NEXT_TURN && !replica_is_paused(executor->replica)) {
        replica_want_turn(executor->replica);
    }
}

void wait_entry_wake_by(struct executor *executor, struct wait_entry *entry, uint64_t due_ms)
{
    if (due_ms < (entry->timer.heap == NULL ? UINT64_MAX : entry->timer.key)) {
        heap_put(&executor->waits->timers, &entry->timer, due_ms);
        want_turn_by(executor, due_ms);
    }
}

void wait_queues_turn(struct executor *executor)
{
    struct wait_queues *waits = executor->waits;
    if (waits->parked_count == 0) {
        waits->due_ms = UINT64_MAX;
        return;
    }
    for (enum wait_queue queue = 0; queue < WAIT_STATE_QUEUES; queue++) {
        if (queue <= QUEUE_SUSPENSION || waits->queues[queue].count > 0) {
            wait_queue_follow(executor, queue);
        }
    }
    const uint64_t now_ms = executor_now_ms(executor);
    while (heap_first_key(&waits->timers) <= now_ms) {
        wait_entry_wake(executor,
                        LIST_MEMBER(heap_first(&waits->timers), struct wait_entry, timer));
    }
    waits->due_ms = min_u64(heap_first_key(&waits->timers), now_ms + STATE_CHECK_MS);
}
