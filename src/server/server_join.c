/* server_join.c -- a node that belongs to no cluster yet: it looks who is at the address of --join,
 * or at those of --peers when it has met a cluster there, and has itself added, until its own log
 * says that it is a member.
 *
 * What makes it one is the log that the cluster's leader sends it, as for every member; whoever
 * added it (this node's request, or somebody's /cluster/add before it) makes no difference.
 */
#include <stdio.h>
#include <string.h>

#include "base/logger.h"
#include "server/server_internal.h"

enum { JOIN_AGAIN_MS = 1000, JOIN_WARNING_TRIES = 10 };

/* Where members may be found. */
struct addresses {
    char texts[LIMIT_MEMBERS][LIMIT_ADDRESS_BYTES];
    uint32_t count;
};

/* It was checked when it was read, so that it fits. */
static void add_address(struct addresses *addresses, const char *text, size_t size)
{
    char *out = addresses->texts[addresses->count++];
    memcpy(out, text, size);
    out[size] = '\0';
}

static void list_addresses(const struct config *config, struct addresses *out)
{
    out->count = 0;
    for (const char *at = config->join; *at != '\0';) {
        size_t size = strcspn(at, ",");
        add_address(out, at, size);
        at += size + (at[size] == ',');
    }
    for (uint32_t i = 0; config->join[0] == '\0' && i < config->members_count; i++) {
        if (i != config->self_index) {
            const char *address = config->members[i].raft_address;
            add_address(out, address, strlen(address));
        }
    }
}

bool server_is_joining(const struct server *server)
{
    const struct config *config = server->config;
    return replica_configuration(server->loop.replica)->members_count == 0 &&
           (config->join[0] != '\0' || config->members_count > 1);
}

void server_join_begin(struct server *server)
{
    struct addresses addresses;
    struct peer_net_peer peers[LIMIT_MEMBERS];
    list_addresses(server->config, &addresses);
    for (uint32_t i = 0; i < addresses.count; i++) {
        peers[i] = (struct peer_net_peer){RAFT_ID_NONE, addresses.texts[i]};
    }
    peer_net_join(server->peers, peers, addresses.count);
    const char *option = server->config->join[0] != '\0' ? "join" : "peers";
    logger_log(LOGGER_NOTICE, "joining: asking the node at %s to add this node%s%s",
               addresses.texts[0], addresses.count > 1 ? ", or another node listed in --" : "",
               addresses.count > 1 ? option : "");
}

/* The node that is asked: one that has answered, and stays the same while it does. */
static uint64_t find_member(struct server *server, char address[LIMIT_ADDRESS_BYTES], char *name)
{
    struct addresses addresses;
    list_addresses(server->config, &addresses);
    bool is_only = addresses.count == 1;
    uint64_t found = RAFT_ID_NONE;
    for (uint32_t i = 0; i < addresses.count; i++) {
        char answered[LIMIT_NODE_NAME_BYTES];
        uint64_t id = peer_net_discovered(server->peers, addresses.texts[i], answered);
        bool is_self = id == server->self_id && (!is_only || server->config->join[0] == '\0');
        bool is_better = found == RAFT_ID_NONE || id == server->join_peer;
        if (id != RAFT_ID_NONE && !is_self && is_better &&
            (is_only || peer_net_is_connected(server->peers, id))) {
            found = id;
            (void)snprintf(address, LIMIT_ADDRESS_BYTES, "%s", addresses.texts[i]);
            (void)snprintf(name, LIMIT_NODE_NAME_BYTES, "%s", answered);
        }
    }
    return found;
}

void server_join_turn(struct server *server)
{
    if (!server_is_joining(server) || server->loop.now_ms < server->join_at_ms) {
        return;
    }
    char name[LIMIT_NODE_NAME_BYTES];
    char address[LIMIT_ADDRESS_BYTES];
    uint64_t peer = find_member(server, address, name);
    if (peer == RAFT_ID_NONE) {
        return;
    }
    server->join_at_ms = server->loop.now_ms + JOIN_AGAIN_MS;
    if (peer == server->self_id) {
        logger_log(LOGGER_ERROR,
                   "joining: %s is this node itself; --join needs the address of another node",
                   address);
        return;
    }
    if (server->join_peer != peer) {
        server->join_peer = peer;
        logger_log(LOGGER_NOTICE, "joining: %s is at %s", name, address);
    }
    /* The leader sends no refusal, because it has no link to a node that it has not added. */
    if (++server->join_tries == JOIN_WARNING_TRIES) {
        logger_log(LOGGER_WARNING,
                   "joining: the cluster has not added this node yet. Check that it has a leader, "
                   "whose log gives the reason. If this node was a member at another address, run "
                   "quorumctl remove %s on the cluster",
                   server->self_info.name);
    }
    replica_join(server->loop.replica, peer);
}
