/* backup_set.h -- the backup of a sharded cluster: one file with the state files of all shards.
 *
 * Bytes (numbers are little-endian):
 *   16 bytes  "Quorum shards" and zeros
 *   u32       format version: 1
 *   u32       the number of parts; then for each, by ascending shard, its u64 shard number, log
 *             index, size and XXH3
 *   u64       XXH3 of all bytes before it
 * The parts follow in that order. Each is a whole state file (state_db.h).
 *
 * Errors are logged, with cause and remedy.
 */
#ifndef QUORUM_STORAGE_OFFLINE_BACKUP_SET_H
#define QUORUM_STORAGE_OFFLINE_BACKUP_SET_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/state/state_db.h"

struct backup_part {
    uint64_t shard;
    uint64_t index;
    uint64_t bytes;
    uint64_t hash;
};

struct backup_set {
    struct held_file file;
    uint32_t count;
    struct backup_part parts[LIMIT_SHARDS];
    uint64_t bytes; /* of the whole file */
    uint64_t hash;  /* of the header, and so of all parts */
};

/* Appends the header for count and parts, and sets bytes and hash. */
void backup_set_encode_header(struct backup_set *set, struct buf *out);

/* Finds out whether a file begins as a set. */
MUST_CHECK enum result backup_set_recognize(struct held_file file, bool *is_set);

/* The same for a caller that reads the file next and reports errors then. A file that cannot be
 * read is not a set, and nothing is logged. */
bool backup_set_is_at(const char *path);

/* Reads the header, and compares the size of the file with it. The set borrows the file. */
MUST_CHECK enum result backup_set_read(struct held_file file, struct backup_set *out);

/* The caller closes db, also after a failure. */
MUST_CHECK enum result backup_set_open_part(const struct backup_set *set, uint32_t at,
                                            struct state_db *db);

/* Checks the hash and every row of each part. */
MUST_CHECK enum result backup_set_verify(const struct backup_set *set);

#endif
