/* server_host.c -- what the replica asks of the program: facts about the process. What it asks
 * about options is in server_config.c. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/sysinfo.h>
#include <time.h>
#include <unistd.h>

#include "base/logger.h"
#include "base/version.h"
#include "net/transport.h"
#include "replica/service.h"
#include "server/address_limit.h"
#include "server/descriptors.h"
#include "server/rdb_writer.h"
#include "server/server_internal.h"
#include "server/server_options.h"

enum {
    /* What a debugged script may add to the node's data. */
    DEBUG_MEMORY_BYTES = 512 * 1024 * 1024,
    /* It may run so long before its author is asked, where busy-reply-threshold says for ever. */
    DEBUG_LATE_MS = 5000,
};

static uint64_t host_monotonic_us(void *context)
{
    (void)context;
    return loop_monotonic_us();
}

static uint64_t host_turn_us(void *context)
{
    const struct server *server = context;
    return server->loop.woken_us;
}

static int64_t host_wall_us(void *context)
{
    (void)context;
    return loop_wall_us();
}

static uint64_t host_cpu_us(void *context)
{
    (void)context;
    struct timespec time = {0};
    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
    return (uint64_t)time.tv_sec * 1000000 + (uint64_t)time.tv_nsec / 1000;
}

void server_host_fill_memory(struct host_facts *facts)
{
    unsigned long total = 0;
    unsigned long resident = 0;
    FILE *file = fopen("/proc/self/statm", "re");
    if (file != NULL) {
        if (fscanf(file, "%lu %lu", &total, &resident) != 2) {
            total = 0;
            resident = 0;
        }
        (void)fclose(file);
    }
    uint64_t page_bytes = (uint64_t)sysconf(_SC_PAGESIZE);
    facts->memory_virtual_bytes = total * page_bytes;
    facts->memory_resident_bytes = resident * page_bytes;
}

static void fill_process(struct host_facts *facts)
{
    struct rusage usage;
    struct sysinfo machine;
    server_host_fill_memory(facts);
    if (sysinfo(&machine) == 0) {
        facts->memory_system_bytes = (uint64_t)machine.totalram * machine.mem_unit;
    }
    if (getrusage(RUSAGE_SELF, &usage) == 0) {
        facts->cpu_user_seconds =
            (double)usage.ru_utime.tv_sec + (double)usage.ru_utime.tv_usec / 1e6;
        facts->cpu_system_seconds =
            (double)usage.ru_stime.tv_sec + (double)usage.ru_stime.tv_usec / 1e6;
    }
}

static void fill_network(struct server *server, struct host_facts *facts)
{
    struct resp_server_stats redis, plain;
    resp_server_get_stats(server->resp, &redis);
    resp_server_get_stats(server->plain, &plain);
    facts->connections_received = redis.connections_received + plain.connections_received;
    facts->connections_rejected = redis.connections_rejected + plain.connections_rejected;
    facts->query_limit_closes = redis.query_limit_closes + plain.query_limit_closes;
    facts->output_limit_closes = redis.output_limit_closes + plain.output_limit_closes;
    facts->net_input_bytes = redis.input_bytes + plain.input_bytes;
    facts->net_output_bytes = redis.output_bytes + plain.output_bytes;
    facts->net_has_io_uring = transport_has_io_uring(server->loop.transport);
    struct peer_net_stats peers;
    peer_net_get_stats(server->peers, &peers);
    facts->peer_input_bytes = peers.input_bytes;
    facts->peer_output_bytes = peers.output_bytes;
    facts->links_count = peers.links_count;
    facts->links_without_tls = peers.links_without_tls;
    facts->links_without_secret = peers.links_without_secret;
    facts->expected_members = server->config->expected_members;
    facts->secret_override = config_reload_secret_override(server->reload, server->config);
}

static void fill_storage(struct server *server, struct host_facts *facts)
{
    struct log_store_stats stats;
    log_store_get_stats(server->store, &stats);
    facts->storage_commits = stats.commits;
    facts->storage_units = stats.units;
    facts->storage_fsync_us_total = stats.fsync_microseconds;
    facts->storage_fsync_us_max = stats.fsync_microseconds_max;
    facts->storage_fsync_us = stats.fsync_us;
    facts->storage_wal_bytes = stats.wal_bytes;
    facts->storage_database_bytes = stats.database_bytes;
    facts->storage_kept_bytes = stats.kept_bytes;
    facts->storage_checkpoints = stats.checkpoints;
    facts->storage_waiting_us = stats.oldest_unit_us;
    facts->disk_free_bytes = server->disk_space.free_bytes;
    facts->disk_total_bytes = server->disk_space.total_bytes;
    facts->disk_missing_bytes = server->disk_space.missing_bytes;
    facts->disk_shortfall_bytes = server->disk_shortfall_bytes;
    facts->disk_has_reserve = server->disk_space.has_reserve;
    facts->disk_is_low = server->disk_space.is_low;
}

static void host_get_facts(void *context, struct host_facts *facts)
{
    struct server *server = context;
    *facts =
        (struct host_facts){.version = QUORUM_VERSION,
                            .os = server->os,
                            .is_address_limit_low = address_limit_is_low(),
                            .executable = server->executable,
                            .config_file = server->config->file,
                            .data_directory = server->config->data,
                            .malloc_name = "libc",
                            .run_id = server->run_id,
                            .process_id = (uint32_t)getpid(),
                            .redis_port = resp_server_port(server->resp, DOOR_PLAIN),
                            .redis_tls_port = resp_server_port(server->resp, DOOR_TLS),
                            .http_port = http_server_port(server->http, DOOR_PLAIN),
                            .https_port = http_server_port(server->http, DOOR_TLS),
                            .certificate_ends_s = server_tls_expires_s(server),
                            .certificate_begins_s = server_tls_begins_s(&server->tls),
                            .has_refused_tls_files = server_tls_has_refused_files(&server->tls),
                            .raft_port = peer_net_port(server->peers),
                            .started_wall_ms = server->started_wall_ms,
                            .uptime_ms = loop_monotonic_us() / 1000 - server->started_ms,
                            .memory_startup_bytes = server->startup_bytes,
                            .clients_max = server->config->maxclients};
    fill_process(facts);
    fill_network(server, facts);
    fill_storage(server, facts);
    server_audit_get_facts(server, facts);
}

static void host_get_peer(void *context, uint64_t peer, struct host_peer *out)
{
    const struct server *server = context;
    const struct peer_link_stats *stats = peer_net_link_stats(server->peers, peer);
    *out = (struct host_peer){0};
    peer_net_get_links(server->peers, peer, &out->to, &out->from);
    if (stats != NULL) {
        out->is_connected = peer_net_is_connected(server->peers, peer);
        out->sent_bytes = stats->sent_bytes;
        out->frames_dropped = stats->frames_dropped;
    }
}

static void host_count_descriptors(void *context, uint64_t *open, uint64_t *max)
{
    (void)context;
    *open = descriptors_count_open();
    *max = descriptors_max();
}

static void host_sleep(void *context, uint64_t microseconds)
{
    (void)context;
    struct timespec left = {(time_t)(microseconds / 1000000),
                            (long)(microseconds % 1000000) * 1000};
    while (nanosleep(&left, &left) != 0 && errno == EINTR) {
        continue;
    }
}

static struct replica_restore *host_read_state(void *context)
{
    return server_data_read_state(context);
}

static const char *host_debug(void *context, int descriptor, host_debugged *run, void *run_context)
{
    struct server *server = context;
    struct host_facts facts;
    if (resp_server_has_tls(server->resp, descriptor) ||
        resp_server_has_tls(server->plain, descriptor)) {
        return "scripts can be debugged only over connections without TLS";
    }
    server_host_fill_memory(&facts);
    uint64_t present = facts.memory_virtual_bytes;
    uint64_t busy_ms = replica_options(server->loop.replica)->busy_reply_ms;
    const struct debug_child child = {
        .descriptor = descriptor,
        .run = run,
        .run_context = run_context,
        .memory_bytes_max = present == 0 ? RLIM_INFINITY : present + DEBUG_MEMORY_BYTES,
        .late_ms = busy_ms == 0 ? (uint64_t)DEBUG_LATE_MS : busy_ms,
    };
    return debug_children_begin(&server->debugged, &child);
}

static struct remote_call *host_remote_call_begin(void *context,
                                                  const struct remote_request *request)
{
    struct server *server = context;
    if (server->remote_calls == NULL) {
        server->remote_calls = remote_calls_create(&server->loop);
        server_tls_begin_targets(server);
    }
    return remote_call_begin(server->remote_calls, request);
}

static enum remote_call_state host_remote_call_look(void *context, const struct remote_call *call,
                                                    struct slice *replies)
{
    (void)context;
    return remote_call_look(call, replies);
}

static void host_remote_call_end(void *context, struct remote_call *call)
{
    (void)context;
    remote_call_end(call);
}

static void host_send_to_shard(void *context, const char *address, struct slice message)
{
    struct server *server = context;
    peer_net_send_to_shard(server->peers, address, message);
}

static struct rdb_stream *host_rdb_begin(void *context, const struct rdb_request *request)
{
    struct server *server = context;
    return rdb_writer_begin(&server->loop, snapshot_files_copy_path(server->snapshots), request);
}

static enum rdb_stream_state host_rdb_take(void *context, struct rdb_stream *stream,
                                           size_t bytes_max, struct buf *out)
{
    (void)context;
    return rdb_writer_take(stream, bytes_max, out);
}

static void host_rdb_end(void *context, struct rdb_stream *stream)
{
    (void)context;
    rdb_writer_end(stream);
}

static void host_shutdown(void *context)
{
    /* The client whose command this is would be closed while the command is executed. */
    struct server *server = context;
    event_active(server->stop_event, EV_READ, 0);
}

void server_host_init(struct server *server)
{
    server->host = (struct replica_host){.context = server,
                                         .monotonic_us = host_monotonic_us,
                                         .turn_us = host_turn_us,
                                         .wall_us = host_wall_us,
                                         .cpu_us = host_cpu_us,
                                         .get_facts = host_get_facts,
                                         .get_peer = host_get_peer,
                                         .count_descriptors = host_count_descriptors,
                                         .remote_call_begin = host_remote_call_begin,
                                         .remote_call_look = host_remote_call_look,
                                         .remote_call_end = host_remote_call_end,
                                         .send_to_shard = host_send_to_shard,
                                         .rdb_begin = host_rdb_begin,
                                         .rdb_take = host_rdb_take,
                                         .rdb_end = host_rdb_end,
                                         .archive = &server_archive_source,
                                         .purge_memory = server_release_purge,
                                         .is_purged = server_release_is_purged,
                                         .sleep = host_sleep,
                                         .order_row = server_state_order_row,
                                         .read_row = server_state_read_row,
                                         .read_state = host_read_state,
                                         .debug = host_debug,
                                         .shutdown = host_shutdown};
    server_config_init(server);
    server_users_init(server);
}

void server_host_deinit(struct server *server)
{
    file_rewrite_destroy(server->rewrite.job);
    file_rewrite_destroy(server->users_rewrite.job);
    buf_deinit(&server->users_text);
    ignored_users_deinit(&server->ignored_users);
    user_reset_deinit(&server->user_reset);
    config_list_clear(&server->rewritten);
}

struct resp_server_options server_resp_options(const struct config *config)
{
    const struct config_output_limit *output = &config->output_limits[CONFIG_NORMAL];
    const struct config_output_limit *replica = &config->output_limits[CONFIG_REPLICA];
    const struct config_output_limit *subscriber = &config->output_limits[CONFIG_PUBSUB];
    return (struct resp_server_options){
        .bind_addresses = (const char *const *)config->bind.items,
        .bind_addresses_count = config->bind.count,
        .ports = {config->redis, config->tls_port},
        .backlog = config->tcp_backlog,
        .clients_max = config->maxclients,
        .spare_descriptors = descriptors_count_spare(config),
        .bulk_bytes_max = (uint32_t)config->proto_max_bulk_bytes,
        .query_buffer_bytes_max = config->client_query_buffer_bytes,
        .output_bytes_hard = output->hard_bytes,
        .output_bytes_soft = output->soft_bytes,
        .output_soft_seconds = output->soft_seconds,
        .subscriber_bytes_hard = subscriber->hard_bytes,
        .subscriber_bytes_soft = subscriber->soft_bytes,
        .subscriber_soft_seconds = subscriber->soft_seconds,
        .replica_bytes_hard = replica->hard_bytes,
        .replica_bytes_soft = replica->soft_bytes,
        .replica_soft_seconds = replica->soft_seconds,
        .idle_timeout_seconds = config->timeout_seconds,
        .keepalive_seconds = config->tcp_keepalive_seconds,
        .is_protected = config->protected_mode,
    };
}

/* A further port has no counterpart for TLS. It accepts what the two main ports accept. */
static struct resp_server_options further_port_options(const struct config *config, uint16_t port)
{
    struct resp_server_options options = server_resp_options(config);
    options.ports[DOOR_PLAIN] = port;
    options.ports[DOOR_TLS] = 0;
    options.is_tls_alone = config->redis == 0 && config->tls_port != 0;
    options.detects_tls = config->redis != 0 && config->tls_port != 0;
    return options;
}

struct resp_server_options server_plain_options(const struct config *config)
{
    struct resp_server_options options = further_port_options(config, config->plain_port);
    options.is_on_plain_port = true;
    return options;
}

/* Whoever can connect may ask, so all are held to what strangers may send. */
struct resp_server_options server_sentinel_options(const struct config *config)
{
    enum { QUERY_BYTES = 64 * 1024, OUTPUT_BYTES = 1024 * 1024 };
    struct resp_server_options options = further_port_options(config, config->sentinel_port);
    options.kind = SESSION_SENTINEL;
    options.bulk_bytes_max = LIMIT_UNAUTHENTICATED_BULK_BYTES;
    options.query_buffer_bytes_max = QUERY_BYTES;
    options.output_bytes_hard = OUTPUT_BYTES;
    options.output_bytes_soft = 0;
    options.subscriber_bytes_hard = OUTPUT_BYTES;
    options.subscriber_bytes_soft = 0;
    return options;
}
