/* rdb_stream.h -- the saved state as a Redis database file, while it is being made: what is asked
 * of the program (host.h), which has the files and other processes.
 */
#ifndef QUORUM_REPLICA_SNAPSHOT_RDB_STREAM_H
#define QUORUM_REPLICA_SNAPSHOT_RDB_STREAM_H

#include <stdbool.h>

struct rdb_stream;

/* A line that says how long the file is, or how its end is known; then the file; and in the second
 * case those RDB_MARK_DIGITS bytes again. */
enum { RDB_MARK_DIGITS = 40 };

struct rdb_request {
    const char *mark; /* so many digits that nobody can guess; "": the length is said instead */
    bool has_keys;
    bool has_functions;
};

enum rdb_stream_state {
    RDB_STREAM_GOES_ON,
    RDB_STREAM_ENDED, /* and all of it was taken */
    RDB_STREAM_FAILED,
};

#endif
