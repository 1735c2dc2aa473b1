/* config_address.c -- host:port as operators write it, and the slips they make in it. */
#include <arpa/inet.h>
#include <strings.h>

#include "base/number.h"
#include "base/redis_version.h"
#include "server/config/config_internal.h"

static const char WILDCARD_ANNOUNCED[] = "is a wildcard address, usable only for listening; "
                                         "announce a name or an address that others can reach";

static const uint8_t *find(struct slice text, char c)
{
    return text.size == 0 ? NULL : memchr(text.bytes, c, text.size);
}

static bool contains(struct slice text, const char *part)
{
    return text.size > 0 && memmem(text.bytes, text.size, part, strlen(part)) != NULL;
}

static bool refuse(struct buf *reason, struct slice value, const char *why)
{
    buf_append_format(reason, "'%.*s' %s", (int)(value.size < 200 ? value.size : 200),
                      value.size == 0 ? "" : (const char *)value.bytes, why);
    return false;
}

bool config_check_not_empty(struct slice value, struct buf *reason)
{
    return value.size > 0 || refuse(reason, value, "may not be empty");
}

bool config_check_redis_version(struct slice value, struct buf *reason)
{
    uint32_t version;
    return version_parse_redis(value, &version) ||
           refuse(reason, value, "is not a Redis version; use a form such as 7.0.15");
}

bool config_check_name(struct slice value, struct buf *reason)
{
    if (value.size == 0 || value.size >= LIMIT_NODE_NAME_BYTES) {
        buf_append_format(reason, "a node ID must have 1 to %d characters",
                          LIMIT_NODE_NAME_BYTES - 1);
        return false;
    }
    for (size_t i = 0; i < value.size; i++) {
        uint8_t c = value.bytes[i];
        bool is_letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
        if (!is_letter && !(c >= '0' && c <= '9') && c != '-' && c != '_' && c != '.') {
            return refuse(reason, value,
                          "is not a valid ID; use only letters, digits, '-', '_' and '.'");
        }
    }
    return true;
}

bool config_check_zone(struct slice value, struct buf *reason)
{
    if (!placement_is_zone(value)) {
        buf_append_format(reason,
                          "a zone name has at most %d characters; use only letters, digits, '-', "
                          "'_', '.' and '/'",
                          PLACEMENT_ZONE_BYTES - 1);
        return false;
    }
    return true;
}

/* The shape of host: what getaddrinfo could take. */
static bool check_host(struct slice text, struct slice host, bool is_bracketed, struct buf *reason)
{
    if (host.size == 0) {
        return refuse(reason, text, "has no host before the port");
    }
    if (!is_bracketed && find(host, ':') != NULL) {
        return refuse(reason, text,
                      "has several colons; an IPv6 address goes in brackets: [::1]:9001");
    }
    for (size_t i = 0; i < host.size; i++) {
        if (host.bytes[i] <= ' ' || host.bytes[i] >= 127 || strchr("/@,[]=", host.bytes[i])) {
            return refuse(reason, text, "is not of the form host:port");
        }
    }
    return true;
}

static bool parse_port(struct slice text, struct slice digits, uint16_t *out, struct buf *reason)
{
    uint64_t port;
    if (!number_parse_uint64(digits, &port) || port == 0 || port > UINT16_MAX) {
        return refuse(reason, text, "needs a port from 1 to 65535 after the colon");
    }
    *out = (uint16_t)port;
    return true;
}

bool config_address_parse(struct slice text, struct config_address *out, struct buf *reason)
{
    struct config_address address = {.text = text};
    if (contains(text, "://")) {
        return refuse(reason, text, "is a URL; use host:port, e.g. localhost:9001");
    }
    const uint8_t *equals = find(text, '=');
    if (equals != NULL) {
        size_t size = (size_t)(equals - text.bytes);
        address.name = slice_of(text.bytes, size);
        address.text = slice_of(equals + 1, text.size - size - 1);
        if (!config_check_name(address.name, reason)) {
            return false;
        }
    }
    struct slice rest = address.text;
    if (rest.size >= LIMIT_ADDRESS_BYTES) {
        return refuse(reason, text, "is too long for an address");
    }
    const uint8_t *colon = rest.size == 0 ? NULL : memrchr(rest.bytes, ':', rest.size);
    bool is_bracketed = rest.size > 0 && rest.bytes[0] == '[';
    if (colon == NULL || (is_bracketed && colon[-1] != ']')) {
        return refuse(reason, text, "has no port; use host:port, e.g. localhost:9001");
    }
    size_t host_size = (size_t)(colon - rest.bytes);
    address.host =
        is_bracketed ? slice_of(rest.bytes + 1, host_size - 2) : slice_of(rest.bytes, host_size);
    struct slice digits = slice_of(colon + 1, rest.size - host_size - 1);
    if (!check_host(text, address.host, is_bracketed, reason) ||
        !parse_port(text, digits, &address.port, reason)) {
        return false;
    }
    *out = address;
    return true;
}

bool config_host_is_loopback(struct slice host)
{
    bool is_localhost =
        host.size == 9 && strncasecmp((const char *)host.bytes, "localhost", 9) == 0;
    bool is_v4 = host.size > 4 && memcmp(host.bytes, "127.", 4) == 0;
    return is_localhost || is_v4 || slice_equals(host, SLICE_LITERAL("::1"));
}

bool config_host_is_any(struct slice host)
{
    return slice_equals(host, SLICE_LITERAL("0.0.0.0")) ||
           slice_equals(host, SLICE_LITERAL("::")) || slice_equals(host, SLICE_LITERAL("*"));
}

/* A plain host:port that one can connect to; advice is for one that stands for all addresses. */
static bool check_target(struct slice value, const char *advice, struct buf *reason)
{
    struct config_address address;
    if (!config_address_parse(value, &address, reason)) {
        return false;
    }
    if (address.name.size > 0) {
        return refuse(reason, value, "has an id; use only host:port here");
    }
    return !config_host_is_any(address.host) || refuse(reason, value, advice);
}

bool config_check_announced(struct slice value, struct buf *reason)
{
    return check_target(value, WILDCARD_ANNOUNCED, reason);
}

bool config_check_announced_if_any(struct slice value, struct buf *reason)
{
    return value.size == 0 || config_check_announced(value, reason);
}

bool config_check_announced_host(struct slice value, struct buf *reason)
{
    if (value.size >= LIMIT_ADDRESS_BYTES - strlen("[]:65535")) {
        return refuse(reason, value, "is too long for a host");
    }
    if (config_host_is_any(value)) {
        return refuse(reason, value, WILDCARD_ANNOUNCED);
    }
    const uint8_t *colon = find(value, ':');
    bool is_host = colon == NULL || colon != memrchr(value.bytes, ':', value.size);
    for (size_t i = 0; i < value.size; i++) {
        is_host &= value.bytes[i] > ' ' && value.bytes[i] < 127 &&
                   strchr("/@,[]=", value.bytes[i]) == NULL;
    }
    return is_host ||
           refuse(reason, value, "is not a host; give an IP address or a name, without a port");
}

bool config_take_address(struct slice *list, struct slice *out)
{
    if (list->size == 0) {
        return false;
    }
    *out = slice_take_item(list);
    return true;
}

bool config_check_join(struct slice value, struct buf *reason)
{
    struct slice rest = value;
    struct slice address;
    uint32_t count = 0;
    while (config_take_address(&rest, &address)) {
        if (!check_target(address,
                          "is a wildcard address, usable only for listening; give the Raft address "
                          "of a cluster member",
                          reason)) {
            return false;
        }
        count++;
    }
    if (count > LIMIT_MEMBERS) {
        buf_append_format(reason, "%u addresses; a cluster has at most %d nodes", count,
                          LIMIT_MEMBERS);
        return false;
    }
    return true;
}

bool config_check_ids(struct slice value, struct buf *reason)
{
    for (int count = 1; value.size > 0; count++) {
        if (count > LIMIT_MEMBERS) {
            buf_append_format(reason, "a shard has at most %d members", LIMIT_MEMBERS);
            return false;
        }
        const struct slice item = slice_take_item(&value);
        const uint8_t *equals = find(item, '=');
        const size_t size = equals == NULL ? item.size : (size_t)(equals - item.bytes);
        if (!config_check_name(slice_of(item.bytes, size), reason) ||
            (equals != NULL &&
             !check_target(slice_of(equals + 1, item.size - size - 1),
                           "is a wildcard address; give the Raft address of the standby",
                           reason))) {
            return false;
        }
    }
    return true;
}

bool config_check_shard_of(struct slice value, struct buf *reason)
{
    if (find(value, ',') != NULL) {
        return refuse(reason, value,
                      "is a list; give the Raft address of one node of the existing cluster");
    }
    return value.size == 0 ||
           check_target(value,
                        "is a wildcard address, usable only for listening; give the Raft address "
                        "of a node of the existing cluster",
                        reason);
}

bool config_check_shard_target(const struct config *config, struct buf *reason)
{
    for (uint32_t i = 0; config->shard_of[0] != '\0' && i < config->members_count; i++) {
        if (strcasecmp(config->shard_of, config->members[i].raft_address) == 0) {
            buf_append_format(reason,
                              "shard-of names %s, a node of this node's own cluster; give the Raft "
                              "address of a node of the existing cluster, and list only the new "
                              "shard's nodes in peers. The first shard needs no shard-of",
                              config->shard_of);
            return false;
        }
    }
    return true;
}

bool config_check_bind(struct slice value, struct buf *reason)
{
    if (value.size > 0 && value.bytes[0] == '-') {
        value = slice_of(value.bytes + 1, value.size - 1);
    }
    if (contains(value, "://") || contains(value, "/")) {
        return refuse(reason, value,
                      "is not an address to listen on; give an IP address, e.g. 0.0.0.0");
    }
    if (value.size == 0 || value.size >= LIMIT_ADDRESS_BYTES) {
        buf_append_format(reason, "an address to listen on must have 1 to %d characters",
                          LIMIT_ADDRESS_BYTES - 1);
        return false;
    }
    char text[LIMIT_ADDRESS_BYTES];
    memcpy(text, value.bytes, value.size);
    text[value.size] = '\0';
    struct in6_addr v6;
    if (find(value, ':') != NULL && strcmp(text, "::*") != 0 &&
        inet_pton(AF_INET6, text, &v6) != 1) {
        return refuse(reason, value,
                      "is not an address to listen on; set the port with a separate option");
    }
    return true;
}

/* As browsers write it in the header Origin. */
static bool check_origin(struct slice origin, struct buf *reason)
{
    const uint8_t *colon = find(origin, ':');
    size_t scheme_size = colon == NULL ? 0 : (size_t)(colon - origin.bytes);
    size_t left = origin.size - scheme_size;
    if (scheme_size == 0 || left < 4 || memcmp(colon, "://", 3) != 0) {
        return refuse(reason, origin,
                      "is not a web origin; use scheme://host or scheme://host:port, e.g. "
                      "https://app.example");
    }
    struct slice host = slice_of(colon + 3, left - 3);
    for (size_t i = 0; i < host.size; i++) {
        if (host.bytes[i] <= ' ' || host.bytes[i] >= 127 || strchr("/?#@,*", host.bytes[i])) {
            return refuse(reason, origin,
                          "is not a plain origin; give only scheme, host and port, without a path "
                          "or wildcard");
        }
    }
    const char *usual_port = slice_is_word(slice_of(origin.bytes, scheme_size), "https")  ? ":443"
                             : slice_is_word(slice_of(origin.bytes, scheme_size), "http") ? ":80"
                                                                                          : NULL;
    size_t port_size = usual_port == NULL ? 0 : strlen(usual_port);
    if (port_size > 0 && host.size > port_size &&
        memcmp(host.bytes + host.size - port_size, usual_port, port_size) == 0) {
        return refuse(reason, origin,
                      "includes its scheme's default port, which browsers omit; remove the port");
    }
    return true;
}

bool config_check_origins(struct slice value, struct buf *reason)
{
    for (struct slice word; (word = slice_take_word(&value)).size > 0;) {
        if (!check_origin(word, reason)) {
            return false;
        }
    }
    return true;
}
