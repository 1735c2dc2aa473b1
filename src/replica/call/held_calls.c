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
    size_t size;
    uint8_t bytes[];
};

/* The weight that a transaction has reserved at the value gate until its lock ends. */
struct promise {
    struct list link;
    struct call_name lock;
    uint64_t bytes;
    uint64_t until_ms;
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

/* The values of a lent transaction change several round trips after its call has passed. */
static bool makes_promise(const struct call *call, struct gate_weight weight)
{
    return (call->flags & CALL_LENDS_KEYS) != 0 && weight.bytes > VALUE_GATE_EXEMPT_BYTES;
}

static uint64_t find_lock_number(const struct call *call)
{
    return call->kind == CALL_LOCK ? call->number : call->lock;
}

static struct promise *find_promise(struct held_calls *calls, const struct call *call)
{
    for (struct list *link = calls->promises.next; link != &calls->promises; link = link->next) {
        struct promise *promise = LIST_MEMBER(link, struct promise, link);
        if (promise->lock.number == find_lock_number(call)) {
            return promise;
        }
    }
    return NULL;
}

/* A transaction that has passed the gate must not wait for its own promise. */
static bool may_pass(struct replica *replica, struct held_calls *calls, const struct call *call,
                     struct gate_weight weight)
{
    if (makes_promise(call, weight) && find_promise(calls, call) != NULL) {
        return true;
    }
    return !value_gate_awaits_kind(replica, weight) &&
           (value_gate_count_bytes(replica, weight) <= VALUE_GATE_EXEMPT_BYTES ||
            value_gate_admits(replica, GATE_CALLS, weight, 0));
}

/* Returns whether the gate's credit has covered the call. */
static bool charge_call(struct replica *replica, struct held_calls *calls,
                        const struct call_header *header, const struct call *call,
                        struct gate_weight weight)
{
    if (makes_promise(call, weight)) {
        struct promise *promise = find_promise(calls, call);
        if (promise == NULL) {
            promise = mem_alloc_zeroed(1, sizeof(*promise));
            promise->lock = (struct call_name){header->origin, find_lock_number(call)};
            list_init(&promise->link);
            list_push_back(&calls->promises, &promise->link);
        }
        promise->bytes += weight.bytes;
        /* A promise expires, because two transactions may wait at each other's shards. */
        promise->until_ms = replica->now_ms + replica->options.request_timeout_ms / 2;
    }
    return value_gate_charge(replica, GATE_CALLS, weight);
}

static void count_promises(struct replica *replica, struct held_calls *calls)
{
    for (struct list *link = calls->promises.next; link != &calls->promises;) {
        struct promise *promise = LIST_MEMBER(link, struct promise, link);
        link = link->next;
        if (replica->now_ms < promise->until_ms &&
            (!call_origins_is_used(replica, &promise->lock) ||
             locks_find(replica, &promise->lock) != NULL)) {
            value_gate_note_promise(replica, promise->bytes);
        } else {
            list_remove(&promise->link);
            mem_free(promise);
        }
    }
}

void held_calls_init(struct held_calls *calls)
{
    list_init(&calls->waiting);
    list_init(&calls->promises);
}

bool held_calls_add(struct replica *replica, struct held_calls *calls,
                    const struct call_header *header, const struct call *call, struct slice bytes)
{
    const struct gate_weight weight = weigh_call(replica, call);
    if (may_pass(replica, calls, call, weight)) {
        (void)charge_call(replica, calls, header, call, weight);
        return false;
    }
    struct held_call *held = mem_alloc(sizeof(*held) + bytes.size);
    *held = (struct held_call){.header = *header, .weight = weight, .size = bytes.size};
    memcpy(held->bytes, bytes.bytes, bytes.size);
    const bool is_decoded = call_decode(slice_of(held->bytes, held->size), &held->call);
    ASSERT(is_decoded);
    list_init(&held->link);
    list_push_back(&calls->waiting, &held->link);
    return true;
}

bool held_calls_release(struct replica *replica, struct held_calls *calls, uint64_t floor,
                        held_call_proposer *propose)
{
    bool has_used_turn = false;
    for (struct list *link = calls->waiting.next; link != &calls->waiting;) {
        struct held_call *held = LIST_MEMBER(link, struct held_call, link);
        link = link->next;
        if (held->call.number >= floor) {
            if (!may_pass(replica, calls, &held->call, held->weight)) {
                continue;
            }
            has_used_turn |= !charge_call(replica, calls, &held->header, &held->call, held->weight);
            propose(replica, &held->header, &held->call, slice_of(held->bytes, held->size));
        }
        list_remove(&held->link);
        mem_free(held);
    }
    count_promises(replica, calls);
    return has_used_turn;
}

void held_calls_clear(struct held_calls *calls)
{
    for (struct list *link; (link = list_pop_front(&calls->waiting)) != NULL;) {
        mem_free(LIST_MEMBER(link, struct held_call, link));
    }
    for (struct list *link; (link = list_pop_front(&calls->promises)) != NULL;) {
        mem_free(LIST_MEMBER(link, struct promise, link));
    }
}
