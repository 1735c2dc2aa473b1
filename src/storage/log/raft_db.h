/* raft_db.h -- the SQLite side of the log store (private to storage): the log's files.
 *
 * Used by one thread at a time: the loop thread while opening and after the store's thread ended,
 * the store's thread in between. SQLite's own codes do not leave these files.
 *
 * The log begins in raft.db and goes on in raft.db.1, raft.db.2, ...: each of them a database with
 * its WAL. One is written; those before it are full, and never change again: what was written into
 * their WAL stays there. An index that two files have counts in the later one (a truncation reached
 * into the earlier). Once the log begins behind all that the oldest full file has, that file goes
 * (kept_log.h: or is kept, elsewhere); only raft.db stays, without rows, to say whose directory it
 * is and that the log goes on.
 *
 * Tables (STRICT; unsigned 64-bit numbers are stored as the signed ones of the same bits):
 *
 *   meta (name, value)   written once: format_version, node_name, node_id,
 *                        bootstrap (raft_configuration_encode, or NULL), checksum over all of them;
 *                        and numbers with a checksum of their own, none of which has to be there:
 *                        promise (none: no node needed it yet), file (the number in the name),
 *                        next (the file is full, and the log goes on in the one of that number)
 *   state (one row)      term, vote, commit_index, last_index, last_chain, base_index, base_term,
 *                        base_chain, incarnation, running, cluster_index, disk_id, cluster_id,
 *                        checksum over all of them
 *   log (one row an entry)   idx, term, type, checksum, chain, payload (NULL when empty)
 *
 * The state row that counts is that of the file being written; while it has none yet, that of the
 * file before, whose last transaction it was written in.
 *
 * base_index, base_term and base_chain are what the log's first row builds on: 0, 0 and
 * LOG_ROWS_CHAIN_START until the log is compacted, which deletes no rows: those up to the base are
 * just not read any more. A reset begins a chain of its own. cluster_id
 * is set by the first CONFIGURATION entry that names one, at cluster_index, in one transaction with
 * it, and goes again if that entry is truncated. running is 1 from open to close: after an unclean
 * end there must be a WAL file.
 *
 * last_index and last_chain make rows missing at the end as visible as rows missing in the middle.
 * In the WAL the row can tell nothing: it would be lost together with the rows it speaks of, and a
 * frame that is missing before others is found by wal_scan. What it guards is the database file,
 * whose pages have no checksums. So a transaction that only appends leaves the row alone (one page
 * to write instead of two), except every so many entries or bytes, and it is up to date whenever
 * the WAL is checkpointed, and at a clean end. After an unclean end fewer than
 * RAFT_DB_UNRECORDED_MAX rows may follow the row's last_index, in the same chain; commit_index, a
 * hint that saves a restart waiting for its leader, is as old as that.
 */
#ifndef QUORUM_STORAGE_LOG_RAFT_DB_H
#define QUORUM_STORAGE_LOG_RAFT_DB_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "storage/log/log_end.h"
#include "storage/log/log_store.h"
#include "storage/log/raft_db_names.h"
#include "storage/sqlite/sqlite_file.h"

/* Version 2 is version 3 without disk_id, in the table and in the checksum of its row. It is made
 * version 3 in place when a node opens it. Version 3 is a log in raft.db alone, which the version
 * 0.1.0 of this program reads as well. Files of a log that lies in several have version 4. */
enum {
    RAFT_DB_FORMAT_WITHOUT_DISK = 2,
    RAFT_DB_FORMAT_ALONE = 3,
    RAFT_DB_FORMAT_IN_FILES = 4,
};

enum { RAFT_DB_UNRECORDED_MAX = 64 };

/* Spare WALs that are usually kept: as many files as a snapshot of the default interval frees. */
enum { RAFT_DB_SPARE_WALS = 6 };

/* The newest full files stay in the page cache for followers that lag: a default interval's. */
enum { RAFT_DB_CACHED_FILES = 6 };

/* Full files that are open at a time, besides raft.db. */
enum { RAFT_DB_FULL_OPEN_MAX = 8 };

/* The row of table state, as it would be written at the end of the transaction under way. */
struct raft_db_state {
    struct raft_hard_state hard_state;
    uint64_t commit_index;
    uint64_t last_index;
    uint64_t last_chain;
    uint64_t base_index; /* the last index that is in a snapshot only; 0: none */
    uint64_t base_term;
    uint64_t base_chain;
    uint64_t incarnation;
    bool running;
    uint64_t cluster_index; /* the entry that named cluster_id; 0: the bootstrap did, or nobody */
    uint64_t disk_id;
    uint8_t cluster_id[RAFT_CLUSTER_ID_BYTES]; /* all zero: not named yet */
    uint64_t after_index; /* not stored: the rows of the file being written begin behind it */
};

enum raft_db_statement {
    RAFT_DB_BEGIN,
    RAFT_DB_COMMIT,
    RAFT_DB_APPEND,
    RAFT_DB_TRUNCATE,
    RAFT_DB_PLACE_AT,
    RAFT_DB_CLEAR,
    RAFT_DB_PUT_STATE,
    RAFT_DB_ENTRY_AT,
    RAFT_DB_REWRITE,
    RAFT_DB_STATEMENTS_COUNT
};

/* Whose a file is. */
struct raft_db_owner {
    char node_name[LIMIT_NODE_NAME_BYTES];
    uint64_t node_id;
};

/* A file of the log that is full. Its file and statements are valid after raft_db_full_open. */
struct raft_db_full {
    struct sqlite_file file;
    sqlite3_stmt *place_at; /* the statements of these names */
    sqlite3_stmt *entry_at;
    uint32_t number;
    uint64_t after_index;  /* its rows begin behind it; UINT64_MAX: it has none */
    uint64_t commit_index; /* as it was known when the file was full */
    uint64_t bytes;        /* on the disk */
    uint64_t used_at;      /* raft_db.full_uses when it was last used */
    bool is_uncached;      /* by raft_db_uncache_old_file */
};

struct kept_log;

struct raft_db {
    char *directory;
    struct raft_db_full *full; /* the oldest first */
    uint32_t full_count;
    uint64_t full_uses;
    struct raft_db_next *next;         /* NULL: none is being prepared */
    struct raft_db_numbers spare_wals; /* of files that are gone */
    uint32_t extra_spares;             /* allowed beyond RAFT_DB_SPARE_WALS */
    bool keeps_no_spares;
    bool is_releasing;     /* a spare WAL has lost its name, and is freed in steps: */
    int releasing;         /* its descriptor */
    struct kept_log *kept; /* takes the files that go; NULL: none does */
    struct log_end_file end;
    /* The file that is written. */
    struct sqlite_file file;
    uint32_t number;     /* 0: raft.db itself */
    uint32_t goes_on_in; /* while it is opened: the file behind it, as it says; 0: it is not full */
    sqlite3_stmt *statements[RAFT_DB_STATEMENTS_COUNT];
    struct raft_db_state state;
    struct raft_db_state stored_state; /* as of the transaction before */
    uint64_t recorded_index;           /* last_index and last_chain of the row itself */
    uint64_t recorded_chain;
    uint64_t unrecorded_bytes;  /* appended since, about */
    uint64_t row_bytes;         /* appended since the WAL began, about */
    uint64_t wal_commits;       /* since then */
    bool is_row_wanted;         /* the next transaction is to write it */
    bool has_row;               /* in this file */
    struct raft_db_owner owner; /* once it was read */
    struct buf bootstrap;       /* as recorded; empty: none */
    uint32_t promise_ms;        /* as recorded: log_store_options.promise_ms */
    uint64_t format_version;    /* of the file, once its owner was read */
};

/* SQL of each statement. */
extern const char *const raft_db_sql[RAFT_DB_STATEMENTS_COUNT];

/* What a person is told to do about data that cannot be trusted. */
#define RAFT_DB_REMEDY_CORRUPT                                                                     \
    "this copy of the Raft log cannot be trusted. A node can restore it from its peers when it "   \
    "starts, and the only node of a cluster needs a backup (docs/recovery.md)"

/*
 * Opens or creates the log's files: checks what lies around them, their WALs, version and identity,
 * sets and reads back every pragma of the one to be written, and loads the state row. Logs each
 * failure. On failure the caller still calls raft_db_close. created tells whether raft.db was new.
 */
MUST_CHECK enum result raft_db_open(struct raft_db *db, const struct log_store_options *options,
                                    bool *created);

/* Prepares what writing needs in a file that was opened as it is. */
MUST_CHECK enum result raft_db_prepare(struct raft_db *db, uint32_t wal_bytes_max);

/* Opens the existing log of a node that is not running, of any node, to be read: the files'
 * settings, and their WALs, stay as they are. The WALs are scanned, identity and state row are
 * verified; db->owner is whose it is. RESULT_NOT_FOUND: there is none; RESULT_VERSION: also of
 * version 2. */
MUST_CHECK enum result raft_db_open_as_is(struct raft_db *db, const char *directory);

/* From here on a failure ends the process (sqlite_file.h). */
void raft_db_make_failures_fatal(struct raft_db *db);

/*
 * Closes what is open; db is as zeroed afterwards. Only when is_clean (all is checkpointed, and the
 * state row says so) does SQLite look at the files once more, to remove the empty WAL. Otherwise
 * nothing more is written: closing must not be a second try of what has just failed.
 */
void raft_db_close(struct raft_db *db, bool is_clean);

/* Logs that the entry of that index names another cluster than the directory's own, with a remedy,
 * and returns RESULT_IDENTITY; ends the process instead when failures_are_fatal. */
MUST_CHECK enum result raft_db_foreign_cluster(struct raft_db *db, uint64_t index);

/* ---- raft_db_schema.c ---- */

/* Reads whose a file with tables is, and db->bootstrap, both verified; options: whose it must be,
 * or NULL. */
MUST_CHECK enum result raft_db_read_owner(struct raft_db *db,
                                          const struct log_store_options *options);

/* Reads a number of table meta that has a checksum of its own, 0 if there is none; writes it, in
 * the transaction under way. */
enum raft_db_mark { RAFT_DB_PROMISE, RAFT_DB_FILE, RAFT_DB_NEXT };
MUST_CHECK enum result raft_db_load_mark(struct raft_db *db, enum raft_db_mark mark,
                                         uint32_t *number);
MUST_CHECK enum result raft_db_put_mark(struct raft_db *db, enum raft_db_mark mark,
                                        uint32_t number);

/* Makes the tables of a file that is one of several, and says whose it is and one number more, in
 * one transaction. */
MUST_CHECK enum result raft_db_create_tables(struct raft_db *db, enum raft_db_mark mark,
                                             uint32_t number);

/* Makes the tables and the rows of a new node, in one transaction. */
MUST_CHECK enum result raft_db_create_schema(struct raft_db *db,
                                             const struct log_store_options *options);

/* Makes a file of the version before one of this version, in one transaction. */
MUST_CHECK enum result raft_db_upgrade(struct raft_db *db, const struct log_store_options *options);

/* Records the owner, db->bootstrap and a format version, in a transaction. */
MUST_CHECK enum result raft_db_put_identity(struct raft_db *db, uint64_t format_version);

/* The same with another configuration as bootstrap. */
MUST_CHECK enum result raft_db_put_bootstrap(struct raft_db *db,
                                             const struct raft_configuration *bootstrap);

/* Loads and verifies the state row. RESULT_NOT_FOUND, not logged: there is none. */
MUST_CHECK enum result raft_db_load_state(struct raft_db *db);

/* The index behind which the rows of the file begin; UINT64_MAX: it has none. */
MUST_CHECK enum result raft_db_find_begin(struct raft_db *db, uint64_t *after_index);

/* After an unclean end: takes the rows behind the recorded end into the state, unverified. */
MUST_CHECK enum result raft_db_find_end(struct raft_db *db);

/* ---- raft_db_read.c ---- */

/* The last index for which a full file counts: later ones go on behind it. */
uint64_t raft_db_full_end(const struct raft_db *db, uint32_t at);

/* The full file that counts for an index; NULL: it is the one being written. */
struct raft_db_full *raft_db_find_full(const struct raft_db *db, uint64_t index);

/* Takes a row: idx, term, type, checksum, chain, payload. Anything but RESULT_OK ends the reading
 * with that result. */
typedef enum result raft_db_on_row(sqlite3_stmt *row, void *context);

/* Hands over the rows of one file from an index up to another, in their order. */
MUST_CHECK enum result raft_db_each_row(struct sqlite_file *file, uint64_t from_index,
                                        uint64_t upto_index, raft_db_on_row *on_row, void *context);

/* Term and chain of a row that the log has. */
MUST_CHECK enum result raft_db_read_place(struct raft_db *db, uint64_t index, uint64_t *term,
                                          uint64_t *chain);

/* The entry of an index that the log has, its payload copied and the caller's. */
MUST_CHECK enum result raft_db_read_entry(struct raft_db *db, uint64_t index,
                                          struct raft_entry *out);

/* Entries from index on, as far as the log has them: *entries_count at most, and no more once they
 * have bytes_max. Payloads are the caller's, also of those read before a failure. */
MUST_CHECK enum result raft_db_read_some(struct raft_db *db, uint64_t index, uint64_t bytes_max,
                                         struct raft_entry *entries, uint32_t *entries_count);

/* ---- raft_db_write.c ---- */

/* One transaction: begin, any number of units in order, commit (the fsync). After RESULT_FULL of
 * any of them only rollback may follow: nothing of the transaction has happened then. */
MUST_CHECK enum result raft_db_begin(struct raft_db *db);
MUST_CHECK enum result raft_db_put_unit(struct raft_db *db, const struct raft_persist *persist);
MUST_CHECK enum result raft_db_commit(struct raft_db *db);
MUST_CHECK enum result raft_db_rollback(struct raft_db *db);

/* Whether the state row names the log's end: else a lost page could shorten the log unnoticed once
 * the WAL is gone. If not, the next transaction sees to it. */
bool raft_db_end_is_recorded(struct raft_db *db);

/* In a transaction: the log begins behind upto_index, whose row it has. */
MUST_CHECK enum result raft_db_compact(struct raft_db *db, uint64_t upto_index);

/* Names the whole log's cluster anew, for a node that goes on alone (offline.h): in a transaction,
 * every configuration in the log that names a cluster names this one, and the chain is made anew; a
 * cluster that was not named yet stays so.
 * The log must have been verified. */
MUST_CHECK enum result raft_db_rename_cluster(struct raft_db *db,
                                              const uint8_t cluster_id[RAFT_CLUSTER_ID_BYTES]);

/* In a transaction: drops all rows; the log is empty and continues after (index, term), which is
 * committed. index must not be below the commit index. */
MUST_CHECK enum result raft_db_reset(struct raft_db *db, uint64_t index, uint64_t term);

/* ---- raft_db_full.c ---- */

/* Takes the file that is open for a full one, whose state row was read. */
MUST_CHECK enum result raft_db_keep_full(struct raft_db *db);

/* Opens a full file to be read, unless it is open. This may close any other full file. */
MUST_CHECK enum result raft_db_full_open(struct raft_db *db, struct raft_db_full *full);

/* A file that is already closed is allowed. */
void raft_db_full_close(struct raft_db_full *full);

/* Frees the cached WAL of the full file before the newest RAFT_DB_CACHED_FILES, once, so that a
 * growing log reuses that memory. */
void raft_db_uncache_old_file(struct raft_db *db);

/* ---- raft_db_next.c ---- */

/* What a commit has put into the WAL on average since that began. */
uint64_t raft_db_commit_bytes(const struct raft_db *db);

/*
 * Prepares the file that the log is to go on in, a bounded step at a time, between transactions;
 * its WAL may get wal_bytes_max before it is folded, and is made ready_bytes long at once.
 * RESULT_FULL: there is no room, and what was begun is gone.
 */
MUST_CHECK enum result raft_db_prepare_next(struct raft_db *db, uint32_t wal_bytes_max,
                                            uint64_t ready_bytes);
bool raft_db_has_next(const struct raft_db *db); /* prepared whole */

/* How much of that work is done, at least. */
uint32_t raft_db_next_percent(const struct raft_db *db);

/* In a transaction, its last in this file: the log goes on in the next. */
MUST_CHECK enum result raft_db_end_file(struct raft_db *db);

/* Behind that transaction: takes the next file for the one to be written. */
void raft_db_go_on(struct raft_db *db);

/* Whether the log begins, as is durable, behind all that the oldest full file has; removes it. Its
 * WAL is kept for a later file, unless there are enough. RESULT_FULL: nothing has changed. */
bool raft_db_has_old_file(const struct raft_db *db);
MUST_CHECK enum result raft_db_remove_old_file(struct raft_db *db);

/* Does one step of removing the spare WALs that are more than allowed; false: there was none. */
bool raft_db_remove_extra_spare(struct raft_db *db);

/* Ends the statements of the file that is written. */
void raft_db_finalize(struct raft_db *db);

/* Closes the full files, and the next. is_clean: what was prepared or kept for later files goes. */
void raft_db_close_others(struct raft_db *db, bool is_clean);

/* The checksum of a state row in a file of that format version. */
uint64_t raft_db_state_checksum(const struct raft_db_state *state, uint64_t format_version);

/* Whether a cluster id has been named. */
bool raft_db_cluster_id_is_set(const uint8_t cluster_id[RAFT_CLUSTER_ID_BYTES]);

#endif
