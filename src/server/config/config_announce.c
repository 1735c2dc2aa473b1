/* config_announce.c -- derives the addresses that a node announces where no option gives them. */
#include <arpa/inet.h>
#include <stdio.h>
#include <strings.h>

#include "base/address.h"
#include "server/config/config_internal.h"

/* ---- Where the node listens ---- */

static bool is_localhost(const char *host)
{
    return strcasecmp(host, "localhost") == 0 || strcmp(host, "127.0.0.1") == 0 ||
           strcmp(host, "::1") == 0;
}

bool config_is_same_host(const char *a, const char *b)
{
    return strcmp(a, b) == 0 || (is_localhost(a) && is_localhost(b));
}

static bool is_wildcard(const char *host)
{
    return strcmp(host, "::*") == 0 || config_host_is_any(slice_of_string(host));
}

static bool is_name(const char *host)
{
    struct in_addr number;
    return !is_localhost(host) && strchr(host, ':') == NULL &&
           inet_pton(AF_INET, host, &number) != 1;
}

static bool is_listed(const struct config_list *bind, const char *host)
{
    for (uint32_t i = 0; i < bind->count; i++) {
        if (config_is_same_host(bind->items[i] + (bind->items[i][0] == '-'), host)) {
            return true;
        }
    }
    return false;
}

bool config_may_listen_at(const struct config_list *bind, const char *host)
{
    for (uint32_t i = 0; i < bind->count; i++) {
        const char *item = bind->items[i] + (bind->items[i][0] == '-');
        bool may_resolve =
            (is_name(host) || is_name(item)) && config_host_is_loopback(slice_of_string(host)) ==
                                                    config_host_is_loopback(slice_of_string(item));
        if (is_wildcard(item) || may_resolve) {
            return true;
        }
    }
    return is_listed(bind, host);
}

/* The first address that other machines can reach, or else one that works on this machine. */
static const char *find_own_host(const struct config_list *bind)
{
    const char *local = config_may_listen_at(bind, "localhost") ? "localhost" : NULL;
    for (uint32_t i = 0; i < bind->count; i++) {
        const char *item = bind->items[i];
        if (item[0] == '-' || is_wildcard(item)) {
            continue;
        }
        if (!config_host_is_loopback(slice_of_string(item))) {
            return item;
        }
        local = local == NULL ? item : local;
    }
    return local == NULL ? "localhost" : local;
}

const char *config_client_host(const struct config *config, const char *host)
{
    const char *own = find_own_host(&config->bind);
    /* Any other host may be forwarded to this node. */
    bool is_local = config_host_is_loopback(slice_of_string(host));
    bool is_only_for_raft =
        is_listed(&config->raft_bind, host) && !config_may_listen_at(&config->bind, host);
    return is_only_for_raft && (is_local || !config_host_is_loopback(slice_of_string(own))) ? own
                                                                                            : host;
}

/* ---- The options of Redis ---- */

/* In the order of their precedence. Released versions ignored these options, so a value that is no
 * host must not keep a node from starting. */
enum { HOST_OPTIONS_COUNT = 3 };
static const char *const HOST_OPTIONS[HOST_OPTIONS_COUNT] = {
    "cluster-announce-hostname", "cluster-announce-ip", "replica-announce-ip"};

static struct slice host_option(const struct config *config, uint32_t index)
{
    const char *const values[HOST_OPTIONS_COUNT] = {config->announce_hostname, config->announce_ip,
                                                    config->replica_announce_ip};
    return slice_of_string(values[index]);
}

const char *config_given_redis_host(const struct config *config)
{
    struct buf reason = {0};
    const char *given = "";
    uint32_t first = config->replica.endpoint_type == ENDPOINT_HOSTNAME ? 0 : 1;
    for (uint32_t i = first; i < HOST_OPTIONS_COUNT && given[0] == '\0'; i++) {
        struct slice host = host_option(config, i);
        if (host.size > 0 && config_check_announced_host(host, &reason)) {
            given = (const char *)host.bytes;
        }
    }
    buf_deinit(&reason);
    return given;
}

void config_warn_of_hosts(const struct config *config, struct buf *warnings)
{
    for (uint32_t i = 0; i < HOST_OPTIONS_COUNT; i++) {
        struct buf reason = {0};
        if (!config_check_announced_host(host_option(config, i), &reason)) {
            buf_append_format(warnings, "warning: %s is ignored: %.*s\n", HOST_OPTIONS[i],
                              (int)buf_size(&reason), (const char *)buf_slice(&reason).bytes);
        }
        buf_deinit(&reason);
    }
}

const char *config_find_bad_host(const struct config *config, const struct config *next,
                                 struct buf *reason)
{
    for (uint32_t i = 0; i < HOST_OPTIONS_COUNT; i++) {
        struct slice host = host_option(next, i);
        if (!slice_equals(host, host_option(config, i)) &&
            !config_check_announced_host(host, reason)) {
            return HOST_OPTIONS[i];
        }
    }
    return NULL;
}

uint16_t config_given_redis_port(const struct config *config)
{
    if (config->redis == 0 && config->announce_tls_port != 0) {
        return config->announce_tls_port;
    }
    return config->announce_port != 0 ? config->announce_port : config->replica_announce_port;
}

/* ---- The addresses ---- */

/* Sets an address that was left open: to the one that peers or peer-http lists, or else to the
 * port at the host. */
static void announce(char **field, const char *listed, const char *host, uint16_t port)
{
    struct address address = {.port = port};
    char text[LIMIT_ADDRESS_BYTES + 8];
    if ((*field)[0] != '\0' || (listed[0] == '\0' && port == 0)) {
        return;
    }
    (void)snprintf(address.host, sizeof(address.host), "%s", host);
    address_write(&address, text);
    config_string_set(field, slice_of_string(listed[0] != '\0' ? listed : text));
}

static void announce_for_clients(struct config *config)
{
    struct address raft;
    struct address http;
    (void)address_split(config->announce_raft, &raft);
    const char *host = config_client_host(config, raft.host);
    announce(&config->announce_http, config->members[config->self_index].http_address, host,
             config->http);
    /* Browsers know the node by the host of its HTTP address, if it has one. */
    announce(&config->announce_https, "",
             address_split(config->announce_http, &http) ? http.host : host, config->https);

    const char *given_host = config_given_redis_host(config);
    uint16_t given_port = config_given_redis_port(config);
    uint16_t port = config->redis != 0 ? config->redis : config->tls_port;
    host = given_host[0] != '\0' ? given_host : host;
    announce(&config->announce_redis, "", host, port != 0 && given_port != 0 ? given_port : port);
    announce(&config->announce_sentinel, "", host, config->sentinel_port);
}

void config_own_redis_address(const struct config *config, char out[LIMIT_ADDRESS_BYTES])
{
    struct address raft;
    struct address own = {.port = config->redis != 0 ? config->redis : config->tls_port};
    char text[LIMIT_ADDRESS_BYTES + 8];
    (void)address_split(config->announce_raft, &raft);
    (void)snprintf(own.host, sizeof(own.host), "%s", config_client_host(config, raft.host));
    address_write(&own, text);
    (void)snprintf(out, LIMIT_ADDRESS_BYTES, "%.*s", LIMIT_ADDRESS_BYTES - 1,
                   own.port == 0 ? "" : text);
}

void config_announce(struct config *config)
{
    struct config_member *self = &config->members[config->self_index];
    announce(&config->announce_raft, self->raft_address, find_own_host(&config->raft_bind),
             config->port);
    announce_for_clients(config);
    (void)snprintf(self->raft_address, LIMIT_ADDRESS_BYTES, "%s", config->announce_raft);
    (void)snprintf(self->http_address, LIMIT_ADDRESS_BYTES, "%s",
                   config->http == 0 ? "" : config->announce_http);
    (void)snprintf(self->redis_address, LIMIT_ADDRESS_BYTES, "%s", config->announce_redis);
}

void config_announce_again(struct config *config)
{
    if (!config_is_set(config, "announce-https")) {
        config->announce_https[0] = '\0';
    }
    if (!config_is_set(config, "announce-redis")) {
        config->announce_redis[0] = '\0';
    }
    if (!config_is_set(config, "announce-sentinel")) {
        config->announce_sentinel[0] = '\0';
    }
    announce_for_clients(config);
}
