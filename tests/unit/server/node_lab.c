/* node_lab.c -- see node_lab.h. */
#include "unit/server/node_lab.h"

#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/mem_reclaim.h"
#include "base/node_id.h"
#include "base/version.h"
#include "command/acl/acl_users.h"
#include "replica/service.h"
#include "replica/settings/settings.h"
#include "server/server_options.h"

enum { PATIENCE_US = 20 * 1000 * 1000, PAUSE_US = 200, WORDS_MAX = 16 };

static char *no_variables[] = {NULL};
static struct node *nodes;
static struct buf replied;

struct node *node_create(const char *name)
{
    struct node *node = mem_alloc_zeroed(1, sizeof(*node));
    node->name = name;
    node->data = scene_path(name);
    node->peer_port = scene_free_port();
    node->redis_port = scene_free_port();
    node->arguments[0] = mem_copy_string("quorum");
    node->arguments[1] = mem_copy_string(format("%s.conf", node->data));
    node->client = -1;
    node->server.config = &node->config;
    node->next = nodes;
    nodes = node;
    return node;
}

void nodes_end(void)
{
    while (nodes != NULL) {
        struct node *node = nodes;
        nodes = node->next;
        node_stop(node);
        config_deinit(&node->config);
        mem_free(node->arguments[0]);
        mem_free(node->arguments[1]);
        mem_free(node);
    }
    buf_deinit(&replied);
    scene_end();
}

const char *node_entry(const struct node *node)
{
    return format("%s=127.0.0.1:%u", node->name, node->peer_port);
}

void node_write_options(struct node *node, const char *lines)
{
    bool has_others = strstr(lines, "peers ") != NULL || strstr(lines, "join ") != NULL;
    (void)scene_file(format("%s.conf", node->name),
                     format("id %s\ndata %s\nport %u\nannounce-raft 127.0.0.1:%u\nredis %u\n"
                            "http 0\nbind 127.0.0.1\ndisk-reserve 0\ndisk-free-min 0\n%s%s\n",
                            node->name, node->data, node->peer_port, node->peer_port,
                            node->redis_port, has_others ? "" : "peers \"\"\n", lines));
}

void node_configure(struct node *node, const char *lines)
{
    struct buf text = {0};
    node_write_options(node, lines);
    config_deinit(&node->config);
    enum config_outcome outcome =
        config_load(2, node->arguments, no_variables, &node->config, &text);
    if (outcome != CONFIG_RUN) {
        printf("%s", unit_text_take(&text));
    }
    buf_deinit(&text);
    CU_ASSERT_EQUAL_FATAL(outcome, CONFIG_RUN);
}

/* ---- Start and stop ---- */

static void open_peers(struct server *server)
{
    const struct config *config = server->config;
    struct peer_node_info *info = &server->self_info;
    (void)snprintf(info->name, sizeof(info->name), "%s", config->id);
    (void)snprintf(info->raft_address, sizeof(info->raft_address), "%s", config->announce_raft);
    (void)snprintf(info->version, sizeof(info->version), "%s", version_text());
    config_announce_client_addresses(config, info);
    const struct peer_net_options options = {.bind_addresses =
                                                 (const char *const *)config->raft_bind.items,
                                             .bind_addresses_count = config->raft_bind.count,
                                             .port = config->port,
                                             .self_id = server->self_id,
                                             .incarnation = loop_monotonic_us(),
                                             .self = *info,
                                             .backoff_ms_min = 5,
                                             .backoff_ms_max = 20,
                                             .is_joining = config->join[0] != '\0'};
    CU_ASSERT_EQUAL_FATAL(peer_net_open(&server->loop, &options, &server->peers), RESULT_OK);
    server_tls_begin_peers(server, config);
    server_apply_secret(server);
}

static void create_replica(struct server *server, struct server_data *data)
{
    const struct config *config = server->config;
    const struct log_recovery *log = &data->log;
    server_founding_choose(server, data);
    CU_ASSERT_EQUAL_FATAL(log->base_index, 0); /* The lab restarts no node from a compacted log. */
    struct replica_start start = {
        .raft = {.id = server->self_id,
                 .disk_id = log->disk_id,
                 .timers = {config->election_timeout_ms_min, config->election_timeout_ms_max,
                            config->heartbeat_interval_ms, config->replication_delay_ms, false},
                 .hard_state = log->hard_state,
                 .configuration = log->bootstrap,
                 .entries = log->entries,
                 .entries_count = log->entries_count,
                 .commit_index = log->commit_index,
                 .holds_founding = server->founding.is_held,
                 .seed = server->self_id},
        .incarnation = log->incarnation,
        .self = server->self_info,
        .host = &server->host,
        .restore = data->restore,
        .options = config_replica_options(config)};
    server_fill_random(start.new_cluster_id, sizeof(start.new_cluster_id));
    settings_mark_new_cluster(start.new_cluster_id);
    struct executor *executor = NULL;
    loop_wake(&server->loop);
    CU_ASSERT_EQUAL_FATAL(
        executor_create(&start, server->loop.now_ms, server->loop.wall_ms, &executor), RESULT_OK);
    data->restore = NULL;
    server->loop.replica = executor_replica(executor);
    struct buf users = {0};
    CU_ASSERT_EQUAL(server_read_users(config, &users), RESULT_OK);
    replica_propose_users(server->loop.replica, buf_slice(&users));
    buf_deinit(&users);
}

static void open_clients(struct server *server)
{
    const struct resp_server_options resp = server_resp_options(server->config);
    const struct resp_server_options sentinel = server_sentinel_options(server->config);
    const struct http_server_options http = server_http_options(server->config);
    server->resp = resp_server_create(&server->loop, &resp);
    const struct resp_server_options plain = server_plain_options(server->config);
    server->plain = resp_server_create(&server->loop, &plain);
    server->sentinel = resp_server_create(&server->loop, &sentinel);
    CU_ASSERT_EQUAL_FATAL(http_server_open(&server->loop, &http, &server->http), RESULT_OK);
    CU_ASSERT_FATAL(server_open_health(&server->loop, server->config, &server->health));
    server_tls_begin_clients(server);
    CU_ASSERT_FATAL(server_listen_begin(server));
}

/* The test calls the periodic functions itself, and the signals stay with the test program. */
static void open_loop(struct server *server)
{
    CU_ASSERT_FATAL(server_loop_open(server));
    (void)event_del(server->second_event);
    (void)event_del(server->disk_event);
    for (size_t i = 0; server->signal_events[i] != NULL; i++) {
        (void)event_del(server->signal_events[i]);
    }
}

void node_start(struct node *node, const char *lines)
{
    struct server *server = &node->server;
    struct server_data data = {.restore = NULL};
    node_configure(node, lines);
    *server = (struct server){
        .config = &node->config,
        .reload = config_reload_create(2, node->arguments, no_variables, &node->config),
        .executable = "quorum",
        .self_id = node_id_of_name(node->name),
        .lock = {-1},
        .service = {.notify = {.descriptor = -1}}};
    CU_ASSERT_EQUAL_FATAL(data_dir_lock(node->data, &server->lock), RESULT_OK);
    CU_ASSERT_FATAL(server_tls_open(&node->config, &server->tls));
    CU_ASSERT_FATAL(loop_open(&server->loop));
    server_host_init(server);
    CU_ASSERT_FATAL(server_audit_open(server));
    open_peers(server);
    CU_ASSERT_FATAL(server_data_open(server, &data) && server_state_open(server));
    create_replica(server, &data);
    open_clients(server);
    open_loop(server);
    server_founding_begin(server);
    CU_ASSERT_FATAL(server_copy_open(server, &data.log.bootstrap));
    server_data_deinit(&data);
    server_sync_peers(server);
    server_moved_begin(server);
    node->is_running = true;
}

void node_stop(struct node *node)
{
    struct server *server = &node->server;
    if (!node->is_running) {
        return;
    }
    node->is_running = false;
    if (node->client >= 0) {
        (void)close(node->client);
        node->client = -1;
    }
    server_service_close(server);
    server_loop_close(server);
    server_host_deinit(server);
    resp_server_close(server->resp);
    resp_server_close(server->plain);
    resp_server_close(server->sentinel);
    http_server_close(server->http);
    if (server->health != NULL) {
        http_server_close(server->health);
    }
    remote_calls_destroy(server->remote_calls);
    server_state_close(server);
    server_data_close(server);
    peer_net_close(server->peers);
    mem_reclaim_set(NULL, NULL);
    executor_destroy(executor_of(server->loop.replica));
    audit_file_destroy(server->audit);
    loop_close(&server->loop);
    server_tls_free(&server->tls);
    data_dir_unlock(&server->lock);
    config_reload_destroy(server->reload);
}

struct node *node_start_alone(const char *lines)
{
    struct node *node = node_create("alone");
    node_start(node, lines);
    struct replica *replica = node->server.loop.replica;
    /* A client that connects before the first users are applied has to log in. */
    TURN_UNTIL(replica_cluster_options(replica) != NULL && !replica_users(replica)->are_awaited);
    EXPECT_TEXT(node_call(node, "DEL nothing"), ":0\r\n");
    (void)scene_log();
    return node;
}

/* ---- Turns ---- */

/* The loop returns after one turn if the deadline of a stop has long passed. */
static void turn(struct server *server)
{
    server->stop_begun_ms = 1;
    server->has_more_work = true;
    server->is_done = false;
    server_loop_run(server);
    server->stop_begun_ms = 0;
}

void nodes_turn(void)
{
    for (struct node *node = nodes; node != NULL; node = node->next) {
        if (node->is_running) {
            turn(&node->server);
        }
    }
}

void nodes_turn_since(uint64_t begun_us, const char *condition)
{
    if (loop_monotonic_us() - begun_us > PATIENCE_US) {
        printf("waited in vain for: %s\n%s%s\n", condition, scene_log(), node_replied());
        nodes_end();
        CU_FAIL_FATAL("the condition did not come true");
    }
    nodes_turn();
    (void)usleep(PAUSE_US);
}

/* ---- Commands ---- */

/* Whether the reply to the PING that follows each command has arrived. */
static bool receive(int client, const char *end)
{
    ssize_t got = recv(client, buf_reserve(&replied, BUFSIZ), BUFSIZ, MSG_DONTWAIT);
    buf_commit(&replied, got < 0 ? 0 : (size_t)got);
    return slice_ends_with(buf_slice(&replied), end);
}

const char *node_call(struct node *node, const char *command)
{
    static const char end[] = "$7\r\nthe-end\r\n";
    const char *request = format("%s\r\nPING the-end\r\n", command);
    if (node->client < 0) {
        node->client = scene_connect(node->config.redis);
    }
    CU_ASSERT_FATAL(write(node->client, request, strlen(request)) == (ssize_t)strlen(request));
    TURN_UNTIL(receive(node->client, end));
    buf_truncate(&replied, buf_size(&replied) - strlen(end));
    return node_replied();
}

struct reply *node_reply(void)
{
    static struct reply reply;
    reply = (struct reply){.out = &replied, .protocol = REPLY_RESP2};
    return &reply;
}

const char *node_replied(void)
{
    return format("%s", unit_text_take(&replied));
}

const char *node_set(struct node *node, const char *words)
{
    struct slice pairs[WORDS_MAX] = {{NULL, 0}};
    struct slice rest = slice_of_string(words);
    struct cluster_options_change change;
    uint32_t count = 0;
    for (struct slice word; count < WORDS_MAX && (word = slice_take_word(&rest)).size > 0;) {
        pairs[count++] = slice_is_word(word, "_") ? SLICE_LITERAL("") : word;
    }
    loop_wake(&node->server.loop);
    bool is_answered =
        node->server.host.config_set(&node->server, pairs, count / 2, &change, node_reply());
    CU_ASSERT_EQUAL(is_answered, buf_size(&replied) > 0);
    return node_replied();
}
