/* config_ports.c -- the ports that a node listens on, and those that it announces. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>

#include "base/address.h"
#include "base/number.h"
#include "server/config/config_internal.h"
#include "wire/peer_message.h"

#define MODE_REMEDY "unixsocketperm must be an octal mode from 0 to 777, such as 770"

bool config_check_socket_path(struct slice value, struct buf *reason)
{
    const size_t bytes_max = sizeof((struct sockaddr_un){0}.sun_path) - 1;
    if (value.size > bytes_max) {
        buf_append_format(reason, "the path of a Unix socket may have %zu bytes at most",
                          bytes_max);
    }
    return value.size <= bytes_max;
}

bool config_check_socket_mode(struct slice value, struct buf *reason)
{
    uint64_t digits;
    while (value.size > 1 && value.bytes[0] == '0') {
        value = slice_of(value.bytes + 1, value.size - 1);
    }
    const bool is_mode = number_parse_uint64(value, &digits) && digits <= 777;
    if (!is_mode) {
        buf_append_format(reason, MODE_REMEDY);
    }
    return is_mode;
}

uint32_t config_socket_mode(const struct config *config)
{
    return (uint32_t)strtoul(config->unixsocketperm, NULL, 8);
}

bool config_has_ports_apart(const struct config *config, struct buf *reason)
{
    if (config->unixsocket[0] != '\0' && strpbrk(config->unixsocketperm, "89") != NULL) {
        buf_append_format(reason, MODE_REMEDY);
        return false;
    }
    const struct {
        const char *name;
        uint16_t port;
    } ports[] = {{"port", config->port},
                 {"http", config->http},
                 {"redis", config->redis},
                 {"tls-port", config->tls_port},
                 {"https", config->https},
                 {"sentinel-port", config->sentinel_port},
                 {"plain-port", config->plain_port},
                 {"health-port", config->health_port}};
    for (size_t j = 1; j < sizeof(ports) / sizeof(ports[0]); j++) {
        for (size_t i = 0; i < j; i++) {
            if (ports[i].port != 0 && ports[i].port == ports[j].port) {
                buf_append_format(reason, "%s and %s are both %u; each needs a port of its own",
                                  ports[i].name, ports[j].name, ports[i].port);
                return false;
            }
        }
    }
    return true;
}

static uint16_t announced_tls_port(const struct config *config)
{
    struct address announced;
    if (config->tls_port == 0) {
        return 0;
    }
    if (config->announce_tls_port != 0) {
        return config->announce_tls_port;
    }
    /* Without a plain port, announce-redis can only mean the TLS port. */
    return config->redis == 0 && address_split(config->announce_redis, &announced)
               ? announced.port
               : config->tls_port;
}

static void announce_if(bool is_open, const char *address, char out[LIMIT_ADDRESS_BYTES])
{
    (void)snprintf(out, LIMIT_ADDRESS_BYTES, "%s", is_open ? address : "");
}

void config_announce_client_addresses(const struct config *config, struct peer_node_info *out)
{
    announce_if(true, config->announce_redis, out->redis_address);
    announce_if(config->sentinel_port != 0, config->announce_sentinel, out->sentinel_address);
    announce_if(config->http != 0, config->announce_http, out->http_address);
    announce_if(config->https != 0, config->announce_https, out->https_address);
    out->is_http_closed = config->http == 0;
    out->tls_port = announced_tls_port(config);
}
