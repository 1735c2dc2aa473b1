/* server_listen.c -- where clients connect, and with which certificate; it changes while the node
 * runs.
 *
 * New sockets are open before the old ones are closed, so there is always somebody to connect to,
 * and what cannot be had changes nothing. The ports of plain HTTP stay, and follow 'bind'.
 */
#include "base/logger.h"
#include "server/config/config_internal.h"
#include "server/server_internal.h"

struct entrance {
    const char *option; /* as clients call it */
    const char *name;   /* for the log */
    enum session_kind kind;
    enum door door;
    bool is_second; /* health-port for HTTP, plain-port for Redis clients */
};

static const struct entrance entrances[] = {
    {"port", "redis", SESSION_RESP, DOOR_PLAIN, false},
    {"tls-port", "redis with TLS", SESSION_RESP, DOOR_TLS, false},
    {"plain-port", "redis without cluster mode", SESSION_RESP, DOOR_PLAIN, true},
    {"sentinel-port", "sentinel", SESSION_SENTINEL, DOOR_PLAIN, false},
    {"http", "http", SESSION_HTTP, DOOR_PLAIN, false},
    {"https", "https", SESSION_HTTP, DOOR_TLS, false},
    {"health-port", "health checks", SESSION_HTTP, DOOR_PLAIN, true},
};
enum { ENTRANCES_COUNT = sizeof(entrances) / sizeof(entrances[0]) };

/* What opens; NULL: nothing, or it stays as it is. */
struct listeners {
    struct listener *items[ENTRANCES_COUNT];
};

static uint16_t port_of(const struct entrance *entrance, const struct config *config)
{
    bool is_plain = entrance->door == DOOR_PLAIN;
    switch (entrance->kind) {
    case SESSION_RESP:
        return entrance->is_second ? config->plain_port
               : is_plain          ? config->redis
                                   : config->tls_port;
    case SESSION_SENTINEL:
        return config->sentinel_port;
    case SESSION_HTTP:
        return entrance->is_second ? config->health_port : is_plain ? config->http : config->https;
    }
    return 0;
}

static bool is_bind_same(const struct config *a, const struct config *b)
{
    return config_value_is_same(config_table_find(SLICE_LITERAL("bind")), a, b);
}

static bool is_moving(const struct entrance *entrance, const struct config *from,
                      const struct config *to)
{
    return port_of(entrance, from) != port_of(entrance, to) ||
           (port_of(entrance, to) != 0 && !is_bind_same(from, to));
}

static struct resp_server *resp_server_of(const struct server *server,
                                          const struct entrance *entrance)
{
    return entrance->kind == SESSION_SENTINEL ? server->sentinel
           : entrance->is_second              ? server->plain
                                              : server->resp;
}

static struct resp_server_options resp_options_of(const struct entrance *entrance,
                                                  const struct config *config)
{
    return entrance->kind == SESSION_SENTINEL ? server_sentinel_options(config)
           : entrance->is_second              ? server_plain_options(config)
                                              : server_resp_options(config);
}

static struct http_server *http_server_of(const struct server *server,
                                          const struct entrance *entrance)
{
    return entrance->is_second ? server->health : server->http;
}

static struct http_server_options http_options_of(const struct entrance *entrance,
                                                  const struct config *config)
{
    return entrance->is_second ? server_health_options(config) : server_http_options(config);
}

static bool open_entrance(struct server *server, const struct entrance *entrance,
                          const struct config *config, bool is_running, struct listener **out)
{
    struct resp_server_options resp = resp_options_of(entrance, config);
    struct http_server_options http = http_options_of(entrance, config);
    resp.is_running = is_running;
    http.is_running = is_running;
    enum result result =
        entrance->kind == SESSION_HTTP
            ? http_server_listen(http_server_of(server, entrance), entrance->door, &http, out)
            : resp_server_listen(resp_server_of(server, entrance), entrance->door, &resp, out);
    return result == RESULT_OK;
}

static void move_entrance(struct server *server, const struct entrance *entrance,
                          const struct config *config, struct listener *listener)
{
    if (entrance->kind == SESSION_HTTP) {
        struct http_server_options http = http_options_of(entrance, config);
        http_server_move(http_server_of(server, entrance), entrance->door, &http, listener);
    } else {
        resp_server_move(resp_server_of(server, entrance), entrance->door, listener);
    }
}

static void close_all(struct listeners *listeners)
{
    for (int i = 0; i < ENTRANCES_COUNT; i++) {
        listener_close(listeners->items[i]);
    }
}

/* Opens what next has otherwise. Returns NULL, or the first that cannot be opened, and then none
 * is. */
static const struct entrance *open_moving(struct server *server, const struct config *next,
                                          struct listeners *out)
{
    for (int i = 0; i < ENTRANCES_COUNT; i++) {
        const struct entrance *entrance = &entrances[i];
        if (is_moving(entrance, server->config, next) && port_of(entrance, next) != 0 &&
            !open_entrance(server, entrance, next, true, &out->items[i])) {
            close_all(out);
            return entrance;
        }
    }
    return NULL;
}

static bool has_redis_port(const struct config *config)
{
    return config->redis != 0 || config->tls_port != 0 || config->plain_port != 0 ||
           config->unixsocket[0] != '\0';
}

static void move_all(struct server *server, const struct config *next,
                     const struct listeners *listeners)
{
    for (int i = 0; i < ENTRANCES_COUNT; i++) {
        const struct entrance *entrance = &entrances[i];
        if (!is_moving(entrance, server->config, next)) {
            continue;
        }
        move_entrance(server, entrance, next, listeners->items[i]);
        if (port_of(entrance, next) == 0) {
            logger_log(LOGGER_NOTICE, "no longer listening for %s", entrance->name);
        } else if (port_of(entrance, next) != port_of(entrance, server->config)) {
            logger_log(LOGGER_NOTICE, "now listening for %s on port %u", entrance->name,
                       port_of(entrance, next));
        }
    }
    /* A start accepts these options too, so the change is not refused. */
    if (has_redis_port(server->config) && !has_redis_port(next)) {
        logger_log(LOGGER_WARNING, "this node no longer accepts new Redis clients, because 'redis' "
                                   "and tls-port are both 0");
    }
}

bool server_listen_begin(struct server *server)
{
    const struct config *config = server->config;
    for (int i = 0; i < ENTRANCES_COUNT; i++) {
        const struct entrance *entrance = &entrances[i];
        struct listener *listener = NULL;
        bool is_open =
            entrance->kind == SESSION_HTTP && entrance->door == DOOR_PLAIN; /* with its server */
        if (is_open || port_of(entrance, config) == 0) {
            continue;
        }
        if (!open_entrance(server, entrance, config, false, &listener)) {
            return false;
        }
        move_entrance(server, entrance, config, listener);
    }
    if (config->unixsocket[0] == '\0') {
        return true;
    }
    if (resp_server_listen_unix(server->resp, config->unixsocket, config_socket_mode(config)) !=
        RESULT_OK) {
        return false;
    }
    logger_log(LOGGER_NOTICE, "listening for redis on the Unix socket %s", config->unixsocket);
    return true;
}

static bool read_tls(const struct server *server, const struct config *next, struct server_tls *out,
                     struct buf *reason)
{
    size_t begin = buf_size(reason);
    buf_append_format(reason, "Unable to update TLS configuration: ");
    if (!server_tls_read(next, out, reason)) {
        return false;
    }
    if (!server_tls_is_better(server, next, out, reason)) {
        server_tls_free(out);
        return false;
    }
    buf_truncate(reason, begin);
    return true;
}

const char *server_listen(struct server *server, const struct config *next, unsigned flags,
                          struct buf *reason)
{
    struct listeners listeners = {{NULL}};
    struct server_tls tls = {.clients = NULL};
    bool reads_tls = (flags & SERVER_LISTEN_READS_TLS) != 0;
    if (server->stop_begun_ms != 0) {
        return NULL;
    }
    if (reads_tls && !read_tls(server, next, &tls, reason)) {
        return "tls-cert-file";
    }
    const struct entrance *refused = open_moving(server, next, &listeners);
    if (refused != NULL) {
        bool is_port = port_of(refused, server->config) != port_of(refused, next);
        buf_append_format(reason, is_port ? "Unable to listen on this port. Check server logs."
                                          : "Failed to bind to specified addresses.");
        server_tls_free(&tls);
        return is_port ? refused->option : "bind";
    }
    if ((flags & SERVER_LISTEN_TRIAL) != 0) {
        close_all(&listeners);
        server_tls_free(&tls);
        return NULL;
    }
    if (reads_tls) {
        server_tls_take(server, next, &tls);
    }
    move_all(server, next, &listeners);
    return NULL;
}
