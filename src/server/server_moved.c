/* server_moved.c -- nodes that are elsewhere than the log says.
 *
 * A node that was started at another address, or got one since, reaches the others and tells them;
 * so that they find it also when it is they who start anew, it has the log learn the address. Where
 * all have moved at once nobody reaches anybody by the log: then the list of peers has the
 * addresses.
 */
#include <stdio.h>
#include <string.h>

#include "base/hash.h"
#include "base/logger.h"
#include "base/node_id.h"
#include "replica/members/roster.h"
#include "server/config/config_internal.h"
#include "server/server_internal.h"

enum { HINT_MS = 1000, MARK_BYTES = 32 };

/* A mark in the data directory says that an option gave an address. Without the mark, the address
 * would stay on record after the option is removed, like one that an operator has recorded. */
static const char *name_mark(const char *address, char out[MARK_BYTES])
{
    (void)snprintf(out, MARK_BYTES, "announced-%016llx",
                   (unsigned long long)hash_bytes(0, slice_of_string(address)));
    return out;
}

static bool was_given(const struct server *server, const char *address)
{
    char mark[MARK_BYTES];
    return data_dir_has_mark(server->config->data, name_mark(address, mark));
}

static void note_given(const struct server *server, const char *moved, const char *announced)
{
    char mark[MARK_BYTES];
    const char *address = moved[0] != '\0' ? moved : announced;
    if (address[0] != '\0' && !was_given(server, address) &&
        data_dir_set_mark(server->config->data, name_mark(address, mark)) != RESULT_OK) {
        logger_log(LOGGER_WARNING, "the address %s will stay on record if its option is removed",
                   address);
    }
}

void server_moved_find(const struct server *server, struct config_move *out)
{
    const struct raft_configuration *members = replica_configuration(server->loop.replica);
    const struct raft_member *self = raft_configuration_find(members, server->self_id);
    struct config_record record = {.is_alone = members->members_count == 1};
    if (self != NULL && !server->founding.is_open) {
        memcpy(record.addresses.raft_address, self->raft_address, LIMIT_ADDRESS_BYTES);
        memcpy(record.addresses.http_address, self->http_address, LIMIT_ADDRESS_BYTES);
        memcpy(record.addresses.redis_address, self->redis_address, LIMIT_ADDRESS_BYTES);
        record.was_http_given = was_given(server, self->http_address);
        record.was_redis_given = was_given(server, self->redis_address);
    }
    config_find_move(server->config, &record, out);
}

void server_moved_begin(struct server *server)
{
    struct config_move move;
    struct raft_member member = {.id = server->self_id};
    /* Without a log there are no recorded addresses yet, so each tick compares again. */
    server->must_compare_addresses = server->founding.is_open;
    server_moved_find(server, &move);
    memcpy(member.raft_address, move.addresses.raft_address, LIMIT_ADDRESS_BYTES);
    memcpy(member.http_address, move.addresses.http_address, LIMIT_ADDRESS_BYTES);
    memcpy(member.redis_address, move.addresses.redis_address, LIMIT_ADDRESS_BYTES);
    if (move.is_http_given) {
        note_given(server, member.http_address, server->self_info.http_address);
    }
    if (move.is_redis_given) {
        note_given(server, member.redis_address, server->config->announce_redis);
    }
    if (member.raft_address[0] != '\0') {
        const struct raft_configuration *members = replica_configuration(server->loop.replica);
        logger_log(LOGGER_NOTICE, "this node has moved from %s to %s: notifying the cluster",
                   raft_configuration_find(members, member.id)->raft_address, member.raft_address);
    }
    bool has_moved = member.raft_address[0] != '\0' || member.http_address[0] != '\0' ||
                     member.redis_address[0] != '\0';
    member.id = has_moved ? member.id : RAFT_ID_NONE;
    replica_move(server->loop.replica, &member);
}

static bool has_heard_all(const struct replica *replica)
{
    const struct raft_configuration *members = replica_configuration(replica);
    for (uint32_t i = 0; i < members->members_count; i++) {
        if (replica_peer_info(replica, members->members[i].id) == NULL) {
            return false;
        }
    }
    return members->members_count > 0;
}

/* While another member has the Redis address that the options give, this node announces the one at
 * which it listens. The member that had the address first keeps it. */
static void avoid_taken_address(struct server *server, const char *before)
{
    const char *wanted = server->config->announce_redis;
    char *address = server->self_info.redis_address;
    const struct raft_member *holder = roster_find_other_at(server->loop.replica, wanted);
    if (server->is_address_settled && strcmp(wanted, before) == 0) {
        return;
    }
    server->is_address_settled = holder == NULL && has_heard_all(server->loop.replica);
    if (holder == NULL) {
        /* A refused move is cancelled even if the announced address stays the same. */
        server->must_compare_addresses |= server->taken_address[0] != '\0';
        server->taken_address[0] = '\0';
        return;
    }
    config_own_redis_address(server->config, address);
    if (strcmp(address, wanted) != 0 && strcmp(server->taken_address, wanted) != 0) {
        (void)snprintf(server->taken_address, LIMIT_ADDRESS_BYTES, "%s", wanted);
        logger_log(LOGGER_WARNING,
                   "this node does not announce the Redis address %s, because %s has it; correct "
                   "announce-redis, cluster-announce-* or replica-announce-* on one of them",
                   wanted, holder->name);
    }
}

void server_moved_announce(struct server *server)
{
    struct peer_node_info *info = &server->self_info;
    const struct peer_node_info before = *info;
    config_announce_client_addresses(server->config, info);
    avoid_taken_address(server, before.redis_address);
    bool is_moved = strcmp(info->redis_address, before.redis_address) != 0;
    if (is_moved || info->tls_port != before.tls_port ||
        strcmp(info->sentinel_address, before.sentinel_address) != 0 ||
        strcmp(info->https_address, before.https_address) != 0) {
        peer_net_set_self(server->peers, info);
        replica_set_client_addresses(server->loop.replica, info);
        server->must_compare_addresses |= is_moved;
    }
}

/* Where the list has entries without a name, the node may be at any of these: one after the other
 * is tried. */
static const char *find_hint(const struct server *server, const struct raft_member *member)
{
    const struct config *config = server->config;
    const char *unnamed[LIMIT_MEMBERS];
    uint32_t unnamed_count = 0;
    for (uint32_t i = 0; i < config->members_count; i++) {
        const struct config_member *listed = &config->members[i];
        if (strcmp(listed->name, member->name) == 0) {
            return listed->raft_address;
        }
        if (listed->name[0] == '\0') {
            unnamed[unnamed_count++] = listed->raft_address;
        }
    }
    return unnamed_count == 0 ? NULL : unnamed[server->loop.now_ms / HINT_MS % unnamed_count];
}

/* Those of the list whom the log does not have: they may have founded clusters of their own. */
static void tell_strangers(struct server *server)
{
    const struct config *config = server->config;
    const struct raft_configuration *members = replica_configuration(server->loop.replica);
    char names[LIMIT_MEMBERS * (LIMIT_NODE_NAME_BYTES + 2)] = "";
    size_t used = 0;
    for (uint32_t i = 0; i < config->members_count && members->members_count > 0; i++) {
        const char *name = config->members[i].name;
        if (config_reload_still_lists(server->reload, name) && name[0] != '\0' &&
            i != config->self_index &&
            raft_configuration_find(members, node_id_of_name(name)) == NULL) {
            used += (size_t)snprintf(names + used, sizeof(names) - used, "%s%s",
                                     used == 0 ? "" : ", ", name);
        }
    }
    replica_set_strangers(server->loop.replica, names);
}

void server_moved_tick(struct server *server)
{
    tell_strangers(server);
    server_moved_announce(server);
    /* One after the other: whoever changes a port and changes it back means what it was. */
    if (server->must_compare_addresses && !replica_is_moving(server->loop.replica)) {
        server_moved_begin(server);
    }
    const struct raft_configuration *members = replica_configuration(server->loop.replica);
    for (uint32_t i = 0; i < members->members_count; i++) {
        const struct raft_member *member = &members->members[i];
        const char *hint = member->id == server->self_id ? NULL : find_hint(server, member);
        if (hint != NULL && server->copy.former[0] == '\0' &&
            !peer_net_is_connected(server->peers, member->id)) {
            peer_net_hint(server->peers, member->id, hint);
        }
    }
}
