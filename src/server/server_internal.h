/* server_internal.h -- private to src/server: the one owner of everything that runs. */
#ifndef QUORUM_SERVER_SERVER_INTERNAL_H
#define QUORUM_SERVER_SERVER_INTERNAL_H

#include <event2/event.h>

#include "command/admin/cluster_options.h"
#include "net/http/http_server.h"
#include "net/loop.h"
#include "net/peer/peer_net.h"
#include "net/remote_calls.h"
#include "net/resp/resp_server.h"
#include "replica/replica.h"
#include "replica/resources/memory_guard.h"
#include "server/config/config_reload.h"
#include "server/debug_children.h"
#include "server/ignored_users.h"
#include "server/loop_standby.h"
#include "server/oom_score.h"
#include "server/release_schedule.h"
#include "server/server.h"
#include "server/server_archive.h"
#include "server/server_copy.h"
#include "server/server_tls.h"
#include "server/service_notify.h"
#include "server/slow_disk.h"
#include "server/user_reset.h"
#include "storage/file/audit_file.h"
#include "storage/file/data_dir.h"
#include "storage/file/disk_reserve.h"
#include "storage/file/file_rewrite.h"
#include "storage/log/log_store.h"
#include "storage/state/state_store.h"
#include "storage/transfer/snapshot_files.h"

enum {
    SERVER_RUN_ID_BYTES = 41,
    SERVER_STATUS_BYTES = 1280,
    SERVER_EXIT_CONTRADICTION = 70, /* EX_SOFTWARE: the log contradicts what is committed */
    /* EX_TEMPFAIL: this node's state differed from the others'; start it again, and it fetches
     * theirs. */
    SERVER_EXIT_DIVERGED = 75,
};

/* What was found in the data directory, until the replica is created from it. */
struct server_data {
    struct log_recovery log;
    struct state_meta state; /* of state.db; index 0: there is none */
    struct replica_restore *restore;
    bool is_state_damaged; /* the file as a whole; server->state is NULL */
    bool is_state_missing; /* as in struct replica_start */
    uint64_t state_bytes;  /* of rows loaded */
    uint32_t reserve_ms, log_ms, state_ms;
};

/* Of a node without any data, whose options name several; see server_founding.c. */
struct server_founding {
    bool is_open;    /* its log is still empty */
    bool is_settled; /* it joins a cluster */
    bool is_held;    /* it founds none before the others were heard */
    bool is_marked;  /* with DATA_DIR_JOINS */
    bool is_torn;    /* it was said that there are two clusters */
    bool is_waiting; /* it has logged that bootstrap-needs-all holds it */
    uint64_t begun_ms;
    uint64_t silent_ms;        /* when one was last seen that says nothing yet; 0: never */
    uint32_t standby_checks;   /* failed checks; above 0, an empty node dials its standbys */
    uint64_t standby_check_ms; /* the time of the next check */
};

/* An expected member that has an address, and is not in peers. */
struct server_standby {
    char name[LIMIT_NODE_NAME_BYTES + LIMIT_ADDRESS_BYTES]; /* the ID, a NUL and the address */
    struct peer_net_peer peer;
};

/* Until the node is there; see server_starting.c. */
struct server_starting {
    struct loop loop;
    struct http_server *http; /* NULL: it is there */
    struct http_server *health;
    uint64_t turned_ms;
    uint64_t told_ms;
    bool lacks_space; /* a store cannot be opened until disk space is free */
};

/* What the service manager was told; see server_service.c. */
struct server_service {
    struct service_notify notify;
    struct event *second_event; /* NULL: not ready yet, or there is nobody to tell */
    struct event *watchdog_event;
    bool is_ready_told;
    char status[SERVER_STATUS_BYTES];
};

enum purge_phase { PURGE_NONE, PURGE_SAVING, PURGE_COMPACTING };

/* See server_release.c. */
struct server_release {
    struct release_schedule schedule;
    bool is_compacting;
    /* Growth is measured from these sizes of the slabs, and of large cells and search indexes. */
    size_t seen_slab_bytes;
    size_t seen_heap_bytes;
    uint64_t urgent_cells; /* The running pass visits this many cells to make up for growth. */
    enum purge_phase phase;
    uint64_t save_until_ms; /* a purge waits for its snapshot until then */
    uint64_t purges_wanted;
    uint64_t purges_done;
    int mapped_block_bytes; /* the heap maps larger blocks by themselves: server_memory_tune_heap */
};

struct server_rewrite {
    struct file_rewrite *job; /* NULL: none is under way */
    struct event *event;      /* for its end */
};

struct server {
    struct config *config;
    struct config_reload *reload;
    const char *executable;
    struct loop loop;
    struct data_dir_lock lock;
    struct disk_reserve *reserve;
    struct state_space state_space;
    uint64_t disk_checked_log_bytes; /* the log's total growth at the last check */
    uint64_t disk_ample_files_bytes; /* the files' smallest size since the disk became low */
    uint64_t disk_shortfall_bytes;   /* as in INFO */
    uint64_t disk_advised_bytes;     /* the space that the last warning asked for */
    uint64_t disk_warn_at_ms;        /* the earliest time for the next warning about space */
    struct log_store *store;
    struct state_store *state;
    struct snapshot_files *snapshots;
    struct peer_net *peers;
    struct resp_server *resp;
    struct resp_server *plain;    /* clients of plain-port */
    struct resp_server *sentinel; /* clients of the Sentinel port */
    struct server_tls tls;
    struct server_copy copy;
    struct server_archive archive;
    struct http_server *http;
    struct http_server *health; /* NULL: there is no health-port */
    struct audit_file *audit;
    struct remote_calls *remote_calls; /* NULL: there was none yet */
    struct replica_host host;
    struct debug_children debugged;
    struct oom_score oom_score;
    struct server_rewrite rewrite;       /* CONFIG REWRITE */
    struct config_list rewritten;        /* the lines that it puts in */
    struct server_rewrite users_rewrite; /* ACL SAVE */
    struct buf users_text;               /* what it writes */
    struct ignored_users ignored_users;
    struct user_reset user_reset;
    uint64_t cluster_changes; /* of the cluster's options, up to which this node goes by them */
    struct cluster_options cluster_options; /* as this node went by them last */
    struct peer_node_info self_info;
    uint64_t self_id;
    bool must_compare_addresses; /* those of self_info with those in the log */
    bool is_address_settled;     /* all members were heard, and none had the Redis address */
    char taken_address[LIMIT_ADDRESS_BYTES]; /* given by the options, but another member has it */
    struct raft_configuration bootstrap;
    struct server_founding founding;
    struct server_starting starting;
    struct server_service service;
    struct server_release release;
    struct event *deadline_event;
    struct event *store_event;
    struct event *state_event;
    struct event *snapshots_event;
    struct event *second_event;
    struct event *disk_event;
    struct event *stop_event; /* a client's SHUTDOWN */
    struct event *signal_events[4];
    uint64_t started_ms; /* monotonic */
    int64_t started_wall_ms;
    uint64_t startup_bytes;           /* on the heap before any data was read */
    struct memory_measurement memory; /* the latest; all 0: no limit was found */
    uint64_t trimmed_ms;              /* when the heap was last trimmed for lack of memory */
    uint64_t untrimmed_bytes;         /* of the cold values that were loaded since then */
    uint8_t *heap_begin;              /* where the main heap ended when the node started */
    uint64_t stop_begun_ms;           /* 0: running */
    uint64_t state_saved_index;       /* of the newest snapshot that the replica knows of */
    struct disk_space disk_space;     /* as of the last look */
    uint64_t handed_over_ms; /* when a slow or full disk last made this leader give up; 0: never */
    uint64_t join_peer;      /* who answered at the address of join; RAFT_ID_NONE: nobody yet */
    uint64_t join_at_ms;     /* ask, or ask again, from then on */
    uint64_t join_tries;
    bool has_more_work;
    bool is_gathering; /* replica_ready.is_gathering */
    struct loop_standby *standby;
    bool is_writing; /* the main thread is in a log write, so the standby has the loop */
    struct slow_disk_lag disk_lag;
    struct slow_disk_follower disk_followers[LIMIT_MEMBERS];
    uint64_t writing_us; /* of this turn: what this thread took to write the log */
    bool is_done;
    char run_id[SERVER_RUN_ID_BYTES];
    char os[256];
};

/* Random bytes of the kernel's. */
void server_fill_random(void *bytes, size_t size);

/* server_bootstrap.c: fills server->bootstrap with the members of a new cluster, nobody when it
 * joins one. When some are known by address alone and the data directory is new, waits until every
 * one has told its id. False when told to stop meanwhile, or when it cannot be (logged). */
bool server_bootstrap(struct server *server, bool is_new);

/* server_data.c: opens the reserve, state.db and raft.db, and reads what the node goes on from;
 * does about damage what the options say. False when it cannot be (logged). */
bool server_data_open(struct server *server, struct server_data *data);
/* False (logged) if an unfinished restore has left the data directory unusable. */
bool server_data_is_usable(const struct config *config);
void server_data_deinit(struct server_data *data);
void server_data_close(struct server *server);

/* server_data.c: reads state.db back while the node runs, between snapshots, and waits for it.
 * NULL: it cannot be read (logged). */
struct replica_restore *server_data_read_state(struct server *server);

/* server_state.c: carries out what the replica wants done with its files of state, and reports. */
bool server_state_open(struct server *server);
/* What was there of them when it was opened. */
struct replica_transfers server_state_transfers(const struct server *server);
void server_state_carry_out(struct server *server, const struct replica_ready *ready);

/* The host's order_row and read_row; context is the server. */
void server_state_order_row(void *context, uint64_t number, const struct row_name *name,
                            bool is_urgent);
void server_state_read_row(void *context, const struct row_name *name, struct buf *out);
void server_state_close(struct server *server);

/* server_memory.c: finds the memory limit at the start, before there are threads, and again some
 * times a second. On a node with little memory, fit_options lowers the sizes of the Raft log. */
void server_memory_begin(struct server *server);
/* Sets how eagerly the heap returns free pages. is_returning: data has just been removed. */
void server_memory_tune_heap(struct server *server, bool is_returning);
/* Returns the free pages of the heap to the system, which can take many milliseconds. */
void server_memory_trim_heap(const struct server *server);
void server_memory_watch(struct server *server);
void server_memory_fit_options(const struct server *server, struct replica_options *options);
/* Reports to the replica how much memory and disk space a longer snapshot interval may use. */
void server_memory_fit_interval(struct server *server);

/* server_reclaim.c: makes cursors and queries free their memory before the node runs out. Call
 * server_reclaim_watch periodically, because other processes take memory too. */
void server_reclaim_watch(struct server *server);
/* The memory that queries would free for a write or script, besides search_node_bytes. */
uint64_t server_reclaim_query_bytes(const struct server *server);

/* server_release.c: returns the memory of deleted data to the system. server_release_watch decides
 * a few times a second what to do. server_release_turn does a little of it at the end of each turn,
 * and returns when it needs the next one, or UINT64_MAX. */
void server_release_watch(struct server *server);
uint64_t server_release_turn(struct server *server);
/* Returns whether loads of cold values must wait because compaction has fallen behind. */
bool server_release_holds_loads(const struct server *server);
/* The host's purge_memory and is_purged (replica/host.h). */
uint64_t server_release_purge(void *context);
bool server_release_is_purged(void *context, uint64_t ticket);

/* server_host.c: fills in the resident and virtual memory of the process. */
void server_host_fill_memory(struct host_facts *facts);

/* server_disk.c: room on the disk, looked at once a second, and its speed, some times a second; and
 * what follows from them. */
void server_disk_watch_room(struct server *server);
/* Once a turn, because heavy writes can fill a disk between two ticks. */
void server_disk_watch_growth(struct server *server);
void server_disk_watch_speed(struct server *server);
/* Flushes the file log-end, and enables the scrub unless the node's state is missing. */
void server_disk_guard_files(struct server *server);

/* server_founding.c: whether a node without data bootstraps a cluster with its peers, or joins
 * theirs. server_founding_choose runs before the replica is created. It logs the reason and returns
 * false if the options allow neither. */
bool server_founding_choose(struct server *server, struct server_data *data);
void server_founding_begin(struct server *server);
void server_founding_turn(struct server *server);
/* Lists the standbys that must be empty before this node bootstraps, and returns their number. */
uint32_t server_founding_list_standbys(const struct server *server,
                                       struct server_standby out[LIMIT_MEMBERS]);

/* server_moved.c: addresses that the options say and the log does not: this node's, at its start
 * and when must_compare_addresses is set, and those of unreachable others, once a second. */
void server_moved_begin(struct server *server);
void server_moved_tick(struct server *server);
/* Tells the other nodes where clients reach this one, if that has changed. */
void server_moved_announce(struct server *server);
void server_moved_find(const struct server *server, struct config_move *out);

/* server_starting.c: answers probes before there is a replica. Whatever takes long calls
 * server_starting_turn now and then, with the server. */
bool server_starting_open(struct server *server);
void server_starting_turn(void *context);
void server_starting_close(struct server *server);

/* server_service.c: what the service manager hears, if there is one. That a start goes on; that the
 * node is ready, once; from then on its status line, and that its loop turns. */
void server_service_open(struct server *server);
void server_service_starting(struct server *server);
void server_service_ready(struct server *server);
void server_service_reload_begins(struct server *server);
void server_service_reload_ended(struct server *server);
void server_service_stops(struct server *server);
void server_service_close(struct server *server);

/* server_join.c: a node without members finds one and asks to be added. */
bool server_is_joining(const struct server *server);
void server_join_begin(struct server *server);
void server_join_turn(struct server *server);

/* server.c; borrowed from config. */
struct http_server_options server_http_options(const struct config *config);
struct http_server_options server_health_options(const struct config *config);
/* Opens the health-port, if there is one. False when that fails (logged). */
bool server_open_health(struct loop *loop, const struct config *config, struct http_server **out);

/* server_host.c: what the replica asks of the program. */
void server_host_init(struct server *server);
void server_host_deinit(struct server *server);
struct resp_server_options server_resp_options(const struct config *config); /* borrowed */
struct resp_server_options server_plain_options(const struct config *config);
struct resp_server_options server_sentinel_options(const struct config *config);

/* server_listen.c: opens the ports for clients, at the start. False when one cannot be had
 * (logged). */
bool server_listen_begin(struct server *server);

enum server_listen_flags {
    SERVER_LISTEN_TRIAL = 1,     /* only finds out whether it can be done */
    SERVER_LISTEN_READS_TLS = 2, /* certificates and keys are read anew */
};

/* The same, before next takes the place of the options in force. Returns NULL; or the option to
 * blame, with a reason in Redis's words, and then all stays. */
const char *server_listen(struct server *server, const struct config *next, unsigned flags,
                          struct buf *reason);

/* server_config.c: whether a file that a client has rewritten is so, or none is under way any more.
 * One whose client has gone is cleared up by the next. */
bool server_rewrite_is_over(struct server_rewrite *rewrite, int *error);
/* Begins a rewrite whose end wakes the waiting client. False: its thread cannot be started. */
bool server_rewrite_begin(struct server *server, struct server_rewrite *rewrite, const char *path,
                          file_rewriter *rewriter);

/* server_users.c: appends the users that the configuration names, a line each. RESULT_INVALID,
 * logged: they cannot be read. And what the replica asks about them. */
MUST_CHECK enum result server_read_users(const struct config *config, struct buf *lines);
void server_users_init(struct server *server);

/* server_config.c: what it asks about options; and once a turn: has this node go by the cluster's,
 * if they have changed. */
void server_config_init(struct server *server);
void server_config_follow(struct server *server);
/* Says what this node was told and the cluster has otherwise. */
void server_config_tell_ignored(struct server *server);

/* server_audit.c: the audit log's file. False when there is no thread for it (logged). Once a turn
 * it goes where the options say, so that what a client did to change them stands in the former one.
 */
bool server_audit_open(struct server *server);
void server_audit_follow(struct server *server);
void server_audit_get_facts(const struct server *server, struct host_facts *facts);
/* Whether CONFIG SET may name it as it does, and it can be written; else the reason. */
bool server_audit_allows(const struct config *present, const struct config *next,
                         struct buf *reason);

/* server_loop.c: turns, until told to stop. */
bool server_loop_open(struct server *server);
void server_loop_run(struct server *server);
void server_loop_close(struct server *server);
/* From an event's callback only: it closes clients that have nothing under way. */
void server_begin_stop(struct server *server, const char *why);

/* Tells the links whom to be connected with, by the configuration in force. */
void server_sync_peers(struct server *server);

#endif
