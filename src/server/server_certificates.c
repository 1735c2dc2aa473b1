/* server_certificates.c -- see server_certificates.h. */
#include "server/server_certificates.h"

#include "net/connection.h"
#include "replica/shard/shards.h"
#include "server/server_internal.h"
#include "tls/tls_stream.h"

static enum tls_name_field user_field(const struct server *server)
{
    return (enum tls_name_field)server->config->tls_auth_clients_user;
}

static void list_certified_users(void *context, const void *connection, struct buf *out)
{
    const struct connection *socket = connection;
    tls_stream_list_field(socket->tls, user_field(context), out);
}

/* The certificates of all nodes may have one name, such as that of the service. */
static bool has_own_name(const struct server *server, const struct connection *socket)
{
    const struct tls_context *own[] = {server->tls.clients, server->tls.dialled,
                                       server->tls.targets};
    for (size_t i = 0; i < sizeof(own) / sizeof(own[0]); i++) {
        if (own[i] != NULL && tls_stream_shares_name(socket->tls, user_field(server), own[i])) {
            return true;
        }
    }
    return false;
}

static bool is_node_certificate(void *context, const void *connection)
{
    const struct server *server = context;
    const struct replica *replica = server->loop.replica;
    const struct raft_configuration *configuration = replica_configuration(replica);
    const struct shard_catalog *catalog = shards_catalog(replica);
    bool is_node = has_own_name(server, connection);
    for (uint32_t i = 0; !is_node && i < configuration->members_count; i++) {
        const struct raft_member *member = &configuration->members[i];
        is_node = peer_net_accepts_certificate(server->peers, connection, member->id,
                                               member->raft_address);
    }
    for (uint32_t shard = 0; catalog != NULL && shard < LIMIT_SHARDS; shard++) {
        const struct shard_roster *roster = shards_roster(replica, shard);
        for (uint32_t i = 0; !is_node && i < roster->count; i++) {
            const struct shard_node *node = &roster->nodes[i];
            is_node = peer_net_accepts_certificate(server->peers, connection, node->id,
                                                   node->raft_address);
        }
    }
    return is_node;
}

struct certificate_reader server_certificates_reader(struct server *server)
{
    return (struct certificate_reader){server, list_certified_users, is_node_certificate};
}
