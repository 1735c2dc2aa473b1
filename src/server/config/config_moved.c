/* config_moved.c -- whether this node is elsewhere than its cluster has on record.
 *
 * A person's word counts: an address announced by an option, this node's own entry in peers, or
 * another port at the host that is on record. What is merely derived does not: somebody may have
 * recorded a better address, as that of a container's host.
 */
#include "server/config/config_internal.h"

struct place {
    const char *announce; /* the options that say where others find it, and where it listens */
    const char *port;
};

static const struct place places[] = {
    [CONFIG_RAFT] = {"announce-raft", "port"},
    [CONFIG_HTTP] = {"announce-http", "http"},
    [CONFIG_REDIS] = {"announce-redis", "redis"},
};

static const char *announced(const struct config *config, enum config_place place)
{
    switch (place) {
    case CONFIG_RAFT:
        return config->announce_raft;
    case CONFIG_HTTP:
        return config->http == 0 ? "" : config->announce_http;
    case CONFIG_REDIS:
        return config->announce_redis;
    }
    return "";
}

static struct slice host_of(const char *address)
{
    const char *colon = strrchr(address, ':');
    return slice_of(address, colon == NULL ? strlen(address) : (size_t)(colon - address));
}

bool config_lists_self(const struct config *config)
{
    return config_is_set(config, "peers") && !config->self_is_implied;
}

const char *config_moved_address(const struct config *config, enum config_place place,
                                 const char *recorded)
{
    const char *address = announced(config, place);
    if (recorded[0] == '\0' || strcmp(address, recorded) == 0) {
        return NULL;
    }
    bool is_listed = place == CONFIG_RAFT && config_lists_self(config);
    bool is_at_host = slice_equals(host_of(address), host_of(recorded));
    bool is_said = config_is_set(config, places[place].announce) || is_listed ||
                   (config_is_set(config, places[place].port) && is_at_host);
    /* An address that only this machine knows is no better than one that the others know. */
    bool is_worse =
        config_host_is_loopback(host_of(address)) && !config_host_is_loopback(host_of(recorded));
    return is_said && !is_worse ? address : NULL;
}
