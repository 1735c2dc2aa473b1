/* raft_db_read.c -- single entries of a log that was verified when it was opened. */
#include "base/logger.h"
#include "storage/log/log_checksum.h"
#include "storage/log/raft_db.h"

uint64_t raft_db_full_end(const struct raft_db *db, uint32_t at)
{
    uint64_t end = db->state.after_index;
    for (uint32_t i = at + 1; i < db->full_count; i++) {
        end = db->full[i].after_index < end ? db->full[i].after_index : end;
    }
    return end;
}

struct raft_db_full *raft_db_find_full(const struct raft_db *db, uint64_t index)
{
    uint32_t at = db->full_count;
    while (at > 0 && index <= db->state.after_index) {
        if (index > db->full[--at].after_index) {
            return &db->full[at];
        }
    }
    return NULL;
}

enum result raft_db_each_row(struct sqlite_file *file, uint64_t from_index, uint64_t upto_index,
                             raft_db_on_row *on_row, void *context)
{
    static const char sql[] = "SELECT idx, term, type, checksum, chain, payload FROM log"
                              " WHERE idx >= ?1 AND idx <= ?2 ORDER BY idx";
    sqlite3_stmt *row = NULL;
    uint64_t read_index = from_index - 1;
    enum result result = RESULT_OK;
    int code = sqlite3_prepare_v2(file->connection, sql, -1, &row, NULL);
    if (code == SQLITE_OK) {
        sqlite_file_bind_number(row, 1, from_index);
        sqlite_file_bind_number(row, 2, upto_index);
        code = sqlite3_step(row);
    }
    while (code == SQLITE_ROW && result == RESULT_OK) {
        read_index = (uint64_t)sqlite3_column_int64(row, 0);
        result = on_row(row, context);
        code = result == RESULT_OK ? sqlite3_step(row) : code;
    }
    if (result == RESULT_OK && code != SQLITE_DONE) {
        logger_log(LOGGER_ERROR, "%s: the log cannot be read after index %llu", file->path,
                   (unsigned long long)read_index);
        result = sqlite_file_failed(file, "read the log in");
    }
    (void)sqlite3_finalize(row);
    return result;
}

enum result raft_db_read_place(struct raft_db *db, uint64_t index, uint64_t *term, uint64_t *chain)
{
    struct raft_db_full *full = raft_db_find_full(db, index);
    enum result result = full == NULL ? RESULT_OK : raft_db_full_open(db, full);
    if (result != RESULT_OK) {
        return result;
    }
    sqlite3_stmt *statement = full == NULL ? db->statements[RAFT_DB_PLACE_AT] : full->place_at;
    struct sqlite_file *file = full == NULL ? &db->file : &full->file;
    sqlite_file_bind_number(statement, 1, index);
    int code = sqlite3_step(statement);
    if (code == SQLITE_ROW) {
        *term = (uint64_t)sqlite3_column_int64(statement, 0);
        *chain = (uint64_t)sqlite3_column_int64(statement, 1);
    } else if (code == SQLITE_DONE) {
        result = sqlite_file_corrupt(file, "the log row of index %llu is missing",
                                     (unsigned long long)index);
    } else {
        result = sqlite_file_failed(file, "read the log in");
    }
    (void)sqlite3_reset(statement);
    return result;
}

enum result raft_db_read_entry(struct raft_db *db, uint64_t index, struct raft_entry *out)
{
    struct raft_db_full *full = raft_db_find_full(db, index);
    enum result result = full == NULL ? RESULT_OK : raft_db_full_open(db, full);
    if (result != RESULT_OK) {
        return result;
    }
    sqlite3_stmt *statement = full == NULL ? db->statements[RAFT_DB_ENTRY_AT] : full->entry_at;
    struct sqlite_file *file = full == NULL ? &db->file : &full->file;
    sqlite_file_bind_number(statement, 1, index);
    if (sqlite3_step(statement) == SQLITE_ROW) {
        struct slice payload = sqlite_file_column_bytes(statement, 2);
        struct raft_entry entry = {.index = index,
                                   .term = (uint64_t)sqlite3_column_int64(statement, 0),
                                   .type = (enum raft_entry_type)sqlite3_column_int64(statement, 1),
                                   .payload = payload.size == 0 ? NULL : blob_copy(payload)};
        if ((uint64_t)sqlite3_column_int64(statement, 3) == log_checksum_of(&entry)) {
            *out = entry;
        } else {
            blob_release(entry.payload);
            result =
                sqlite_file_corrupt(file, "the log row of index %llu does not match its checksum",
                                    (unsigned long long)index);
        }
    } else {
        result = sqlite_file_failed(file, "read the log in");
    }
    (void)sqlite3_reset(statement);
    return result;
}

enum result raft_db_read_some(struct raft_db *db, uint64_t index, uint64_t bytes_max,
                              struct raft_entry *entries, uint32_t *entries_count)
{
    uint32_t count_max = *entries_count;
    uint64_t bytes = 0;
    enum result result = RESULT_OK;
    *entries_count = 0;
    while (index > db->state.base_index && index <= db->state.last_index &&
           *entries_count < count_max && bytes < bytes_max) {
        result = raft_db_read_entry(db, index++, &entries[*entries_count]);
        if (result != RESULT_OK) {
            break;
        }
        bytes += raft_entry_bytes(&entries[(*entries_count)++]);
    }
    return result;
}
