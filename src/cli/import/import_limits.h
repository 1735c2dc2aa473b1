/* import_limits.h -- how much the cluster accepts at once, derived from its options (see
 * docs/limits.md and docs/memory.md). Weights are those of import_elements.h.
 */
#ifndef QUORUM_CLI_IMPORT_IMPORT_LIMITS_H
#define QUORUM_CLI_IMPORT_IMPORT_LIMITS_H

#include <stdbool.h>
#include <stdint.h>

#include "cli/ctl.h"

struct import_limits {
    uint64_t write_max;  /* the cluster refuses a larger command */
    uint64_t whole_max;  /* a heavier value is sent in parts */
    uint64_t part_max;   /* weight of a part, and of a batch; 0: the limits were not read */
    uint64_t memory_max; /* of all data; 0: unknown */
    uint64_t data_max;   /* memory_max without what a node takes when it is empty */
    uint64_t data_used;  /* of data_max */
    /* With maxdata, the two figures above are of pinned memory, and these are of all data. */
    uint64_t maxdata;
    uint64_t maxdata_used;
    uint64_t level;      /* the cluster's feature level */
    char cluster_id[40]; /* raft_cluster_id; "": unknown */
    char compat[8];      /* the option redis-compat; "": the cluster does not report it */
    bool has_info;       /* the node answered INFO */
    bool is_maxmemory;   /* maxmemory sets data_max, and not the safe limit */
    bool has_libraries;
    bool has_indexes;
    /* The option json-and-search. Both are false if the cluster does not report it. */
    bool has_json;
    bool lacks_json;
    bool may_be_sharded; /* its level allows shards, or is unknown */
    bool is_foreign;     /* the server answers INFO, and is not a Quorum node */
};

/* Asks a node. An option that it does not report counts as unlimited. False: the connection broke.
 */
bool import_limits_read(redisContext *node, uint64_t bulk_max, struct import_limits *out);

#endif
