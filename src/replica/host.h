/* host.h -- what the replica asks of the program around it: the few things that are not pure.
 *
 * The server implements this over the operating system and its options; the simulator over its own
 * clock. Every function is called on the loop thread and must not wait.
 */
#ifndef QUORUM_REPLICA_HOST_H
#define QUORUM_REPLICA_HOST_H

#include <stdbool.h>
#include <stdint.h>

#include "base/histogram.h"
#include "base/slice.h"
#include "base/state_row.h"
#include "replica/remote_call.h"
#include "replica/snapshot/rdb_stream.h"
#include "wire/reply.h"

/* Facts about the process for INFO and the like; the replica knows the rest. */
struct host_facts {
    const char *version;       /* of Quorum */
    const char *os;            /* as uname: system, release, machine */
    bool is_address_limit_low; /* a script may need more than 'ulimit -v' leaves */
    const char *executable;
    const char *config_file; /* "" when none */
    const char *data_directory;
    const char *secret_override;  /* see config_reload_secret_override */
    const char *expected_members; /* the option; may be NULL */
    const char *malloc_name;
    const char *run_id; /* 40 hexadecimal digits, new at every start */
    uint32_t process_id;
    uint16_t redis_port;
    uint16_t redis_tls_port; /* 0: none */
    uint16_t http_port;
    uint16_t https_port;        /* 0: none */
    int64_t certificate_ends_s; /* of TLS, in Unix seconds; 0: there is none */
    int64_t certificate_begins_s;
    bool has_refused_tls_files;
    uint16_t raft_port;
    int64_t started_wall_ms;
    uint64_t uptime_ms;
    uint64_t memory_resident_bytes; /* RSS */
    uint64_t memory_virtual_bytes;
    uint64_t memory_startup_bytes; /* allocated before there was any data */
    uint64_t memory_system_bytes;  /* of the machine */
    double cpu_user_seconds, cpu_system_seconds;
    uint64_t connections_received;
    uint64_t connections_rejected;
    uint64_t query_limit_closes;                  /* clients closed by client-query-buffer-limit */
    uint64_t output_limit_closes;                 /* clients closed by client-output-buffer-limit */
    uint64_t net_input_bytes, net_output_bytes;   /* clients */
    uint64_t peer_input_bytes, peer_output_bytes; /* other nodes */
    /* Links with them that are up, of both directions, and those that lack something. */
    uint32_t links_count, links_without_tls, links_without_secret;
    bool net_has_io_uring; /* for the replies to Redis clients */
    uint32_t clients_max;
    /* The log store. */
    uint64_t storage_commits, storage_units;
    uint64_t storage_fsync_us_total, storage_fsync_us_max;
    struct histogram storage_fsync_us;
    uint64_t storage_wal_bytes, storage_database_bytes, storage_checkpoints;
    uint64_t storage_kept_bytes; /* in kept-log */
    uint64_t storage_waiting_us; /* how long the oldest of what is not on disk yet has waited */
    /* The file system of the data directory. */
    uint64_t disk_free_bytes; /* UINT64_MAX: not known */
    uint64_t disk_total_bytes;
    uint64_t disk_missing_bytes;   /* as in INFO */
    uint64_t disk_shortfall_bytes; /* as in INFO */
    bool disk_has_reserve;         /* a file that is given up when the disk is full */
    bool disk_is_low;              /* too little room for writes that need some */
    /* The audit log. */
    uint64_t audit_lines, audit_dropped;
    const char *audit_error; /* why it cannot be written just now; NULL: it can, or there is none */
};

/* A connection to another node, or from it. */
struct host_link {
    bool is_up;
    uint64_t age_ms;
    uint64_t unsent_bytes;
    uint64_t buffer_bytes; /* that those lie in */
};

/* The link to another node, for metrics. */
struct host_peer {
    bool is_connected;
    struct host_link to, from;
    uint64_t sent_bytes;
    uint64_t frames_dropped; /* for want of a connection, or of room in its queue */
};

struct archive_source;
struct cluster_options_change;
struct dialogue;
struct replica_restore;

/* What a copy of the process does: talks with the client. */
typedef void host_debugged(void *context, const struct dialogue *client);

struct replica_host {
    void *context; /* first argument of each */
    uint64_t (*monotonic_us)(void *context);
    uint64_t (*turn_us)(void *context); /* the same, as of the begin of this turn: reads no clock */
    int64_t (*wall_us)(void *context);  /* Unix time; never for applying an entry */
    uint64_t (*cpu_us)(void *context);  /* CPU time of the loop thread; NULL: not measured */
    void (*get_facts)(void *context, struct host_facts *facts);
    /* All 0 for a node that there is no link to. */
    void (*get_peer)(void *context, uint64_t peer, struct host_peer *out);
    /* Appends a line to the audit log: the members of a JSON object, to which time and node are
     * added. Never waits. */
    void (*audit)(void *context, struct slice members);
    /* How many descriptors the process has open, and may have. */
    void (*count_descriptors)(void *context, uint64_t *open, uint64_t *max);
    /* Replies with the map of CONFIG GET for the patterns. */
    void (*config_get)(void *context, const struct slice *patterns, uint32_t count,
                       struct reply *reply);
    /* CONFIG SET of pairs, all or none. Replies "+OK" or an error in Redis's form, and returns
     * true. Or some are options of the cluster: then nothing is set yet, and change is what the log
     * has to take first; when that is applied, config_set_rest sets the others and replies. */
    bool (*config_set)(void *context, const struct slice *pairs, uint32_t pairs_count,
                       struct cluster_options_change *change, struct reply *reply);
    void (*config_set_rest)(void *context, const struct slice *pairs, uint32_t pairs_count,
                            struct reply *reply);
    void (*config_resetstat)(void *context); /* its own counters */
    /* Bytes that nobody can guess: for passwords, never for data. */
    void (*get_secret)(void *context, void *out, size_t size);
    /* The ACL file: appends its lines, one a user; begins to write them, beside the loop, and
     * replies how that ended, or returns false while it goes on. False of the other two: the error
     * was replied. */
    bool (*read_users)(void *context, struct buf *out, struct reply *reply);
    bool (*write_users_begin)(void *context, struct slice lines, struct reply *reply);
    bool (*write_users_end)(void *context, struct reply *reply);
    /* CONFIG REWRITE: begins to write the configuration file, beside the loop. False when it cannot
     * be begun: the error was replied. */
    bool (*config_rewrite_begin)(void *context, struct reply *reply);
    /* Replies how that ended; false while it goes on. */
    bool (*config_rewrite_end)(void *context, struct reply *reply);
    /* MIGRATE: begins to send commands to another server. */
    struct remote_call *(*remote_call_begin)(void *context, const struct remote_request *request);
    /* How it stands, and the whole replies that have come, borrowed until the next turn. */
    enum remote_call_state (*remote_call_look)(void *context, const struct remote_call *call,
                                               struct slice *replies);
    /* Frees it, and gives it up if it is under way. */
    void (*remote_call_end)(void *context, struct remote_call *call);
    /* Sends a message (wire/shard/shard_message.h) to the node of any shard that has this Raft
     * address. Messages to one address stay in order, but any of them may be lost. Both arguments
     * are borrowed for the call. The receiver gets it through replica_on_shard_message. */
    void (*send_to_shard)(void *context, const char *address, struct slice message);
    /* SYNC: begins to make a Redis database file of the copy of the state (snapshot_orders.h),
     * which may be dropped as soon as this has returned; NULL: it cannot be begun (logged). Takes
     * what there is of it, at most bytes_max. The loop has a turn when there is more. Ends it, at
     * any time. */
    struct rdb_stream *(*rdb_begin)(void *context, const struct rdb_request *request);
    enum rdb_stream_state (*rdb_take)(void *context, struct rdb_stream *stream, size_t bytes_max,
                                      struct buf *out);
    void (*rdb_end)(void *context, struct rdb_stream *stream);
    /* Reads the value of a row of the state files in another thread, and reports it through
     * replica_on_row_read with this number. name is borrowed for the call. */
    void (*order_row)(void *context, uint64_t number, const struct row_name *name, bool is_urgent);
    /* The same at once, where nothing can pause. It waits for the disk, and ends the process if the
     * row is damaged. NULL for both: all values stay in memory. */
    void (*read_row)(void *context, const struct row_name *name, struct buf *out);
    /* QUORUM BACKUP LOG and FILES: snapshot/archive_source.h. NULL: there are no files. */
    const struct archive_source *archive;
    /* MEMORY PURGE: begins to return unused memory to the operating system, and returns a ticket.
     * The loop has a turn when is_purged becomes true for that ticket. */
    uint64_t (*purge_memory)(void *context);
    bool (*is_purged)(void *context, uint64_t ticket);
    /* DEBUG SLEEP: waits, on purpose. */
    void (*sleep)(void *context, uint64_t microseconds);
    /* DEBUG RELOAD: reads the newest snapshot back, as at a start, and waits for it; none is under
     * way. NULL: it cannot be read (logged). */
    struct replica_restore *(*read_state)(void *context);
    /* SCRIPT DEBUG: makes a copy of the process, with all data and this connection to a client, and
     * calls run there; the copy ends behind it. Returns in the first process alone: why there is no
     * copy, or NULL. */
    const char *(*debug)(void *context, int descriptor, host_debugged *run, void *run_context);
    /* SHUTDOWN: asks for an orderly stop as by SIGTERM. */
    void (*shutdown)(void *context);
};

#endif
