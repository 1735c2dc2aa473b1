/* replica_options.h -- what the owner of a replica may change while it runs.
 *
 * Most fields are rows of base/node_options.h, which the server's options fill. They are set as a
 * whole, at the start and at every change. Whoever uses one reads it from struct replica; only what
 * has to happen at a change stands in replica_options.c, and what a 0 there stands for.
 */
#ifndef QUORUM_REPLICA_SETTINGS_REPLICA_OPTIONS_H
#define QUORUM_REPLICA_SETTINGS_REPLICA_OPTIONS_H

#include <stdint.h>

#include "base/limits.h"
#include "kv/container_limits.h"
#include "kv/keyspace/budgets.h"
#include "replica/resources/memory_options.h"

struct replica;

/* When a node saves its state by itself, and how much of its log stays behind that. */
struct replica_snapshot_options {
    uint32_t step_items; /* keys looked at in a turn while one is taken; 0: 250 */
    /* A shorter log slows no writes down, and none goes below so many bytes a second; 0: 16 MiB. */
    uint32_t throttle_bytes;
    /* The memory of this node, which snapshots and the log have to fit into; 0: it is ample. */
    uint64_t node_bytes;
#define OPTION_snapshot(type, field) option_##type field;
#include "base/node_options.h"
};

/* What new users may listen and publish to: acl-pubsub-default. */
enum acl_channels { ACL_CHANNELS_NONE, ACL_CHANNELS_ALL };

/* What the audit log has, a bit each: audit-log-events. 0 while there is none. */
enum audit_events { AUDIT_DENIED = 1, AUDIT_ADMIN = 2, AUDIT_WRITES = 4 };

/* Who may use DEBUG, which can stop a node: enable-debug-command, as in Redis 7.0. */
enum replica_debug_access {
    REPLICA_DEBUG_LOCAL, /* clients on this machine's loopback */
    REPLICA_DEBUG_NO,
    REPLICA_DEBUG_YES,
};

/* How this node, when it leads, knows that it still does: reads. Each node's own, for it is that
 * one's clock which is trusted not to stand still; what voters promise they keep in either case. */
enum replica_reads {
    REPLICA_READS_QUORUM, /* it asks the others */
    REPLICA_READS_LEASE,  /* by what they promised, and its clock: raft/lease.c */
};

/* The host by which Redis Cluster clients are sent to a node: cluster-preferred-endpoint-type. */
enum replica_endpoint { ENDPOINT_IP, ENDPOINT_HOSTNAME, ENDPOINT_UNKNOWN };

struct replica_options {
    struct slice password;              /* requirepass; copied; empty: none */
    bool needs_certificate;             /* as in struct access_rules */
    char shard_of[LIMIT_ADDRESS_BYTES]; /* shard-of; "": none */
    uint32_t bulk_bytes_max;            /* proto-max-bulk-len; 0: LIMIT_BULK_BYTES */
    uint32_t redis_version;             /* redis-version (base/redis_version.h); 0: the default */
    bool refuses_stale_reads;           /* replica-serve-stale-data no */
    bool is_unconfigured;               /* neither id, peers nor join is set */
    uint64_t clients_bytes_max;         /* maxmemory-clients; 0: no limit */
    uint64_t write_window_bytes;        /* write_window.h: its fixed part; for tests; 0: 256 KiB */
    uint64_t
        script_part_steps; /* script_permit.h; for tests, the same on all nodes; 0: 20 million */
#define OPTION_replica(type, field) option_##type field;
#include "base/node_options.h"
    struct replica_snapshot_options snapshot;
    struct container_limits limits; /* that a cluster begins with which this node founds */
    struct budgets budgets;         /* of a cluster that this node bootstraps (0: the default) */
    /* The other nodes are told: followers refuse what the leader could not take. */
    struct replica_memory_options memory;
};

/* Explains why a node with is_unconfigured has never had a leader. */
#define REPLICA_UNCONFIGURED_HINT                                                                  \
    "Without the option peers, this node is one of a local cluster of three, and waits for "       \
    "node-2 and node-3. To run a single node, start it with --peers \"\" and an empty data "       \
    "directory"

/* Puts all options in force. */
void replica_set_options(struct replica *replica, const struct replica_options *options);

/* Those in force, with defaults filled in; the password is borrowed until they are set again. */
struct replica_options replica_get_options(const struct replica *replica);

#endif
