/* held_calls.c -- see held_calls.h. */
#include "replica/call/held_calls.h"

#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "replica/write/value_gate.h"

struct held_call {
    struct list link;
    struct call_header header;
    struct call call; /* borrows from bytes */
    struct gate_weight weight;
    uint64_t promised_until_ms; /* 0: the call still waits */
    size_t size;
    uint8_t bytes[];
};

/* A transaction waits before it gets its lock, so that it does not keep others from these keys.
 * A lent one also waits before a STEP adds keys to that lock. */
static struct gate_weight weigh_call(const struct replica *replica, const struct call *call)
{
    if ((call->flags & (CALL_LENDS_KEYS | CALL_ONLY_READS)) == CALL_LENDS_KEYS) {
        return (struct gate_weight){.bytes = (uint64_t)call->expected_bytes +
                                             value_gate_weigh_keys(replica, call->keys)};
    }
    if (call->kind == CALL_LOCK) {
        const bool is_shared = (call->flags & CALL_IS_SHARED) != 0;
        const struct gate_weight weight =
            value_gate_weigh_batch(replica, is_shared ? call->commands : call->effects);
        /* A lock does not wait for its kind, because transactions could then not form a group. */
        return (struct gate_weight){.bytes = value_gate_count_bytes(replica, weight)};
    }
    return call->kind == CALL_RUN && (call->flags & CALL_HOLDS_LOCK) == 0
               ? value_gate_weigh_batch(replica, call->commands)
               : (struct gate_weight){0};
}

static bool may_pass(struct replica *replica, struct gate_weight weight)
{
    return !value_gate_awaits_kind(replica, weight) &&
           (value_gate_count_bytes(replica, weight) <= VALUE_GATE_EXEMPT_BYTES ||
            value_gate_admits(replica, GATE_CALLS, weight, 0));
}

/* The values of a lent transaction change several round trips after its call has passed. */
static bool makes_promise(const struct call *call, struct gate_weight weight)
{
    return (call->flags & CALL_LENDS_KEYS) != 0 && weight.bytes > VALUE_GATE_EXEMPT_BYTES;
}

/* Promises expire, because two transactions may wait at the gates of each other's shards. */
static uint64_t find_promise_end_ms(const struct replica *replica)
{
    return replica->now_ms + replica->options.request_timeout_ms / 2;
}

static uint64_t find_lock_number(const struct call *call)
{
    return call->kind == CALL_LOCK ? call->number : call->lock;
}

/* A transaction that has passed the gate must not wait for its own promises. */
static bool has_promise(struct list *queue, const struct call *call)
{
    for (struct list *link = queue->next; link != queue; link = link->next) {
        const struct held_call *held = LIST_MEMBER(link, struct held_call, link);
        if (held->promised_until_ms != 0 &&
            find_lock_number(&held->call) == find_lock_number(call)) {
            return true;
        }
    }
    return false;
}

static bool is_promised(struct replica *replica, const struct held_call *held)
{
    const struct call_name lock = {held->header.origin, find_lock_number(&held->call)};
    return makes_promise(&held->call, held->weight) && replica->now_ms < held->promised_until_ms &&
           (!call_origins_is_used(replica, &lock) || locks_find(replica, &lock) != NULL);
}

bool held_calls_add(struct replica *replica, struct list *queue, const struct call_header *header,
                    const struct call *call, struct slice bytes)
{
    const struct gate_weight weight = weigh_call(replica, call);
    const bool passes =
        (makes_promise(call, weight) && has_promise(queue, call)) || may_pass(replica, weight);
    if (passes) {
        (void)value_gate_charge(replica, GATE_CALLS, weight);
        if (!makes_promise(call, weight)) {
            return false;
        }
    }
    struct held_call *held = mem_alloc(sizeof(*held) + bytes.size);
    *held = (struct held_call){.header = *header,
                               .weight = weight,
                               .promised_until_ms = passes ? find_promise_end_ms(replica) : 0,
                               .size = bytes.size};
    memcpy(held->bytes, bytes.bytes, bytes.size);
    const bool is_decoded = call_decode(slice_of(held->bytes, held->size), &held->call);
    ASSERT(is_decoded);
    list_init(&held->link);
    list_push_back(queue, &held->link);
    return !passes;
}

bool held_calls_release(struct replica *replica, struct list *queue, uint64_t floor,
                        held_call_proposer *propose)
{
    bool has_used_turn = false;
    for (struct list *link = queue->next; link != queue;) {
        struct held_call *held = LIST_MEMBER(link, struct held_call, link);
        link = link->next;
        if (held->promised_until_ms == 0 && held->call.number >= floor) {
            if (!may_pass(replica, held->weight)) {
                continue;
            }
            has_used_turn |= !value_gate_charge(replica, GATE_CALLS, held->weight);
            propose(replica, &held->header, &held->call, slice_of(held->bytes, held->size));
            held->promised_until_ms = find_promise_end_ms(replica);
        }
        if (is_promised(replica, held)) {
            value_gate_note_promise(replica, held->weight.bytes);
            continue;
        }
        list_remove(&held->link);
        mem_free(held);
    }
    return has_used_turn;
}

void held_calls_clear(struct list *queue)
{
    for (struct list *link; (link = list_pop_front(queue)) != NULL;) {
        mem_free(LIST_MEMBER(link, struct held_call, link));
    }
}
