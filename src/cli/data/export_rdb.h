/* export_rdb.h -- writes the shards of an open backup as one RDB file. */
#ifndef QUORUM_CLI_DATA_EXPORT_RDB_H
#define QUORUM_CLI_DATA_EXPORT_RDB_H

#include "cli/data/ctl_parts.h"
#include "cli/data/export_omit.h"

struct export_rdb {
    int descriptor;   /* of the output */
    const char *name; /* of the output, for messages */
    /* An enum rdb_file_version. 0 is replaced by the lowest version that loses nothing. */
    uint64_t version;
    struct export_omit omit;
    /* The results: */
    uint64_t keys_count;
    uint64_t libraries_count;
    struct export_found found;
    uint64_t timed_count; /* hash fields that have an expiry time in the backup */
    uint64_t bytes;
};

/* Verifies all rows before it writes the first byte. Failures are reported on standard error. */
MUST_CHECK enum result export_rdb_write(struct ctl_parts *parts, struct export_rdb *rdb);

#endif
