/* state_db.h -- one file of the saved state, in SQLite (private to storage).
 *
 * A file is written once, flushed, put in its place, and never changes after that. It holds every
 * row of a state (a base), or those that changed since another state (changes): state_files.h.
 *
 * Tables (STRICT; unsigned 64-bit numbers are stored as the signed ones of the same bits):
 *
 *   identity (one row)   format_version, node_name, node_id, checksum over them
 *   meta (id 1)          idx, term, clock_ms, state_hash, rows_count, rows_sum, next_slot,
 *                        slots (u32 each), configuration (raft_configuration_encode, or empty),
 *                        replica_state, checksum over all of them: the state that the file leads to
 *   meta (id 2)          in changes alone: the stamp of the state that they are built on, as
 *                        state_hash; in those of a backup also what the rows of the whole state
 *                        add up to, as rows_count and rows_sum
 *   rows (one a key)     slot, key, type, expiry, modified, checksum, value; the value is NULL when
 *                        it lies in parts. What is gone has a row in changes alone
 *   parts                slot, key, part (from 0), value: large values, cut
 *
 * A packed file (format 4) lets a node read one cold value with few bytes. It has small pages, and
 * no table parts. All values but the shortest lie end to end, so the table of rows stays small:
 *
 *   rows                 also start and size, if the value is NULL: its place among those bytes
 *   chunks               id (from 0), bytes: STATE_DB_CHUNK_BYTES of them, and fewer in the last
 *
 * In a pruned file, the header fields application_id and user_version hold the upper and the lower
 * half of needed_index (state_files.h). They are 0 in all other files.
 *
 * A row's checksum is XXH3 over slot, type, expiry, modified and the key's size, which seeds XXH3
 * over the key, which seeds XXH3 over the whole value. rows_count and rows_sum (the checksums'
 * sum) are of the file's own rows: so a row that is missing, left over or old, each whole in
 * itself, does not verify.
 */
#ifndef QUORUM_STORAGE_STATE_STATE_DB_H
#define QUORUM_STORAGE_STATE_STATE_DB_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "storage/file/file_ownership.h"
#include "storage/sqlite/sqlite_file.h"
#include "storage/sqlite/still_vfs.h"
#include "storage/state/state_identity.h"

/* Version 1 had no slots of large values (base/state_row.h), and is read as it is. */
enum {
    STATE_DB_FORMAT_VERSION = 2,
    STATE_DB_FORMAT_VERSION_MIN = 1,
    /* Of a difference between backups alone (backup_file.h): a program that knows no more than
     * version 2 would take the few rows in it for a whole backup. */
    STATE_DB_FORMAT_VERSION_DIFFERENCE = 3,
    STATE_DB_FORMAT_VERSION_PACKED = 4,
    /* SQLite puts what exceeds a quarter of a page, about, into pages of its own, which are never
     * shared. So pages are as large as it allows, and what is longer is cut to fit. */
    STATE_DB_PAGE_BYTES = 65536,
    STATE_DB_PART_BYTES = 16 * 1024 - 160,
    STATE_DB_PACKED_PAGE_BYTES = 8192,
    STATE_DB_ROW_OVERHEAD_BYTES = 40, /* about what a row takes besides its key and value */
    /* A table with row IDs keeps a record of up to 35 bytes less than a page in that page. */
    STATE_DB_CHUNK_BYTES = STATE_DB_PACKED_PAGE_BYTES - 40
};

/* What the rows add up to. */
struct state_db_totals {
    uint64_t rows_count;
    uint64_t rows_sum; /* of their checksums, modulo 2^64 */
};

struct state_db {
    struct sqlite_file file;
    enum state_layout layout;
    sqlite3_stmt *put;      /* while the file is written, as are the next three */
    sqlite3_stmt *put_part; /* or chunk */
    struct buf chunk;       /* the last one, which is not full */
    uint64_t packed_bytes;
    struct state_db_queue *queue; /* short rows that wait to be inserted together, or NULL */
    sqlite3_stmt *put_queue;      /* NULL until the queue is full for the first time */
    uint64_t needed_index;        /* for state_db_finish */
    struct state_meta meta;
    struct buf replica_state; /* what meta.replica_state borrows */
    struct state_db_totals totals;
    uint64_t stamp; /* of meta */
    bool holds_changes;
    uint64_t built_on;            /* the stamp of the state that the changes follow */
    struct state_db_totals whole; /* of the state that changes lead to; only backups say it */
};

static inline uint64_t state_db_row_bytes(const struct state_row *row)
{
    return row->key.size + row->value.size + STATE_DB_ROW_OVERHEAD_BYTES;
}

#define STATE_DB_REMEDY_CORRUPT                                                                    \
    "this copy of the data cannot be trusted. A node can restore it from its peers when it "       \
    "starts, and the only node of a cluster needs a backup (docs/recovery.md)"

/* ---- state_db.c ---- */

/* Readies the directory's state.db to be read and never written again: makes an empty one where
 * there is none, and folds in the write-ahead log that a program up to version 0.2 kept beside it.
 * Checks what lies on disk, version, identity and tables. Each failure is logged. */
MUST_CHECK enum result state_db_settle(const struct state_store_options *options);

/* These write a base without rows under a temporary name, and then rename it to state.db. */
MUST_CHECK enum result state_db_write_empty(const struct state_store_options *options,
                                            const struct state_meta *meta);
MUST_CHECK enum result state_db_place_empty(const struct state_store_options *options);

/* Opens an existing file of any node and loads meta. Logs each failure, after which the caller
 * still calls state_db_close.
 *   state_db_open_still: one that nobody changes; nothing is locked, written or made beside it
 *   state_db_open_span: the same of one that is a part of such a file
 *   state_db_open_per_read: as state_db_open_span, but no descriptor stays open; only for the
 *                           owner of the name (file_ownership.h)
 *   state_db_open_held: reads through the caller's descriptor; accepts a difference between backups
 *   state_db_open_held_span: the same for a part of that file
 *   state_db_open_file: for the writer of a file that does not have its final name yet, which may
 *                       change meta and identity; accepts a difference between backups
 *   state_db_open_as_is: one with the write-ahead log it may have, which is scanned first */
MUST_CHECK enum result state_db_open_still(struct state_db *db, const char *path);
MUST_CHECK enum result state_db_open_span(struct state_db *db, const char *path,
                                          struct still_span span);
MUST_CHECK enum result state_db_open_per_read(struct state_db *db, const char *path,
                                              struct still_span span);
MUST_CHECK enum result state_db_open_held(struct state_db *db, struct held_file file);
MUST_CHECK enum result state_db_open_held_span(struct state_db *db, struct held_file file,
                                               struct still_span span);
MUST_CHECK enum result state_db_open_file(struct state_db *db, const char *path);
MUST_CHECK enum result state_db_open_as_is(struct state_db *db, const char *path);

/* Whether the file is options' node's: RESULT_IDENTITY, logged, when not. */
MUST_CHECK enum result state_db_check_identity(struct state_db *db,
                                               const struct state_store_options *options);

/* Reads which node the file belongs to. */
MUST_CHECK enum result state_db_read_owner(struct state_db *db, char name[LIMIT_NODE_NAME_BYTES],
                                           uint64_t *id);

/* Sizes the page cache for reading the rows once, in order. A file that is read beside many others
 * keeps only the pages in use, unless its pages are small (packed) or are read repeatedly (parts).
 */
MUST_CHECK enum result state_db_size_cache(struct state_db *db, bool is_one_of_many);

/* is_clean as in sqlite_file_close. */
void state_db_close(struct state_db *db, bool is_clean);

/* Makes the file options' node's, in a transaction of its own. */
MUST_CHECK enum result state_db_put_identity(struct state_db *db,
                                             const struct state_store_options *options);

/* Says that a new file is a difference between backups. */
MUST_CHECK enum result state_db_put_difference(struct state_db *db,
                                               const struct state_store_options *options);

/* Makes the tables, which are to be empty. */
MUST_CHECK enum result state_db_make_tables(struct state_db *db,
                                            const struct state_store_options *options);

/* ---- state_meta.c ---- */

/* Writes meta with totals; reads it into db, verified. */
MUST_CHECK enum result state_db_put_meta(struct state_db *db, const struct state_meta *meta);
MUST_CHECK enum result state_db_load_meta(struct state_db *db);

/* Says that the file's rows are changes, and to what. */
MUST_CHECK enum result state_db_put_built_on(struct state_db *db, uint64_t stamp);

MUST_CHECK enum result state_db_put_needed_index(struct state_db *db);
MUST_CHECK enum result state_db_load_needed_index(struct state_db *db, uint64_t *index);

/* Tells states apart: the same for the same meta. */
uint64_t state_meta_stamp(const struct state_meta *meta);

/* Copies it, with what it borrows in replica_state, which has STATE_REPLICA_STATE_BYTES_MAX. */
void state_meta_copy(const struct state_meta *meta, struct state_meta *out, uint8_t *replica_state);

/* Whether the slot is of a database that the state has, or of none. */
bool state_meta_has_slot(const struct state_meta *meta, uint32_t slot);

/* ---- state_db_write.c ---- */

/*
 * A new file at path, in the place of one that may be there: create, rows, finish, which flushes
 * it. Rows are of different keys, and quickest in the order of row_batch.h. None counts before
 * finish has returned, and what failed is removed by the caller. bytes_expected of rows: about.
 * A later call may report the failure to write a row.
 */
MUST_CHECK enum result state_db_create(struct state_db *db, const char *path,
                                       const struct state_store_options *owner,
                                       enum state_layout layout, uint64_t bytes_expected);
MUST_CHECK enum result state_db_add_row(struct state_db *db, const struct state_row *row);

/* built_on: NULL for a base. The file is closed then, also after a failure. */
MUST_CHECK enum result state_db_finish(struct state_db *db, const struct state_meta *meta,
                                       const uint64_t *built_on);

/* The checksum of a row. */
uint64_t state_db_row_checksum(const struct state_row *row);

/* ---- state_db_load.c ---- */

/* Reads a file's rows in the order of their slots and keys, none believed that does not verify. */
struct state_cursor {
    struct state_db *db;
    struct state_row row; /* borrowed until the next call */
    bool is_at_row;       /* false: at the end */
    bool is_value_pending;
    struct state_db_totals totals;
    uint64_t read_bytes;      /* state_db_row_bytes of the verified rows */
    uint64_t parts_count;     /* in a packed file: bytes of chunks */
    uint64_t next_chunk;      /* the one after that at which parts stands; 0: it stands at none */
    struct buf value;         /* put together from parts */
    struct buf *shared_value; /* see state_cursor_begin_lazy */
    sqlite3_stmt *rows;
    sqlite3_stmt *parts; /* or chunks */
};

/* Goes to the first row, and to the next one; at the end the rows must add up to db->totals. After
 * a failure, too, the caller ends it. */
MUST_CHECK enum result state_cursor_begin(struct state_cursor *cursor, struct state_db *db);
MUST_CHECK enum result state_cursor_next(struct state_cursor *cursor);
void state_cursor_end(struct state_cursor *cursor);

/* For many cursors side by side: a row whose value lies in parts has no value, and is not verified,
 * until state_cursor_load_value. A row that is left without that call is verified then. The
 * cursors assemble such values in one buffer, so a value ends with the next call on any of them. */
MUST_CHECK enum result state_cursor_begin_lazy(struct state_cursor *cursor, struct state_db *db,
                                               struct buf *shared_value);
MUST_CHECK enum result state_cursor_load_value(struct state_cursor *cursor);
/* Frees the memory of a long value. The row's key stays valid. */
void state_cursor_drop_value(struct state_cursor *cursor);

/* A cursor for a few rows. state_cursor_find goes to the first verified row with a key from first
 * to last, and state_cursor_find_next to the next one. Both return RESULT_NOT_FOUND at the end,
 * which is not logged. state_cursor_leave follows before the next search. */
MUST_CHECK enum result state_cursor_begin_finding(struct state_cursor *cursor, struct state_db *db);
MUST_CHECK enum result state_cursor_find(struct state_cursor *cursor, uint32_t slot,
                                         struct slice first, struct slice last);
MUST_CHECK enum result state_cursor_find_next(struct state_cursor *cursor);
void state_cursor_leave(struct state_cursor *cursor);

/* Appends the verified value of the row that has the slot and key of wanted. RESULT_NOT_FOUND, not
 * logged: the file has no such row. */
MUST_CHECK enum result state_db_find_row(struct state_db *db, const struct state_row *wanted,
                                         struct buf *value);

/* Takes one row; anything but RESULT_OK ends the reading with that result. */
typedef enum result state_db_on_row(const struct state_row *row, void *context);

/* Reads and verifies every row of a base. */
MUST_CHECK enum result state_db_load(struct state_db *db, state_db_on_row *on_row, void *context);

/* Reads and verifies only the library's rows whose keys begin with that letter. */
MUST_CHECK enum result state_db_load_library(struct state_db *db, uint8_t letter,
                                             state_db_on_row *on_row, void *context);

/* ---- state_db_edit.c ---- */

typedef void state_db_editor(const void *context, struct slice value, struct buf *new_value);

/* Changes the value of a library row in a base that does not have its final name yet, without space
 * for a copy. RESULT_NOT_FOUND, not logged: there is no such row. After any other failure, the
 * caller removes the file. */
MUST_CHECK enum result state_db_edit_library(const char *path, struct slice key,
                                             state_db_editor *edit, const void *context);

/* ---- state_chunks.c ---- */

/* Adds a value, which starts at db->packed_bytes. state_chunks_flush writes the last chunk. */
MUST_CHECK enum result state_chunks_append(struct state_db *db, struct slice value);
MUST_CHECK enum result state_chunks_flush(struct state_db *db);

/* Appends the bytes at a place, unverified. RESULT_NOT_FOUND, not logged: some are missing. */
MUST_CHECK enum result state_chunks_read(struct state_cursor *cursor, uint64_t start, uint64_t size,
                                         struct buf *out);

/* ---- state_file.c ---- */

/* Size and XXH3 of a whole file, as state_store_copy reports them. RESULT_IO, logged. */
MUST_CHECK enum result state_file_hash(const char *path, uint64_t *bytes, uint64_t *hash);

/* Gives the base at from a second name, or copies it where the file system knows no such thing;
 * synced, directory included. Logs why not, and leaves nothing behind then. RESULT_EXISTS: there is
 * a file at to. */
MUST_CHECK enum result state_file_link(const char *from, const char *to);

/* Puts a flushed file in the place of another, if there is one, for good. RESULT_IO, logged. */
MUST_CHECK enum result state_file_put_in_place(const char *from, const char *to);

/* Whether a file is there, and nothing that SQLite would take in with it. RESULT_IO,
 * RESULT_CORRUPT: logged. */
MUST_CHECK enum result state_file_check_alone(const char *path);

/* Checks a file with state_file_check_alone and opens it as a reader. out->path borrows path. The
 * caller releases out->descriptor (file_ownership.h), which is -1 after a failure. */
MUST_CHECK enum result state_file_hold(const char *path, struct held_file *out);

/* As state_file_verify, for a file that is open. */
MUST_CHECK enum result state_file_verify_held(struct held_file file, struct state_meta *meta,
                                              uint8_t *replica_state);

/* Removes a name, and frees the file in steps unless it has readers or other names
 * (file_ownership.h). RESULT_IO, logged: it is still there; RESULT_OK also when there was none. */
enum result state_file_remove(const char *path);

/* Removes temporary files that a crash left in the directory. */
void state_file_clean(const char *directory);

#endif
