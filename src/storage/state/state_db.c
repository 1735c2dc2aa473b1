/* state_db.c -- opens a state file: its tables, whose it is. */
#include "storage/state/state_db.h"

#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/hash.h"
#include "base/logger.h"
#include "base/mem.h"
#include "storage/file/data_dir.h"
#include "storage/sqlite/direct_vfs.h"
#include "storage/sqlite/gentle_vfs.h"
#include "storage/sqlite/still_vfs.h"

#define IDENTITY_CHECKSUM_SEED UINT64_C(0x7175737461746964)

enum { PATH_BYTES = 4096, TABLES_COUNT = 4, WAL_BYTES_KEPT = 0 };

/* An empty one is made under this name. */
#define NEW_NAME "state.new" STATE_FILE_TEMPORARY

#define REMEDY_FOREIGN "copy this file again from its source"

#define IDENTITY_SQL                                                                               \
    "CREATE TABLE identity (id INTEGER PRIMARY KEY, format_version INTEGER NOT NULL,"              \
    " node_name BLOB NOT NULL, node_id INTEGER NOT NULL, checksum INTEGER NOT NULL) STRICT"
#define META_SQL                                                                                   \
    "CREATE TABLE meta (id INTEGER PRIMARY KEY, idx INTEGER NOT NULL, term INTEGER NOT NULL,"      \
    " clock_ms INTEGER NOT NULL, state_hash INTEGER NOT NULL, rows_count INTEGER NOT NULL,"        \
    " rows_sum INTEGER NOT NULL, next_slot INTEGER NOT NULL, slots BLOB NOT NULL,"                 \
    " configuration BLOB NOT NULL, replica_state BLOB NOT NULL, checksum INTEGER NOT NULL) STRICT"
#define ROWS_SQL(more_columns)                                                                     \
    "CREATE TABLE rows (slot INTEGER NOT NULL, key BLOB NOT NULL, type INTEGER NOT NULL,"          \
    " expiry INTEGER NOT NULL, modified INTEGER NOT NULL, checksum INTEGER NOT NULL,"              \
    " value BLOB," more_columns " PRIMARY KEY (slot, key)) STRICT, WITHOUT ROWID"
#define PARTS_SQL                                                                                  \
    "CREATE TABLE parts (slot INTEGER NOT NULL, key BLOB NOT NULL, part INTEGER NOT NULL,"         \
    " value BLOB NOT NULL, PRIMARY KEY (slot, key, part)) STRICT, WITHOUT ROWID"
#define CHUNKS_SQL "CREATE TABLE chunks (id INTEGER PRIMARY KEY, bytes BLOB NOT NULL) STRICT"

/* In the order of their names. A file with other tables is none of ours, or was tampered with. */
static const char *const tables_sql[][TABLES_COUNT] = {
    [STATE_LAYOUT_ROWS] = {IDENTITY_SQL, META_SQL, PARTS_SQL, ROWS_SQL("")},
    [STATE_LAYOUT_PACKED] = {CHUNKS_SQL, IDENTITY_SQL, META_SQL,
                             ROWS_SQL(" start INTEGER, size INTEGER,")},
};

static enum result check_tables(struct state_db *db)
{
    static const char sql[] = "SELECT sql FROM sqlite_schema ORDER BY name";
    sqlite3_stmt *statement = NULL;
    if (sqlite3_prepare_v2(db->file.connection, sql, -1, &statement, NULL) != SQLITE_OK) {
        return sqlite_file_failed(&db->file, "read the tables of");
    }
    int count = 0;
    int code = sqlite3_step(statement);
    bool are_ours = true;
    for (; code == SQLITE_ROW && are_ours; code = sqlite3_step(statement)) {
        const char *text = (const char *)sqlite3_column_text(statement, 0);
        are_ours = count < TABLES_COUNT && text != NULL &&
                   strcmp(text, tables_sql[db->layout][count]) == 0;
        count++;
    }
    enum result result = RESULT_OK;
    if (!are_ours || (code == SQLITE_DONE && count != TABLES_COUNT)) {
        result = sqlite_file_corrupt(&db->file, "its tables are not those of a state file");
    } else if (code != SQLITE_DONE) {
        result = sqlite_file_failed(&db->file, "read the tables of");
    }
    (void)sqlite3_finalize(statement);
    return result;
}

struct identity {
    uint64_t format_version;
    char node_name[LIMIT_NODE_NAME_BYTES];
    uint64_t node_id;
};

static uint64_t identity_checksum(const struct identity *identity)
{
    uint8_t numbers[16];
    bytes_set_u64(numbers, identity->format_version);
    bytes_set_u64(numbers + 8, identity->node_id);
    uint64_t sum = hash_bytes(IDENTITY_CHECKSUM_SEED, slice_of(numbers, sizeof(numbers)));
    return hash_bytes(sum, slice_of_string(identity->node_name));
}

/* Before the tables are compared: those of another version may differ. version_max does not apply
 * to packed files, which are accepted everywhere. */
static enum result check_version(struct state_db *db, int version_max)
{
    static const char sql[] = "SELECT format_version FROM identity";
    sqlite3_stmt *statement = NULL;
    enum result result = RESULT_OK;
    int code = sqlite_file_ask(&db->file, sql, &statement);
    if (code == SQLITE_ROW) {
        sqlite3_int64 version = sqlite3_column_int64(statement, 0);
        if (version == STATE_DB_FORMAT_VERSION_PACKED) {
            db->layout = STATE_LAYOUT_PACKED;
        } else if (version < STATE_DB_FORMAT_VERSION_MIN || version > version_max) {
            logger_log(
                LOGGER_ERROR,
                "%s has format version %lld, this program writes %d and %d; start the version of "
                "the program that wrote it",
                db->file.path, (long long)version, STATE_DB_FORMAT_VERSION,
                STATE_DB_FORMAT_VERSION_PACKED);
            result = RESULT_VERSION;
        }
    } else if (code == SQLITE_DONE || (code & 0xff) == SQLITE_ERROR) {
        result = sqlite_file_corrupt(&db->file,
                                     "it has no format version, so it is not a Quorum state file");
    } else {
        result = sqlite_file_failed(&db->file, "read");
    }
    (void)sqlite3_finalize(statement);
    return result;
}

static enum result read_identity(struct state_db *db, struct identity *out)
{
    static const char sql[] = "SELECT format_version, node_name, node_id, checksum FROM identity";
    sqlite3_stmt *statement = NULL;
    enum result result = RESULT_OK;
    if (sqlite3_prepare_v2(db->file.connection, sql, -1, &statement, NULL) != SQLITE_OK ||
        sqlite3_step(statement) != SQLITE_ROW) {
        result = sqlite_file_failed(&db->file, "read");
    } else {
        struct slice name = sqlite_file_column_bytes(statement, 1);
        out->format_version = (uint64_t)sqlite3_column_int64(statement, 0);
        if (name.size > 0 && name.size < sizeof(out->node_name)) {
            memcpy(out->node_name, name.bytes, name.size);
        }
        out->node_id = (uint64_t)sqlite3_column_int64(statement, 2);
        if ((uint64_t)sqlite3_column_int64(statement, 3) != identity_checksum(out)) {
            result =
                sqlite_file_corrupt(&db->file, "the checksum of table identity does not match");
        }
    }
    (void)sqlite3_finalize(statement);
    return result;
}

enum result state_db_read_owner(struct state_db *db, char name[LIMIT_NODE_NAME_BYTES], uint64_t *id)
{
    struct identity found = {0};
    const enum result result = read_identity(db, &found);
    memcpy(name, found.node_name, LIMIT_NODE_NAME_BYTES);
    *id = found.node_id;
    return result;
}

enum result state_db_check_identity(struct state_db *db, const struct state_store_options *options)
{
    struct identity found = {0};
    enum result result = read_identity(db, &found);
    if (result != RESULT_OK) {
        return result;
    }
    return sqlite_file_check_owner(
        &db->file, (struct sqlite_file_owner){found.node_name, found.node_id},
        (struct sqlite_file_owner){options->node_name, options->node_id});
}

static enum result put_identity(struct state_db *db, const struct state_store_options *options,
                                uint64_t format_version)
{
    static const char sql[] = "REPLACE INTO identity (id, format_version, node_name, node_id,"
                              " checksum) VALUES (1, ?1, ?2, ?3, ?4)";
    ASSERT(strlen(options->node_name) < LIMIT_NODE_NAME_BYTES);
    struct identity identity = {.format_version = format_version, .node_id = options->node_id};
    (void)snprintf(identity.node_name, sizeof(identity.node_name), "%s", options->node_name);
    sqlite3_stmt *statement = NULL;
    if (sqlite3_prepare_v2(db->file.connection, sql, -1, &statement, NULL) != SQLITE_OK) {
        return sqlite_file_failed(&db->file, "write the identity of");
    }
    sqlite_file_bind_number(statement, 1, identity.format_version);
    sqlite_file_bind_bytes(statement, 2, slice_of_string(identity.node_name));
    sqlite_file_bind_number(statement, 3, identity.node_id);
    sqlite_file_bind_number(statement, 4, identity_checksum(&identity));
    enum result result = sqlite_file_step(&db->file, statement, "write the identity of");
    (void)sqlite3_finalize(statement);
    return result;
}

enum result state_db_put_identity(struct state_db *db, const struct state_store_options *options)
{
    return put_identity(db, options,
                        db->layout == STATE_LAYOUT_PACKED ? STATE_DB_FORMAT_VERSION_PACKED
                                                          : STATE_DB_FORMAT_VERSION);
}

enum result state_db_put_difference(struct state_db *db, const struct state_store_options *options)
{
    return put_identity(db, options, STATE_DB_FORMAT_VERSION_DIFFERENCE);
}

enum result state_db_make_tables(struct state_db *db, const struct state_store_options *options)
{
    enum result result = RESULT_OK;
    for (int i = 0; i < TABLES_COUNT && result == RESULT_OK; i++) {
        result = sqlite_file_run(&db->file, tables_sql[db->layout][i], "create the tables of");
    }
    return result == RESULT_OK ? state_db_put_identity(db, options) : result;
}

static enum result check_file(struct state_db *db, int version_max)
{
    enum result result = check_version(db, version_max);
    return result == RESULT_OK ? check_tables(db) : result;
}

/* ---- The base at a start ---- */

static void path_of(const struct state_store_options *options, const char *name,
                    char out[PATH_BYTES])
{
    (void)snprintf(out, PATH_BYTES, "%s/%s", options->directory, name);
}

enum result state_db_write_empty(const struct state_store_options *options,
                                 const struct state_meta *meta)
{
    char path[PATH_BYTES];
    path_of(options, NEW_NAME, path);
    struct state_db db;
    enum result result = state_db_create(&db, path, options, STATE_LAYOUT_ROWS, 0);
    if (result == RESULT_OK) {
        return state_db_finish(&db, meta, NULL);
    }
    state_db_close(&db, false);
    return result;
}

enum result state_db_place_empty(const struct state_store_options *options)
{
    char path[PATH_BYTES];
    char place[PATH_BYTES];
    path_of(options, NEW_NAME, path);
    path_of(options, "state.db", place);
    return state_file_put_in_place(path, place);
}

/* Folds in the write-ahead log, and leaves the mode in which there is one. Its content is written
 * and flushed again: after a failed fsync before the last end, what was just read may have come
 * from memory alone (fault S4). */
static enum result leave_wal_mode(struct state_db *db)
{
    static const struct sqlite_file_pragma alone = {"journal_mode", "DELETE", "delete"};
    enum result result = sqlite_file_configure(&db->file, WAL_BYTES_KEPT);
    if (result == RESULT_OK) {
        result = sqlite_file_checkpoint(&db->file, SQLITE_CHECKPOINT_TRUNCATE);
    }
    return result == RESULT_OK ? sqlite_file_set_pragma(&db->file, &alone) : result;
}

static enum result settle_connected(struct state_db *db, const struct state_store_options *options,
                                    bool *is_new)
{
    enum result result = sqlite_file_is_new(&db->file, is_new);
    if (result != RESULT_OK || *is_new) {
        return result;
    }
    bool is_in_wal_mode = false;
    result = check_file(db, STATE_DB_FORMAT_VERSION);
    if (result == RESULT_OK) {
        /* Before the first write, so that a foreign file stays as it is. */
        result = state_db_check_identity(db, options);
    }
    if (result == RESULT_OK) {
        result = sqlite_file_is_in_wal_mode(&db->file, &is_in_wal_mode);
    }
    return result == RESULT_OK && is_in_wal_mode ? leave_wal_mode(db) : result;
}

enum result state_db_settle(const struct state_store_options *options)
{
    char path[PATH_BYTES];
    struct state_db db = {.file = {0}};
    bool is_new = false;
    path_of(options, "state.db", path);
    sqlite_file_init(&db.file, path, STATE_DB_REMEDY_CORRUPT);
    db.file.access = SQLITE_FILE_CREATE;
    enum result result = sqlite_file_open(&db.file);
    if (result == RESULT_OK) {
        result = settle_connected(&db, options, &is_new);
    }
    state_db_close(&db, result == RESULT_OK);
    if (result == RESULT_OK && is_new) {
        result = state_db_write_empty(options, &(struct state_meta){0});
        return result == RESULT_OK ? state_db_place_empty(options) : result;
    }
    /* What a crash renamed may not have its name for good yet. */
    return result == RESULT_OK ? data_dir_sync(options->directory) : result;
}

/* ---- Any file ---- */

/* A connected file of any node, read without being trusted. */
static enum result read_connected(struct state_db *db, int version_max)
{
    static const struct sqlite_file_pragma untrusting[] = {
        {"mmap_size", "0", "0"}, {"cell_size_check", "ON", "1"}, {"trusted_schema", "OFF", "0"}};
    enum result result = state_db_size_cache(db, false);
    for (size_t i = 0; i < sizeof(untrusting) / sizeof(untrusting[0]); i++) {
        if (result == RESULT_OK) {
            result = sqlite_file_set_pragma(&db->file, &untrusting[i]);
        }
    }
    if (result == RESULT_OK) {
        result = check_file(db, version_max);
    }
    if (result == RESULT_OK) {
        struct identity unused = {0};
        result = read_identity(db, &unused);
    }
    return result == RESULT_OK ? state_db_load_meta(db) : result;
}

enum result state_db_open_still(struct state_db *db, const char *path)
{
    return state_db_open_span(db, path, (struct still_span){0, 0});
}

enum result state_db_open_span(struct state_db *db, const char *path, struct still_span span)
{
    *db = (struct state_db){.file = {0}};
    sqlite_file_init(&db->file, path, STATE_DB_REMEDY_CORRUPT);
    db->file.vfs = still_vfs_name();
    db->file.access = SQLITE_FILE_READ;
    enum result result = sqlite_file_connect(&db->file);
    if (result != RESULT_OK) {
        return result;
    }
    still_vfs_narrow(db->file.connection, span);
    return read_connected(db, STATE_DB_FORMAT_VERSION);
}

enum result state_db_open_per_read(struct state_db *db, const char *path, struct still_span span)
{
    *db = (struct state_db){.file = {0}};
    sqlite_file_init(&db->file, path, STATE_DB_REMEDY_CORRUPT);
    enum result result =
        direct_vfs_connect(&db->file, (struct direct_source){-1, db->file.path, span});
    return result == RESULT_OK ? read_connected(db, STATE_DB_FORMAT_VERSION) : result;
}

enum result state_db_open_held(struct state_db *db, struct held_file file)
{
    return state_db_open_held_span(db, file, (struct still_span){0, 0});
}

enum result state_db_open_held_span(struct state_db *db, struct held_file file,
                                    struct still_span span)
{
    *db = (struct state_db){.file = {0}};
    sqlite_file_init(&db->file, file.path, REMEDY_FOREIGN);
    enum result result = direct_vfs_connect(
        &db->file, (struct direct_source){.descriptor = file.descriptor, .span = span});
    return result == RESULT_OK ? read_connected(db, STATE_DB_FORMAT_VERSION_DIFFERENCE) : result;
}

enum result state_db_open_file(struct state_db *db, const char *path)
{
    *db = (struct state_db){.file = {0}};
    sqlite_file_init(&db->file, path, REMEDY_FOREIGN);
    enum result result = sqlite_file_connect(&db->file);
    return result == RESULT_OK ? read_connected(db, STATE_DB_FORMAT_VERSION_DIFFERENCE) : result;
}

enum result state_db_open_as_is(struct state_db *db, const char *path)
{
    *db = (struct state_db){.file = {0}};
    sqlite_file_init(&db->file, path, STATE_DB_REMEDY_CORRUPT);
    enum result result = sqlite_file_open(&db->file);
    return result == RESULT_OK ? read_connected(db, STATE_DB_FORMAT_VERSION) : result;
}

enum result state_db_size_cache(struct state_db *db, bool is_one_of_many)
{
    static const struct sqlite_file_pragma few_pages = {"cache_size", "8", "8"};
    static const struct sqlite_file_pragma pages_in_use = {"cache_size", "1", "1"};
    const bool may_shrink = is_one_of_many && db->layout != STATE_LAYOUT_PACKED;
    uint64_t has_parts = 0;
    const enum result result =
        may_shrink
            ? sqlite_file_read_number(&db->file, "SELECT EXISTS (SELECT 1 FROM parts)", &has_parts)
            : RESULT_OK;
    return result == RESULT_OK
               ? sqlite_file_set_pragma(&db->file,
                                        may_shrink && has_parts == 0 ? &pages_in_use : &few_pages)
               : result;
}

void state_db_close(struct state_db *db, bool is_clean)
{
    (void)sqlite3_finalize(db->put);
    (void)sqlite3_finalize(db->put_part);
    (void)sqlite3_finalize(db->put_queue);
    mem_free(db->queue);
    sqlite_file_close(&db->file, is_clean);
    buf_deinit(&db->chunk);
    buf_deinit(&db->replica_state);
    *db = (struct state_db){.file = {0}};
}
