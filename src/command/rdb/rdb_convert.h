/* rdb_convert.h -- streams the rows of snapshots into a Redis database file (rdb_file.h).
 *
 * It needs memory for a few rows, for the largest string, JSON document or sketch, for the groups
 * and a fiftieth of the entries of the largest stream, and for the key of each value that is stored
 * in parts. The caller does all I/O.
 */
#ifndef QUORUM_COMMAND_RDB_RDB_CONVERT_H
#define QUORUM_COMMAND_RDB_RDB_CONVERT_H

#include "base/slot_set.h"
#include "base/state_row.h"
#include "command/rdb/rdb_file.h"
#include "kv/keyspace/keyspace_snapshot.h"
#include "kv/value.h"

/* Any result but RESULT_OK ends the reading with that result. */
typedef enum result rdb_on_row(const struct state_row *row, void *context);

/* One snapshot, and what to take from it. */
struct rdb_source {
    /* Passes all rows in order. It is called again from within on_row for large hashes and streams.
     */
    enum result (*read)(void *context, rdb_on_row *on_row, void *row_context);
    /* Passes the library's rows whose keys begin with a letter. NULL: the search indexes are not
     * taken. Only the first source of a file may have this. */
    enum result (*read_library)(void *context, uint8_t letter, rdb_on_row *on_row,
                                void *row_context);
    void *context;
    /* These four are first used after the first row, so reading may set them. */
    struct keyspace_meta meta;
    uint64_t hash_seed;
    uint32_t level;
    int64_t epoch_ms;

    const struct slot_set *slots; /* the hash slots whose keys are taken; NULL: all */
    bool has_keys;
    bool has_functions;
    uint32_t omitted_types; /* a bit for each enum value_type whose keys are only counted */
    bool omits_indexes;     /* those that read_library passes are only counted */
    uint64_t free_bytes;    /* of memory; a value that would need more is refused */
};

struct rdb_output {
    struct rdb_file file; /* the caller begins it, and frees file.out */
    enum result (*write)(void *context, struct slice bytes);
    void *context;
    /* What the sources have, whether it is written or omitted. Keys count until they expire. */
    uint64_t keys_counts[VALUE_TYPE_COUNT];
    uint64_t indexes_count;
};

/* Appends a snapshot to the file. Several snapshots must have different keys. Returns the errors
 * of the callbacks, and RESULT_CORRUPT, not logged, for rows that do not fit together.
 * RESULT_FULL, logged: a value is too large for free_bytes. */
MUST_CHECK enum result rdb_convert_rows(const struct rdb_source *source, struct rdb_output *output);

/* Writes the end of the file. */
MUST_CHECK enum result rdb_convert_end(struct rdb_output *output);

/* Adds the number of hash fields with an expiry time to *count. Fails as rdb_convert_rows does. */
MUST_CHECK enum result rdb_convert_count_timed(const struct rdb_source *source, uint64_t *count);

#endif
