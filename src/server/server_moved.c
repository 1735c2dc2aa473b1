/* server_moved.c -- nodes that are elsewhere than the log says.
 *
 * A node that was started at another address, or got one since, reaches the others and tells them;
 * so that they find it also when it is they who start anew, it has the log learn the address. Where
 * all have moved at once nobody reaches anybody by the log: then the list of peers has the
 * addresses.
 */
#include <stdio.h>
#include <string.h>

#include "base/logger.h"
#include "base/node_id.h"
#include "server/server_internal.h"

enum { HINT_MS = 1000 };

static void take_address(const struct config *config, enum config_place place, const char *recorded,
                         char out[LIMIT_ADDRESS_BYTES])
{
    const char *moved = config_moved_address(config, place, recorded);
    (void)snprintf(out, LIMIT_ADDRESS_BYTES, "%s", moved == NULL ? "" : moved);
}

void server_moved_begin(struct server *server)
{
    const struct raft_member *recorded =
        raft_configuration_find(replica_configuration(server->loop.replica), server->self_id);
    struct raft_member member = {.id = server->self_id};
    if (recorded == NULL || server->founding.is_open) {
        return;
    }
    take_address(server->config, CONFIG_RAFT, recorded->raft_address, member.raft_address);
    take_address(server->config, CONFIG_HTTP, recorded->http_address, member.http_address);
    take_address(server->config, CONFIG_REDIS, recorded->redis_address, member.redis_address);
    if (member.raft_address[0] != '\0') {
        logger_log(LOGGER_NOTICE, "this node has moved from %s to %s: notifying the cluster",
                   recorded->raft_address, member.raft_address);
    }
    if (member.raft_address[0] != '\0' || member.http_address[0] != '\0' ||
        member.redis_address[0] != '\0') {
        replica_move(server->loop.replica, &member);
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
        if (name[0] != '\0' && i != config->self_index &&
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
    /* One after the other: whoever changes a port and changes it back means what it was. */
    if (server->is_moved && !replica_is_moving(server->loop.replica)) {
        server->is_moved = false;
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
