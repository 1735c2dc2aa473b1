/* rdb_file.h -- a Redis database file, as Redis 7.0 reads it: keys, their times, functions.
 *
 * What Redis 7.0 has not is left out: the times of the fields of hashes.
 */
#ifndef QUORUM_COMMAND_RDB_RDB_FILE_H
#define QUORUM_COMMAND_RDB_RDB_FILE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "kv/keyspace/keyspace.h"

struct rdb_file {
    struct buf out; /* what was not taken yet: the caller's */
    uint64_t crc;   /* of what was */
    uint32_t database;
};

/* Begins a file. unix_s: when it is made. */
void rdb_file_begin(struct rdb_file *file, int64_t unix_s);

/* Appends what a keyspace has in the databases of clients, or its functions. */
void rdb_file_put_keys(struct rdb_file *file, struct keyspace *keyspace);
void rdb_file_put_functions(struct rdb_file *file, struct keyspace *keyspace);

/* Appends a piece of a large list, hash, set or sorted set: the elements of the keyspace's only
 * key. Returns how many have not expired. is_first: all earlier pieces returned 0. total: what all
 * pieces return together. */
uint64_t rdb_file_put_piece(struct rdb_file *file, struct keyspace *keyspace, bool is_first,
                            uint64_t total);

/* Everything in out is taken now, and then out is to be emptied. */
void rdb_file_note_taken(struct rdb_file *file);

void rdb_file_end(struct rdb_file *file);

#endif
