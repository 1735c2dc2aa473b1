/* info.c -- the text of INFO: Redis 7.0's sections and field names, and "# Raft" of ours.
 *
 * Fields that tools read are all here with their true values; a field that has no meaning in
 * Quorum is left out rather than invented, unless clients insist on it being there.
 */
#include <stdio.h>

#include "base/address.h"
#include "base/min_max.h"
#include "base/version.h"
#include "client/auth/audit.h"
#include "client/blocking/blocked.h"
#include "client/client_pause.h"
#include "client/executor_internal.h"
#include "client/node_commands.h"
#include "client/pubsub/change_feed.h"
#include "client/pubsub/pubsub.h"
#include "client/pubsub/tracking.h"
#include "client/replication/export.h"
#include "client/stats/client_stats.h"
#include "client/stats/cold_figures.h"
#include "client/stats/info_allocator.h"
#include "client/stats/info_keyspace.h"
#include "client/stats/info_raft.h"
#include "client/stats/node_health.h"
#include "client/stats/shard_figures.h"
#include "command/command_modules.h"
#include "command/scripting/script_store.h"
#include "command/search/catalog.h"
#include "kv/keyspace/keyspace_limits.h"
#include "kv/keyspace/keyspace_retries.h"
#include "replica/figures.h"
#include "replica/members/leader_priority.h"
#include "replica/members/replicas_up.h"
#include "replica/members/roster.h"
#include "replica/read/currency.h"
#include "replica/resources/eviction.h"
#include "replica/resources/memory_guard.h"
#include "replica/shard/shard_archives.h"
#include "replica/snapshot/snapshot.h"

struct info {
    struct buf *out;
    struct replica *replica;
    struct executor *executor;
    const struct session *session; /* who asks */
    const struct host_facts *facts;
    struct replica_figures figures;
    bool is_first;
};

typedef unsigned long long u64; /* what %llu takes */

#define LINE(...) buf_append_format(info->out, __VA_ARGS__)

static void human(char *text, size_t size, uint64_t bytes)
{
    static const char units[] = "BKMGT";
    double value = (double)bytes;
    unsigned unit = 0;
    while (value >= 1024 && unit + 1 < sizeof(units) - 1) {
        value /= 1024;
        unit++;
    }
    (void)snprintf(text, size, unit == 0 ? "%.0f%c" : "%.2f%c", value, units[unit]);
}

static long long wall_time_us(const struct info *info)
{
    return replica_host(info->replica)->wall_us(replica_host(info->replica)->context);
}

static void certificates(struct info *info, long long wall_us)
{
    const struct host_facts *facts = info->facts;
    if (facts->certificate_ends_s != 0) {
        LINE("tls_certificate_days_left:%lld\r\n",
             (facts->certificate_ends_s - wall_us / 1000000) / 86400);
        long long wait_s = facts->certificate_begins_s - wall_us / 1000000;
        LINE("tls_certificate_valid_in_seconds:%lld\r\ntls_files_rejected:%d\r\n",
             wait_s > 0 ? wait_s : 0, facts->has_refused_tls_files);
    }
}

static void expectations(struct info *info)
{
    const struct replica_options *options = replica_options(info->replica);
    const char *members = info->facts->expected_members;
    LINE("expected_members:%s\r\nexpected_shards:%u\r\nexpected_archivers:%u\r\n",
         members == NULL ? "" : members, options->expected_shards, options->expected_archivers);
}

static void server(struct info *info)
{
    const struct host_facts *facts = info->facts;
    LINE("redis_version:%s\r\nredis_mode:%s\r\nquorum_version:%s\r\n",
         node_redis_version(info->session).text, node_mode(info->session), facts->version);
    LINE("redis_git_sha1:00000000\r\nredis_git_dirty:0\r\nredis_build_id:0\r\n");
    LINE("os:%s\r\narch_bits:%zu\r\nmultiplexing_api:libevent\r\n", facts->os, sizeof(void *) * 8);
    LINE("address_limit_is_low:%d\r\n", facts->is_address_limit_low);
    LINE("io_uring:%d\r\n", facts->net_has_io_uring);
    LINE("process_id:%u\r\nrun_id:%s\r\ntcp_port:%u\r\n", facts->process_id, facts->run_id,
         facts->redis_port != 0 ? facts->redis_port : facts->redis_tls_port);
    LINE("http_port:%u\r\nraft_port:%u\r\n", facts->http_port, facts->raft_port);
    LINE("tls_port:%u\r\nhttps_port:%u\r\n", facts->redis_tls_port, facts->https_port);
    const long long wall_us = wall_time_us(info);
    certificates(info, wall_us);
    LINE("server_time_usec:%lld\r\n", wall_us);
    LINE("uptime_in_seconds:%llu\r\nuptime_in_days:%llu\r\n", (u64)facts->uptime_ms / 1000,
         (u64)facts->uptime_ms / 86400000);
    LINE("hz:10\r\nexecutable:%s\r\nconfig_file:%s\r\n", facts->executable, facts->config_file);
    LINE("cluster_secret_override:%s\r\n",
         facts->secret_override == NULL ? "" : facts->secret_override);
    LINE("quorum_commit:%s\r\n", version_commit());
    LINE("cluster_mode_option:%d\r\n", replica_options(info->replica)->is_cluster);
    LINE("availability_zone:%s\r\n", replica_placement(info->replica, info->figures.self)->zone);
    expectations(info);
}

static void clients(struct info *info)
{
    LINE("connected_clients:%u\r\ncluster_connections:%u\r\nmaxclients:%u\r\n",
         info->executor->clients_count, info->figures.peers_count, info->facts->clients_max);
    LINE("blocked_clients:%u\r\ntracking_clients:%u\r\nclients_in_timeout_table:%u\r\n",
         info->executor->waiting_count + info->executor->blocked->clients_count -
             info->executor->surveys_count + client_pause_count(info->executor),
         info->executor->tracking->clients_count, info->executor->blocked->timers.count);
    node_count_clients(info->executor, info->out);
    const struct backpressure *backpressure = &info->executor->backpressure;
    LINE("backpressure_cause:%s\r\nbackpressure_clients:%u\r\nbackpressure_wait_ms:%llu\r\n",
         bottleneck_name(backpressure_find_bottleneck(info->executor)), backpressure->waiting_count,
         (u64)backpressure->waited_ms);
    const struct change_log *changes = replica_changes(info->replica);
    char place[CHANGE_PLACE_BYTES];
    change_place_write(change_log_begin(changes), change_place_own_base(info->replica), place);
    LINE("change_feeds:%u\r\nchanges_after:%s\r\nchanges_bytes:%llu\r\n",
         info->executor->feeds->count, place, (u64)changes->bytes);
}

static void memory_limit(struct info *info)
{
    const struct peer_memory *own = &replica_peer_info(info->replica, info->figures.self)->memory;
    const struct memory_guard *guard = memory_guard_of(info->replica);
    LINE("memory_limit:%llu\r\nmemory_limit_source:%s\r\n", (u64)own->limit_bytes,
         memory_guard_source_name(own->source));
    LINE("memory_safe_limit:%llu\r\nmemory_safe_limit_member:%s\r\n",
         guard->is_known ? (u64)guard->safe_bytes : 0,
         guard->is_known ? replica_node_name(info->replica, guard->member) : "");
    LINE("memory_safe_limit_used:%llu\r\nmemory_safe_limit_reached:%d\r\n",
         guard->is_known ? (u64)guard->data_bytes : 0, guard->is_full);
    LINE("memory_safe_limit_evicts:%d\r\n",
         eviction_in_effect(info->replica) != PEER_EVICTS_NOTHING);
}

/* used_memory is what was allocated at the start and what the keyspace takes, which is kept up to
 * date: asking the allocator would mean a walk over all that is free, 0.1 s after a million small
 * values went. */
static void memory(struct info *info)
{
    const struct host_facts *facts = info->facts;
    struct keyspace_stats stats;
    keyspace_get_stats(replica_keyspace(info->replica), &stats);
    stats.memory_bytes = executor_note_memory(info->executor, facts, &stats);
    char text[32];
    human(text, sizeof(text), stats.memory_bytes);
    LINE("used_memory:%llu\r\nused_memory_human:%s\r\n", (u64)stats.memory_bytes, text);
    human(text, sizeof(text), facts->memory_resident_bytes);
    LINE("used_memory_rss:%llu\r\nused_memory_rss_human:%s\r\n", (u64)facts->memory_resident_bytes,
         text);
    human(text, sizeof(text), info->executor->stats->memory_peak_bytes);
    LINE("used_memory_peak:%llu\r\nused_memory_peak_human:%s\r\n",
         (u64)info->executor->stats->memory_peak_bytes, text);
    LINE("used_memory_startup:%llu\r\nused_memory_dataset:%llu\r\n",
         (u64)facts->memory_startup_bytes, (u64)(stats.memory_bytes - facts->memory_startup_bytes));
    human(text, sizeof(text), facts->memory_system_bytes);
    LINE("total_system_memory:%llu\r\ntotal_system_memory_human:%s\r\n",
         (u64)facts->memory_system_bytes, text);
    const struct replica_memory_options *options = &replica_options(info->replica)->memory;
    human(text, sizeof(text), options->bytes_max);
    LINE("maxmemory:%llu\r\nmaxmemory_human:%s\r\n", (u64)options->bytes_max, text);
    memory_limit(info);
    cold_figures_write_info(info->replica, info->out);
    struct script_counts scripts = script_store_count(replica_keyspace(info->replica));
    LINE("used_memory_lua:%llu\r\nused_memory_scripts:%llu\r\nnumber_of_cached_scripts:%llu\r\n",
         (u64)script_engine_memory(replica_scripts(info->replica)), (u64)scripts.bytes,
         (u64)scripts.scripts);
    LINE("number_of_functions:%llu\r\nnumber_of_libraries:%llu\r\n", (u64)scripts.functions,
         (u64)scripts.libraries);
    double used = stats.memory_bytes == 0 ? 1 : (double)stats.memory_bytes;
    LINE("used_memory_peak_perc:%.2f%%\r\n",
         100 * used /
             (double)(info->executor->stats->memory_peak_bytes + (stats.memory_bytes == 0)));
    LINE("maxmemory_policy:%s\r\n", eviction_policy_names[options->policy]);
    info_allocator_memory(info->out, stats.memory_bytes, facts->memory_resident_bytes);
    uint64_t counted_bytes = facts->memory_startup_bytes + memory_guard_data_bytes(info->replica);
    LINE("mem_not_counted_for_evict:%llu\r\n", (u64)minus_u64(stats.memory_bytes, counted_bytes));
    const struct keyspace *keyspace = replica_keyspace(info->replica);
    LINE("retry_memory:%llu\r\nretry_max_memory:%llu\r\n", (u64)keyspace_retry_use(keyspace)->bytes,
         (u64)keyspace_budgets(keyspace)->retry_bytes_max);
    LINE("retry_records:%llu\r\nretry_records_dropped:%llu\r\n",
         (u64)keyspace_keys_count(keyspace, KEYSPACE_RETRIES),
         (u64)keyspace_retry_use(keyspace)->dropped);
    LINE("mem_clients_slaves:0\r\nmem_clients_normal:%llu\r\n", (u64)info->executor->clients_bytes);
    LINE("mem_allocator:%s\r\nlazyfree_pending_objects:%llu\r\nlazyfreed_objects:%llu\r\n",
         facts->malloc_name, (u64)stats.containers_to_free, (u64)stats.containers_freed);
}

static void snapshots(struct info *info)
{
    const struct replica *replica = info->replica;
    const struct snapshot_save *save = info->figures.snapshot_save;
    bool is_running = snapshot_save_is_running(save);
    int64_t running_ms =
        save->phase == SAVE_IDLE ? 0 : (int64_t)(replica_now_ms(replica) - save->begun_ms);
    LINE("rdb_bgsave_in_progress:%d\r\nrdb_last_save_time:%lld\r\nrdb_last_bgsave_status:%s\r\n",
         is_running, (long long)(save->saved_wall_ms / 1000), save->has_failed ? "err" : "ok");
    LINE("rdb_last_bgsave_time_sec:%lld\r\nrdb_current_bgsave_time_sec:%lld\r\nrdb_saves:%llu\r\n",
         (long long)(save->took_ms < 0 ? -1 : save->took_ms / 1000),
         (long long)(is_running ? running_ms / 1000 : -1), (u64)save->saves);
    LINE("snapshot_index:%llu\r\nsnapshot_term:%llu\r\nsnapshot_failures:%llu\r\n",
         (u64)save->index, (u64)save->term, (u64)save->failures);
    LINE("snapshot_log_bytes:%llu\r\nsnapshot_log_entries:%llu\r\n",
         (u64)(save->log_bytes - save->saved_log_bytes),
         (u64)(info->figures.applied_index - save->index));
    LINE("log_memory_bytes:%llu\r\nlog_entries_read_back:%llu\r\n", (u64)save->recent.bytes,
         (u64)save->read_back);
    LINE("snapshot_writes_delayed_ms:%llu\r\n", (u64)info->figures.writes_delayed_ms);
    LINE("snapshot_memory_bytes:%llu\r\n",
         (u64)keyspace_snapshot_memory(replica_keyspace(replica)));
    LINE("snapshots_installed:%llu\r\nsnapshot_receivers:%u\r\n",
         (u64)info->figures.snapshots_installed, info->figures.snapshot_receivers_count);
    LINE("snapshots_resumed:%llu\r\nsnapshot_bytes_sent:%llu\r\n",
         (u64)info->figures.snapshots_resumed, (u64)info->figures.snapshot_bytes_sent);
}

static void persistence(struct info *info)
{
    const struct host_facts *facts = info->facts;
    struct keyspace_stats stats;
    keyspace_get_stats(replica_keyspace(info->replica), &stats);
    LINE("loading:%d\r\nasync_loading:0\r\nrdb_changes_since_last_save:%llu\r\n",
         replica_is_loading(info->replica),
         (u64)(stats.mutations - info->figures.snapshot_save->saved_mutations));
    snapshots(info);
    LINE("backup_last_time:%lld\r\nkept_log_bytes:%llu\r\n",
         (long long)(snapshot_send_last_backup_ms(info->replica) / 1000),
         (u64)facts->storage_kept_bytes);
    LINE("archives:%u\r\narchive_lag_ms:%lld\r\n", shard_archives_count(info->replica),
         (long long)shard_archives_lag_ms(info->replica));
    LINE("archivers:%lld\r\n", (long long)shard_archives_count_archivers(info->replica));
    /* Raft's log is the append-only file: it has every write before that is acknowledged. */
    LINE("aof_enabled:1\r\naof_rewrite_in_progress:0\r\naof_rewrite_scheduled:0\r\n");
    LINE("aof_last_rewrite_time_sec:-1\r\naof_current_rewrite_time_sec:-1\r\n");
    LINE("aof_last_bgrewrite_status:ok\r\naof_last_write_status:ok\r\n");
    LINE("aof_current_size:%llu\r\n",
         (u64)(facts->storage_database_bytes + facts->storage_wal_bytes));
    LINE("raft_db_bytes:%llu\r\nraft_db_wal_bytes:%llu\r\nraft_db_commits:%llu\r\n",
         (u64)facts->storage_database_bytes, (u64)facts->storage_wal_bytes,
         (u64)facts->storage_commits);
    LINE("raft_db_units:%llu\r\nraft_db_checkpoints:%llu\r\n", (u64)facts->storage_units,
         (u64)facts->storage_checkpoints);
    LINE("raft_db_fsync_usec:%llu\r\nraft_db_fsync_usec_max:%llu\r\n",
         (u64)facts->storage_fsync_us_total, (u64)facts->storage_fsync_us_max);
    LINE("raft_db_waiting_usec:%llu\r\n", (u64)facts->storage_waiting_us);
    LINE("disk_size_bytes:%llu\r\n", (u64)facts->disk_total_bytes);
    LINE("disk_free_bytes:%llu\r\ndisk_is_low:%d\r\ndisk_has_reserve:%d\r\n",
         (u64)facts->disk_free_bytes, facts->disk_is_low, facts->disk_has_reserve);
    LINE("disk_shortfall_bytes:%llu\r\ndisk_missing_bytes:%llu\r\n",
         (u64)facts->disk_shortfall_bytes, (u64)facts->disk_missing_bytes);
}

/* Kilobytes a second of clients' traffic, over the time since INFO was last asked for (at least a
 * second ago). */
static void sample_traffic(struct info *info)
{
    struct traffic_sample *sample = &info->executor->stats->traffic;
    uint64_t elapsed_ms = replica_now_ms(info->replica) - sample->sampled_ms;
    if (elapsed_ms < 1000) {
        return;
    }
    uint64_t input = info->facts->net_input_bytes;
    uint64_t output = info->facts->net_output_bytes;
    /* RESETSTAT sets the counters back. */
    double input_bytes = input < sample->input_bytes ? 0 : (double)(input - sample->input_bytes);
    double output_bytes =
        output < sample->output_bytes ? 0 : (double)(output - sample->output_bytes);
    sample->input_kbps = input_bytes * 1000 / 1024 / (double)elapsed_ms;
    sample->output_kbps = output_bytes * 1000 / 1024 / (double)elapsed_ms;
    sample->sampled_ms = replica_now_ms(info->replica);
    sample->input_bytes = input;
    sample->output_bytes = output;
}

static void stats_section(struct info *info)
{
    sample_traffic(info);
    const struct host_facts *facts = info->facts;
    struct keyspace_stats stats;
    keyspace_get_stats(replica_keyspace(info->replica), &stats);
    LINE("total_connections_received:%llu\r\ntotal_commands_processed:%llu\r\n",
         (u64)facts->connections_received, (u64)info->executor->stats->commands_processed);
    LINE("instantaneous_ops_per_sec:%llu\r\n", (u64)info->executor->stats->operations_per_second);
    LINE("total_net_input_bytes:%llu\r\ntotal_net_output_bytes:%llu\r\n",
         (u64)facts->net_input_bytes, (u64)facts->net_output_bytes);
    LINE("total_net_repl_input_bytes:%llu\r\ntotal_net_repl_output_bytes:%llu\r\n",
         (u64)facts->peer_input_bytes, (u64)facts->peer_output_bytes);
    LINE("instantaneous_input_kbps:%.2f\r\ninstantaneous_output_kbps:%.2f\r\n",
         info->executor->stats->traffic.input_kbps, info->executor->stats->traffic.output_kbps);
    LINE("rejected_connections:%llu\r\nsync_full:0\r\nsync_partial_ok:0\r\nsync_partial_err:0\r\n",
         (u64)facts->connections_rejected);
    LINE("expired_keys:%llu\r\nevicted_keys:%llu\r\nevicted_clients:%llu\r\n",
         (u64)stats.expired_keys, (u64)info->figures.evicted_keys,
         (u64)info->executor->stats->evicted_clients);
    LINE("expired_subkeys:%llu\r\n", (u64)stats.expired_fields);
    LINE("evicted_scripts:%llu\r\n", (u64)stats.evicted_scripts);
    info_allocator_stats(info->out);
    LINE("client_query_buffer_limit_disconnections:%llu\r\n", (u64)facts->query_limit_closes);
    LINE("client_output_buffer_limit_disconnections:%llu\r\n", (u64)facts->output_limit_closes);
    LINE("expiry_paused_ms:%lld\r\n",
         (long long)keyspace_paused_ms(replica_keyspace(info->executor->replica)));
    LINE("keyspace_hits:%llu\r\nkeyspace_misses:%llu\r\n", (u64)stats.hits, (u64)stats.misses);
    const struct pubsub_topics *topics = info->executor->pubsub->kinds;
    LINE("pubsub_channels:%u\r\npubsub_patterns:%u\r\npubsubshard_channels:%u\r\n",
         topics[PUBSUB_CHANNEL].names.count, topics[PUBSUB_PATTERN].names.count,
         topics[PUBSUB_SHARD].names.count);
    LINE("latest_fork_usec:0\r\ntotal_forks:0\r\nmigrate_cached_sockets:0\r\n");
    const struct latency *latency = info->executor->latency;
    LINE("loop_turns:%llu\r\nloop_turns_over_5ms:%llu\r\nloop_turn_longest_us:%llu\r\n",
         (u64)latency->turns, (u64)latency->turns_over_5ms, (u64)latency->longest_turn_us);
    LINE("loop_work_longest_us:%llu\r\n", (u64)latency->longest_work_us);
    LINE("eventloop_cycles:%llu\r\neventloop_duration_sum:%llu\r\n", (u64)latency->turns,
         (u64)latency->turns_us);
    const struct tracking *tracking = info->executor->tracking;
    LINE("tracking_total_keys:%u\r\ntracking_total_items:%llu\r\ntracking_total_prefixes:%u\r\n",
         tracking->remembered.names.count, (u64)tracking->remembered.clients_count,
         topics[PUBSUB_PREFIX].names.count);
    LINE("total_error_replies:%llu\r\n", (u64)info->executor->stats->error_replies);
    const uint64_t *denials = info->executor->stats->denials;
    LINE("acl_access_denied_auth:%llu\r\n", (u64)info->executor->stats->wrong_passwords);
    LINE("acl_access_denied_cmd:%llu\r\nacl_access_denied_key:%llu\r\n",
         (u64)denials[ACL_NO_COMMAND], (u64)(denials[ACL_NO_KEY] + denials[ACL_NO_SORT_OPTION]));
    LINE("acl_access_denied_channel:%llu\r\n", (u64)denials[ACL_NO_CHANNEL]);
    LINE("acl_access_denied_tls_cert:%llu\r\n", (u64)info->executor->stats->refused_certificates);
    LINE("audit_log_lines:%llu\r\naudit_log_dropped:%llu\r\naudit_log_error:%s\r\n",
         (u64)facts->audit_lines, (u64)(facts->audit_dropped + info->executor->audit->omitted_ever),
         facts->audit_error == NULL ? "" : facts->audit_error);
}

/* The leader's view of the others. */
static void followers(struct info *info)
{
    struct replica *replica = info->replica;
    struct raft_progress progress[LIMIT_MEMBERS];
    uint32_t count = replica_get_progress(replica, progress, LIMIT_MEMBERS);
    LINE("connected_slaves:%u\r\n", count);
    if (replicas_up_wanted(replica) > 0) {
        LINE("min_slaves_good_slaves:%u\r\n", replicas_up_count(replica));
    }
    for (uint32_t i = 0; i < count; i++) {
        struct address address;
        roster_redis_address(replica, progress[i].id, info->session->has_tls, &address);
        const char *state = roster_is_online(replica, &progress[i]) ? "online" : "wait_bgsave";
        LINE("slave%u:ip=%s,port=%u,state=%s,offset=%llu,lag=%llu\r\n", i, address.host,
             address.port, progress[i].recently_active ? state : "unreachable",
             (u64)progress[i].match_index,
             (u64)((replica_now_ms(replica) - progress[i].last_contact_ms) / 1000));
    }
}

/* What monitoring reads of a replica in Redis, about this node and the leader. */
static void link_to_leader(struct info *info)
{
    const struct replica *replica = info->replica;
    struct address address;
    roster_redis_address(replica, info->figures.raft.leader, info->session->has_tls, &address);
    bool has_leader = info->figures.raft.leader != RAFT_ID_NONE;
    bool is_up = has_leader && !replica_is_loading(replica);
    uint64_t heard_ms = info->figures.leader_heard_ms;
    long long silent_s =
        heard_ms == 0 ? -1 : (long long)((replica_now_ms(replica) - heard_ms) / 1000);
    LINE("master_host:%s\r\nmaster_port:%u\r\nmaster_link_status:%s\r\n", address.host,
         address.port, is_up ? "up" : "down");
    LINE("master_last_io_seconds_ago:%lld\r\nmaster_sync_in_progress:%d\r\n", silent_s,
         info->figures.is_fetching_snapshot || (has_leader && !is_up));
    if (!is_up) {
        LINE("master_link_down_since_seconds:%lld\r\n", silent_s);
    }
    LINE("slave_read_repl_offset:%llu\r\nslave_repl_offset:%llu\r\n",
         (u64)info->figures.raft.last_index, (u64)info->figures.applied_index);
    LINE("slave_priority:%d\r\nslave_read_only:0\r\nreplica_announced:1\r\nconnected_slaves:0\r\n",
         replica_member_role(replica, info->figures.self) == RAFT_LEARNER ? 0 : 100);
}

static void replication(struct info *info)
{
    LINE("role:%s\r\n", node_calls_itself_replica(info->session) ? "slave" : "master");
    if (info->figures.raft.role == RAFT_LEADER) {
        followers(info);
    } else {
        link_to_leader(info);
    }
    export_describe(info->executor, info->out);
    LINE("master_failover_state:no-failover\r\nmaster_replid:");
    for (int i = 0; i < RAFT_CLUSTER_ID_BYTES; i++) {
        LINE("%02x", info->figures.cluster_id[i]);
    }
    LINE("00000000\r\n"); /* Redis's has 40 digits */
    LINE("master_repl_offset:%llu\r\nsecond_repl_offset:-1\r\n", (u64)info->figures.commit_index);
}

static void cpu(struct info *info)
{
    LINE("used_cpu_sys:%.6f\r\nused_cpu_user:%.6f\r\n", info->facts->cpu_system_seconds,
         info->facts->cpu_user_seconds);
}

static void modules(struct info *info)
{
    const struct module *module;
    for (uint32_t i = 0; (module = module_at(i)) != NULL; i++) {
        if (module_is_listed(replica_keyspace(info->replica), module)) {
            LINE("module:name=%s,ver=%u,api=1,filters=0,usedby=[],using=[],options=[]\r\n",
                 module->name, module->version);
        }
    }
}

static void search(struct info *info)
{
    LINE("search_number_of_indexes:%u\r\n", catalog_count_indexes(replica_keyspace(info->replica)));
}

static void commandstats(struct info *info)
{
    for (int id = 0; id < COMMAND_ID_COUNT; id++) {
        const struct command_stats *stats = &info->executor->stats->commands[id];
        if (stats->calls + stats->rejected_calls + stats->failed_calls > 0) {
            double per_call =
                stats->calls == 0 ? 0 : (double)stats->microseconds / (double)stats->calls;
            LINE("cmdstat_%s:calls=%llu,usec=%llu,usec_per_call=%.2f,rejected_calls=%llu,"
                 "failed_calls=%llu\r\n",
                 command_by_id((enum command_id)id)->name, (u64)stats->calls,
                 (u64)stats->microseconds, per_call, (u64)stats->rejected_calls,
                 (u64)stats->failed_calls);
        }
    }
}

static void errorstats(struct info *info)
{
    for (uint32_t i = 0; i < info->executor->stats->errors_count; i++) {
        const struct error_stat *stat = &info->executor->stats->errors[i];
        LINE("errorstat_%s:count=%llu\r\n", stat->code, (u64)stat->count);
    }
}

static void latencystats(struct info *info)
{
    latency_write_percentiles(info->executor, info->out);
}

static void cluster(struct info *info)
{
    LINE("cluster_enabled:%d\r\n", node_is_in_cluster_mode(info->session));
    shard_figures_write_info(info->executor, info->out);
}

static void keyspace(struct info *info)
{
    info_keyspace_write(info->session, info->out);
}

static void raft(struct info *info)
{
    info_raft(info->out, info->replica, &info->figures, info->facts);
}

const char *info_write_health_facts(struct executor *executor, const struct host_facts *facts,
                                    struct buf *out)
{
    struct info info = {
        .out = out, .replica = executor->replica, .executor = executor, .facts = facts};
    replica_get_figures(info.replica, &info.figures);
    buf_append_format(out, "connected_clients:%u\r\nmaxclients:%u\r\n", executor->clients_count,
                      facts->clients_max);
    buf_append_format(out, "address_limit_is_low:%d\r\n", facts->is_address_limit_low);
    certificates(&info, wall_time_us(&info));
    expectations(&info);
    memory(&info);
    persistence(&info);
    shard_figures_write_info(executor, out);
    raft(&info);
    buf_append_byte(out, '\0');
    return (const char *)buf_slice(out).bytes;
}

static void health_section(struct info *info)
{
    struct buf facts = {0};
    node_health_write_info(info->replica,
                           info_write_health_facts(info->executor, info->facts, &facts), info->out);
    buf_deinit(&facts);
}

static const struct section {
    const char *name; /* lower case, as clients ask for it */
    const char *title;
    void (*write)(struct info *info);
    bool is_default;
} sections_table[] = {
    {"server", "Server", server, true},
    {"clients", "Clients", clients, true},
    {"memory", "Memory", memory, true},
    {"persistence", "Persistence", persistence, true},
    {"stats", "Stats", stats_section, true},
    {"replication", "Replication", replication, true},
    {"cpu", "CPU", cpu, true},
    {"modules", "Modules", modules, true},
    {"search", "Search", search, false},
    {"commandstats", "Commandstats", commandstats, false},
    {"errorstats", "Errorstats", errorstats, true},
    {"latencystats", "Latencystats", latencystats, false},
    {"cluster", "Cluster", cluster, true},
    {"raft", "Raft", raft, true},
    {"health", "Health", health_section, false},
    {"keyspace", "Keyspace", keyspace, true},
};

static bool is_wanted(const struct section *section, const struct slice *wanted, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        bool is_all = slice_is_word(wanted[i], "all") || slice_is_word(wanted[i], "everything");
        bool is_default = slice_is_word(wanted[i], "default") && section->is_default;
        if (is_all || is_default || slice_is_word(wanted[i], section->name)) {
            return true;
        }
    }
    return count == 0 && section->is_default;
}

bool info_holds(struct session *session, const struct slice *sections, uint32_t sections_count)
{
    static const struct section section = {.name = "keyspace", .is_default = true};
    return is_wanted(&section, sections, sections_count) && info_keyspace_holds(session);
}

void info_write(struct session *session, const struct slice *sections, uint32_t sections_count,
                struct buf *out)
{
    struct replica *replica = session->executor->replica;
    struct host_facts facts = {0};
    replica_host(replica)->get_facts(replica_host(replica)->context, &facts);
    struct info info = {.out = out,
                        .replica = replica,
                        .executor = session->executor,
                        .session = session,
                        .facts = &facts,
                        .is_first = true};
    replica_get_figures(replica, &info.figures);
    for (size_t i = 0; i < sizeof(sections_table) / sizeof(sections_table[0]); i++) {
        const struct section *section = &sections_table[i];
        if (is_wanted(section, sections, sections_count)) {
            buf_append_format(out, "%s# %s\r\n", info.is_first ? "" : "\r\n", section->title);
            section->write(&info);
            info.is_first = false;
        }
    }
}
