/* lab_client.c -- clients in the lab. */
#include "sim/lab_client.h"

#include "base/assert.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "client/blocking/blocked.h"
#include "client/executor_internal.h"
#include "client/forward/forward.h"
#include "client/forward/run_state.h"
#include "client/pubsub/change_feed.h"
#include "wire/entry_payload.h"
#include "wire/reply_reader.h"

enum {
    WORDS_MAX = 32,
    SLOW_BYTES =
        16, /* a few replies; low enough that some wait, and that writes come behind them */
};

static void open_as(struct lab_client *client, struct lab_node *node, enum session_kind kind,
                    const struct lab_client_hooks *hooks, bool is_plain)
{
    void *context = client->context;
    *client = (struct lab_client){.node = node, .context = context, .is_plain = is_plain};
    if (hooks != NULL) {
        client->hooks = *hooks;
    }
    lab_begin_turn(node);
    struct session_options options = {.kind = kind,
                                      .owner = client,
                                      .address = "10.1.1.1:5000",
                                      .local_address = "10.0.0.1:6379",
                                      .descriptor = 8,
                                      .is_on_plain_port = client->is_plain};
    client->session = session_open(executor_of(node->replica), &options);
    list_init(&client->link);
    list_push_back(&node->lab->clients, &client->link);
}

void lab_client_open(struct lab_client *client, struct lab_node *node,
                     const struct lab_client_hooks *hooks)
{
    open_as(client, node, SESSION_RESP, hooks, false);
}

void lab_client_reopen(struct lab_client *client, struct lab_node *node,
                       const struct lab_client_hooks *hooks)
{
    lab_client_deinit(client);
    open_as(client, node, SESSION_RESP, hooks, client->is_plain);
}

void lab_client_open_sentinel(struct lab_client *client, struct lab_node *node)
{
    open_as(client, node, SESSION_SENTINEL, NULL, false);
}

void lab_client_open_http(struct lab_client *client, struct lab_node *node)
{
    open_as(client, node, SESSION_HTTP, NULL, false);
}

void lab_client_slow_down(struct lab_client *client)
{
    client->is_slow = true;
    session_set_output_bounds(client->session, SLOW_BYTES, 0);
}

void lab_client_close(struct lab_client *client)
{
    if (client->session != NULL) {
        session_close(client->session);
        client->session = NULL;
        list_remove(&client->link);
        buf_clear(&client->waiting);
        client->is_stalled = false;
    }
}

void lab_client_deinit(struct lab_client *client)
{
    lab_client_close(client);
    buf_deinit(&client->waiting);
    buf_deinit(&client->replies);
    buf_deinit(&client->heard);
}

/* Offers what waits, until it stalls or the session closes. */
static void offer(struct lab_client *client)
{
    struct command_arguments arguments = {0};
    while (buf_size(&client->waiting) > 0 && !session_is_closing(client->session) &&
           !session_is_killed(client->session)) {
        struct bytes_reader reader = bytes_reader_of(buf_slice(&client->waiting));
        size_t before = bytes_left(&reader);
        enum result result = batch_get_command(&reader, &arguments);
        ASSERT(result == RESULT_OK);
        client->is_stalled = executor_execute(executor_of(client->node->replica), client->session,
                                              arguments.slices, arguments.count) == EXECUTE_STALLED;
        if (client->is_stalled) {
            break;
        }
        buf_consume(&client->waiting, before - bytes_left(&reader));
        client->has_forwarded = client->session->forwarding->count > 0;
        client->has_second_run = false;
        if (client->hooks.on_taken != NULL) {
            client->hooks.on_taken(client);
        }
    }
    command_arguments_deinit(&arguments);
}

void lab_client_send(struct lab_client *client, const struct slice *arguments,
                     uint32_t arguments_count)
{
    ASSERT(client->session != NULL);
    batch_put_command(&client->waiting, 0, arguments, arguments_count);
    if (!client->node->is_paused) {
        lab_begin_turn(client->node);
        if (!client->is_stalled) {
            offer(client);
        }
    }
}

void lab_client_say(struct lab_client *client, const char *words)
{
    struct slice arguments[WORDS_MAX];
    uint32_t count = 0;
    const char *at = words;
    while (*at != '\0') {
        ASSERT(count < WORDS_MAX);
        const char *end = strchr(at, ' ');
        size_t size = end == NULL ? strlen(at) : (size_t)(end - at);
        bool is_empty = size == 2 && at[0] == '\'' && at[1] == '\'';
        arguments[count++] = slice_of(at, is_empty ? 0 : size);
        at += size + (end != NULL);
    }
    lab_client_send(client, arguments, count);
}

/* Cuts whole replies out of the output. */
static void take_replies(struct lab_client *client)
{
    struct buf *output = session_output(client->session);
    while (!client->is_raw && client->session != NULL && buf_size(output) > 0) {
        size_t size;
        enum parse parsed = reply_skip(buf_slice(output), &size);
        ASSERT(parsed == PARSE_DONE);
        client->replies_count++;
        if (client->hooks.on_reply == NULL) {
            buf_append(&client->replies, buf_slice(output).bytes, size);
            buf_consume(output, size);
            continue;
        }
        struct slice reply = slice_of(mem_copy_bytes(buf_slice(output).bytes, size), size);
        buf_consume(output, size);
        client->hooks.on_reply(client, reply);
        mem_free((void *)(uintptr_t)reply.bytes);
    }
}

static void lose(struct lab_client *client)
{
    lab_client_close(client);
    if (client->hooks.on_closed != NULL) {
        client->hooks.on_closed(client);
    }
}

static void serve(struct lab_client *client)
{
    if (!session_is_killed(client->session)) {
        take_replies(client);
        if (client->session == NULL) {
            return;
        }
        if (!client->is_slow) {
            change_feed_refill(client->session); /* it has read everything, and gets more at once */
        }
        bool is_handed_over = session_debug(client->session);
        ASSERT(!is_handed_over); /* lab_host.c refuses */
        client->is_stalled = false;
        offer(client);
        take_replies(client);
    }
    if (client->session != NULL &&
        (session_is_killed(client->session) || session_is_closing(client->session))) {
        lose(client);
    }
}

/* A polled command may be ready some milliseconds before its timer. */
static bool must_stay_parked(const struct session *session)
{
    const struct heap *queues = session->executor->waits->queues;
    const struct heap *queue = session->parked.place.heap;
    return session->is_stalled && session->requests_count == 0 &&
           list_is_empty(&session->touched_link) && queue != &queues[QUEUE_HOST] &&
           queue != &queues[QUEUE_ADMIN];
}

/* Offers a parked command that nothing has woken, and fails if it could have run. Half of the
 * clients are never probed, so that the extra offers cannot hide a missing timer. */
static void probe(struct lab_client *client)
{
    struct lab_node *node = client->node;
    const struct session *session = client->session;
    const uint64_t draw = hash_mix(node->lab->options.seed, session->id);
    if (!must_stay_parked(session) || draw % 2 == 0 || hash_mix(draw, node->turns) % 2 == 0) {
        return;
    }
    const enum wait_kind kind = session->wait.kind;
    const struct heap *queue = session->parked.place.heap;
    const struct heap *queues = session->executor->waits->queues;
    const size_t size = buf_size(&client->waiting);
    offer(client);
    const struct slice reply = buf_slice(&session->output);
    /* A write without room learns of a full disk, or of a lock, only when there is room. */
    if (queue == &queues[QUEUE_ROOM] &&
        (reply_is_error(reply, "") || session->forwarding->count > 0)) {
        return;
    }
    if (queue == NULL || buf_size(&client->waiting) != size ||
        (kind != WAIT_NONE && session->wait.kind != kind)) {
        lab_fail(node->lab, "node %u has not woken a client with wait %d on queue %d: %.*s",
                 node->number + 1, (int)kind, queue == NULL ? -1 : (int)(queue - queues),
                 (int)min_u64(reply.size, 80), reply.size == 0 ? "" : (const char *)reply.bytes);
    }
}

/* In the first tries of a script, each round that fetches further keys restarts its timeout. The
 * script needs that time only if it then loses its locks. */
static void note_rounds(struct lab_client *client)
{
    enum { EXCUSED_TRIES = 4 }; /* This copy lets the oracle notice a change in run_step.c. */
    const struct forwarding *forwarding = client->session->forwarding;
    if (forwarding->run != NULL && forwarding->run->phase == PHASE_STEP &&
        forwarding->tries.count <= EXCUSED_TRIES) {
        client->round_ms = lab_node_ms(client->node);
    }
    if (forwarding->tries.restarts > 0) {
        client->restarted_ms = client->round_ms;
    }
}

void lab_clients_serve(struct lab_node *node)
{
    struct session *session;
    for (struct list *link = node->lab->clients.next;
         link != &node->lab->clients && !node->lab->options.has_many_clients; link = link->next) {
        struct lab_client *client = LIST_MEMBER(link, struct lab_client, link);
        client->has_second_run |= !client->has_forwarded && client->session->forwarding->count > 0;
        const bool awaits_row =
            node->rows.count > 0 && load_wait_is_parked(&client->session->cold.loads);
        if (client->node == node && (awaits_row || replica_is_paused(node->replica))) {
            client->loaded_ms = max_u64(client->loaded_ms, client->session->cold.since_ms);
        }
        note_rounds(client);
        if (blocked_is_parked(client->session)) {
            client->blocked_ms = node->lab->now_ms;
        }
        if (client->node == node && client->is_stalled) {
            probe(client);
        }
        if (client->node == node && client->is_slow) {
            session_refill(client->session);
        }
    }
    while ((session = executor_next_touched(executor_of(node->replica))) != NULL) {
        serve(session_owner(session));
    }
}

bool lab_clients_have_room(const struct lab_node *node)
{
    struct list *clients = &node->lab->clients;
    for (struct list *link = clients->next; link != clients && !node->lab->options.has_many_clients;
         link = link->next) {
        const struct lab_client *client = LIST_MEMBER(link, struct lab_client, link);
        if (client->node == node && client->is_slow &&
            (client->session->has_held_replies || client->session->forwarding->is_held)) {
            return true;
        }
    }
    return false;
}

void lab_clients_offer(struct lab_node *node)
{
    for (struct list *link = node->lab->clients.next; link != &node->lab->clients;
         link = link->next) {
        struct lab_client *client = LIST_MEMBER(link, struct lab_client, link);
        if (client->node == node && !client->is_stalled) {
            offer(client);
        }
    }
}

void lab_clients_lose(struct lab_node *node)
{
    struct list *link = node->lab->clients.next;
    while (link != &node->lab->clients) {
        struct lab_client *client = LIST_MEMBER(link, struct lab_client, link);
        link = link->next;
        if (client->node == node) {
            lose(client);
        }
    }
}

void lab_clients_close(struct lab *lab)
{
    while (!list_is_empty(&lab->clients)) {
        lab_client_deinit(LIST_MEMBER(lab->clients.next, struct lab_client, link));
    }
}

const char *lab_client_hear(struct lab_client *client, uint64_t ms)
{
    lab_run_for(client->node->lab, ms);
    buf_clear(&client->heard);
    buf_append_slice(&client->heard, buf_slice(&client->replies));
    buf_append_byte(&client->heard, '\0');
    buf_clear(&client->replies);
    return (const char *)buf_slice(&client->heard).bytes;
}

const char *lab_client_ask(struct lab_client *client, const char *words, uint64_t ms)
{
    lab_client_say(client, words);
    return lab_client_hear(client, ms);
}
