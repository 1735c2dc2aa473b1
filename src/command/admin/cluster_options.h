/* cluster_options.h -- options that a cluster has, and not each of its nodes: those that show in
 * results, and maxmemory with its policy.
 *
 * Part of the replicated state, changed by an entry of the log (QUORUM SET), from
 * LEVEL_CLUSTER_OPTIONS on. They are keys of the database that no client gets to
 * (KEYSPACE_LIBRARY): "o" and the option's name, with the value as CONFIG GET shows it. So
 * snapshots and backups have them. One that was never set has no key.
 */
#ifndef QUORUM_COMMAND_ADMIN_CLUSTER_OPTIONS_H
#define QUORUM_COMMAND_ADMIN_CLUSTER_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/access_rules.h"
#include "base/eviction_policy.h"
#include "base/slice.h"
#include "kv/keyspace/keyspace_limits.h"

#define OPTION_MAXDATA "maxdata"
#define OPTION_JSON "json-and-search"
#define OPTION_REDIS_COMPAT "redis-compat"
#define OPTION_DIALECT "search-default-dialect"
#define OPTION_SCORER "search-default-scorer"
#define OPTION_SAFE_EVICTION "evict-at-safe-limit"

/* Rows that only an upgrade writes (replica/settings/shared_options.h). Their value is "yes". */
#define OPTION_INHERITS_EVICTION "upgraded-with-eviction"
#define OPTION_INHERITS_USERS "upgraded-with-users"

struct cluster_options {
    struct container_limits limits; /* container_limits_default where none was set */
    struct budgets budgets;         /* budgets_default where none was set */
    /* False: each node still goes by its own maxmemory (replica/settings/shared_options.h). */
    bool has_memory;
    int64_t memory_bytes_max;
    uint32_t memory_policy;        /* enum eviction_policy */
    uint32_t json_choice;          /* enum json_choice */
    uint32_t redis_compat;         /* enum redis_compat */
    bool has_safe_eviction;        /* evict-at-safe-limit was set */
    uint32_t evicts_at_safe_limit; /* these three are 0 or 1 */
    uint32_t inherits_eviction;
    uint32_t inherits_users;
    bool offers_search_defaults; /* CONFIG SET can change the next two at this feature level */
    int64_t search_dialect;
    uint32_t search_scorer;  /* a position in catalog_scorer_names */
    int64_t paused_until_ms; /* expiry, by the log's clock */
    struct access_rules
        access; /* the nodes keep it up to date themselves: replica/settings/access.h */
};

/* Those of a keyspace. */
void cluster_options_read(struct keyspace *keyspace, struct cluster_options *out);

/* Reads only the defaults of search. They are in the catalog, where FT.CONFIG changes them too. */
void cluster_options_read_search(struct keyspace *keyspace, struct cluster_options *out);

/* The value of evict-at-safe-limit. refuses: the node's own configuration says no. */
bool cluster_options_evict_at_safe_limit(const struct cluster_options *options, bool refuses);

/* Has a keyspace go by what it holds: after a change, and when it was read back. */
void cluster_options_follow(struct keyspace *keyspace);

/* As keyspace_pause_expiry, and so that snapshots have it. */
void cluster_options_pause_expiry(struct keyspace *keyspace, int64_t until_ms);

/* The feature level from which all nodes know an option; 0: there is no such option, or the value
 * is not valid for it. */
uint32_t cluster_options_level(struct slice name, struct slice value);

/* The feature level that a cluster-wide option needs, whatever its value; 0 for any other name. */
uint32_t cluster_options_level_of_name(struct slice name);

/* The first feature level at which all nodes know a value of maxmemory-policy. */
uint32_t cluster_options_level_of_policy(enum eviction_policy policy);

/* Keeps a value that is known; only_new: unless the option was set before. cluster_options_follow
 * puts it in force. */
void cluster_options_keep(struct keyspace *keyspace, struct slice name, struct slice value,
                          bool only_new);

/* ---- Having them set, on all nodes ---- */

enum { CLUSTER_OPTIONS_MAX = 32, CLUSTER_OPTION_BYTES = ACCESS_HASH_DIGITS };

/* The arguments of QUORUM SET. Do not copy it. */
struct cluster_options_change {
    struct slice arguments[3 + 2 * CLUSTER_OPTIONS_MAX];
    uint32_t arguments_count;
    char values[CLUSTER_OPTIONS_MAX][CLUSTER_OPTION_BYTES];
};

/* Begins with no option. only_new: those that were set before stay as they are. */
void cluster_options_change_begin(struct cluster_options_change *change, bool only_new);

/* Adds one by its name, which is borrowed, and its value as CONFIG GET shows it. */
void cluster_options_change_add(struct cluster_options_change *change, struct slice name,
                                struct slice value);

/* Adds maxmemory and its policy. */
void cluster_options_change_add_memory(struct cluster_options_change *change, uint64_t bytes_max,
                                       enum eviction_policy policy);
/* Adds the demands on clients. A password whose hash is not known counts as none. */
void cluster_options_change_add_access(struct cluster_options_change *change,
                                       const struct access_rules *rules);
/* Adds the defaults of search that differ from those of a new cluster. */
void cluster_options_change_add_search(struct cluster_options_change *change, uint32_t dialect,
                                       uint32_t scorer);
/* Adds the limits and budgets that differ from their defaults and exist at a feature level. */
void cluster_options_change_add_limits(struct cluster_options_change *change,
                                       const struct container_limits *limits,
                                       const struct budgets *budgets, uint32_t level);

#endif
