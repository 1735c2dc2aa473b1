/* call_loads.c -- see call_loads.h. */
#include "replica/call/call_loads.h"

#include "base/level.h"
#include "base/min_max.h"
#include "replica/apply/entry_values.h"

/* The origin resends the rest of a pipeline each time, so shorter turns would waste its CPU. */
enum { TURN_LOADS_MIN = 16 };

/* A read of a locked key, or of a slot that is frozen or has moved, is refused and retried. It
 * skips the disk, because that wait does not count against request-timeout and would prolong each
 * try. A call that holds locks, or has had its turn at the disk, still waits for its values. */
static bool will_be_refused(struct replica *replica, const struct waiting_read *read)
{
    return !read->loads.passes_queue && keyspace_has_stubs(replica->keyspace) &&
           !call_gate_admits_keys(replica, &read->call, &(struct call_answer){.number = 0});
}

void call_loads_admit(struct replica *replica, struct waiting_read *read)
{
    struct call *call = &read->call;
    const uint64_t room = loads_room(replica);
    const struct call_values values =
        entry_values_count(replica, call, max_u64(room, TURN_LOADS_MIN));
    /* Other clients may wait for the keys of a lock. */
    read->loads.passes_queue = call->kind != CALL_READ || (call->flags & CALL_HOLDS_LOCK) != 0;
    if (values.count == 0) {
        return;
    }
    const bool is_whole = values.commands_size == call->commands.size;
    const bool is_refused = will_be_refused(replica, read);
    if ((call->flags & CALL_HAS_PARTS) != 0) {
        read->is_split = values.count > room || !is_whole || is_refused;
    } else if (!read->loads.passes_queue) {
        read->is_shortened = !is_whole;
        call->commands.size = values.commands_size;
    }
    read->is_lone = is_whole && values.count <= LOADS_LONE_MAX;
    if (!read->is_split && !is_refused) {
        entry_values_prefetch(replica, call,
                              read->loads.passes_queue ? LOAD_FOR_CLIENT : LOAD_AHEAD);
    }
}

/* A read returns to the front of its list, because its round is done. */
static void wake(struct replica *replica, struct load_wait *wait)
{
    struct calls *calls = replica->calls;
    struct waiting_read *read = LIST_MEMBER(wait, struct waiting_read, loads);
    read->since_ms = replica->now_ms;
    list_remove(&read->link);
    if (read->call.kind == CALL_READ) {
        list_push_back(calls->reads.next, &read->link);
    } else {
        list_push_back(&calls->lock_reads, &read->link);
        calls->lock_reads_index = 0;
    }
}

bool call_loads_park(struct replica *replica, struct waiting_read *read)
{
    /* Parts are refused separately. If one will be refused, the others still need their values. */
    const bool has_parts = (read->call.flags & CALL_HAS_PARTS) != 0;
    if (read->is_split || (!has_parts && will_be_refused(replica, read)) ||
        !entry_values_await(replica, &read->call, read->is_lone, &read->loads, NULL)) {
        return false;
    }
    read->cold_ms = read->cold_ms == 0 ? replica->now_ms : read->cold_ms;
    return loads_park(replica, &read->loads, wake);
}

bool call_loads_hold_locks(const struct replica *replica)
{
    return !list_is_empty(&replica->calls->cold_reads) && replica->calls->locks.granted_count > 0 &&
           replica->loads->counts[LOAD_FOR_CLIENT] > 0;
}

void call_loads_report(struct replica *replica, const struct call_origin *origin,
                       struct buf *message)
{
    const struct list *reads = &replica->calls->cold_reads;
    const uint64_t progress_ms = loads_progress_ms(replica, 0);
    if (replica->now_ms - progress_ms >= replica->options.request_timeout_ms / 2 ||
        keyspace_level(replica->keyspace) < LEVEL_CALIBRATED_STEPS) {
        return;
    }
    for (struct list *link = reads->next; link != reads; link = link->next) {
        const struct waiting_read *read = LIST_MEMBER(link, struct waiting_read, link);
        if (progress_ms > read->cold_ms && call_origin_equals(&read->origin, origin)) {
            const struct running_call call = {.name.number = read->call.number,
                                              .is_read = read->call.kind == CALL_READ,
                                              .since_ms = read->cold_ms};
            call_serve_put_progress(replica, &call, message);
        }
    }
}
