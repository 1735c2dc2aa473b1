/* raft_db.c -- opens the log's files: each connection, whose it is, the settings, the state row.
 *
 * They are gone through from raft.db on, each saying whether it is full and which one comes next.
 * The first that is not full is the one to be written. What lies behind it was prepared and never
 * used; if it was used all the same, the one before has lost its end.
 */
#include "storage/log/raft_db.h"

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/logger.h"
#include "base/mem.h"
#include "storage/file/data_dir.h"
#include "storage/file/storage_fatal.h"
#include "storage/sqlite/gather_vfs.h"
#include "storage/sqlite/still_vfs.h"
#include "storage/sqlite/wal_renew.h"

enum { MESSAGE_BYTES = 512 };

const char *const raft_db_sql[RAFT_DB_STATEMENTS_COUNT] = {
    [RAFT_DB_BEGIN] = "BEGIN IMMEDIATE",
    [RAFT_DB_COMMIT] = "COMMIT",
    [RAFT_DB_APPEND] = ("INSERT INTO log (idx, term, type, checksum, chain, payload)"
                        " VALUES (?1, ?2, ?3, ?4, ?5, ?6)"),
    [RAFT_DB_TRUNCATE] = "DELETE FROM log WHERE idx >= ?1",
    [RAFT_DB_PLACE_AT] = "SELECT term, chain FROM log WHERE idx = ?1",
    [RAFT_DB_CLEAR] = "DELETE FROM log",
    [RAFT_DB_ENTRY_AT] = "SELECT term, type, payload, checksum FROM log WHERE idx = ?1",
    [RAFT_DB_REWRITE] = ("REPLACE INTO log (idx, term, type, checksum, chain, payload)"
                         " VALUES (?1, ?2, ?3, ?4, ?5, ?6)"),
    [RAFT_DB_PUT_STATE] = ("REPLACE INTO state (id, term, vote, commit_index, last_index,"
                           " last_chain, base_index, base_term, base_chain, incarnation, running,"
                           " cluster_index, disk_id, cluster_id, checksum) VALUES (1, ?1, ?2, ?3,"
                           " ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13, ?14)"),
};

enum result raft_db_foreign_cluster(struct raft_db *db, uint64_t index)
{
    static const char remedy[] = "check the peers' addresses; to move this node to the other "
                                 "cluster, start it with an empty data directory";
    char message[MESSAGE_BYTES];
    (void)snprintf(message, sizeof(message),
                   "the configuration at index %llu belongs to a different cluster than this node",
                   (unsigned long long)index);
    if (db->file.failures_are_fatal) {
        storage_fatal("accept an entry for", db->file.path, message, remedy);
    }
    logger_log(LOGGER_ERROR, "%s: %s; %s", db->file.path, message, remedy);
    return RESULT_IDENTITY;
}

/* ---- One file ---- */

static void init(struct raft_db *db, const char *directory)
{
    *db = (struct raft_db){.directory = mem_copy_string(directory)};
}

/* Names the file; nothing is opened. */
static void point_at(struct raft_db *db, uint32_t number)
{
    char path[PATH_MAX];
    raft_db_path(db->directory, number, path);
    sqlite_file_init(&db->file, path, RAFT_DB_REMEDY_CORRUPT);
    db->file.vfs = gather_vfs_name();
    db->number = number;
}

/* One that says that the log goes on elsewhere had all in it when it said so. */
static enum result check_end(struct raft_db *db)
{
    uint32_t goes_on_in = 0;
    enum result result = raft_db_load_mark(db, RAFT_DB_NEXT, &goes_on_in);
    if (result == RESULT_OK && goes_on_in == 0) {
        result = raft_db_load_state(db);
    }
    if (result == RESULT_NOT_FOUND || (result == RESULT_OK && !db->state.running)) {
        return RESULT_OK;
    }
    if (result != RESULT_OK) {
        return result;
    }
    return sqlite_file_corrupt(
        &db->file,
        "the node did not stop cleanly, and the write-ahead log %s-wal, which would hold its last "
        "writes, is missing (if you know that another program opened the file and checkpointed it, "
        "create an empty %s-wal and start again)",
        db->file.path, db->file.path);
}

/* What an end that was not clean leaves has to be there. Connecting makes an empty WAL where there
 * is none, which the next start would find if this one is killed: so it is judged before, through a
 * connection that makes nothing. */
static enum result check_wal_is_there(const char *directory, uint32_t number,
                                      const struct log_store_options *options)
{
    struct raft_db db;
    bool is_new = false;
    init(&db, directory);
    point_at(&db, number);
    db.file.vfs = still_vfs_name();
    enum result result = RESULT_OK;
    if (!sqlite_file_has_wal(&db.file) && sqlite_file_file_bytes(&db.file) > 0) {
        result = sqlite_file_connect(&db.file);
        if (result == RESULT_OK) {
            result = sqlite_file_is_new(&db.file, &is_new);
        }
        if (result == RESULT_OK && !is_new) {
            result = raft_db_read_owner(&db, options);
        }
        if (result == RESULT_OK && !is_new) {
            result = check_end(&db);
        }
    }
    raft_db_close(&db, false);
    return result;
}

/* A WAL that was of another file before must not speak for this one. */
static enum result check_number(struct raft_db *db)
{
    uint32_t number = 0;
    enum result result = raft_db_load_mark(db, RAFT_DB_FILE, &number);
    if (result != RESULT_OK || number == db->number) {
        return result;
    }
    return sqlite_file_corrupt(&db->file, number == 0
                                              ? "its first writes are missing"
                                              : "it holds data that belongs to another log file");
}

/* Before the first write, so that a foreign file stays as it is. */
static enum result read_whose(struct raft_db *db, const struct log_store_options *options)
{
    enum result result = raft_db_read_owner(db, options);
    if (result == RESULT_OK) {
        result = check_number(db);
    }
    return result == RESULT_OK ? raft_db_load_mark(db, RAFT_DB_NEXT, &db->goes_on_in) : result;
}

static enum result connect_file(struct raft_db *db, uint32_t number,
                                const struct log_store_options *options, bool *is_new)
{
    enum result result = check_wal_is_there(db->directory, number, options);
    point_at(db, number);
    db->file.access = options != NULL && number == 0 ? SQLITE_FILE_CREATE : SQLITE_FILE_CHANGE;
    if (result == RESULT_OK) {
        result = sqlite_file_open(&db->file);
    }
    if (result == RESULT_OK) {
        result = sqlite_file_is_new(&db->file, is_new);
    }
    return result == RESULT_OK && !*is_new ? read_whose(db, options) : result;
}

/* ---- All of them ---- */

struct opening {
    const struct log_store_options *options; /* NULL: anybody's, and nothing is changed */
    struct raft_db_numbers files;
    bool is_new;    /* raft.db */
    bool has_state; /* db->state is as the file before said */
};

/* Keeps the state that the file had at its end. Only raft.db may have none: it was emptied. */
static enum result keep_full(struct raft_db *db, struct opening *opening)
{
    enum result result = raft_db_load_state(db);
    opening->has_state = result == RESULT_OK;
    if (result != RESULT_NOT_FOUND) {
        return result == RESULT_OK ? raft_db_keep_full(db) : result;
    }
    if (db->number > 0) {
        return sqlite_file_corrupt(
            &db->file, "it is a completed log file, but its row in table state is missing");
    }
    sqlite_file_close(&db->file, false);
    return RESULT_OK;
}

/* Behind an emptied raft.db some may be gone that were not needed any more; behind any other, none.
 */
static enum result find_next(const struct raft_db *db, const struct opening *opening,
                             uint32_t *number)
{
    uint32_t expected = db->goes_on_in;
    const struct raft_db_numbers *files = &opening->files;
    if (!opening->has_state && files->count > 0 && files->numbers[0] > expected) {
        expected = files->numbers[0];
    }
    if (raft_db_numbers_has(files, expected)) {
        *number = expected;
        return RESULT_OK;
    }
    char path[PATH_MAX];
    raft_db_path(db->directory, expected, path);
    logger_log(LOGGER_ERROR, "%s is missing, but the Raft log continues in it; %s", path,
               RAFT_DB_REMEDY_CORRUPT);
    return RESULT_CORRUPT;
}

/* Connects to the file that is to be written, and to all before it. */
static enum result connect_all(struct raft_db *db, struct opening *opening)
{
    uint32_t number = 0;
    for (;;) {
        bool is_new = false;
        enum result result = connect_file(db, number, opening->options, &is_new);
        if (result == RESULT_OK && is_new && opening->files.count > 0) {
            return sqlite_file_corrupt(&db->file,
                                       "it is missing or empty, but log file number %u exists",
                                       (unsigned)opening->files.numbers[0]);
        }
        opening->is_new = is_new;
        if (result != RESULT_OK || is_new || db->goes_on_in == 0) {
            return result;
        }
        result = keep_full(db, opening);
        if (result == RESULT_OK) {
            result = find_next(db, opening, &number);
        }
        if (result != RESULT_OK) {
            return result;
        }
    }
}

/* Whether a file has a state row, as it gets with the first transaction of the log in it. One that
 * cannot even be read was not finished. */
static bool is_used(const struct raft_db *db, uint32_t number)
{
    struct raft_db probe;
    sqlite3_stmt *statement = NULL;
    init(&probe, db->directory);
    point_at(&probe, number);
    if (!sqlite_file_has_wal(&probe.file)) {
        probe.file.vfs = still_vfs_name();
    }
    int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX;
    bool is_used =
        sqlite3_open_v2(probe.file.path, &probe.file.connection, flags, probe.file.vfs) ==
            SQLITE_OK &&
        sqlite3_db_config(probe.file.connection, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, NULL) ==
            SQLITE_OK &&
        sqlite3_exec(probe.file.connection, "PRAGMA locking_mode = EXCLUSIVE", NULL, NULL, NULL) ==
            SQLITE_OK &&
        sqlite3_prepare_v2(probe.file.connection, "SELECT 1 FROM state", -1, &statement, NULL) ==
            SQLITE_OK &&
        sqlite3_step(statement) == SQLITE_ROW;
    (void)sqlite3_finalize(statement);
    raft_db_close(&probe, false);
    return is_used;
}

/* What was prepared to be written next goes; it is made anew when it is needed. */
static enum result remove_unused(struct raft_db *db, const struct opening *opening)
{
    for (uint32_t i = 0; i < opening->files.count; i++) {
        uint32_t number = opening->files.numbers[i];
        char path[PATH_MAX];
        if (number <= db->number) {
            continue;
        }
        if (is_used(db, number)) {
            return sqlite_file_corrupt(
                &db->file,
                "the log continues in file number %u, but the end of this file is missing",
                (unsigned)number);
        }
        if (opening->options != NULL) {
            raft_db_path(db->directory, number, path);
            (void)unlink(path);
            raft_db_numbers_add(&db->spare_wals, number);
        }
    }
    return RESULT_OK;
}

/* A file that has none yet goes on from the one before it. */
static enum result load_state(struct raft_db *db, const struct opening *opening)
{
    uint64_t after_index = UINT64_MAX;
    enum result result = raft_db_load_state(db);
    enum result found = raft_db_find_begin(db, &after_index);
    db->has_row = result == RESULT_OK;
    if (found != RESULT_OK) {
        return found;
    }
    if (result == RESULT_NOT_FOUND && opening->has_state && after_index == UINT64_MAX) {
        db->is_row_wanted = true;
        result = RESULT_OK;
    } else if (result == RESULT_NOT_FOUND) {
        result = sqlite_file_corrupt(&db->file,
                                     "the row of table state (term, vote and log end) is missing");
    }
    if (result == RESULT_OK) {
        result = raft_db_find_end(db);
    }
    db->state.after_index = after_index == UINT64_MAX ? db->state.last_index : after_index;
    db->stored_state = db->state;
    return result;
}

/* ---- To be written ---- */

static enum result check_was_never_written(struct raft_db *db,
                                           const struct raft_configuration *bootstrap)
{
    /* A node with peers asks them whether its cluster exists. A node without any cannot. */
    if (bootstrap != NULL && bootstrap->members_count == 1 &&
        !raft_db_cluster_id_is_set(bootstrap->cluster_id) &&
        data_dir_has_mark(db->directory, LOG_MEMBERS_NAME)) {
        return sqlite_file_corrupt(&db->file,
                                   "it is missing or empty, but " LOG_MEMBERS_NAME " exists");
    }
    struct log_end end;
    enum result result = log_end_read(db->directory, &end);
    if (result != RESULT_OK || end.term == 0) {
        return result;
    }
    return sqlite_file_corrupt(
        &db->file, "it is missing or empty, but the Raft log was durable up to index %llu",
        (unsigned long long)end.index);
}

/* A new file's name must be on disk as well before anything in it counts. */
static enum result create_new(struct raft_db *db, const struct log_store_options *options)
{
    enum result result = raft_db_create_schema(db, options);
    if (result != RESULT_OK) {
        return result;
    }
    return data_dir_sync(options->directory);
}

/* Until a file is written to, nothing shows that the end of the one before it was flushed: the
 * process that wrote it may have been killed before. */
static enum result secure_change_of_file(const struct raft_db *db)
{
    char path[PATH_MAX];
    if (db->has_row || db->full_count == 0) {
        return RESULT_OK;
    }
    raft_db_wal_path(db->directory, db->full[db->full_count - 1].number, path);
    return wal_renew(path);
}

static enum result prepare_connected(struct raft_db *db, struct opening *opening)
{
    const struct log_store_options *options = opening->options;
    enum result result = sqlite_file_configure(&db->file, options->wal_bytes_max);
    if (result == RESULT_OK && opening->is_new) {
        result = create_new(db, options);
    } else if (result == RESULT_OK && db->format_version == RAFT_DB_FORMAT_WITHOUT_DISK) {
        result = raft_db_upgrade(db, options);
    }
    if (result == RESULT_OK) {
        result =
            sqlite_file_prepare(&db->file, raft_db_sql, RAFT_DB_STATEMENTS_COUNT, db->statements);
    }
    if (result == RESULT_OK) {
        result = load_state(db, opening);
    }
    return result == RESULT_OK ? secure_change_of_file(db) : result;
}

enum result raft_db_open(struct raft_db *db, const struct log_store_options *options, bool *created)
{
    ASSERT(options->wal_bytes_max > 0);
    struct opening opening = {.options = options};
    init(db, options->directory);
    enum result result = raft_db_find_files(db->directory, &opening.files, &db->spare_wals);
    if (result == RESULT_OK) {
        result = connect_all(db, &opening);
    }
    if (result == RESULT_OK && opening.is_new) {
        result = check_was_never_written(db, options->bootstrap);
    }
    if (result == RESULT_OK) {
        result = remove_unused(db, &opening);
    }
    if (result == RESULT_OK) {
        result = prepare_connected(db, &opening);
        *created = opening.is_new;
    }
    raft_db_numbers_deinit(&opening.files);
    return result;
}

/* ---- To be read ---- */

static enum result open_all_as_is(struct raft_db *db, struct opening *opening)
{
    enum result result = connect_all(db, opening);
    if (result == RESULT_OK && opening->is_new) {
        return sqlite_file_corrupt(&db->file, "it has no tables");
    }
    if (result == RESULT_OK && db->format_version == RAFT_DB_FORMAT_WITHOUT_DISK) {
        logger_log(LOGGER_ERROR,
                   "%s has format version %d; start its node once to upgrade it to version %d",
                   db->file.path, RAFT_DB_FORMAT_WITHOUT_DISK, RAFT_DB_FORMAT_ALONE);
        return RESULT_VERSION;
    }
    if (result == RESULT_OK) {
        result = remove_unused(db, opening);
    }
    return result == RESULT_OK ? load_state(db, opening) : result;
}

enum result raft_db_open_as_is(struct raft_db *db, const char *directory)
{
    char path[PATH_MAX];
    struct stat status;
    struct opening opening = {.options = NULL};
    init(db, directory);
    raft_db_path(directory, 0, path);
    if (stat(path, &status) != 0) {
        logger_log(LOGGER_ERROR, "there is no %s", path);
        return RESULT_NOT_FOUND;
    }
    enum result result = raft_db_find_files(directory, &opening.files, &db->spare_wals);
    if (result == RESULT_OK) {
        result = open_all_as_is(db, &opening);
    }
    raft_db_numbers_deinit(&opening.files);
    return result;
}

enum result raft_db_prepare(struct raft_db *db, uint32_t wal_bytes_max)
{
    enum result result = sqlite_file_configure(&db->file, wal_bytes_max);
    return result != RESULT_OK ? result
                               : sqlite_file_prepare(&db->file, raft_db_sql,
                                                     RAFT_DB_STATEMENTS_COUNT, db->statements);
}

void raft_db_make_failures_fatal(struct raft_db *db)
{
    db->file.failures_are_fatal = true;
    for (uint32_t i = 0; i < db->full_count; i++) {
        db->full[i].file.failures_are_fatal = true;
    }
}

/* ---- The end ---- */

void raft_db_close(struct raft_db *db, bool is_clean)
{
    log_end_close(db);
    raft_db_close_others(db, is_clean);
    raft_db_finalize(db);
    sqlite_file_close(&db->file, is_clean);
    buf_deinit(&db->bootstrap);
    mem_free(db->directory);
    *db = (struct raft_db){.file = {0}};
}
