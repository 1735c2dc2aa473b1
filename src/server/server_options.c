/* server_options.c -- see server_options.h. */
#include "server/server_options.h"

#include "base/logger.h"
#include "replica/members/leader_priority.h"
#include "replica/members/member_version.h"
#include "replica/replica.h"
#include "server/config/config_cluster.h"
#include "server/config/config_reload.h"
#include "server/diagnostics.h"
#include "server/server_internal.h"

/* What depends on maxmemory goes by the cluster's. What this node would found a cluster with stays
 * its own. */
static struct replica_options replica_options_of(const struct server *server)
{
    struct config shown;
    config_show(server->config, replica_cluster_options(server->loop.replica), &shown);
    struct replica_options options = config_replica_options(&shown);
    options.limits = server->config->replica.limits;
    options.budgets = server->config->replica.budgets;
    options.json_choice = server->config->replica.json_choice;
    options.redis_compat = server->config->replica.redis_compat;
    options.search_dialect = server->config->replica.search_dialect;
    options.search_scorer = server->config->replica.search_scorer;
    options.memory.evicts_at_safe_limit = server->config->replica.memory.evicts_at_safe_limit;
    options.memory.has_safe_eviction = config_sets_safe_eviction(server->config);
    return options;
}

void server_apply_secret(struct server *server)
{
    const struct config *config = server->config;
    bool is_used = config->cluster_auth != CONFIG_LINKS_NONE;
    const struct peer_net_secret secret = {.texts = is_used ? config->cluster_secret : "",
                                           .is_demanded = config->cluster_auth == CONFIG_LINKS_ALL};
    peer_net_set_secret(server->peers, &secret);
}

void server_apply_level_max(struct server *server)
{
    struct replica *replica = server->loop.replica;
    uint32_t level_max = server->config->level_max;
    struct replica_status status;
    replica_get_status(replica, &status);
    if (level_max != 0 && level_max < status.level &&
        level_max != member_version_level_max(replica)) {
        logger_log(LOGGER_WARNING,
                   "max-feature-level %u cannot lower the feature level, which is already %u; to "
                   "downgrade, restore a backup from before the upgrade",
                   level_max, status.level);
    }
    member_version_set_level_max(replica, level_max);
    peer_net_set_level_max(server->peers, level_max);
}

void server_apply_options(struct server *server)
{
    const struct config *config = server->config;
    if (audit_file_is_off(server->audit)) { /* lines are told from here on */
        server_audit_follow(server);
    }
    struct resp_server_options options = server_resp_options(config);
    resp_server_set_options(server->resp, &options);
    options = server_plain_options(config);
    resp_server_set_options(server->plain, &options);
    options = server_sentinel_options(config);
    resp_server_set_options(server->sentinel, &options);
    executor_set_sentinel_name(executor_of(server->loop.replica), config->sentinel_name);
    http_server_set_protected(server->http, config->protected_mode);
    if (server->health != NULL) {
        http_server_set_protected(server->health, config->protected_mode);
    }
    http_server_set_origins(server->http, config->http_origins);
    struct replica_options replica = replica_options_of(server);
    server_memory_fit_options(server, &replica);
    executor_set_options(executor_of(server->loop.replica), &replica);
    replica_tell_memory_options(&replica.memory, &server->self_info);
    server_moved_announce(server);
    server->self_info.access = config_access_rules(config);
    server->self_info.placement = config_placement(config);
    peer_net_set_self(server->peers, &server->self_info);
    /* After the new greeting, which lacks what only the replica knows. */
    replica_set_placement(server->loop.replica, &server->self_info.placement);
    server_apply_secret(server);
    server_apply_level_max(server);
    disk_reserve_set_free_bytes_min(server->reserve, config->disk_free_bytes_min);
    (void)oom_score_follow(&server->oom_score, config);
    logger_set_level((enum logger_level)config->loglevel);
}

static bool follow_listeners(const struct config *next, struct buf *reason, void *context)
{
    struct buf why = {0};
    const char *option = server_listen(context, next, SERVER_LISTEN_READS_TLS, &why);
    if (option != NULL) {
        buf_append_format(reason, "of %s: ", option);
        buf_append_slice(reason, buf_slice(&why));
    }
    buf_deinit(&why);
    return option == NULL;
}

/* A node that was started without a file may have certificates all the same. */
static void reload_certificates(struct server *server)
{
    struct buf reason = {0};
    if (!follow_listeners(server->config, &reason, server)) {
        logger_log(LOGGER_WARNING, "reload: nothing is changed, because %.*s",
                   (int)buf_size(&reason), (const char *)buf_slice(&reason).bytes);
    }
    buf_deinit(&reason);
}

void server_reload(struct server *server)
{
    diagnostics_reopen();
    audit_file_reopen(server->audit);
    if (server->config->file[0] == '\0') {
        reload_certificates(server);
    }
    bool has_cluster = replica_cluster_options(server->loop.replica) != NULL;
    if (config_reload_run(server->reload, server->config, has_cluster, follow_listeners, server)) {
        server_apply_options(server);
    }
    server_config_tell_ignored(server);
    struct buf users = {0};
    if (server_read_users(server->config, &users) == RESULT_OK) {
        ignored_users_compare(&server->ignored_users, buf_slice(&users));
    }
    buf_deinit(&users);
    user_reset_look_again(&server->user_reset);
}
