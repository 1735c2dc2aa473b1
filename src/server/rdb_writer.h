/* rdb_writer.h -- a Redis database file out of a copy of the saved state, by another process.
 *
 * DESIGN. Whoever replicates this node by Redis's protocol begins with all its data. The loop has
 * no time to write them, and the keyspace is the loop's alone. But what a snapshot has saved lies
 * in files that never change: so a process of its own reads them, and the loop only passes on what
 * comes through a pipe, as fast as the client takes it. It is the same program again
 * (posix_spawn), not a fork(2) of the node's memory: it begins in a millisecond whatever the node
 * holds. command/rdb/rdb_convert.h converts the rows.
 */
#ifndef QUORUM_SERVER_RDB_WRITER_H
#define QUORUM_SERVER_RDB_WRITER_H

#include <stddef.h>

#include "base/buf.h"
#include "net/loop.h"
#include "replica/snapshot/rdb_stream.h"

/* Begins to make one of the state file at path; NULL: it cannot be begun (logged). */
struct rdb_stream *rdb_writer_begin(struct loop *loop, const char *path,
                                    const struct rdb_request *request);
/* As in replica/host.h. */
enum rdb_stream_state rdb_writer_take(struct rdb_stream *stream, size_t bytes_max, struct buf *out);
void rdb_writer_end(struct rdb_stream *stream);

/* The other process: whether the program was started as one, and what it does then, which is its
 * exit code. */
bool rdb_writer_is_meant(int argc, char **argv);
int rdb_writer_run(char **argv);

#endif
