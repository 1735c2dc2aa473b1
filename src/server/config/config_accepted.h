/* config_accepted.h -- what files and programs made for Redis set, and nothing here depends on: it
 * is taken, kept and shown. The one list of it: config.h makes a field of each row, config_table.c
 * a directive.
 *
 * A row: type, field, name, the default (Redis 7.0's), and what else the directive needs, flags
 * first. SET: CONFIG SET takes it; FILE: as in Redis, only a start does. LATER: as SET, but
 * CONFIG GET shows it only when it is named.
 */
#ifndef QUORUM_SERVER_CONFIG_CONFIG_ACCEPTED_H
#define QUORUM_SERVER_CONFIG_CONFIG_ACCEPTED_H

/* clang-format off */
#define CONFIG_ACCEPTED(X) \
    /* How values are laid out in memory. */ \
    X(LONG, list_compress_depth, "list-compress-depth", "0", SET, RANGE(0, INT32_MAX)) \
    /* Memory. */ \
    X(WORD, sanitize_dump_payload, "sanitize-dump-payload", "no", SET, \
      WORDS("no", "yes", "clients")) \
    X(BOOLEAN, activerehashing, "activerehashing", "yes", SET) \
    X(BOOLEAN, activedefrag, "activedefrag", "no", SET) \
    X(BYTES, active_defrag_ignore_bytes, "active-defrag-ignore-bytes", "100mb", SET, \
      RANGE(1, INT64_MAX)) \
    X(LONG, active_defrag_threshold_lower, "active-defrag-threshold-lower", "10", SET, \
      RANGE(0, 1000)) \
    X(LONG, active_defrag_threshold_upper, "active-defrag-threshold-upper", "100", SET, \
      RANGE(0, 1000)) \
    X(LONG, active_defrag_cycle_min, "active-defrag-cycle-min", "1", SET, RANGE(1, 99)) \
    X(LONG, active_defrag_cycle_max, "active-defrag-cycle-max", "25", SET, RANGE(1, 99)) \
    X(LONG, active_defrag_max_scan_fields, "active-defrag-max-scan-fields", "1000", SET, \
      RANGE(1, INT64_MAX)) \
    X(BOOLEAN, jemalloc_bg_thread, "jemalloc-bg-thread", "yes", SET) \
    X(BOOLEAN, lazyfree_lazy_eviction, "lazyfree-lazy-eviction", "no", SET) \
    X(BOOLEAN, lazyfree_lazy_expire, "lazyfree-lazy-expire", "no", SET) \
    X(BOOLEAN, lazyfree_lazy_server_del, "lazyfree-lazy-server-del", "no", SET) \
    X(BOOLEAN, lazyfree_lazy_user_del, "lazyfree-lazy-user-del", "no", SET) \
    X(BOOLEAN, lazyfree_lazy_user_flush, "lazyfree-lazy-user-flush", "no", SET) \
    /* The process. */ \
    X(LONG, hz, "hz", "10", SET, RANGE(0, INT32_MAX)) \
    X(BOOLEAN, dynamic_hz, "dynamic-hz", "yes", SET) \
    X(LONG, active_expire_effort, "active-expire-effort", "1", SET, RANGE(1, 10)) \
    X(LONG, io_threads, "io-threads", "1", FILE, RANGE(1, 128)) \
    X(BOOLEAN, io_threads_do_reads, "io-threads-do-reads", "no", FILE) \
    X(STRING, server_cpulist, "server_cpulist", "", FILE) \
    X(STRING, bio_cpulist, "bio_cpulist", "", FILE) \
    X(STRING, aof_rewrite_cpulist, "aof_rewrite_cpulist", "", FILE) \
    X(STRING, bgsave_cpulist, "bgsave_cpulist", "", FILE) \
    X(BOOLEAN, always_show_logo, "always-show-logo", "no", FILE) \
    X(BOOLEAN, set_proc_title, "set-proc-title", "yes", FILE) \
    X(STRING, proc_title_template, "proc-title-template", \
      "{title} {listen-addr} {server-mode}", SET) \
    X(BOOLEAN, crash_log_enabled, "crash-log-enabled", "yes", SET) \
    X(BOOLEAN, crash_memcheck_enabled, "crash-memcheck-enabled", "yes", SET) \
    X(LONG, shutdown_timeout, "shutdown-timeout", "10", SET, RANGE(0, INT32_MAX)) \
    X(STRING, shutdown_on_sigint, "shutdown-on-sigint", "default", SET | CONFIG_SEVERAL) \
    X(STRING, shutdown_on_sigterm, "shutdown-on-sigterm", "default", SET | CONFIG_SEVERAL) \
    X(STRING, ignore_warnings, "ignore-warnings", "", SET | CONFIG_SEVERAL) \
    X(STRING, syslog_ident, "syslog-ident", "redis", FILE) \
    X(STRING, syslog_facility, "syslog-facility", "local0", FILE) \
    X(LONG, socket_mark_id, "socket-mark-id", "0", FILE, RANGE(0, UINT32_MAX)) \
    X(STRING, bind_source_addr, "bind-source-addr", "", SET) \
    /* Files of Redis: snapshots and the append-only file. */ \
    X(STRING, save, "save", "", SET | CONFIG_SEVERAL, .check = config_check_save) \
    X(STRING, dbfilename, "dbfilename", "dump.rdb", FILE) \
    X(BOOLEAN, rdbcompression, "rdbcompression", "yes", SET) \
    X(BOOLEAN, rdbchecksum, "rdbchecksum", "yes", FILE) \
    X(BOOLEAN, rdb_del_sync_files, "rdb-del-sync-files", "no", SET) \
    X(BOOLEAN, rdb_save_incremental_fsync, "rdb-save-incremental-fsync", "yes", SET) \
    X(BOOLEAN, stop_writes_on_bgsave_error, "stop-writes-on-bgsave-error", "yes", SET) \
    X(STRING, appendfilename, "appendfilename", "appendonly.aof", FILE) \
    X(STRING, appenddirname, "appenddirname", "appendonlydir", FILE) \
    X(BOOLEAN, no_appendfsync_on_rewrite, "no-appendfsync-on-rewrite", "no", SET) \
    X(LONG, auto_aof_rewrite_percentage, "auto-aof-rewrite-percentage", "100", SET, \
      RANGE(0, INT32_MAX)) \
    X(BYTES, auto_aof_rewrite_min_size, "auto-aof-rewrite-min-size", "64mb", SET, \
      RANGE(0, INT64_MAX)) \
    X(BOOLEAN, aof_load_truncated, "aof-load-truncated", "yes", SET) \
    X(BOOLEAN, aof_use_rdb_preamble, "aof-use-rdb-preamble", "yes", SET) \
    X(BOOLEAN, aof_timestamp_enabled, "aof-timestamp-enabled", "no", SET) \
    X(BOOLEAN, aof_rewrite_incremental_fsync, "aof-rewrite-incremental-fsync", "yes", SET) \
    X(BOOLEAN, aof_disable_auto_gc, "aof-disable-auto-gc", "no", SET) \
    /* Replicas of Redis. */ \
    X(STRING, masteruser, "masteruser", "", SET | CONFIG_SECRET, .alias = "primaryuser") \
    X(PASSWORD, masterauth, "masterauth", "", SET | CONFIG_SECRET, .alias = "primaryauth") \
    X(BOOLEAN, replica_read_only, "replica-read-only", "yes", SET, .alias = "slave-read-only") \
    X(LONG, replica_priority, "replica-priority", "100", SET, .alias = "slave-priority", \
      RANGE(0, INT32_MAX)) \
    X(BOOLEAN, replica_announced, "replica-announced", "yes", SET) \
    X(BOOLEAN, replica_lazy_flush, "replica-lazy-flush", "no", SET, .alias = "slave-lazy-flush") \
    X(BOOLEAN, replica_ignore_maxmemory, "replica-ignore-maxmemory", "yes", SET, \
      .alias = "slave-ignore-maxmemory") \
    X(BOOLEAN, replica_ignore_disk_write_errors, "replica-ignore-disk-write-errors", "no", SET) \
    X(BOOLEAN, repl_diskless_sync, "repl-diskless-sync", "yes", SET) \
    X(LONG, repl_diskless_sync_delay, "repl-diskless-sync-delay", "5", SET, RANGE(0, INT32_MAX)) \
    X(LONG, repl_diskless_sync_max_replicas, "repl-diskless-sync-max-replicas", "0", SET, \
      RANGE(0, INT32_MAX)) \
    X(WORD, repl_diskless_load, "repl-diskless-load", "disabled", SET, \
      WORDS("disabled", "on-empty-db", "swapdb")) \
    X(BOOLEAN, repl_disable_tcp_nodelay, "repl-disable-tcp-nodelay", "no", SET) \
    X(WORD, propagation_error_behavior, "propagation-error-behavior", "ignore", SET, \
      WORDS("ignore", "panic", "panic-on-replicas", "panic-on-all-errors")) \
    /* Redis Cluster. */ \
    X(STRING, cluster_config_file, "cluster-config-file", "nodes.conf", FILE) \
    X(LONG, cluster_port, "cluster-port", "0", FILE, RANGE(0, UINT16_MAX)) \
    X(LONG, cluster_node_timeout, "cluster-node-timeout", "15000", SET, RANGE(0, INT64_MAX)) \
    X(LONG, cluster_replica_validity_factor, "cluster-replica-validity-factor", "10", SET, \
      .alias = "cluster-slave-validity-factor", RANGE(0, INT32_MAX)) \
    X(BOOLEAN, cluster_replica_no_failover, "cluster-replica-no-failover", "no", SET, \
      .alias = "cluster-slave-no-failover") \
    X(LONG, cluster_migration_barrier, "cluster-migration-barrier", "1", SET, \
      RANGE(0, INT32_MAX)) \
    X(BOOLEAN, cluster_allow_replica_migration, "cluster-allow-replica-migration", "yes", SET) \
    X(BOOLEAN, cluster_require_full_coverage, "cluster-require-full-coverage", "yes", SET) \
    X(BOOLEAN, cluster_allow_reads_when_down, "cluster-allow-reads-when-down", "no", SET) \
    X(BOOLEAN, cluster_allow_pubsubshard_when_down, "cluster-allow-pubsubshard-when-down", \
      "yes", SET) \
    X(BYTES, cluster_link_sendbuf_limit, "cluster-link-sendbuf-limit", "0", SET, \
      RANGE(0, INT64_MAX)) \
    X(LONG, cluster_announce_bus_port, "cluster-announce-bus-port", "0", SET, \
      RANGE(0, UINT16_MAX)) \
    /* Of files for other versions of Redis. CONFIG GET shows these only when they are named. */ \
    X(LONG, set_max_listpack_entries, "set-max-listpack-entries", "128", SET | CONFIG_HIDDEN, \
      RANGE(0, INT64_MAX)) \
    X(BYTES, set_max_listpack_value, "set-max-listpack-value", "64", SET | CONFIG_HIDDEN, \
      RANGE(0, INT64_MAX)) \
    X(STRING, locale_collate, "locale-collate", "", SET | CONFIG_HIDDEN) \
    X(STRING, cluster_announce_human_nodename, "cluster-announce-human-nodename", "", \
      SET | CONFIG_HIDDEN) \
    X(LONG, max_new_connections_per_cycle, "max-new-connections-per-cycle", "10", \
      SET | CONFIG_HIDDEN, RANGE(1, INT32_MAX)) \
    X(LONG, max_new_tls_connections_per_cycle, "max-new-tls-connections-per-cycle", "1", \
      SET | CONFIG_HIDDEN, RANGE(1, INT32_MAX)) \
    X(BOOLEAN, gopher_enabled, "gopher-enabled", "no", SET | CONFIG_HIDDEN) \
    /* Of Redis 8. */ \
    X(STRING, later_server_cpulist, "server-cpulist", "", LATER) \
    X(STRING, later_bio_cpulist, "bio-cpulist", "", LATER) \
    X(STRING, later_aof_rewrite_cpulist, "aof-rewrite-cpulist", "", LATER) \
    X(STRING, later_bgsave_cpulist, "bgsave-cpulist", "", LATER) \
    X(BOOLEAN, hide_user_data_from_log, "hide-user-data-from-log", "no", LATER) \
    X(BYTES, replica_full_sync_buffer_limit, "replica-full-sync-buffer-limit", "0", LATER, \
      RANGE(0, INT64_MAX)) \
    X(LONG, cluster_compatibility_sample_ratio, "cluster-compatibility-sample-ratio", "0", LATER, \
      RANGE(0, INT64_MAX)) \
    X(STRING, cluster_slot_stats_enabled, "cluster-slot-stats-enabled", "no", \
      LATER | CONFIG_SEVERAL) \
    X(BYTES, cluster_slot_migration_handoff_max_lag_bytes, \
      "cluster-slot-migration-handoff-max-lag-bytes", "1mb", LATER, RANGE(0, INT64_MAX)) \
    X(LONG, cluster_slot_migration_write_pause_timeout, \
      "cluster-slot-migration-write-pause-timeout", "10000", LATER, RANGE(0, INT64_MAX)) \
    X(BYTES, aof_load_corrupt_tail_max_size, "aof-load-corrupt-tail-max-size", "0", LATER, \
      RANGE(0, INT64_MAX)) \
    X(LONG, lookahead, "lookahead", "16", LATER, RANGE(0, INT64_MAX)) \
    X(BOOLEAN, key_memory_histograms, "key-memory-histograms", "no", LATER) \
    X(LONG, slowlog_entry_max_argc, "slowlog-entry-max-argc", "32", LATER, RANGE(0, INT64_MAX)) \
    X(BYTES, slowlog_entry_max_string_len, "slowlog-entry-max-string-len", "128", LATER, \
      RANGE(0, INT64_MAX)) \
    X(LONG, array_slice_size, "array-slice-size", "4096", LATER, RANGE(0, INT64_MAX)) \
    X(LONG, array_sparse_kmax, "array-sparse-kmax", "10", LATER, RANGE(0, INT64_MAX)) \
    X(LONG, array_sparse_kmin, "array-sparse-kmin", "5", LATER, RANGE(0, INT64_MAX)) \
    /* Of Valkey 8 and 9. */ \
    X(LONG, active_defrag_cycle_us, "active-defrag-cycle-us", "500", LATER, RANGE(0, INT64_MAX)) \
    X(STRING, cluster_announce_client_ipv4, "cluster-announce-client-ipv4", "", LATER) \
    X(STRING, cluster_announce_client_ipv6, "cluster-announce-client-ipv6", "", LATER) \
    X(LONG, cluster_announce_client_port, "cluster-announce-client-port", "0", LATER, \
      RANGE(0, INT64_MAX)) \
    X(LONG, cluster_announce_client_tls_port, "cluster-announce-client-tls-port", "0", LATER, \
      RANGE(0, INT64_MAX)) \
    X(LONG, cluster_blacklist_ttl, "cluster-blacklist-ttl", "60", LATER, RANGE(0, INT64_MAX)) \
    X(STRING, cluster_config_save_behavior, "cluster-config-save-behavior", "sync", LATER) \
    X(LONG, cluster_manual_failover_timeout, "cluster-manual-failover-timeout", "5000", LATER, \
      RANGE(0, INT64_MAX)) \
    X(LONG, cluster_slot_migration_log_max_len, "cluster-slot-migration-log-max-len", "1000", \
      LATER, RANGE(0, INT64_MAX)) \
    X(LONG, commandlog_large_reply_max_len, "commandlog-large-reply-max-len", "128", LATER, \
      RANGE(0, INT64_MAX)) \
    X(LONG, commandlog_large_request_max_len, "commandlog-large-request-max-len", "128", LATER, \
      RANGE(0, INT64_MAX)) \
    X(SIGNED, commandlog_reply_larger_than, "commandlog-reply-larger-than", "1048576", LATER, \
      RANGE((uint64_t)INT32_MIN, INT32_MAX)) \
    X(SIGNED, commandlog_request_larger_than, "commandlog-request-larger-than", "1048576", LATER, \
      RANGE((uint64_t)INT32_MIN, INT32_MAX)) \
    X(BOOLEAN, dual_channel_replication_enabled, "dual-channel-replication-enabled", "no", LATER) \
    X(BOOLEAN, extended_redis_compatibility, "extended-redis-compatibility", "no", LATER) \
    X(STRING, hash_seed, "hash-seed", "", LATER) \
    X(STRING, log_format, "log-format", "legacy", LATER) \
    X(STRING, log_timestamp_format, "log-timestamp-format", "legacy", LATER) \
    X(BOOLEAN, mptcp, "mptcp", "no", LATER) \
    X(BOOLEAN, repl_mptcp, "repl-mptcp", "no", LATER) \
    X(LONG, prefetch_batch_max_size, "prefetch-batch-max-size", "16", LATER, RANGE(0, INT64_MAX)) \
    X(STRING, rdb_version_check, "rdb-version-check", "strict", LATER) \
    X(STRING, rdma_bind, "rdma-bind", "", LATER) \
    X(SIGNED, rdma_completion_vector, "rdma-completion-vector", "-1", LATER, \
      RANGE((uint64_t)INT32_MIN, INT32_MAX)) \
    X(LONG, rdma_rx_size, "rdma-rx-size", "1048576", LATER, RANGE(0, INT64_MAX)) \
    X(STRING, slot_migration_max_failover_repl_bytes, "slot-migration-max-failover-repl-bytes", \
      "0", LATER) \
    X(LONG, tls_auto_reload_interval, "tls-auto-reload-interval", "0", LATER, RANGE(0, INT64_MAX)) \
    /* What only Redis's own tests set. */ \
    X(SIGNED, rdb_key_save_delay, "rdb-key-save-delay", "0", SET | CONFIG_HIDDEN, \
      RANGE((uint64_t)INT32_MIN, INT32_MAX)) \
    X(SIGNED, key_load_delay, "key-load-delay", "0", SET | CONFIG_HIDDEN, \
      RANGE((uint64_t)INT32_MIN, INT32_MAX))
/* clang-format on */

#endif
