/* server_starting.c -- what a node says before it is there: while it reads its data, or waits for
 * the other nodes of a new cluster.
 *
 * The HTTP, HTTPS and health ports are open from the start on, so that a liveness probe does not
 * take a node for dead that reads a large state; there is no replica yet, and all but probes are
 * refused. It has an event loop of its own: the links to the peers are on the node's, and must stay
 * silent until it knows what it has. Reading goes on in pieces on the one thread there is, and
 * calls in here in between.
 */
#include "base/logger.h"
#include "net/transport.h"
#include "server/server_internal.h"

enum {
    TURN_MS = 20, /* between two looks at the port */
    TELL_MS = 5000,
    /* A request takes some: its connection, its bytes, its answer. */
    ROUNDS = 4,
};

static bool open_https(struct server *server, const struct http_server_options *options)
{
    struct http_server *http = server->starting.http;
    struct listener *listener = NULL;
    if (options->ports[DOOR_TLS] == 0) {
        return true;
    }
    if (http_server_listen(http, DOOR_TLS, options, &listener) != RESULT_OK) {
        return false;
    }
    http_server_set_tls(http, server->tls.clients);
    http_server_move(http, DOOR_TLS, options, listener);
    return true;
}

bool server_starting_open(struct server *server)
{
    struct server_starting *starting = &server->starting;
    struct http_server_options options = server_http_options(server->config);
    if (!loop_open(&starting->loop)) {
        logger_log(LOGGER_ERROR, "cannot create the event loop");
        return false;
    }
    return http_server_open(&starting->loop, &options, &starting->http) == RESULT_OK &&
           open_https(server, &options) &&
           server_open_health(&starting->loop, server->config, &starting->health);
}

void server_starting_turn(void *context)
{
    struct server *server = context;
    struct server_starting *starting = &server->starting;
    uint64_t now_ms = loop_monotonic_us() / 1000;
    if (starting->http == NULL || now_ms < starting->turned_ms + TURN_MS) {
        return;
    }
    starting->turned_ms = now_ms;
    for (int i = 0; i < ROUNDS; i++) {
        (void)event_base_loop(starting->loop.base, EVLOOP_ONCE | EVLOOP_NONBLOCK);
        transport_flush(starting->loop.transport, TRANSPORT_CLIENTS);
        loop_sleep(&starting->loop);
    }
    if (now_ms >= starting->told_ms + TELL_MS) {
        starting->told_ms = now_ms;
        server_service_starting(server);
    }
}

void server_starting_close(struct server *server)
{
    struct server_starting *starting = &server->starting;
    if (starting->http != NULL) {
        http_server_close(starting->http);
        starting->http = NULL;
    }
    if (starting->health != NULL) {
        http_server_close(starting->health);
        starting->health = NULL;
    }
    loop_close(&starting->loop);
}
