/* config_defaults.c -- what follows from the options: defaults that depend on others, the members
 * of the cluster, and the contradictions worth stopping or warning for.
 *
 * Without peers, a node is one of the local cluster: node-1 to node-3 on this machine, ports 9001,
 * 8001, 6379 and the two that follow each. A node-N that joins a cluster on this machine goes on
 * counting.
 */
#include <stdio.h>
#include <strings.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/redis_version.h"
#include "server/config/config_internal.h"

enum {
    LOCAL_NODES = 3,
    LOCAL_PORT = 9001,
    LOCAL_HTTP = 8001,
    LOCAL_REDIS = 6379,
    LOCAL_NODES_MAX = 99, /* with those that join */
    PORT_TEXT_BYTES = 8,
};

static const char *const local_names[LOCAL_NODES] = {"node-1", "node-2", "node-3"};

bool config_is_set(const struct config *config, const char *name)
{
    const struct config_directive *directive = config_table_find(slice_of_string(name));
    ASSERT(directive != NULL);
    return config->origins[config_table_index(directive)].source != CONFIG_FROM_DEFAULT;
}

bool config_follows_round_trips(const struct config *config)
{
    return !config_is_set(config, "election-timeout-min") &&
           !config_is_set(config, "election-timeout-max");
}

static struct config_address parsed_slice(struct slice item)
{
    struct config_address address;
    struct buf reason = {0};
    bool is_valid = config_address_parse(item, &address, &reason);
    ASSERT(is_valid); /* it was checked when it was read */
    buf_deinit(&reason);
    return address;
}

static struct config_address parsed(const char *item)
{
    return parsed_slice(slice_of_string(item));
}

static bool is_joining(const struct config *config)
{
    return config->join[0] != '\0';
}

/* The place of a node-N that joins a cluster on this machine, or -1. */
static int joining_place(const struct config *config)
{
    struct slice id = slice_of_string(config->id);
    struct slice prefix = SLICE_LITERAL("node-");
    struct slice join = slice_of_string(config->join);
    struct slice first;
    uint64_t number = 0;
    bool is_numbered =
        id.size > prefix.size && memcmp(id.bytes, prefix.bytes, prefix.size) == 0 &&
        number_parse_uint64(slice_of(id.bytes + prefix.size, id.size - prefix.size), &number) &&
        number > 0 && number <= LOCAL_NODES_MAX && config_take_address(&join, &first);
    return is_numbered && config_host_is_loopback(parsed_slice(first).host) ? (int)number - 1 : -1;
}

/* This node's place in the local cluster, or -1 when it is in none. */
static int local_place(const struct config *config)
{
    if (is_joining(config)) {
        return joining_place(config);
    }
    for (int i = 0; i < LOCAL_NODES && !config_is_set(config, "peers"); i++) {
        if (strcmp(config->id, local_names[i]) == 0) {
            return i;
        }
    }
    return -1;
}

static void append_item(struct config_list *list, const char *name, int port)
{
    struct buf item = {0};
    buf_append_format(&item, "%s=localhost:%d", name, port);
    config_list_append(list, buf_slice(&item));
    buf_deinit(&item);
}

static bool resolve_local_cluster(struct config *config, struct buf *warnings, struct buf *reason)
{
    int place = local_place(config);
    if (place < 0) {
        buf_append_format(
            reason,
            "id '%s' is not in the local cluster (node-1, node-2, node-3), and peers is not set; "
            "list all nodes of a new cluster with --peers, join a running cluster with --join "
            "HOST:PORT of a member, or use --peers \"\" for a single-node cluster",
            config->id);
        return false;
    }
    for (int i = 0; i < LOCAL_NODES; i++) {
        bool is_this = i == place;
        append_item(&config->peers, local_names[i], is_this ? config->port : LOCAL_PORT + i);
        if (!config_is_set(config, "peer-http") && !(is_this && config->http == 0)) {
            append_item(&config->peer_http, local_names[i],
                        is_this ? config->http : LOCAL_HTTP + i);
        }
    }
    if (config->is_for_redis) {
        buf_append_format(
            warnings,
            "warning: peers is not set, so this is %s of a local three-node cluster, which serves "
            "requests once two nodes run; use --peers \"\" for a single-node cluster\n",
            config->id);
    }
    if (config->port != LOCAL_PORT + place) {
        buf_append_format(warnings,
                          "warning: port is %u, but the other nodes of the local cluster expect %s "
                          "at localhost:%d; list all nodes with --peers\n",
                          config->port, config->id, LOCAL_PORT + place);
    }
    return true;
}

static enum config_source source_of(const struct config *config, const char *name)
{
    return config->origins[config_table_index(config_table_find(slice_of_string(name)))].source;
}

/* A file that also says which node of a cluster this is was written for us. */
static bool says_which_node(const struct config *config)
{
    static const char *const ours[] = {"id",    "http", "redis",   "raft-bind",
                                       "peers", "join", "shard-of"};
    for (size_t i = 0; i < sizeof(ours) / sizeof(ours[0]); i++) {
        if (source_of(config, ours[i]) == CONFIG_FROM_FILE) {
            return true;
        }
    }
    return false;
}

static bool is_port_of_a_peer(const struct config *config, uint16_t port)
{
    for (uint32_t i = 0; i < config->peers.count; i++) {
        if (parsed(config->peers.items[i]).port == port) {
            return true;
        }
    }
    return false;
}

/* To Redis, port is where clients connect. It is meant so in a file for Redis, and where it is the
 * port that clients have here by default. */
static void resolve_port_of_clients(struct config *config, uint16_t usual, struct buf *warnings)
{
    bool is_meant = (source_of(config, "port") == CONFIG_FROM_FILE && config->is_for_redis) ||
                    config->port == usual;
    bool is_none = config->port == 0; /* as Redis has it that listens for TLS alone */
    if (!config_is_set(config, "port") || config_is_set(config, "redis") ||
        (!is_none && (!is_meant || is_port_of_a_peer(config, config->port)))) {
        return;
    }
    buf_append_format(warnings,
                      "warning: port %u is used as the port for Redis clients; in Quorum that "
                      "option is called 'redis', and 'port' is the Raft port\n",
                      config->port);
    uint32_t port = config_table_index(config_table_find(SLICE_LITERAL("port")));
    uint32_t redis = config_table_index(config_table_find(SLICE_LITERAL("redis")));
    config->redis = config->port;
    config->is_port_for_clients = true;
    config->origins[redis] = config->origins[port];
    config->port = 0;
    config->origins[port] = (struct config_origin){CONFIG_FROM_DEFAULT, 0};
}

/* Ports and directory that the operator left open. */
static void resolve_node(struct config *config, struct buf *warnings)
{
    int place = local_place(config);
    int offset = place < 0 ? 0 : place;
    for (char *mode = config->unixsocketperm; mode[0] == '0' && mode[1] != '\0';) {
        memmove(mode, mode + 1, strlen(mode)); /* Redis shows 0770 as 770 */
    }
    resolve_port_of_clients(config, (uint16_t)(LOCAL_REDIS + offset), warnings);
    if (config->port == 0) {
        config->port = (uint16_t)(LOCAL_PORT + offset);
    }
    if (config->http == 0 && !config_is_set(config, "http")) {
        config->http = (uint16_t)(LOCAL_HTTP + offset);
    }
    if (config->redis == 0 && !config_is_set(config, "redis")) {
        config->redis = (uint16_t)(LOCAL_REDIS + offset);
    }
    if (config->data[0] == '\0') {
        struct buf data = {0};
        buf_append_format(&data, "./data/%s", config->id);
        config_string_set(&config->data, buf_slice(&data));
        buf_deinit(&data);
    }
    bool is_bind_open = config->raft_bind.count == 0;
    for (uint32_t i = 0; is_bind_open && i < config->bind.count; i++) {
        config_list_append(&config->raft_bind, slice_of_string(config->bind.items[i]));
    }
}

/* ---- Members ---- */

static void copy_text(char *out, size_t capacity, struct slice text)
{
    ASSERT(text.size < capacity);
    if (text.size > 0) {
        memcpy(out, text.bytes, text.size);
    }
    out[text.size] = '\0';
}

/* Whether host is this machine under one of the names we know without asking a resolver. */
static bool is_own_host(const struct config *config, struct slice host)
{
    char own[LIMIT_ADDRESS_BYTES] = "";
    if (config_host_is_loopback(host)) {
        return true;
    }
    if (gethostname(own, sizeof(own) - 1) == 0 && strlen(own) == host.size &&
        strncasecmp(own, (const char *)host.bytes, host.size) == 0) {
        return true;
    }
    for (uint32_t i = 0; i < config->raft_bind.count; i++) {
        const char *item = config->raft_bind.items[i];
        if (slice_equals(host, slice_of_string(item[0] == '-' ? item + 1 : item))) {
            return true;
        }
    }
    return false;
}

static bool is_self(const struct config *config, const struct config_address *address)
{
    if (address->name.size > 0) {
        return slice_equals(address->name, slice_of_string(config->id));
    }
    if (config->announce_raft[0] != '\0') {
        return slice_equals(address->text, slice_of_string(config->announce_raft));
    }
    return address->port == config->port && is_own_host(config, address->host);
}

static bool refuse_twice(const char *what, struct slice text, struct buf *reason)
{
    buf_append_format(reason, "peers names the %s '%.*s' twice", what, (int)text.size,
                      (const char *)text.bytes);
    return false;
}

static bool check_twice(const struct config *config, const struct config_address *address,
                        struct buf *reason)
{
    for (uint32_t i = 0; i < config->members_count; i++) {
        const struct config_member *member = &config->members[i];
        if (address->name.size > 0 && slice_equals(address->name, slice_of_string(member->name))) {
            return refuse_twice("id", address->name, reason);
        }
        if (slice_equals(address->text, slice_of_string(member->raft_address))) {
            return refuse_twice("address", address->text, reason);
        }
    }
    return true;
}

static bool add_member(struct config *config, struct slice name, struct slice raft_address,
                       struct buf *reason)
{
    if (config->members_count == LIMIT_MEMBERS) {
        buf_append_format(reason, "a cluster has at most %d nodes", LIMIT_MEMBERS);
        return false;
    }
    struct config_member *member = &config->members[config->members_count++];
    *member = (struct config_member){.name = ""};
    copy_text(member->name, sizeof(member->name), name);
    copy_text(member->raft_address, sizeof(member->raft_address), raft_address);
    return true;
}

static bool add_peers(struct config *config, struct buf *reason)
{
    bool has_self = false;
    for (uint32_t i = 0; i < config->peers.count; i++) {
        struct config_address address = parsed(config->peers.items[i]);
        bool is_this = !has_self && is_self(config, &address);
        if (config_host_is_any(address.host)) {
            buf_append_format(reason,
                              "'%s' in peers is a wildcard address, usable only for listening; "
                              "give an address that the other nodes can reach",
                              config->peers.items[i]);
            return false;
        }
        struct slice name = is_this ? slice_of_string(config->id) : address.name;
        if (!check_twice(config, &address, reason) ||
            !add_member(config, name, address.text, reason)) {
            return false;
        }
        if (is_this) {
            config->self_index = config->members_count - 1;
            has_self = true;
        }
    }
    config->self_is_implied = !has_self;
    if (!has_self) {
        config->self_index = config->members_count;
        return add_member(config, slice_of_string(config->id), slice_of(NULL, 0), reason);
    }
    return true;
}

/* The member that the entry at position i of peer-http speaks of, or NULL. */
static struct config_member *http_target(struct config *config, uint32_t i, struct slice name)
{
    for (uint32_t j = 0; name.size > 0 && j < config->members_count; j++) {
        if (slice_equals(name, slice_of_string(config->members[j].name))) {
            return &config->members[j];
        }
    }
    bool is_positional = name.size == 0 && i < config->peers.count;
    return is_positional ? &config->members[i] : NULL;
}

static bool add_http_addresses(struct config *config, struct buf *reason)
{
    for (uint32_t i = 0; i < config->peer_http.count; i++) {
        struct config_address address = parsed(config->peer_http.items[i]);
        struct config_member *member = http_target(config, i, address.name);
        if (member == NULL) {
            buf_append_format(reason, "peer-http has '%s', but peers has no such node",
                              config->peer_http.items[i]);
            return false;
        }
        copy_text(member->http_address, sizeof(member->http_address), address.text);
    }
    return true;
}

/* An explicit snapshot-log-bytes is an upper bound, unless the operator also asks for growth. */
static void resolve_snapshot_growth(struct config *config)
{
    enum { LOG_PERCENTAGE_DEFAULT = 800 };
    if (!config_is_set(config, "snapshot-log-percentage")) {
        config->replica.snapshot.log_percentage =
            config_is_set(config, "snapshot-log-bytes") ? 0 : LOG_PERCENTAGE_DEFAULT;
    }
}

void config_derive_anew(struct config *config)
{
    resolve_snapshot_growth(config);
    config_announce_again(config);
}

/* The Redis ports of the local cluster are known; elsewhere the nodes tell each other. */
static void resolve_local_redis(struct config *config)
{
    for (uint32_t i = 0; i < config->members_count; i++) {
        if (i != config->self_index) {
            (void)snprintf(config->members[i].redis_address, LIMIT_ADDRESS_BYTES, "localhost:%u",
                           LOCAL_REDIS + i);
        }
    }
}

/* Two members at one address never elect a leader. */
static void warn_of_taken_address(const struct config *config, struct buf *warnings)
{
    const struct config_address own = parsed(config->members[config->self_index].raft_address);
    for (uint32_t i = 0; config->self_is_implied && i < config->self_index; i++) {
        const struct config_member *peer = &config->members[i];
        const struct config_address address = parsed(peer->raft_address);
        const bool is_same_host =
            slice_equals(address.host, own.host) ||
            (config_host_is_loopback(address.host) && config_host_is_loopback(own.host));
        if (peer->name[0] != '\0' && is_same_host && address.port == own.port) {
            buf_append_format(warnings,
                              "warning: id is '%s', but peers lists this node's address %s as "
                              "'%s'; set id to %s\n",
                              config->id, peer->raft_address, peer->name, peer->name);
            return;
        }
    }
}

static void warn_of_members(const struct config *config, struct buf *warnings)
{
    const struct config_member *self = &config->members[config->self_index];
    if (config->members_count % 2 == 0 && !config->self_is_implied) {
        buf_append_format(
            warnings,
            "warning: a cluster of %u nodes survives no more failures than one of %u; odd "
            "sizes are better\n",
            config->members_count, config->members_count - 1);
    }
    if (parsed(self->raft_address).port != config->port &&
        !config_is_set(config, "announce-raft")) {
        buf_append_format(warnings,
                          "warning: peers lists this node at %s, but port is %u; this works only "
                          "with port forwarding\n",
                          self->raft_address, config->port);
    }
    if (config_is_raft_local(config) && !config_host_is_loopback(parsed(self->raft_address).host)) {
        buf_append_format(warnings,
                          "warning: the other nodes will connect to %s, but raft-bind has only "
                          "loopback addresses; set --raft-bind or --bind\n",
                          self->raft_address);
    }
}

bool config_resolve_members(struct config *config, struct buf *warnings, struct buf *reason)
{
    config->members_count = 0;
    if (!add_peers(config, reason) || !add_http_addresses(config, reason)) {
        return false;
    }
    config_announce(config);
    if (!config_is_set(config, "peers") && !is_joining(config)) {
        resolve_local_redis(config);
    }
    warn_of_members(config, warnings);
    warn_of_taken_address(config, warnings);
    config_warn_of_hosts(config, warnings);
    config_warn_unguarded(config, warnings);
    return true;
}

/* ---- Together ---- */

bool config_check_together(const struct config *config, struct buf *reason)
{
    if (!config_has_ports_apart(config, reason) || !config_has_files_apart(config, reason) ||
        !config_check_guard(config, reason) || !config_check_shard_target(config, reason)) {
        return false;
    }
    if (config->election_timeout_ms_min >= config->election_timeout_ms_max) {
        buf_append_format(reason,
                          "election-timeout-max (%u) must be above election-timeout-min (%u), or "
                          "candidates keep splitting the vote",
                          config->election_timeout_ms_max, config->election_timeout_ms_min);
        return false;
    }
    if (config->heartbeat_interval_ms > config->election_timeout_ms_min / 2) {
        buf_append_format(reason,
                          "heartbeat-interval (%u) must be at most half of election-timeout-min "
                          "(%u), or one late heartbeat unseats a leader",
                          config->heartbeat_interval_ms, config->election_timeout_ms_min);
        return false;
    }
    return true;
}

struct placement config_placement(const struct config *config)
{
    struct placement placement = {.is_known = true, .priority = config->leader_priority};
    (void)snprintf(placement.zone, sizeof(placement.zone), "%s", config->zone);
    return placement;
}

/* What is wrong about joining, as far as it shows in the options. */
static bool check_join(const struct config *config, struct buf *reason)
{
    bool is_announced_here = config_host_is_loopback(parsed(config->announce_raft).host);
    struct slice rest = slice_of_string(config->join);
    struct slice address;
    while (config_take_address(&rest, &address)) {
        if (slice_equals(address, slice_of_string(config->announce_raft))) {
            buf_append_format(reason,
                              "join names this node itself (%s); name other members of the cluster",
                              config->announce_raft);
            return false;
        }
        if (is_announced_here && !is_own_host(config, parsed_slice(address).host)) {
            buf_append_format(
                reason,
                "the members at %.*s would look for this node at %s, on their own machine; set "
                "--announce-raft to a HOST:PORT at which they can reach it",
                (int)address.size, (const char *)address.bytes, config->announce_raft);
            return false;
        }
    }
    return true;
}

static bool check_users(const struct config *config, struct buf *reason)
{
    struct buf lines = {0};
    bool is_good =
        config_read_users(config, slice_of_string(config->users), "the users", &lines, reason);
    buf_deinit(&lines);
    return is_good;
}

bool config_resolve(struct config *config, struct buf *warnings, struct buf *reason)
{
    resolve_snapshot_growth(config);
    if (!check_users(config, reason)) {
        return false;
    }
    if (is_joining(config) && config_is_set(config, "peers")) {
        buf_append_format(reason, "join and peers cannot both be set; use peers to bootstrap a new "
                                  "cluster, or join to add this node to a running one");
        return false;
    }
    if (config_is_set(config, "port") && config->port == 0 && config_is_set(config, "redis")) {
        buf_append_format(reason, "port is 0, but the Raft port must be 1 to 65535; to disable the "
                                  "port for Redis clients, set redis 0");
        return false;
    }
    config->is_for_redis = config->is_for_redis && !says_which_node(config);
    resolve_node(config, warnings);
    if (is_joining(config)) {
        return config_resolve_members(config, warnings, reason) && check_join(config, reason) &&
               config_check_together(config, reason);
    }
    if (!config_is_set(config, "peers") && !resolve_local_cluster(config, warnings, reason)) {
        return false;
    }
    return config_resolve_members(config, warnings, reason) &&
           config_check_together(config, reason);
}
