/* node_commands.h -- private: the commands that this node answers by itself, by file. */
#ifndef QUORUM_CLIENT_NODE_COMMANDS_H
#define QUORUM_CLIENT_NODE_COMMANDS_H

#include "base/redis_version.h"
#include "client/executor_internal.h"

/* node_acl.c, acl_log.c */
node_command node_acl_genpass, node_acl_load, node_acl_log, node_acl_save, node_acl_whoami;

/* node_connection.c */
node_command node_auth, node_hello, node_ping, node_quit, node_readonly, node_readwrite, node_reset,
    node_select;

/* What the node is to a client, in Redis's words. */
const char *node_mode(const struct session *session);

/* The version of Redis that the node reports: the option redis-version. */
struct redis_version_text node_redis_version(const struct session *session);

/* Any node takes writes, and clients that are not told "master" keep theirs from it. So all say it,
 * but where clients look for the leader, by Sentinel or as a cluster: those check that it is one,
 * and that a replica is none. */
bool node_calls_itself_replica(const struct session *session);

/* node_cluster.c */
node_command node_cluster;
/* Whether another node should get the command, by cluster-redirect; error: MOVED, and where to. */
enum { NODE_MOVED_BYTES = LIMIT_ADDRESS_BYTES + 32 };
bool node_cluster_redirects(struct session *session, const struct command *command,
                            const struct slice *arguments, uint32_t arguments_count, char *error);

/* node_slot_keys.c */
node_command node_slot_keys, node_slot_stats;

/* transaction.c */
node_command node_discard, node_multi, node_unwatch;

/* node_client.c */
node_command node_client_capa, node_client_getname, node_client_help, node_client_id,
    node_client_no_evict, node_client_no_touch, node_client_reply, node_client_routing,
    node_client_setinfo, node_client_setname;

/* answer_index.c */
node_command node_client_index;

/* tracking_commands.c */
node_command node_client_caching, node_client_getredir, node_client_tracking,
    node_client_trackinginfo;

/* client_pause.c */
node_command node_client_pause, node_client_unpause;

/* monitor.c */
node_command node_monitor;

/* latency.c */
node_command node_latency_doctor, node_latency_graph, node_latency_histogram, node_latency_history,
    node_latency_latest, node_latency_reset;

/* slow_log.c */
node_command node_hotkeys_get, node_hotkeys_reset, node_hotkeys_start, node_hotkeys_stop;
node_command node_slowlog_get, node_slowlog_len, node_slowlog_reset;

/* node_pubsub.c */
node_command node_psubscribe, node_pubsub_channels, node_pubsub_numpat, node_pubsub_numsub,
    node_pubsub_shardchannels, node_pubsub_shardnumsub, node_punsubscribe, node_ssubscribe,
    node_subscribe, node_sunsubscribe, node_unsubscribe;
/* Ends the session's subscriptions to the shard channels that match, and tells its client. */
void node_sunsubscribe_where(struct session *session,
                             bool (*matches)(const struct executor *executor, struct slice name));

/* node_client_list.c */
node_command node_client_info, node_client_kill, node_client_list;

/* A line of CLIENT LIST, fields and order as in Redis 7.0. */
void node_describe_client(const struct session *session, uint64_t now_ms, struct buf *out);

/* Appends the fields of INFO that count subscribers, and watched and awaited keys. */
void node_count_clients(const struct executor *executor, struct buf *out);

/* The client that CLIENT ID gives this number, or NULL. */
struct session *node_find_client(struct executor *executor, uint64_t id);

/* node_config.c */
node_command node_config_get, node_config_help, node_config_resetstat, node_config_rewrite,
    node_config_set;

/* node_server.c */
node_command node_bgrewriteaof, node_info, node_module_list, node_module_refuse, node_replicaof,
    node_role, node_shutdown, node_time;

/* node_lolwut.c */
node_command node_lolwut;

/* node_wait.c */
node_command node_client_unblock, node_wait, node_waitaof;

/* node_export.c */
node_command node_psync, node_replconf, node_sync;

/* script_debug.c */
node_command node_script_debug;

/* node_memory.c */
node_command node_memory_doctor, node_memory_purge, node_memory_stats;

/* node_migrate.c */
node_command node_migrate;

/* node_script.c */
node_command node_script_kill, node_function_kill;

/* node_debug.c */
node_command node_debug;

/* node_snapshot.c */
node_command node_bgsave, node_debug_reload, node_lastsave, node_quorum_backup, node_save;
/* Goes on with DEBUG RELOAD. progress is 0 at first. True: it is over, and has replied. */
bool node_reload_step(struct replica *replica, uint64_t *progress, struct reply *reply);

#define ERROR_LOG_FULL                                                                             \
    "ERR the snapshot could not be written because the disk is full. Free up space on this node, " \
    "or use another node"
#define ERROR_SAVE_FAILED "ERR the snapshot could not be written; see the node's log"
#define ERROR_BACKUP_LOST                                                                          \
    "ERR the snapshot for this backup is no longer available. Start the backup again"

/* Ends the session's backup, if it has one, and frees what it was reading for an archive. */
void node_backup_leave(struct session *session);

/* node_archive.c: the other steps of QUORUM BACKUP. arguments begin with the step's name. */
node_command node_archive_step;

/* node_archive_read.c: LOG and FILES. arguments are the one or two after LOG. */
enum execute_result node_archive_log(struct session *session, const struct slice *arguments,
                                     uint32_t arguments_count);
enum execute_result node_archive_saved_files(struct session *session);
enum execute_result node_archive_pin(struct session *session);
enum execute_result node_archive_files(struct session *session, bool merges);
/* READ. False: the session holds no files, and nothing was replied. */
bool node_archive_read(struct session *session, uint64_t offset, uint32_t bytes,
                       enum execute_result *out);
void node_archive_leave(struct session *session);

/* node_debug_data.c */
node_command node_debug_data;
/* Whether there is memory for a digest of all keys. If not, it replies with an error. */
bool node_debug_may_digest(struct replica *replica, struct reply *reply);

/* info.c: the text of INFO for the sections named (none: the default ones). */
void info_write(struct session *session, const struct slice *sections, uint32_t sections_count,
                struct buf *out);
/* Stores the INFO fields that the health rules read in out, and returns them as a string. */
struct host_facts;
const char *info_write_health_facts(struct executor *executor, const struct host_facts *facts,
                                    struct buf *out);
/* Whether INFO with these sections has to stall first: stats/info_keyspace.h. */
bool info_holds(struct session *session, const struct slice *sections, uint32_t sections_count);

/* What the node's process does for the commands. */
static inline const struct replica_host *node_host(const struct session *session)
{
    return replica_host(session->executor->replica);
}

/* node_log.c: has the log take a command for a node command, or replies why it cannot. */
enum execute_result node_log_ask(struct session *session, const struct slice *arguments,
                                 uint32_t arguments_count);
/* When that is offered again: what became of it here. Refused: the error was replied. Partly:
 * likewise, but the command has taken effect, and only some shard lacks it yet. */
enum node_log_answer { NODE_LOG_WAITS, NODE_LOG_DONE, NODE_LOG_PARTLY, NODE_LOG_REFUSED };
enum node_log_answer node_log_hear(struct session *session);

/* node_membership.c */
node_command node_quorum_add, node_quorum_addresses, node_quorum_demote, node_quorum_members,
    node_quorum_promote, node_quorum_remove, node_quorum_transfer;

/* node_quarantine.c */
node_command node_quorum_retry, node_quorum_skip;

/* node_changes.c */
node_command node_quorum_changes;

/* script_spans.c */
node_command node_quorum_spanning_scripts;

/* node_shards.c */
node_command node_quorum_cancel_move, node_quorum_mark_drained, node_quorum_move_slots,
    node_quorum_rebalance_lock, node_quorum_admit_shard, node_quorum_locks,
    node_quorum_remove_shard, node_quorum_shards;

/* node_replace.c */
node_command node_quorum_replace_shard;

/* Replies that a container has no such subcommand, or not with so many arguments. */
void node_refuse_subcommand(struct session *session, const char *container,
                            struct slice subcommand);

/* Replies with the lines of a HELP subcommand, as Redis does: header and footer are added. */
void node_reply_help(struct session *session, const char *command, const char *const *lines,
                     uint32_t lines_count);

/* Sets a client's name. False, with an error replied, when it holds anything but printable ASCII
 * without spaces. */
bool node_set_name(struct session *session, struct slice name);

#endif
