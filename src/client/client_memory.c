/* client_memory.c -- the sum of what clients take, and closing the largest. */
#include "client/client_memory.h"

#include "base/min_max.h"
#include "client/blocking/blocked_client.h"
#include "client/blocking/followers.h"
#include "client/executor_internal.h"
#include "client/forward/forward.h"
#include "client/pubsub/pubsub.h"
#include "client/stats/client_stats.h"
#include "client/transaction.h"

enum {
    /* Smaller ones are all alike: replies that come and go do not move a client. */
    ORDERED_BYTES_MIN = 32 * 1024,
    /* Clients of a class that are compared for the largest: in most cases that is all of them. */
    COMPARED_MAX = 64,
    SPARED_BYTES_MAX = 128 * 1024,
};

void client_memory_init(struct client_memory *memory)
{
    for (uint32_t i = 0; i < CLIENT_MEMORY_CLASSES; i++) {
        list_init(&memory->classes[i]);
    }
}

size_t client_memory_of(const struct session *session)
{
    return session->memory->fixed_bytes + session->input_capacity_bytes + session->output.capacity +
           session->requests.capacity + session->transaction->commands.capacity +
           session->transaction->watches.capacity + session->subscriptions->bytes +
           session->transaction->shard_watches.capacity + session->forwarding->items.capacity +
           session->forwarding->replies.capacity + session->forwarding->fetched_bytes +
           session->followers->passed_over.capacity + session->followers->held.capacity +
           (session->blocked == NULL ? 0 : session->blocked->bytes);
}

static uint64_t ranked_bytes(const struct session *session)
{
    return max_u64(session->memory->bytes, session->memory->announced_bytes);
}

static uint32_t class_of(const struct session *session)
{
    unsigned long long bytes = ranked_bytes(session) | (ORDERED_BYTES_MIN - 1);
    return session->is_no_evict ? 0 : 64 - (uint32_t)__builtin_clzll(bytes);
}

static void put_in_class(struct session *session, uint32_t class_bits)
{
    session->memory->class_bits = class_bits;
    list_push_back(&session->executor->client_memory->classes[class_bits], &session->memory->link);
}

void client_memory_begin(struct session *session)
{
    list_init(&session->memory->link);
    if (session->kind != SESSION_HTTP) {
        put_in_class(session, 0);
        client_memory_note(session);
    }
}

void client_memory_note(struct session *session)
{
    struct session_memory *memory = session->memory;
    if (list_is_empty(&memory->link)) {
        return;
    }
    uint64_t bytes = client_memory_of(session);
    session->executor->clients_bytes += bytes - memory->bytes;
    memory->bytes = bytes;
    uint32_t class_bits = class_of(session);
    if (class_bits != memory->class_bits) {
        list_remove(&memory->link);
        put_in_class(session, class_bits);
    }
}

void client_memory_end(struct session *session)
{
    session->executor->clients_bytes -= session->memory->bytes;
    session->memory->bytes = 0;
    list_remove(&session->memory->link);
}

static struct session *largest_of(const struct list *class)
{
    struct session *largest = NULL;
    uint32_t compared = 0;
    for (struct list *link = class->next; link != class && compared < COMPARED_MAX;
         link = link->next) {
        struct session *session = LIST_MEMBER(link, struct session_memory, link)->session;
        if (largest == NULL || ranked_bytes(session) > ranked_bytes(largest)) {
            largest = session;
        }
        compared++;
    }
    return largest;
}

/* NULL: all that are left are to stay. */
static struct session *find_largest(const struct client_memory *memory)
{
    struct session *largest = NULL;
    for (uint32_t i = CLIENT_MEMORY_CLASSES - 1; i > 0 && largest == NULL; i--) {
        largest = largest_of(&memory->classes[i]);
    }
    return largest;
}

void executor_evict_clients(struct executor *executor)
{
    struct client_memory *memory = executor->client_memory;
    uint64_t bytes_max = replica_options(executor->replica)->clients_bytes_max;
    while (bytes_max > 0 ? executor->clients_bytes >= bytes_max
                         : executor_clients_are_too_large(executor)) {
        /* Idle connections are not the cause of a lack of memory. */
        struct session *largest = find_largest(memory);
        if (largest == NULL || (bytes_max == 0 && ranked_bytes(largest) < SPARED_BYTES_MAX)) {
            return;
        }
        largest->is_evicted = true;
        executor->stats->evicted_clients++;
        session_kill(largest);
    }
}

void session_note_input(struct session *session, uint64_t buffered_bytes, uint64_t capacity_bytes)
{
    session->input_buffered_bytes = buffered_bytes;
    session->input_capacity_bytes = capacity_bytes;
    client_memory_note(session);
}

void session_note_announced(struct session *session, uint64_t bytes)
{
    session->memory->announced_bytes = bytes;
}

bool session_is_no_evict(const struct session *session)
{
    return session->is_no_evict;
}

void session_kill(struct session *session)
{
    session->is_killed = true;
    client_memory_end(session);
    session_touch(session);
}
