/* rdb_file.h -- a Redis database file (RDB): keys, their expiry times, functions and
 * the definitions of search indexes. */
#ifndef QUORUM_COMMAND_RDB_RDB_FILE_H
#define QUORUM_COMMAND_RDB_RDB_FILE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/rdb.h"
#include "kv/keyspace/keyspace.h"

enum rdb_file_version {
    RDB_FILE_PLAIN = 10, /* Redis 7.0: hash fields lose their expiry times */
    RDB_FILE_TIMED = 12, /* Redis 7.4: the same file, but with type 24 for such hashes */
};

struct rdb_file {
    enum rdb_file_version version;
    struct buf out; /* what was not taken yet: the caller's */
    uint64_t crc;   /* of what was */
    uint32_t database;
    uint64_t keys_count; /* written so far */
    uint64_t libraries_count;
};

/* The unexpired elements of some values. */
struct rdb_count {
    uint64_t elements;
    uint64_t timed;   /* hash fields that have an expiry time */
    int64_t first_ms; /* the earliest of those times, on the log's clock; unset if timed is 0 */
};

/* Adds the fields of all hashes in the databases of clients to count. */
void rdb_file_count_fields(struct keyspace *keyspace, struct rdb_count *count);

/* Begins a file. unix_s: when it is made. */
void rdb_file_begin(struct rdb_file *file, enum rdb_file_version version, int64_t unix_s);

/* Appends what a keyspace has in the databases of clients, or its functions. */
void rdb_file_put_keys(struct rdb_file *file, struct keyspace *keyspace);
void rdb_file_put_functions(struct rdb_file *file, struct keyspace *keyspace);

/* Appends the search indexes, if there are any, which only a Redis with RediSearch can load. They
 * must precede all keys. False: a stored definition is damaged. */
MUST_CHECK bool rdb_file_put_indexes(struct rdb_file *file, struct keyspace *keyspace);

/* Appends a piece of a large list, hash, set or sorted set: the elements of the keyspace's only
 * key. Returns how many have not expired. is_first: all earlier pieces returned 0. total: of all
 * pieces together. */
uint64_t rdb_file_put_piece(struct rdb_file *file, struct keyspace *keyspace, bool is_first,
                            const struct rdb_count *total);

/* Appends what precedes the value of the keyspace's only key. False: the key has expired. */
bool rdb_file_put_name(struct rdb_file *file, struct keyspace *keyspace, enum rdb_type type);

/* Everything in out is taken now, and then out is to be emptied. */
void rdb_file_note_taken(struct rdb_file *file);

void rdb_file_end(struct rdb_file *file);

#endif
