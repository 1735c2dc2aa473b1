/* config_replica.c -- derives the options of the replica from those of the node. */
#include <stdio.h>

#include "base/access_rules.h"
#include "base/assert.h"
#include "base/redis_version.h"
#include "server/config/config_cluster.h"
#include "server/config/config_internal.h"
#include "tls/tls_context.h"

enum { CLIENTS_BYTES_LEAST = 128 * 1024 };

/* What maxmemory-clients comes to. A tiny one is raised, as in Redis 7.0, so that somebody is left
 * who can set it right. */
static uint64_t clients_bytes_max(const struct config *config)
{
    const struct config_share *share = &config->maxmemory_clients;
    uint64_t bytes = share->bytes;
    if (share->percent > 0) {
        bytes = (uint64_t)((double)config->replica.memory.bytes_max * share->percent / 100);
    }
    bool is_limit = bytes > 0 || (share->percent > 0 && config->replica.memory.bytes_max > 0);
    return is_limit && bytes < CLIENTS_BYTES_LEAST ? CLIENTS_BYTES_LEAST : bytes;
}

struct access_rules config_access_rules(const struct config *config)
{
    /* Without the Redis port, plain-port speaks TLS if there is a tls-port. */
    bool has_open_port = config->redis != 0 || config->http != 0 || config->unixsocket[0] != '\0' ||
                         (config->plain_port != 0 && config->tls_port == 0);
    bool has_tls_port = config->tls_port != 0 || config->https != 0;
    bool is_demanded = config->tls_auth_clients == TLS_DEMAND_CERTIFICATE;
    return (struct access_rules){.has_password = buf_size(&config->requirepass) > 0,
                                 .needs_certificate =
                                     has_tls_port && !has_open_port && is_demanded};
}

struct replica_options config_replica_options(const struct config *config)
{
    struct replica_options options = config->replica;
    options.password = buf_slice(&config->requirepass);
    options.needs_certificate = config_access_rules(config).needs_certificate;
    (void)snprintf(options.shard_of, sizeof(options.shard_of), "%s", config->shard_of);
    options.bulk_bytes_max = (uint32_t)config->proto_max_bulk_bytes;
    bool is_version =
        version_parse_redis(slice_of_string(config->redis_version), &options.redis_version);
    ASSERT(is_version); /* config_check_redis_version has accepted it */
    options.is_unconfigured =
        !config_is_set(config, "id") && !config_is_set(config, "peers") && config->join[0] == '\0';
    options.refuses_stale_reads = !config->serves_stale_data;
    options.memory.has_safe_eviction = config_sets_safe_eviction(config);
    options.clients_bytes_max = clients_bytes_max(config);
    options.audit_events = config->audit_log[0] == '\0' ? 0 : options.audit_events;
    return options;
}
