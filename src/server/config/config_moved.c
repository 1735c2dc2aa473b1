/* config_moved.c -- whether this node is elsewhere than its cluster has on record.
 *
 * An address that an option gives replaces the recorded one. An address that is only derived does
 * not, because an operator may have recorded a better one, such as that of a container's host. It
 * does where the record is known to be outdated: see is_outdated. The only member of a cluster,
 * such as a restored or recovered node, keeps a recorded host only if it can be listening there.
 */
#include <stdio.h>

#include "base/address.h"
#include "server/config/config_internal.h"

static struct address split(const char *text)
{
    struct address address;
    (void)address_split(text, &address);
    return address;
}

static bool is_loopback(const char *host)
{
    return config_host_is_loopback(slice_of_string(host));
}

bool config_lists_self(const struct config *config)
{
    return config_is_set(config, "peers") && !config->self_is_implied;
}

/* Writes the address, or "" if it is the recorded one. */
static void write_move(const char *host, uint16_t port, const char *recorded,
                       char out[LIMIT_ADDRESS_BYTES])
{
    struct address address = {.port = port};
    char text[LIMIT_ADDRESS_BYTES + 8];
    (void)snprintf(address.host, sizeof(address.host), "%s", host);
    address_write(&address, text);
    (void)snprintf(out, LIMIT_ADDRESS_BYTES, "%.*s", LIMIT_ADDRESS_BYTES - 1,
                   strcmp(text, recorded) == 0 ? "" : text);
}

static void move_raft(const struct config *config, const struct config_record *record,
                      char out[LIMIT_ADDRESS_BYTES])
{
    const char *recorded = record->addresses.raft_address;
    struct address before = split(recorded);
    struct address now = split(config->announce_raft);
    /* An address that only this machine knows is no better than one that the others know. */
    bool is_worse = is_loopback(now.host) && !is_loopback(before.host);
    if (before.port == 0) {
        return;
    }
    if (config_is_set(config, "announce-raft") || config_lists_self(config)) {
        if (!is_worse) {
            write_move(now.host, now.port, recorded, out);
        }
    } else if (record->is_alone) {
        bool stays = is_worse || (config_may_listen_at(&config->raft_bind, before.host) &&
                                  is_loopback(before.host) == is_loopback(now.host));
        write_move(stays ? before.host : now.host, now.port, recorded, out);
    } else if (config_is_set(config, "port") && config_is_same_host(now.host, before.host)) {
        write_move(before.host, now.port, recorded, out);
    }
}

/* A client address of this node, as recorded and as the options have it. */
struct client_port {
    const char *recorded;
    const char *announced;
    bool has_given_host;
    bool has_given_port; /* an option announces a port, whatever the host is */
    bool is_port_set;    /* an option says on which port the node listens */
    bool was_given;      /* an option gave the recorded address */
};

/* The recorded host came from an option, or the node has left it. */
static bool is_outdated(const struct config *config, const struct client_port *port,
                        const char *former_raft_host, const char *raft_host)
{
    struct address before = split(port->recorded);
    return port->was_given || strcmp(config_client_host(config, before.host), before.host) != 0 ||
           (config_is_same_host(before.host, former_raft_host) &&
            !config_is_same_host(former_raft_host, raft_host));
}

/* The first host at which the node may listen, but a loopback one only if there is no other. */
static const char *choose_host(const struct config *config, const char *const *hosts,
                               uint32_t count)
{
    const char *local = NULL;
    for (uint32_t i = 0; i < count; i++) {
        if (config_may_listen_at(&config->bind, hosts[i])) {
            if (!is_loopback(hosts[i])) {
                return hosts[i];
            }
            local = local == NULL ? hosts[i] : local;
        }
    }
    return local == NULL ? hosts[count - 1] : local;
}

static void move_client_port(const struct config *config, const struct config_record *record,
                             const char *raft_host, const struct client_port *port,
                             char out[LIMIT_ADDRESS_BYTES])
{
    struct address former_raft = split(record->addresses.raft_address);
    struct address before = split(port->recorded);
    struct address now = split(port->announced);
    const char *const hosts[] = {before.host, raft_host, now.host};
    if (now.port == 0) {
        return;
    }
    if (before.port == 0) {
        /* A founder has no client address on record. Once recovered, it also lacks the list of
         * peers that gave it its host. */
        if (record->is_alone && former_raft.port != 0 && !port->has_given_host) {
            write_move(choose_host(config, hosts + 1, 2), now.port, port->announced, out);
        }
    } else if (port->has_given_host) {
        write_move(now.host, now.port, port->recorded, out);
    } else if (is_outdated(config, port, former_raft.host, raft_host)) {
        write_move(choose_host(config, hosts + 1, 2), now.port, port->recorded, out);
    } else if (record->is_alone) {
        write_move(choose_host(config, hosts, 3), now.port, port->recorded, out);
    } else if (port->has_given_port ||
               (port->is_port_set && config_is_same_host(before.host, now.host))) {
        write_move(before.host, now.port, port->recorded, out);
    }
}

void config_find_move(const struct config *config, const struct config_record *record,
                      struct config_move *out)
{
    const struct client_port http = {.recorded = record->addresses.http_address,
                                     .announced = config->http == 0 ? "" : config->announce_http,
                                     .has_given_host = config_is_set(config, "announce-http"),
                                     .is_port_set = config_is_set(config, "http"),
                                     .was_given = record->was_http_given};
    const struct client_port redis = {.recorded = record->addresses.redis_address,
                                      .announced = config->announce_redis,
                                      .has_given_host = config_is_set(config, "announce-redis") ||
                                                        config_given_redis_host(config)[0] != '\0',
                                      .has_given_port = config_given_redis_port(config) != 0,
                                      .is_port_set = config_is_set(config, "redis") ||
                                                     config_is_set(config, "tls-port"),
                                      .was_given = record->was_redis_given};
    struct config_member *moved = &out->addresses;
    struct address own = split(config->announce_raft);
    bool has_own_bind = strcmp(config_client_host(config, own.host), own.host) != 0;
    *out = (struct config_move){.is_http_given = http.has_given_host || has_own_bind,
                                .is_redis_given =
                                    redis.has_given_host || redis.has_given_port || has_own_bind};
    move_raft(config, record, moved->raft_address);
    struct address raft = split(moved->raft_address[0] != '\0' ? moved->raft_address
                                                               : record->addresses.raft_address);
    move_client_port(config, record, raft.host, &http, moved->http_address);
    move_client_port(config, record, raft.host, &redis, moved->redis_address);
    /* A port that an option has put on record must leave it with that option. */
    out->is_http_given |=
        http.is_port_set && config->http != 0 && strcmp(moved->http_address, http.announced) == 0;
    out->is_redis_given |= redis.is_port_set && strcmp(moved->redis_address, redis.announced) == 0;
}
