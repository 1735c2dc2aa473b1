/* node_options.h -- the table of a node's options, one row each.
 *
 * To add an option, add a row here and an explanation to conf/quorum.conf, then run
 * 'make reference'. A test compares the three.
 *
 *     OPTION(owner, field, type, "name", default, section, "argument", "summary", more)
 *
 * owner    the struct that gets the field: server (struct config, server/config/config.h), replica
 *          (struct replica_options, replica/settings/replica_options.h), memory and snapshot
 * (nested in that one), limits (struct container_limits, kv/container_limits.h), budgets (struct
 *          budgets, kv/keyspace/budgets.h)
 * type     the field's type (below) and the syntax of its value (enum config_type)
 * default  as text; NULL if it is derived from other options
 * section, argument, summary: for --help and the man page. A summary must make sense alone.
 * more     RANGE(min, max) for a number, WORDS for a choice, CLIENTS_SAY if CONFIG GET and SET use
 *          other names than files do, and other fields of struct config_directive
 *          (server/config/config_internal.h). Without the flag CONFIG_MUTABLE, a change needs a
 *          restart. CONFIG_CLUSTER makes the option cluster-wide (command/admin/cluster_options.h).
 *
 * Rows expand only where OPTION_<owner>(type, field) or OPTION is defined. Redis options that are
 * accepted but have no effect are in server/config/config_accepted.h.
 * This file is included several times; it has no include guard on purpose.
 */
#ifndef QUORUM_BASE_OPTION_TYPES
#define QUORUM_BASE_OPTION_TYPES
#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/percentiles.h"
#include "base/placement.h"

typedef char *option_STRING;
typedef struct buf option_PASSWORD;
typedef uint16_t option_PORT;
typedef uint32_t option_INTEGER;
typedef uint64_t option_LONG;
typedef int64_t option_SIGNED;
typedef uint64_t option_BYTES;
typedef uint32_t option_MILLISECONDS;
typedef uint32_t option_SECONDS;
typedef bool option_BOOLEAN;
typedef uint32_t option_WORD;
typedef uint32_t option_CHOICES;
typedef uint32_t option_EVENTS;
typedef struct percentiles option_PERCENTILES;
#endif

#ifndef OPTION
#define OPTION(owner, field, type, ...) OPTION_##owner(type, field)
#endif
#ifndef OPTION_server
#define OPTION_server(type, field)
#endif
#ifndef OPTION_replica
#define OPTION_replica(type, field)
#endif
#ifndef OPTION_memory
#define OPTION_memory(type, field)
#endif
#ifndef OPTION_snapshot
#define OPTION_snapshot(type, field)
#endif
#ifndef OPTION_limits
#define OPTION_limits(type, field)
#endif
#ifndef OPTION_budgets
#define OPTION_budgets(type, field)
#endif
/* clang-format off */

OPTION(server, id, STRING, "id", "node-1", node, "NAME",
       "name of this node, unique in the cluster",
       .check = config_check_name)
OPTION(server, data, STRING, "data", NULL, node, "DIRECTORY",
       "data directory, for the Raft log and snapshots (default: ./data/ID)",
       .alias = "dir", .check = config_check_not_empty)
OPTION(server, port, PORT, "port", NULL, node, "PORT",
       "Raft port, to which the other nodes connect (default: 9001)",
       .alias = "raft-port", RANGE(0, 65535), CLIENTS_SAY("raft-port"))
OPTION(server, http, PORT, "http", NULL, node, "PORT",
       "port of the HTTP API; 0: disabled (default: 8001)",
       RANGE(0, 65535))
OPTION(server, health_port, PORT, "health-port", "0", node, "PORT",
       "plain HTTP port that serves only /livez, /readyz and /health; 0: disabled",
       RANGE(0, 65535))
OPTION(server, redis, PORT, "redis", NULL, node, "PORT",
       "port for Redis clients; 0: disabled (default: 6379)",
       RANGE(0, 65535), .flags = CONFIG_MUTABLE, CLIENTS_SAY("redis", "port"))
OPTION(server, bind, WORDS, "bind", "127.0.0.1 -::1", node, "ADDRESS...",
       "addresses on which the client ports listen; a leading '-' makes an address optional",
       .check = config_check_bind, .flags = CONFIG_MUTABLE)
OPTION(server, unixsocket, STRING, "unixsocket", "", node, "PATH",
       "Unix socket for Redis clients on this machine; \"\": disabled",
       .check = config_check_socket_path, .flags = CONFIG_FIXED)
OPTION(server, unixsocketperm, STRING, "unixsocketperm", "0", node, "MODE",
       "permissions of the Unix socket in octal, such as 770; 0: as the umask allows",
       .check = config_check_socket_mode, .flags = CONFIG_FIXED)
OPTION(server, raft_bind, WORDS, "raft-bind", NULL, node, "ADDRESS...",
       "addresses on which the Raft port listens (default: the same as bind)",
       .check = config_check_bind)

OPTION(server, peers, ADDRESSES, "peers", NULL, cluster, "LIST",
       "all nodes of a new cluster as [id=]host:port, comma-separated; \"\": a single node")
OPTION(server, peer_http, ADDRESSES, "peer-http", NULL, cluster, "LIST",
       "HTTP addresses of the nodes, as id=host:port or as host:port in the order of peers")
OPTION(server, join, STRING, "join", "", cluster, "ADDRESS,...",
       "Raft addresses of members of a running cluster that this new node should join",
       .check = config_check_join)
OPTION(server, bootstrap_needs_all, BOOLEAN, "bootstrap-needs-all", "no", cluster, "yes|no",
       "bootstrap a cluster only after all peers have reported that they have no data",
       .flags = CONFIG_SWITCH)
OPTION(replica, joins_as_learner, BOOLEAN, "learner", "no", cluster, "yes|no",
       "with join: become a permanent non-voting member instead of a voter",
       .flags = CONFIG_SWITCH)
OPTION(server, shard_of, STRING, "shard-of", "", cluster, "HOST:PORT",
       "the Raft address of any node of the cluster that this cluster becomes a shard of",
       .check = config_check_shard_of)
OPTION(server, level_max, INTEGER, "max-feature-level", "0", cluster, "N",
       "keep the feature level from rising above N, so that a downgrade stays possible; 0: no cap",
       RANGE(0, UINT8_MAX), .flags = CONFIG_MUTABLE)
OPTION(server, leader_priority, INTEGER, "leader-priority", "100", cluster, "N",
       "the healthy voter with the highest priority leads; 0: lead only if no other node can",
       RANGE(0, PLACEMENT_PRIORITY_MAX), .flags = CONFIG_MUTABLE)
OPTION(server, zone, STRING, "availability-zone", "", cluster, "NAME",
       "zone or data center in which this node runs, for clients and operators",
       .check = config_check_zone, .flags = CONFIG_MUTABLE)
OPTION(server, expected_members, STRING, "expected-members", "", cluster, "ID,...",
       "nodes that this shard should have; the health rules report a missing one",
       .check = config_check_ids, .flags = CONFIG_MUTABLE)
OPTION(replica, expected_shards, INTEGER, "expected-shards", "0", cluster, "N",
       "number of shards below which the health rules report a problem",
       RANGE(0, LIMIT_SHARDS), .flags = CONFIG_MUTABLE)
OPTION(replica, expected_archivers, INTEGER, "expected-archivers", "0", cluster, "N",
       "archivers that the health rules expect: 1 for an archive, 2 with a standby",
       RANGE(0, 2), .flags = CONFIG_MUTABLE)
OPTION(server, cluster_secret, STRING, "cluster-secret", "", cluster, "SECRET",
       "shared secret with which nodes authenticate each other; give two during a rotation",
       .check = config_check_secret, .flags = CONFIG_MUTABLE | CONFIG_SECRET | CONFIG_SEVERAL)
/* In the order of enum config_links. */
OPTION(server, cluster_auth, WORD, "cluster-auth", "yes", cluster, "no|yes|required",
       "authenticate nodes with cluster-secret: never, if both have a secret, or always",
       .flags = CONFIG_MUTABLE, WORDS("no", "yes", "required"))
OPTION(replica, min_replicas, INTEGER, "min-replicas-to-write", "0", cluster, "N",
       "refuse writes while fewer than N other members are up; 0: a majority is enough",
       .alias = "min-slaves-to-write", RANGE(0, INT32_MAX), .flags = CONFIG_MUTABLE)
OPTION(replica, min_replicas_lag_seconds, SECONDS, "min-replicas-max-lag", "10", cluster, "SECONDS",
       "min-replicas-to-write counts a member as up if it responded within this time",
       .alias = "min-slaves-max-lag", RANGE(0, INT32_MAX), .flags = CONFIG_MUTABLE)
OPTION(server, announce_raft, STRING, "announce-raft", NULL, cluster, "ADDRESS",
       "host:port at which the other nodes reach this node",
       .check = config_check_announced)
OPTION(server, announce_http, STRING, "announce-http", NULL, cluster, "ADDRESS",
       "host:port at which HTTP clients reach this node",
       .check = config_check_announced_if_any)
OPTION(server, announce_https, STRING, "announce-https", NULL, cluster, "ADDRESS",
       "host:port at which HTTPS clients reach this node",
       .check = config_check_announced_if_any)
OPTION(server, announce_redis, STRING, "announce-redis", NULL, cluster, "ADDRESS",
       "host:port at which Redis clients reach this node",
       .check = config_check_announced_if_any)
OPTION(server, announce_ip, STRING, "cluster-announce-ip", "", cluster, "HOST",
       "host at which Redis clients reach this node, unless announce-redis is set",
       .flags = CONFIG_MUTABLE)
OPTION(server, announce_port, PORT, "cluster-announce-port", "0", cluster, "PORT",
       "port at which Redis clients reach this node, unless announce-redis is set; 0: its own",
       RANGE(0, 65535), .flags = CONFIG_MUTABLE)
OPTION(server, replica_announce_ip, STRING, "replica-announce-ip", "", cluster, "HOST",
       "host at which Redis clients reach this node, unless cluster-announce-ip is set",
       .alias = "slave-announce-ip", .flags = CONFIG_MUTABLE)
OPTION(server, replica_announce_port, PORT, "replica-announce-port", "0", cluster, "PORT",
       "port at which Redis clients reach this node, unless cluster-announce-port is set",
       .alias = "slave-announce-port", RANGE(0, 65535), .flags = CONFIG_MUTABLE)
OPTION(server, announce_hostname, STRING, "cluster-announce-hostname", "", cluster, "NAME",
       "host name that Redis clients get with cluster-preferred-endpoint-type hostname",
       .flags = CONFIG_MUTABLE)
/* In the order of enum replica_endpoint. */
OPTION(replica, endpoint_type, WORD, "cluster-preferred-endpoint-type", "ip", cluster, "TYPE",
       "how Redis Cluster clients are directed to a node: ip, hostname or unknown-endpoint",
       .flags = CONFIG_MUTABLE, WORDS("ip", "hostname", "unknown-endpoint"))
OPTION(server, announce_tls_port, PORT, "cluster-announce-tls-port", "0", cluster, "PORT",
       "port at which Redis clients reach this node over TLS; 0: the same as tls-port",
       RANGE(0, 65535), .flags = CONFIG_MUTABLE)
OPTION(server, announce_sentinel, STRING, "announce-sentinel", NULL, cluster, "ADDRESS",
       "host:port at which clients reach this node's Sentinel port",
       .check = config_check_announced_if_any)

OPTION(server, sentinel_port, PORT, "sentinel-port", "0", clients, "PORT",
       "port for clients that find the leader through Sentinel, usually 26379; 0: disabled",
       RANGE(0, 65535), .flags = CONFIG_MUTABLE)
OPTION(server, sentinel_name, STRING, "sentinel-master-name", "mymaster", clients, "NAME",
       "master name by which Sentinel clients ask for this cluster",
       .check = config_check_name, .flags = CONFIG_MUTABLE)
OPTION(replica, is_cluster, BOOLEAN, "cluster-enabled", "no", clients, "yes|no",
       "present the cluster to clients as a Redis Cluster",
       .flags = CONFIG_FIXED)
OPTION(server, plain_port, PORT, "plain-port", "0", clients, "PORT",
       "second Redis port, which behaves as with cluster-enabled no; 0: disabled",
       RANGE(0, 65535), .flags = CONFIG_MUTABLE)
OPTION(replica, redirects, BOOLEAN, "cluster-redirect", "no", clients, "yes|no",
       "followers redirect Redis Cluster clients to the leader with MOVED",
       .flags = CONFIG_MUTABLE)
OPTION(server, serves_stale_data, BOOLEAN, "replica-serve-stale-data", "yes", clients, "yes|no",
       "answer local reads while this node has no leader; with no, they get MASTERDOWN",
       .alias = "slave-serve-stale-data", .flags = CONFIG_MUTABLE)
OPTION(server, redis_version, STRING, "redis-version", "7.4.0", clients, "VERSION",
       "Redis version that INFO and HELLO report; below 7.2, replies follow Redis 7.0",
       .check = config_check_redis_version, .flags = CONFIG_MUTABLE)
OPTION(replica, json_choice, WORD, "json-and-search", "yes", clients, "yes|no",
       "offer the JSON commands; a cluster that an earlier version created has no until CONFIG SET",
       WORDS("yes", "no"), .flags = CONFIG_MUTABLE | CONFIG_CLUSTER)
OPTION(replica, redis_compat, WORD, "redis-compat", "7.0", clients, "7.0|7.4|8",
       "version of Redis to follow where results differ, such as in the digits of numbers",
       .words = redis_compat_names, .flags = CONFIG_MUTABLE | CONFIG_CLUSTER)
OPTION(replica, search_dialect, INTEGER, "search-default-dialect", "1", clients, "1-4",
       "dialect of search queries without DIALECT",
       RANGE(1, 4), .flags = CONFIG_MUTABLE | CONFIG_CLUSTER)
OPTION(replica, search_scorer, WORD, "search-default-scorer", "auto", clients, "SCORER",
       "scorer of search queries without SCORER; auto: BM25STD with redis-compat 8, or else TFIDF",
       .words = catalog_scorer_names, .flags = CONFIG_MUTABLE | CONFIG_CLUSTER)
OPTION(server, protected_mode, BOOLEAN, "protected-mode", "yes", clients, "yes|no",
       "accept only local clients while no password is set",
       .flags = CONFIG_MUTABLE)
/* In the order of enum replica_debug_access. */
OPTION(replica, debug_access, WORD, "enable-debug-command", "local", clients, "local|no|yes",
       "which clients may run DEBUG: local ones, none or all",
       .flags = CONFIG_FIXED, WORDS("local", "no", "yes"))
OPTION(server, requirepass, PASSWORD, "requirepass", "", clients, "PASSWORD",
       "password of the default user, for Redis and HTTP clients",
       .flags = CONFIG_MUTABLE | CONFIG_SECRET)
OPTION(server, aclfile, STRING, "aclfile", "", clients, "FILE",
       "file with the ACL users of a new cluster; also used by ACL LOAD and ACL SAVE",
       .flags = CONFIG_FIXED)
/* In the order of enum acl_channels. */
OPTION(replica, acl_channels, WORD, "acl-pubsub-default", "resetchannels", clients,
       "resetchannels|allchannels",
       "Pub/Sub channels that a new ACL user may access: none or all",
       .flags = CONFIG_MUTABLE, WORDS("resetchannels", "allchannels"))
OPTION(replica, acl_log_entries_max, LONG, "acllog-max-len", "128", clients, "N",
       "maximum number of entries in ACL LOG",
       RANGE(0, INT64_MAX), .flags = CONFIG_MUTABLE)
OPTION(server, maxclients, INTEGER, "maxclients", "10000", clients, "N",
       "maximum number of Redis connections",
       RANGE(1, UINT32_MAX), .flags = CONFIG_MUTABLE)
OPTION(server, timeout_seconds, SECONDS, "timeout", "0", clients, "SECONDS",
       "close a Redis connection that is idle for this long; 0: never",
       RANGE(0, INT32_MAX), .flags = CONFIG_MUTABLE)
OPTION(server, tcp_backlog, INTEGER, "tcp-backlog", "511", clients, "N",
       "maximum number of connections that wait to be accepted",
       RANGE(1, INT32_MAX), .flags = CONFIG_FIXED)
OPTION(server, tcp_keepalive_seconds, SECONDS, "tcp-keepalive", "300", clients, "SECONDS",
       "idle time before TCP keepalive probes are sent; 0: disabled",
       RANGE(0, INT32_MAX), .flags = CONFIG_MUTABLE)
OPTION(server, proto_max_bulk_bytes, BYTES, "proto-max-bulk-len", "512mb", clients, "BYTES",
       "maximum size of one argument or string; a cluster of several nodes also limits one write "
       "to 80 MB by default (see request-timeout)",
       RANGE(1 * MB, LIMIT_BULK_BYTES), .flags = CONFIG_MUTABLE)
OPTION(server, client_query_buffer_bytes, BYTES, "client-query-buffer-limit", "1gb", clients,
       "BYTES",
       "disconnect a client whose unprocessed input exceeds this size",
       RANGE(1 * MB, INT64_MAX), .flags = CONFIG_MUTABLE)
OPTION(server, output_limits, OUTPUT_LIMITS, "client-output-buffer-limit",
       "normal 1gb 256mb 60 replica 256mb 64mb 60 pubsub 32mb 8mb 60", clients,
       "CLASS HARD SOFT SECONDS...",
       "disconnect a client whose unread replies exceed these limits",
       .flags = CONFIG_MUTABLE)
OPTION(replica, export_backlog_bytes, BYTES, "repl-backlog-size", "1048576", clients, "BYTES",
       "replication backlog for partial resync of Redis replicas",
       RANGE(1, INT64_MAX), .flags = CONFIG_MUTABLE)
OPTION(replica, export_backlog_seconds, LONG, "repl-backlog-ttl", "3600", clients, "SECONDS",
       "free the replication backlog this long after the last Redis replica disconnects; 0: never",
       RANGE(0, INT64_MAX), .flags = CONFIG_MUTABLE)
OPTION(replica, export_ping_seconds, LONG, "repl-ping-replica-period", "10", clients, "SECONDS",
       "interval between pings to Redis replicas",
       .alias = "repl-ping-slave-period", RANGE(1, INT32_MAX), .flags = CONFIG_MUTABLE)
OPTION(replica, export_timeout_seconds, LONG, "repl-timeout", "60", clients, "SECONDS",
       "disconnect a Redis replica that is silent for this long",
       RANGE(1, INT32_MAX), .flags = CONFIG_MUTABLE)
OPTION(replica, notify_classes, EVENTS, "notify-keyspace-events", "", clients, "LETTERS",
       "keyspace notifications that this node publishes, such as AKE; \"\": none",
       .flags = CONFIG_MUTABLE)
OPTION(replica, tracking_keys_max, LONG, "tracking-table-max-keys", "1000000", clients, "N",
       "maximum number of keys tracked for CLIENT TRACKING; 0: no limit",
       RANGE(0, INT64_MAX), .flags = CONFIG_MUTABLE)
OPTION(replica, changes_log_bytes, BYTES, "changes-log-bytes", "16mb", clients, "BYTES",
       "memory for the change feed's history of recent changes; 0: no change feed",
       RANGE(0, INT64_MAX), .flags = CONFIG_MUTABLE)
OPTION(replica, busy_reply_ms, LONG, "busy-reply-threshold", "5000", clients, "MS",
       "reply BUSY to clients once a script has run for this long; 0: never",
       .alias = "lua-time-limit", RANGE(0, INT64_MAX), .flags = CONFIG_MUTABLE)
OPTION(server, http_origins, STRING, "http-origins", "", clients, "ORIGIN...",
       "web origins that may call the HTTP API (CORS), such as https://app.example",
       .check = config_check_origins, .flags = CONFIG_MUTABLE | CONFIG_SEVERAL)
OPTION(server, console, BOOLEAN, "console", "yes", clients, "yes|no",
       "serve the web console at the root of the HTTP port")
OPTION(server, http_max_body_bytes, BYTES, "http-max-body", "96mb", clients, "BYTES",
       "maximum size of an HTTP request body",
       RANGE(1 * KB, 1 * GB))
OPTION(server, http_timeout_seconds, SECONDS, "http-timeout", "60", clients, "SECONDS",
       "close an HTTP connection that is idle for this long",
       RANGE(1, 86400))
OPTION(server, http_max_connections, INTEGER, "http-max-connections", "1000", clients, "N",
       "maximum number of HTTP connections",
       RANGE(1, UINT32_MAX))
OPTION(replica, request_timeout_ms, MILLISECONDS, "request-timeout", "5000", clients, "MS",
       "time after which a request fails; in a cluster of several nodes it also limits one write "
       "to 16 kB per millisecond, and to 156 MB at most",
       RANGE(100, 3600000), .flags = CONFIG_MUTABLE)

OPTION(server, tls_port, PORT, "tls-port", "0", tls, "PORT",
       "TLS port for Redis clients; 0: disabled",
       RANGE(0, 65535), .flags = CONFIG_MUTABLE)
OPTION(server, https, PORT, "https", "0", tls, "PORT",
       "TLS port of the HTTP API; 0: disabled",
       RANGE(0, 65535), .flags = CONFIG_MUTABLE)
OPTION(server, tls_cert_file, STRING, "tls-cert-file", "", tls, "FILE",
       "PEM file with this node's certificate and its intermediate certificates",
       .flags = CONFIG_MUTABLE)
OPTION(server, tls_key_file, STRING, "tls-key-file", "", tls, "FILE",
       "PEM file with the private key for tls-cert-file",
       .flags = CONFIG_MUTABLE)
OPTION(server, tls_key_file_pass, STRING, "tls-key-file-pass", "", tls, "PASSWORD",
       "password of tls-key-file, if that is encrypted",
       .flags = CONFIG_MUTABLE | CONFIG_SECRET)
OPTION(server, tls_ca_cert_file, STRING, "tls-ca-cert-file", "", tls, "FILE",
       "PEM file with the trusted CA certificates",
       .flags = CONFIG_MUTABLE)
OPTION(server, tls_ca_cert_dir, STRING, "tls-ca-cert-dir", "", tls, "DIRECTORY",
       "directory of trusted CA certificates, prepared with 'openssl rehash'",
       .flags = CONFIG_MUTABLE)
/* In the order of enum tls_demand. */
OPTION(server, tls_auth_clients, WORD, "tls-auth-clients", "yes", tls, "yes|no|optional",
       "whether TLS clients must present a certificate",
       .flags = CONFIG_MUTABLE, WORDS("no", "yes", "optional"))
/* In the order of enum tls_name_field. */
OPTION(server, tls_auth_clients_user, WORD, "tls-auth-clients-user", "off", tls, "off|CN|URI",
       "field of a client's certificate that logs the client in as the ACL user of that name",
       .flags = CONFIG_MUTABLE, WORDS("off", "CN", "URI"))
OPTION(server, tls_protocols, STRING, "tls-protocols", "", tls, "VERSION...",
       "allowed TLS versions: TLSv1.2, TLSv1.3; \"\": both",
       .flags = CONFIG_MUTABLE | CONFIG_SEVERAL)
OPTION(server, tls_ciphers, STRING, "tls-ciphers", "", tls, "LIST",
       "allowed TLS 1.2 ciphers, by their OpenSSL names; \"\": OpenSSL's default",
       .flags = CONFIG_MUTABLE)
OPTION(server, tls_ciphersuites, STRING, "tls-ciphersuites", "", tls, "LIST",
       "allowed TLS 1.3 cipher suites, by their OpenSSL names; \"\": OpenSSL's default",
       .flags = CONFIG_MUTABLE)
OPTION(server, tls_prefer_server_ciphers, BOOLEAN, "tls-prefer-server-ciphers", "no", tls, "yes|no",
       "choose the cipher by this node's order of preference, not the client's",
       .flags = CONFIG_MUTABLE)
OPTION(server, tls_session_caching, BOOLEAN, "tls-session-caching", "yes", tls, "yes|no",
       "let clients resume TLS sessions, which makes reconnecting faster",
       .flags = CONFIG_MUTABLE)
OPTION(server, tls_session_cache_size, LONG, "tls-session-cache-size", "20480", tls, "N",
       "maximum number of cached TLS sessions; 0: no limit",
       RANGE(0, INT32_MAX), .flags = CONFIG_MUTABLE)
OPTION(server, tls_session_cache_timeout, LONG, "tls-session-cache-timeout", "300", tls, "SECONDS",
       "lifetime of a cached TLS session",
       RANGE(0, INT32_MAX), .flags = CONFIG_MUTABLE)
OPTION(server, tls_dh_params_file, STRING, "tls-dh-params-file", "", tls, "FILE",
       "Diffie-Hellman parameters, for TLS 1.2 clients without elliptic curves",
       .flags = CONFIG_MUTABLE)
/* In the order of enum config_links. */
OPTION(server, tls_replication, WORD, "tls-replication", "no", tls, "no|yes|required",
       "use TLS between nodes: never, if both support it, or always",
       .flags = CONFIG_MUTABLE, WORDS("no", "yes", "required"))
OPTION(server, tls_cluster, BOOLEAN, "tls-cluster", "no", tls, "yes|no",
       "use TLS when MIGRATE connects to another server",
       .flags = CONFIG_MUTABLE)
OPTION(server, tls_peer_names, STRING, "tls-peer-names", "", tls, "PATTERN...",
       "names that another node's certificate may have instead of its ID or host",
       .flags = CONFIG_MUTABLE | CONFIG_SEVERAL)
OPTION(server, tls_client_cert_file, STRING, "tls-client-cert-file", "", tls, "FILE",
       "certificate for outgoing connections to other nodes; \"\": use tls-cert-file",
       .flags = CONFIG_MUTABLE)
OPTION(server, tls_client_key_file, STRING, "tls-client-key-file", "", tls, "FILE",
       "PEM file with the private key for tls-client-cert-file",
       .flags = CONFIG_MUTABLE)
OPTION(server, tls_client_key_file_pass, STRING, "tls-client-key-file-pass", "", tls, "PASSWORD",
       "password of tls-client-key-file, if that is encrypted",
       .flags = CONFIG_MUTABLE | CONFIG_SECRET)

OPTION(memory, bytes_max, BYTES, "maxmemory", "0", memory, "BYTES",
       "memory limit for keys and values; 0: only the automatic safe limit applies",
       RANGE(0, INT64_MAX), .flags = CONFIG_MUTABLE | CONFIG_CLUSTER)
OPTION(budgets, data_bytes_max, BYTES, "maxdata", "0", memory, "BYTES",
       "limit for the data of a shard, whose least used values then stay on disk; 0: all data is "
       "in memory",
       RANGE(0, INT64_MAX), .flags = CONFIG_MUTABLE | CONFIG_CLUSTER)
OPTION(server, scrub_seconds, INTEGER, "scrub-interval", "604800", memory, "SECONDS",
       "time in which the node verifies all its state files once; 0: never",
       RANGE(0, INT32_MAX), .flags = CONFIG_MUTABLE)
OPTION(server, maxmemory_clients, SHARE, "maxmemory-clients", "0", memory, "BYTES|N%",
       "memory limit for the buffers of all Redis clients, in bytes or as a percentage of "
       "maxmemory; 0: derived from the node's memory",
       .flags = CONFIG_MUTABLE)
OPTION(server, compacts_memory, BOOLEAN, "memory-compaction", "yes", memory, "yes|no",
       "move values in the background, so that the memory of deleted data can be returned",
       .flags = CONFIG_MUTABLE)
OPTION(server, avoids_huge_pages, BOOLEAN, "disable-thp", "yes", memory, "yes|no",
       "keep transparent huge pages from taking back memory that was returned to the system")
/* In the order of enum eviction_policy. */
OPTION(memory, policy, WORD, "maxmemory-policy", "noeviction", memory, "POLICY",
       "what to evict at maxmemory: noeviction, allkeys-lru, allkeys-lfu, allkeys-lrm, "
       "allkeys-random, volatile-lru, volatile-lfu, volatile-lrm, volatile-random or volatile-ttl",
       .flags = CONFIG_MUTABLE | CONFIG_CLUSTER, .words = eviction_policy_names)
OPTION(memory, evicts_at_safe_limit, BOOLEAN, "evict-at-safe-limit", "no", memory, "yes|no",
       "apply maxmemory-policy at the automatic safe limit even if maxmemory is 0",
       .flags = CONFIG_MUTABLE | CONFIG_CLUSTER)
OPTION(memory, value_bytes_max, BYTES, "debug-value-memory", "0", memory, "BYTES",
       "for tests: keep only this much of the droppable values in memory, even without maxdata; "
       "1: save and drop them after every write; 0: off",
       RANGE(0, INT64_MAX), .flags = CONFIG_MUTABLE | CONFIG_HIDDEN)
OPTION(memory, samples, INTEGER, "maxmemory-samples", "5", memory, "N",
       "number of keys sampled for each eviction",
       RANGE(1, INT32_MAX), .flags = CONFIG_MUTABLE)
OPTION(memory, tenacity, INTEGER, "maxmemory-eviction-tenacity", "10", memory, "N",
       "how long eviction may delay clients, from 0 (shortest) to 100 (no limit)",
       RANGE(0, 100), .flags = CONFIG_MUTABLE)
OPTION(memory, lfu_log_factor, INTEGER, "lfu-log-factor", "10", memory, "N",
       "the higher this is, the more slowly a key's LFU access counter grows",
       RANGE(0, INT32_MAX), .flags = CONFIG_MUTABLE)
OPTION(memory, lfu_decay_minutes, INTEGER, "lfu-decay-time", "1", memory, "MINUTES",
       "time in which a key's LFU access counter drops by one; 0: never",
       RANGE(0, INT32_MAX), .flags = CONFIG_MUTABLE)

/* In the order of enum config_oom. */
OPTION(server, oom_score_adj, WORD, "oom-score-adj", "no", memory, "no|yes|relative|absolute",
       "whether to adjust this process's score for the kernel's OOM killer",
       .flags = CONFIG_MUTABLE, WORDS("no", "yes", "relative", "absolute"))
OPTION(server, oom_score_adj_values, STRING, "oom-score-adj-values", "0 200 800", memory, "N N N",
       "OOM score adjustment for oom-score-adj; Quorum uses only the first number",
       .flags = CONFIG_MUTABLE | CONFIG_SEVERAL, .check = config_check_oom_scores)

OPTION(budgets, steps_max, LONG, "command-max-steps", "500000000", budgets, "N",
       "maximum work of one command, transaction or script; a step is about one Lua instruction",
       RANGE(BUDGET_STEPS_MIN, INT64_MAX), .flags = CONFIG_MUTABLE | CONFIG_CLUSTER)
OPTION(budgets, growth_bytes_max, BYTES, "command-max-growth", "1gb", budgets, "BYTES",
       "maximum amount of data that one command, transaction or script may add",
       RANGE(BUDGET_BYTES_MIN, INT64_MAX), .flags = CONFIG_MUTABLE | CONFIG_CLUSTER)
OPTION(budgets, retry_bytes_max, BYTES, "retry-max-memory", "64mb", budgets, "BYTES",
       "memory limit for the stored replies of CLIENT SESSION and Idempotency-Key",
       RANGE(BUDGET_BYTES_MIN, INT64_MAX), .flags = CONFIG_MUTABLE | CONFIG_CLUSTER)
OPTION(budgets, idmp_duration_s, LONG, "stream-idmp-duration", "100", budgets, "SECONDS",
       "how long a stream remembers an ID of XADD IDMP, unless XCFGSET says otherwise",
       RANGE(1, STREAM_IDMP_DURATION_MAX), .flags = CONFIG_MUTABLE | CONFIG_CLUSTER)
OPTION(budgets, idmp_size_max, LONG, "stream-idmp-maxsize", "100", budgets, "N",
       "how many IDs of XADD IDMP a stream remembers for a producer, unless XCFGSET says otherwise",
       RANGE(1, STREAM_IDMP_SIZE_MAX), .flags = CONFIG_MUTABLE | CONFIG_CLUSTER)

OPTION(limits, hash_fields_max, LONG, "hash-max-listpack-entries", "512", encodings, "N",
       "maximum number of fields in a hash with the listpack encoding",
       .alias = "hash-max-ziplist-entries", RANGE(0, INT64_MAX),
       .flags = CONFIG_MUTABLE | CONFIG_CLUSTER)
OPTION(limits, hash_bytes_max, BYTES, "hash-max-listpack-value", "64", encodings, "BYTES",
       "maximum size of a field or value in a hash with the listpack encoding",
       .alias = "hash-max-ziplist-value", RANGE(0, INT64_MAX),
       .flags = CONFIG_MUTABLE | CONFIG_CLUSTER)
OPTION(limits, zset_members_max, LONG, "zset-max-listpack-entries", "128", encodings, "N",
       "maximum number of members in a sorted set with the listpack encoding",
       .alias = "zset-max-ziplist-entries", RANGE(0, INT64_MAX),
       .flags = CONFIG_MUTABLE | CONFIG_CLUSTER)
OPTION(limits, zset_bytes_max, BYTES, "zset-max-listpack-value", "64", encodings, "BYTES",
       "maximum size of a member in a sorted set with the listpack encoding",
       .alias = "zset-max-ziplist-value", RANGE(0, INT64_MAX),
       .flags = CONFIG_MUTABLE | CONFIG_CLUSTER)
OPTION(limits, set_integers_max, LONG, "set-max-intset-entries", "512", encodings, "N",
       "maximum number of integers in a set with the intset encoding, which is sorted",
       RANGE(0, INT64_MAX), .flags = CONFIG_MUTABLE | CONFIG_CLUSTER)
OPTION(limits, list_node_size, SIGNED, "list-max-listpack-size", "-2", encodings, "N",
       "accepted for compatibility with Redis; it has no effect on replies",
       .alias = "list-max-ziplist-size", RANGE((uint64_t)INT32_MIN, INT32_MAX),
       .flags = CONFIG_MUTABLE | CONFIG_CLUSTER)
OPTION(limits, hyperloglog_bytes_max, BYTES, "hll-sparse-max-bytes", "3000", encodings, "BYTES",
       "maximum size of a HyperLogLog with the sparse encoding",
       RANGE(0, INT64_MAX), .flags = CONFIG_MUTABLE | CONFIG_CLUSTER)
OPTION(limits, stream_bytes_max, BYTES, "stream-node-max-bytes", "4096", encodings, "BYTES",
       "maximum size of a stream node, the unit of trimming with ~; 0: no limit",
       RANGE(0, INT64_MAX), .flags = CONFIG_MUTABLE | CONFIG_CLUSTER)
OPTION(limits, stream_entries_max, LONG, "stream-node-max-entries", "100", encodings, "N",
       "maximum number of entries in a stream node; 0: no limit",
       RANGE(0, INT64_MAX), .flags = CONFIG_MUTABLE | CONFIG_CLUSTER)

OPTION(server, election_timeout_ms_min, MILLISECONDS, "election-timeout-min", "150", raft, "MS",
       "shortest time that a follower waits for the leader before it starts an election; grows to "
       "4 round trips unless this option or election-timeout-max is set",
       RANGE(10, 600000))
OPTION(server, election_timeout_ms_max, MILLISECONDS, "election-timeout-max", "300", raft, "MS",
       "longest time that a follower waits for the leader before it starts an election; grows to "
       "8 round trips unless this option or election-timeout-min is set",
       RANGE(11, 600000))
OPTION(server, heartbeat_interval_ms, MILLISECONDS, "heartbeat-interval", "50", raft, "MS",
       "interval between the leader's heartbeats",
       RANGE(1, 300000))
OPTION(server, replication_delay_ms, MILLISECONDS, "replication-delay", "10", raft, "MS",
       "how long the leader may batch entries for an idle follower that no commit needs",
       RANGE(0, 1000))
/* In the order of enum replica_reads. */
OPTION(replica, reads, WORD, "reads", "quorum", raft, "quorum|lease",
       "how the leader confirms a read: by asking a majority, or by a clock-based lease",
       .flags = CONFIG_MUTABLE, WORDS("quorum", "lease"))
OPTION(server, wal_max_bytes, BYTES, "wal-max-bytes", "4mb", raft, "BYTES",
       "checkpoint threshold of the Raft log's write-ahead file; one Raft log file holds four "
       "times this size",
       RANGE(64 * KB, 1 * GB))

OPTION(snapshot, log_bytes, BYTES, "snapshot-log-bytes", "64mb", snapshots, "BYTES",
       "take a snapshot when the Raft log has grown by this size; see also snapshot-log-percentage",
       RANGE(64 * KB, 1024 * GB), .flags = CONFIG_MUTABLE)
OPTION(snapshot, log_percentage, INTEGER, "snapshot-log-percentage", NULL, snapshots, "PERCENT",
       "under heavy load, let the Raft log grow to this percentage of the data size before a "
       "snapshot (default: 800, or 0 if snapshot-log-bytes is set)",
       RANGE(0, 10000), .flags = CONFIG_MUTABLE)
OPTION(snapshot, log_entries, LONG, "snapshot-entries", "100000", snapshots, "N",
       "take a snapshot when the Raft log has grown by this many entries",
       RANGE(1, UINT32_MAX), .flags = CONFIG_MUTABLE)
OPTION(snapshot, trailing_bytes, BYTES, "snapshot-trailing-bytes", "0", snapshots, "BYTES",
       "Raft log to keep before a snapshot, for slow followers; 0: a tenth of the data, and at "
       "least half of snapshot-log-bytes",
       RANGE(0, 1024 * GB), .flags = CONFIG_MUTABLE)
OPTION(snapshot, memory_bytes, BYTES, "log-memory-bytes", "8mb", snapshots, "BYTES",
       "memory for caching the newest Raft log entries",
       RANGE(1, 1024 * GB), .flags = CONFIG_MUTABLE)
OPTION(server, disk_reserve_bytes, BYTES, "disk-reserve", "64mb", snapshots, "BYTES",
       "size of a reserve file that is released when the disk is full; 0: none",
       RANGE(0, 1024 * GB))
OPTION(server, disk_free_bytes_min, BYTES, "disk-free-min", "64mb", snapshots, "BYTES",
       "refuse writes that need disk space when less than this is free",
       RANGE(0, 1024 * GB), .flags = CONFIG_MUTABLE)
OPTION(server, keep_log_days, INTEGER, "keep-log", "0", snapshots, "DAYS",
       "days to keep old Raft log files for point-in-time recovery; 0: disabled",
       RANGE(0, 36500), .flags = CONFIG_MUTABLE)
OPTION(server, slow_disk_ms, MILLISECONDS, "slow-disk-ms", "1000", snapshots, "MS",
       "transfer leadership if the leader waits this long for its disk; 0: never",
       RANGE(0, 3600000), .flags = CONFIG_MUTABLE)
/* In the order of enum config_damaged_data. */
OPTION(server, damaged_data, WORD, "damaged-data", "refetch", snapshots, "refetch|stop",
       "what to do at startup if the data is damaged: fetch it from other nodes, or exit",
       WORDS("refetch", "stop"))

OPTION(replica, latency_threshold_ms, LONG, "latency-monitor-threshold", "0", diagnostics, "MS",
       "LATENCY records events that take at least this long; 0: disabled",
       RANGE(0, INT64_MAX), .flags = CONFIG_MUTABLE)
OPTION(replica, tracks_latency, BOOLEAN, "latency-tracking", "yes", diagnostics, "yes|no",
       "measure command latency for INFO latencystats and LATENCY HISTOGRAM",
       .flags = CONFIG_MUTABLE)
OPTION(replica, latency_percentiles, PERCENTILES, "latency-tracking-info-percentiles",
       "50 99 99.9", diagnostics, "PERCENT...",
       "latency percentiles that INFO latencystats reports; \"\": none",
       .flags = CONFIG_MUTABLE)
OPTION(replica, slowlog_threshold_us, SIGNED, "slowlog-log-slower-than", "10000", diagnostics, "US",
       "SLOWLOG records commands that run for at least this many microseconds; -1: none",
       RANGE((uint64_t)-1, INT64_MAX), .flags = CONFIG_MUTABLE,
       .alias = "commandlog-execution-slower-than")
OPTION(replica, slowlog_entries_max, LONG, "slowlog-max-len", "128", diagnostics, "N",
       "maximum number of entries in SLOWLOG",
       RANGE(0, 1000000), .flags = CONFIG_MUTABLE,
       .alias = "commandlog-slow-execution-max-len")
/* In the order of enum logger_level. */
OPTION(server, loglevel, WORD, "loglevel", "notice", diagnostics, "LEVEL",
       "lowest severity to log: debug, verbose, notice or warning",
       .flags = CONFIG_MUTABLE, WORDS("debug", "verbose", "notice", "warning"))
OPTION(server, logfile, STRING, "logfile", "", diagnostics, "FILE",
       "file for log messages; \"\": standard output",
       .flags = CONFIG_FIXED)
OPTION(server, audit_log, STRING, "audit-log", "", diagnostics, "FILE",
       "file for the audit log, with one JSON object per line; \"\": disabled",
       .flags = CONFIG_MUTABLE)
/* In the order of enum audit_events. */
OPTION(replica, audit_events, CHOICES, "audit-log-events", "denied admin", diagnostics, "WORD...",
       "events that the audit log records: one or more of denied, admin and writes",
       .flags = CONFIG_MUTABLE, WORDS("denied", "admin", "writes"))
OPTION(server, pidfile, STRING, "pidfile", "", diagnostics, "FILE",
       "file that holds the process ID while the node runs; \"\": none",
       .flags = CONFIG_FIXED)
/* In the order of enum config_supervised. */
OPTION(server, supervised, WORD, "supervised", "auto", diagnostics, "auto|systemd|no",
       "whether to report the node's status to systemd; auto: if systemd asks for it",
       .flags = CONFIG_FIXED, WORDS("auto", "systemd", "no", "upstart"))

#undef OPTION
#undef OPTION_server
#undef OPTION_replica
#undef OPTION_memory
#undef OPTION_snapshot
#undef OPTION_limits
#undef OPTION_budgets
/* clang-format on */
