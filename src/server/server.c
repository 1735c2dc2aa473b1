/* server.c -- a node from start to stop. */
#include "server/server.h"

#include <errno.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "base/level.h"
#include "base/logger.h"
#include "base/mem_reclaim.h"
#include "base/node_id.h"
#include "base/version.h"
#include "replica/settings/settings.h"
#include "server/address_limit.h"
#include "server/applying_file.h"
#include "server/descriptors.h"
#include "server/diagnostics.h"
#include "server/pid_file.h"
#include "server/server_internal.h"
#include "server/server_options.h"
#include "storage/sqlite/sqlite_library.h"

enum {
    /* So long a node that starts waits for what the other voters remember of its disk. Those that
     * run dial it within some 100 ms of hearing from it; a leader that fails while one of three
     * has just started and another is down is replaced that much later at worst. */
    VOTE_GRACE_MS = 1000,
};

void server_fill_random(void *bytes, size_t size)
{
    /* Blocks only until the machine has gathered entropy once, early at boot. */
    ssize_t got = getrandom(bytes, size, 0);
    if (got != (ssize_t)size) {
        logger_log(LOGGER_ERROR, "getrandom failed: %s", strerror(errno));
        _Exit(1);
    }
}

static void init_identity(struct server *server)
{
    const struct config *config = server->config;
    struct peer_node_info *info = &server->self_info;
    (void)snprintf(info->name, sizeof(info->name), "%s", config->id);
    (void)snprintf(info->raft_address, sizeof(info->raft_address), "%s", config->announce_raft);
    config_announce_client_addresses(config, info);
    info->placement = config_placement(config);
    info->access = config_access_rules(config);
    (void)snprintf(info->version, sizeof(info->version), "%s", version_text());
    replica_tell_memory_options(&config->replica.memory, info);
    server->self_id = node_id_of_name(config->id);
    uint8_t random[SERVER_RUN_ID_BYTES / 2];
    server_fill_random(random, sizeof(random));
    for (size_t i = 0; i < sizeof(random); i++) {
        (void)snprintf(server->run_id + 2 * i, 3, "%02x", random[i]);
    }
    struct utsname name;
    if (uname(&name) == 0) {
        (void)snprintf(server->os, sizeof(server->os), "%s %s %s", name.sysname, name.release,
                       name.machine);
    }
    server->started_ms = loop_monotonic_us() / 1000;
    server->started_wall_ms = loop_wall_us() / 1000;
}

static void log_line(const char *line, void *context)
{
    (void)context;
    logger_log(LOGGER_NOTICE, "option %s", line);
}

static bool open_peers(struct server *server)
{
    const struct config *config = server->config;
    struct peer_net_options options = {
        .bind_addresses = (const char *const *)config->raft_bind.items,
        .bind_addresses_count = config->raft_bind.count,
        .port = config->port,
        .self_id = server->self_id,
        /* Tells two runs of a node apart; the log's own incarnation is not open yet. */
        .incarnation = (uint64_t)server->started_wall_ms,
        .self = server->self_info,
        .is_joining = config->join[0] != '\0',
    };
    if (peer_net_open(&server->loop, &options, &server->peers) != RESULT_OK) {
        return false;
    }
    server_tls_begin_peers(server, config);
    server_apply_secret(server);
    peer_net_set_level_max(server->peers, config->level_max);
    return true;
}

static struct raft_start raft_start_of(const struct server *server, const struct server_data *data)
{
    const struct config *config = server->config;
    const struct log_recovery *log = &data->log;
    bool has_state = data->state.index > 0;
    struct raft_start start = {
        .id = server->self_id,
        .disk_id = log->disk_id,
        .timers = {config->election_timeout_ms_min, config->election_timeout_ms_max,
                   config->heartbeat_interval_ms, config->replication_delay_ms,
                   config_follows_round_trips(config)},
        .hard_state = log->hard_state,
        .configuration = has_state ? data->state.configuration : log->bootstrap,
        .snapshot_index = log->base_index,
        .snapshot_term = log->base_term,
        .entries = log->entries,
        .entries_count = log->entries_count,
        /* What is in state.db was committed. */
        .commit_index =
            log->commit_index > data->state.index ? log->commit_index : data->state.index,
        .withhold_ms = VOTE_GRACE_MS,
        .promised_ms = log->promised_ms,
        .holds_founding = server->founding.is_held,
    };
    server_fill_random(&start.seed, sizeof(start.seed));
    return start;
}

static bool create_replica(struct server *server, struct server_data *data)
{
    const struct config *config = server->config;
    if (!server_founding_choose(server, data)) {
        return false;
    }
    struct replica_start start = {
        .raft = raft_start_of(server, data),
        .incarnation = data->log.incarnation,
        .self = server->self_info,
        .host = &server->host,
        .restore = data->restore,
        .is_state_missing = data->is_state_missing,
        .transfers = server_state_transfers(server),
        .applying = applying_file_map(config->data, data->log.created),
        .options = config_replica_options(config),
        .on_replayed = server_starting_turn,
    };
    server_memory_fit_options(server, &start.options);
    server_fill_random(start.new_cluster_id, sizeof(start.new_cluster_id));
    if (config->level_max == 0 || config->level_max >= LEVEL_MODULE_TYPES) {
        settings_mark_new_cluster(start.new_cluster_id);
    }
    uint64_t now_ms = loop_monotonic_us() / 1000;
    struct executor *executor = NULL;
    enum result result = executor_create(&start, now_ms, loop_wall_us() / 1000, &executor);
    if (result != RESULT_OK) {
        logger_log(LOGGER_ERROR, "cannot start from the data in '%s': %s", config->data,
                   result_text(result));
        return false;
    }
    data->restore = NULL; /* taken over */
    server->loop.replica = executor_replica(executor);
    server_apply_level_max(server);
    struct buf users = {0};
    result = server_read_users(config, &users);
    replica_propose_users(server->loop.replica, buf_slice(&users));
    ignored_users_compare(&server->ignored_users, buf_slice(&users));
    buf_deinit(&users);
    server->state_saved_index = data->state.index;
    server->loop.is_awake = true; /* executor_create began a turn */
    server->loop.woken_us = loop_monotonic_us();
    return result == RESULT_OK;
}

struct http_server_options server_http_options(const struct config *config)
{
    return (struct http_server_options){
        .bind_addresses = (const char *const *)config->bind.items,
        .bind_addresses_count = config->bind.count,
        .ports = {config->http, config->https},
        .is_plain_closed = config->http == 0,
        .connections_max = config->http_max_connections,
        .body_bytes_max = config->http_max_body_bytes,
        .header_bytes_max = 32 * 1024,
        .timeout_seconds = config->http_timeout_seconds,
        .has_console = config->console,
        .is_protected = config->protected_mode,
    };
}

struct http_server_options server_health_options(const struct config *config)
{
    enum { CONNECTIONS_MAX = 64, BODY_BYTES_MAX = 1024 };
    struct http_server_options options = server_http_options(config);
    options.ports[DOOR_PLAIN] = config->health_port;
    options.ports[DOOR_TLS] = 0;
    options.is_plain_closed = false;
    options.is_for_health = true;
    options.has_console = false;
    options.connections_max = CONNECTIONS_MAX;
    options.body_bytes_max = BODY_BYTES_MAX;
    return options;
}

bool server_open_health(struct loop *loop, const struct config *config, struct http_server **out)
{
    struct http_server_options options = server_health_options(config);
    return config->health_port == 0 || http_server_open(loop, &options, out) == RESULT_OK;
}

static bool open_clients(struct server *server)
{
    struct resp_server_options resp = server_resp_options(server->config);
    struct http_server_options http = server_http_options(server->config);
    server_starting_close(server);
    struct resp_server_options sentinel = server_sentinel_options(server->config);
    server->resp = resp_server_create(&server->loop, &resp);
    struct resp_server_options plain = server_plain_options(server->config);
    server->plain = resp_server_create(&server->loop, &plain);
    server->sentinel = resp_server_create(&server->loop, &sentinel);
    executor_set_sentinel_name(executor_of(server->loop.replica), server->config->sentinel_name);
    if (http_server_open(&server->loop, &http, &server->http) != RESULT_OK ||
        !server_open_health(&server->loop, server->config, &server->health)) {
        return false;
    }
    http_server_set_origins(server->http, server->config->http_origins);
    server_tls_begin_clients(server);
    return server_listen_begin(server);
}

/* What the operator asked for at a start that has its own answer on disk. */
static void greet_members(const struct server *server, const struct server_data *data)
{
    const struct config *config = server->config;
    const struct raft_member *members[LIMIT_MEMBERS];
    uint32_t members_count = replica_members_by_name(server->loop.replica, members);
    for (uint32_t i = 0; i < members_count; i++) {
        const struct raft_member *member = members[i];
        logger_log(LOGGER_NOTICE, "member %s at %s%s", member->name, member->raft_address,
                   member->id == server->self_id ? " (this node)" : "");
    }
    bool is_member = false;
    for (uint32_t i = 0; i < members_count; i++) {
        is_member |= members[i]->id == server->self_id;
    }
    if (members_count > 0 && !is_member) {
        logger_log(LOGGER_WARNING,
                   "according to its Raft log, this node is no longer a member of its cluster; to "
                   "add it again, start it with an empty data directory");
    }
    bool is_told = config->peers.count > 0 || config->join[0] != '\0';
    if (!data->log.created && is_told && members_count > 0) {
        logger_log(
            LOGGER_NOTICE,
            "the data directory is not new, so its stored member list is used and --%s is ignored",
            config->join[0] != '\0' ? "join" : "peers");
    }
    if (members_count == 0 && config->join[0] == '\0') {
        logger_log(LOGGER_WARNING, "this node has not been added to a cluster yet and has no "
                                   "--join address: waiting to be added with QUORUM ADD");
    }
}

static void greet(const struct server *server, const struct server_data *data)
{
    struct replica_status status;
    replica_get_status(server->loop.replica, &status);
    greet_members(server, data);
    if (replica_get_options(server->loop.replica).is_unconfigured && status.raft.term == 0 &&
        replica_configuration(server->loop.replica)->members_count > 1) {
        logger_log(LOGGER_WARNING, REPLICA_UNCONFIGURED_HINT);
    }
    logger_log(LOGGER_NOTICE,
               "ready in %llu ms: redis on port %u, http on port %u, raft on port %u",
               (unsigned long long)(loop_monotonic_us() / 1000 - server->started_ms),
               resp_server_port(server->resp, DOOR_PLAIN),
               http_server_port(server->http, DOOR_PLAIN), peer_net_port(server->peers));
}

/* Everything in order; false leaves what was opened to be closed. */
static bool start(struct server *server, struct server_data *data)
{
    const struct config *config = server->config;
    if (data_dir_lock(config->data, &server->lock) != RESULT_OK) {
        return false;
    }
    if (!server_tls_open(config, &server->tls)) {
        return false;
    }
    if (!loop_open(&server->loop)) {
        logger_log(LOGGER_ERROR, "cannot create the event loop");
        return false;
    }
    server_host_init(server);
    if (!server_audit_open(server) || !open_peers(server) || !server_starting_open(server)) {
        return false;
    }
    struct mallinfo2 heap = mallinfo2();
    server->startup_bytes = heap.uordblks + heap.hblkhd;
    server_service_starting(server);
    if (!server_data_open(server, data) || !server_state_open(server) ||
        !create_replica(server, data) || !open_clients(server) || !server_loop_open(server)) {
        return false;
    }
    server_founding_begin(server);
    if (!server_copy_open(server, &data->log.bootstrap)) {
        return false;
    }
    server_sync_peers(server);
    server_moved_begin(server);
    server_disk_watch_room(server);
    greet(server, data);
    server_service_ready(server);
    return true;
}

static void stop(struct server *server)
{
    server_starting_close(server);
    server_service_close(server);
    server_loop_close(server);
    server_host_deinit(server);
    resp_server_close(server->resp);
    resp_server_close(server->plain);
    resp_server_close(server->sentinel);
    if (server->http != NULL) {
        http_server_close(server->http);
    }
    if (server->health != NULL) {
        http_server_close(server->health);
    }
    remote_calls_destroy(server->remote_calls);
    server_state_close(server);
    server_data_close(server);
    if (server->peers != NULL) {
        peer_net_close(server->peers);
    }
    if (server->loop.replica != NULL) {
        mem_reclaim_set(NULL, NULL); /* the reclaimer uses the executor */
        executor_destroy(executor_of(server->loop.replica));
    }
    audit_file_destroy(server->audit);
    loop_close(&server->loop);
    server_tls_free(&server->tls);
    data_dir_unlock(&server->lock);
}

int server_run(struct config *config, int argc, char *const *argv)
{
    struct server server = {.config = config, .executable = argv[0], .lock = {-1}};
    (void)signal(SIGHUP, SIG_IGN); /* until the loop takes it */
    applying_file_handle_stops();
    if (diagnostics_open(config->logfile, (enum logger_level)config->loglevel) != RESULT_OK) {
        return 1;
    }
    (void)signal(SIGPIPE, SIG_IGN);
    sqlite_library_configure();
    sqlite_library_guard_forks();
    server.reload = config_reload_create(argc, argv, environ, config);
    init_identity(&server);
    logger_log(LOGGER_NOTICE, "Quorum %s, node %s, data in %s, process %d", version_text(),
               config->id, config->data, (int)getpid());
    config_describe_sources(config, log_line, NULL);
    descriptors_divide(config);
    server_memory_begin(&server);
    address_limit_check();
    (void)oom_score_follow(&server.oom_score, config);
    server_service_open(&server);
    struct server_data data = {.restore = NULL};
    bool is_started = start(&server, &data);
    server_data_deinit(&data);
    if (is_started) {
        pid_file_write(config->pidfile);
        server_loop_run(&server);
        pid_file_remove(config->pidfile);
    }
    stop(&server);
    config_reload_destroy(server.reload);
    if (is_started) {
        logger_log(LOGGER_NOTICE, "stopped in order");
    }
    diagnostics_close();
    return is_started ? 0 : 1;
}
