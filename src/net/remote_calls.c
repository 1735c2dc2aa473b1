/* remote_calls.c -- see remote_calls.h. */
#include "net/remote_calls.h"

#include <event2/event.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/logger.h"
#include "base/mem.h"
#include "net/connection.h"
#include "net/peer_resolve.h"
#include "replica/signals.h"
#include "wire/reply_reader.h"

enum { READ_BYTES = 16 * 1024 };

struct remote_calls {
    struct loop *loop;
    struct peer_resolver *resolver;
    const struct tls_context *tls; /* NULL: none */
    struct connection_traffic traffic;
};

struct remote_call {
    struct connection socket;
    struct remote_calls *calls;
    char address[LIMIT_ADDRESS_BYTES];
    struct peer_lookup *lookup; /* NULL: none is under way */
    struct sockaddr_storage addresses[PEER_RESOLVED_MAX];
    uint32_t addresses_count;
    uint32_t addresses_next;
    struct event *timer;
    uint64_t timeout_ms;
    uint64_t begun_ms;
    struct buf commands; /* that are still to be sent */
    struct buf replies;
    uint32_t replies_left;
    enum remote_call_state state;
};

static struct remote_call *call_of(struct connection *connection)
{
    return LIST_MEMBER(connection, struct remote_call, socket);
}

static void finish(struct remote_call *call, enum remote_call_state state)
{
    call->state = state;
    if (call->calls->loop->replica != NULL) {
        replica_signal(call->calls->loop->replica, SIGNAL_HOST);
    }
    (void)event_del(call->timer);
    connection_close(&call->socket);
}

/* It ended too early. */
static void fail(struct remote_call *call)
{
    bool is_connected = call->socket.descriptor >= 0 && !call->socket.is_connecting &&
                        !connection_is_shaking(&call->socket);
    enum remote_call_state so_far =
        buf_size(&call->commands) > 0 ? REMOTE_CALL_NOT_SENT : REMOTE_CALL_NOT_ANSWERED;
    finish(call, is_connected ? so_far : REMOTE_CALL_NOT_CONNECTED);
}

/* ---- The connection ---- */

static size_t room(struct connection *connection)
{
    (void)connection;
    return READ_BYTES;
}

static size_t take(struct connection *connection, struct slice bytes)
{
    struct remote_call *call = call_of(connection);
    size_t taken = 0;
    size_t size = 0;
    while (call->replies_left > 0 &&
           reply_skip(slice_of(bytes.bytes + taken, bytes.size - taken), &size) == PARSE_DONE) {
        taken += size;
        call->replies_left--;
    }
    buf_append(&call->replies, bytes.bytes, taken);
    return taken;
}

static void on_read(struct connection *connection)
{
    struct remote_call *call = call_of(connection);
    size_t size = 0;
    if (call->replies_left == 0) {
        finish(call, REMOTE_CALL_ANSWERED);
    } else if (connection->has_ended ||
               reply_skip(buf_slice(&connection->input), &size) == PARSE_BAD) {
        fail(call);
    }
}

static void on_sent(struct connection *connection)
{
    (void)connection;
}

static void on_connected(struct connection *connection)
{
    connection_want_input(connection, true);
    connection_send(connection);
}

/* Tries the next address that the name has. */
static void connect_next(struct remote_call *call)
{
    while (call->addresses_next < call->addresses_count) {
        const struct sockaddr_storage *address = &call->addresses[call->addresses_next++];
        socklen_t size = address->ss_family == AF_INET6 ? sizeof(struct sockaddr_in6)
                                                        : sizeof(struct sockaddr_in);
        if (connection_connect(&call->socket, (const struct sockaddr *)address, size) == 0) {
            if (call->calls->tls != NULL) {
                connection_secure(&call->socket, call->calls->tls, slice_of(NULL, 0));
            }
            return;
        }
    }
    finish(call, call->addresses_count > 0 ? REMOTE_CALL_REFUSED : REMOTE_CALL_NOT_CONNECTED);
}

static void on_broken(struct connection *connection, int error)
{
    (void)error;
    struct remote_call *call = call_of(connection);
    const char *failure = connection_tls_failure(connection);
    if (failure != NULL) {
        logger_log(LOGGER_WARNING, "MIGRATE: cannot establish TLS with %s: %s", call->address,
                   failure);
    }
    if (connection->is_connecting) {
        connection_close(connection);
        connect_next(call);
    } else {
        fail(call);
    }
}

static const struct connection_protocol REMOTE_PROTOCOL = {
    .lane = TRANSPORT_CLIENTS,
    .turn_bytes_max = SIZE_MAX,
    .room = room,
    .take = take,
    .on_read = on_read,
    .on_sent = on_sent,
    .on_connected = on_connected,
    .on_broken = on_broken,
};

/* ---- Events ---- */

static void on_resolved(const struct sockaddr_storage *addresses, uint32_t count, const char *error,
                        void *context)
{
    (void)error;
    struct remote_call *call = context;
    loop_wake(call->calls->loop);
    call->lookup = NULL;
    for (uint32_t i = 0; i < count; i++) {
        call->addresses[i] = addresses[i];
    }
    call->addresses_count = count;
    connect_next(call);
}

static void set_timer(struct remote_call *call, uint64_t ms)
{
    struct timeval wait = {(time_t)(ms / 1000), (suseconds_t)(ms % 1000 * 1000)};
    (void)event_add(call->timer, &wait);
}

static void on_timer(evutil_socket_t descriptor, short what, void *context)
{
    (void)descriptor;
    (void)what;
    struct remote_call *call = context;
    struct loop *loop = call->calls->loop;
    loop_wake(loop);
    uint64_t moved_ms =
        call->socket.active_ms > call->begun_ms ? call->socket.active_ms : call->begun_ms;
    if (loop->now_ms >= moved_ms + call->timeout_ms) {
        fail(call);
    } else {
        set_timer(call, moved_ms + call->timeout_ms - loop->now_ms);
    }
}

/* ---- The interface ---- */

struct remote_calls *remote_calls_create(struct loop *loop)
{
    struct remote_calls *calls = mem_alloc_zeroed(1, sizeof(*calls));
    calls->loop = loop;
    calls->resolver = peer_resolver_create(loop->base);
    return calls;
}

void remote_calls_set_tls(struct remote_calls *calls, const struct tls_context *tls)
{
    calls->tls = tls;
}

void remote_calls_destroy(struct remote_calls *calls)
{
    if (calls != NULL) {
        peer_resolver_destroy(calls->resolver);
        mem_free(calls);
    }
}

struct remote_call *remote_call_begin(struct remote_calls *calls,
                                      const struct remote_request *request)
{
    struct remote_call *call = mem_alloc_zeroed(1, sizeof(*call));
    call->calls = calls;
    (void)snprintf(call->address, sizeof(call->address), "%s", request->address);
    call->commands = request->commands;
    call->replies_left = request->replies_count;
    call->timeout_ms = request->timeout_ms;
    call->begun_ms = calls->loop->now_ms;
    call->timer = event_new(calls->loop->base, -1, 0, on_timer, call);
    ASSERT(call->timer != NULL);
    connection_init(&call->socket, calls->loop, &REMOTE_PROTOCOL, &call->commands, &calls->traffic);
    set_timer(call, call->timeout_ms);
    struct peer_lookup *lookup = peer_resolve(calls->resolver, request->address, on_resolved, call);
    if (lookup != NULL) {
        call->lookup = lookup;
    }
    return call;
}

enum remote_call_state remote_call_look(const struct remote_call *call, struct slice *replies)
{
    *replies = buf_slice(&call->replies);
    return call->state;
}

void remote_call_end(struct remote_call *call)
{
    peer_lookup_cancel(call->lookup);
    connection_close(&call->socket);
    event_free(call->timer);
    buf_deinit(&call->commands);
    buf_deinit(&call->replies);
    mem_free(call);
}
