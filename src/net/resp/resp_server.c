/* resp_server.c -- the listeners for Redis clients, who is let in, and what concerns all of them.
 *
 * What a single connection does is in resp_conn.c.
 */
#include "net/resp/resp_server.h"

#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/logger.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "client/auth/audit.h"
#include "client/executor.h"
#include "client/session.h"
#include "net/descriptor_ranges.h"
#include "net/listener.h"
#include "net/resp/resp_conn.h"

struct resp_server {
    struct resp_common common;
    struct listener *listeners[DOORS_COUNT]; /* NULL: no further clients that way */
    uint16_t ports[DOORS_COUNT];
    struct listener *unix_listener;
    uint64_t sweep_ms; /* the earliest time of the next search for leaving connections */
};

void resp_warn(struct resp_common *common, const char *what, const char *address)
{
    client_warn(&common->warnings, common->loop->now_ms, address, what);
}

/* Calls visit for every connection; it may close the one it is given. */
static void for_each_conn(struct resp_server *server, void (*visit)(struct resp_conn *conn))
{
    struct list *end = &server->common.conns;
    struct list *next = NULL;
    for (struct list *link = end->next; link != end; link = next) {
        next = link->next;
        visit(resp_conn_at(link));
    }
}

/* ---- Letting in ---- */

static const char text_too_many[] = "-ERR max number of clients reached\r\n";

static const char text_denied[] =
    "-DENIED Quorum is running in protected mode: no password is set, so only clients on the same "
    "machine are accepted. To accept other clients, set a password (requirepass in the "
    "configuration file, or CONFIG SET requirepass from a client on that machine). Setting "
    "protected-mode to no instead opens the data to everyone who can reach this port.\r\n";

/* The reason goes to those who would understand it: with TLS, that would take a handshake. */
static void refuse(struct resp_server *server, enum door door, int descriptor, struct slice text)
{
    server->common.stats.connections_rejected++;
    if (door == DOOR_PLAIN) {
        /* The socket is new and its buffer empty; if even so it does not go out, nothing is owed.
         */
        (void)send(descriptor, text.bytes, text.size, MSG_NOSIGNAL | MSG_DONTWAIT);
    }
    (void)close(descriptor);
}

static void format_local_address(int descriptor, char *text)
{
    struct sockaddr_storage local = {0};
    socklen_t size = sizeof(local);
    /* On failure the family stays 0, which is written as unknown. */
    (void)getsockname(descriptor, (struct sockaddr *)&local, &size);
    listener_format_address((const struct sockaddr *)&local, text);
}

void resp_audit_protected(struct executor *executor, const char *address)
{
    const struct audit_refusal refusal = {
        .via = "resp", .address = address, .reason = AUDIT_PROTECTED_MODE};
    audit_note_refusal(executor, &refusal);
}

/* Under overload, clients that time out and reconnect would fill maxclients with their old
 * connections. A bounded number of those therefore do not count. */
static bool has_room_for_client(struct resp_server *server)
{
    enum { SWEEP_INTERVAL_MS = 100, UNCOUNTED_MAX = 1000 };
    const struct resp_common *common = &server->common;
    const uint64_t count = executor_clients_count(executor_of(common->loop->replica));
    const uint64_t max = common->options.clients_max;
    const uint64_t uncounted_max = min_u64(common->options.spare_descriptors / 2, UNCOUNTED_MAX);
    if (count >= max && common->loop->now_ms >= server->sweep_ms) {
        server->sweep_ms = common->loop->now_ms + SWEEP_INTERVAL_MS;
        for_each_conn(server, resp_conn_check_leaving);
        if (count >= max + uncounted_max / 2) { /* Start early: closing takes a while. */
            for_each_conn(server, resp_conn_dismiss_if_overdue);
        }
    }
    return count < max + min_u64(common->leaving_count, uncounted_max);
}

static void let_in(struct resp_server *server, enum door door, int descriptor,
                   const struct sockaddr *address)
{
    struct resp_common *common = &server->common;
    struct executor *executor = executor_of(common->loop->replica);
    char address_text[LISTENER_ADDRESS_TEXT_BYTES];
    const bool is_unix = address->sa_family == AF_UNIX;
    if (is_unix) { /* the client's end has no name */
        format_local_address(descriptor, address_text);
    } else {
        listener_format_address(address, address_text);
    }
    common->stats.connections_received++;
    if (!has_room_for_client(server)) {
        char text[64];
        (void)snprintf(text, sizeof(text), "refused, maxclients is reached (%u)",
                       common->options.clients_max);
        resp_warn(common, text, address_text);
        refuse(server, door, descriptor, slice_of_string(text_too_many));
        return;
    }
    if (!descriptor_ranges_move(DESCRIPTOR_RANGE_CLIENTS, &descriptor)) {
        resp_warn(common, "refused, no file descriptor is left for clients (ulimit -n)",
                  address_text);
        refuse(server, door, descriptor, slice_of_string(text_too_many));
        return;
    }
    bool needs_password = common->options.is_protected && !listener_is_loopback(address);
    if (needs_password && executor_is_open(executor)) {
        resp_audit_protected(executor, address_text);
        resp_warn(common, "refused by protected-mode", address_text);
        refuse(server, door, descriptor, slice_of_string(text_denied));
        return;
    }
    char local_text[LISTENER_ADDRESS_TEXT_BYTES];
    format_local_address(descriptor, local_text);
    bool has_tls = door == DOOR_TLS || common->options.is_tls_alone;
    const struct resp_origin origin = {.address = address_text,
                                       .local_address = local_text,
                                       .is_unix = is_unix,
                                       .is_unchecked =
                                           needs_password && executor_awaits_users(executor)};
    resp_conn_open(common, descriptor, has_tls ? common->tls : NULL, &origin);
}

static void on_accept_plain(int descriptor, const struct sockaddr *address, socklen_t address_bytes,
                            void *context)
{
    (void)address_bytes;
    let_in(context, DOOR_PLAIN, descriptor, address);
}

static void on_accept_tls(int descriptor, const struct sockaddr *address, socklen_t address_bytes,
                          void *context)
{
    (void)address_bytes;
    let_in(context, DOOR_TLS, descriptor, address);
}

/* ---- The interface ---- */

enum result resp_server_listen(struct resp_server *server, enum door door,
                               const struct resp_server_options *options, struct listener **out)
{
    const struct listener_options listening = {.addresses = options->bind_addresses,
                                               .addresses_count = options->bind_addresses_count,
                                               .port = options->ports[door],
                                               .backlog = options->backlog,
                                               .on_accept = door == DOOR_TLS ? on_accept_tls
                                                                             : on_accept_plain,
                                               .context = server,
                                               .is_running = options->is_running,
                                               .former = server->listeners[door]};
    return listener_open(server->common.loop, &listening, out);
}

enum result resp_server_listen_unix(struct resp_server *server, const char *path, uint32_t mode)
{
    const struct listener_options listening = {
        .backlog = server->common.options.backlog, .on_accept = on_accept_plain, .context = server};
    return listener_open_unix(server->common.loop, &listening, path, mode, &server->unix_listener);
}

void resp_server_move(struct resp_server *server, enum door door, struct listener *listener)
{
    struct listener *former = server->listeners[door];
    server->listeners[door] = listener;
    server->ports[door] = listener == NULL ? 0 : listener_port(listener);
    listener_retire(former);
}

struct resp_server *resp_server_create(struct loop *loop, const struct resp_server_options *options)
{
    struct resp_server *server = mem_alloc_zeroed(1, sizeof(*server));
    server->common.loop = loop;
    list_init(&server->common.conns);
    resp_server_set_options(server, options);
    return server;
}

void resp_server_set_tls(struct resp_server *server, const struct tls_context *tls)
{
    server->common.tls = tls;
}

void resp_server_set_options(struct resp_server *server, const struct resp_server_options *options)
{
    server->common.options = *options;
    /* Borrowed for the call only. */
    server->common.options.bind_addresses = NULL;
    server->common.options.bind_addresses_count = 0;
}

uint16_t resp_server_port(const struct resp_server *server, enum door door)
{
    return server->ports[door];
}

bool resp_server_has_tls(const struct resp_server *server, int descriptor)
{
    const struct list *end = &server->common.conns;
    for (struct list *link = end->next; link != end; link = link->next) {
        if (resp_conn_has_tls(resp_conn_at(link), descriptor)) {
            return true;
        }
    }
    return false;
}

void resp_server_serve(struct resp_server *server, struct session *session)
{
    (void)server;
    resp_conn_serve(session_owner(session));
}

void resp_server_tick(struct resp_server *server)
{
    for_each_conn(server, resp_conn_tick);
}

static void close_doors(struct resp_server *server)
{
    for (int door = 0; door < DOORS_COUNT; door++) {
        listener_close(server->listeners[door]);
        server->listeners[door] = NULL;
    }
    listener_close(server->unix_listener);
    server->unix_listener = NULL;
}

void resp_server_drain(struct resp_server *server)
{
    server->common.is_draining = true;
    close_doors(server);
    for_each_conn(server, resp_conn_drain);
}

void resp_server_get_stats(const struct resp_server *server, struct resp_server_stats *out)
{
    *out = server->common.stats;
    out->input_bytes = server->common.traffic.input_bytes;
    out->output_bytes = server->common.traffic.output_bytes;
}

void resp_server_reset_stats(struct resp_server *server)
{
    server->common.stats = (struct resp_server_stats){0};
    server->common.traffic = (struct connection_traffic){0};
}

void resp_server_close(struct resp_server *server)
{
    if (server == NULL) {
        return;
    }
    close_doors(server);
    for_each_conn(server, resp_conn_close);
    mem_free(server);
}
