/* log_rows.c -- see log_rows.h. */
#include "storage/log/log_rows.h"

#include "base/mem.h"
#include "storage/log/log_checksum.h"

enum { ROW_BYTES = 32 }; /* counted beside each payload, so that small entries are limited too */

enum column { INDEX, TERM, TYPE, CHECKSUM, CHAIN, PAYLOAD_BYTES, SMALL_PAYLOAD };

struct reading {
    struct sqlite_file *file;
    struct log_range range;
    struct log_fetched *out;
    uint32_t capacity;
    uint64_t bytes;
    uint64_t chain; /* of the previous row, if has_chain */
    bool has_chain;
};

static uint64_t number_at(sqlite3_stmt *row, int column)
{
    return (uint64_t)sqlite3_column_int64(row, column);
}

enum result log_rows_read_link(struct sqlite_file *file, uint64_t index, struct log_link *out)
{
    static const char sql[] = "SELECT checksum, chain FROM log WHERE idx = ?1";
    sqlite3_stmt *row = NULL;
    int code = sqlite3_prepare_v2(file->connection, sql, -1, &row, NULL);
    if (code == SQLITE_OK) {
        sqlite_file_bind_number(row, 1, index);
        code = sqlite3_step(row);
    }
    enum result result = RESULT_OK;
    if (code == SQLITE_ROW) {
        *out = (struct log_link){number_at(row, 0), number_at(row, 1)};
    } else {
        result =
            code == SQLITE_DONE ? RESULT_NOT_FOUND : sqlite_file_failed(file, "read the log in");
    }
    (void)sqlite3_finalize(row);
    return result;
}

/* As a column, the payload would be in memory twice. */
static enum result read_large(struct sqlite_file *file, uint64_t index, struct blob *payload)
{
    sqlite3_blob *handle = NULL;
    int code = sqlite3_blob_open(file->connection, "main", "log", "payload", (sqlite3_int64)index,
                                 0, &handle);
    if (code == SQLITE_OK) {
        code = sqlite3_blob_read(handle, payload->bytes, (int)payload->size, 0);
    }
    enum result result =
        code == SQLITE_OK ? RESULT_OK : sqlite_file_failed(file, "read the log in");
    (void)sqlite3_blob_close(handle);
    return result;
}

static enum result check_row(struct reading *reading, sqlite3_stmt *row,
                             const struct raft_entry *entry)
{
    uint64_t checksum = log_checksum_of(entry);
    uint64_t chain = number_at(row, CHAIN);
    bool follows = !reading->has_chain || chain == log_checksum_chain(reading->chain, checksum);
    if (number_at(row, INDEX) != entry->index || number_at(row, CHECKSUM) != checksum || !follows) {
        return sqlite_file_corrupt(reading->file,
                                   "the log row of index %llu is missing, or does not match its "
                                   "checksum or the chain",
                                   (unsigned long long)entry->index);
    }
    reading->chain = chain;
    reading->has_chain = true;
    return RESULT_OK;
}

static enum result take_row(struct reading *reading, sqlite3_stmt *row)
{
    struct log_fetched *out = reading->out;
    uint64_t bytes = number_at(row, PAYLOAD_BYTES);
    reading->bytes += bytes + ROW_BYTES;
    if (out->count > 0 ? reading->bytes > LOG_FETCH_BYTES
                       : bytes > LOG_FETCH_BYTES && reading->range.refuses_large) {
        return RESULT_LIMIT;
    }
    struct raft_entry entry = {.index = reading->range.from_index + out->count,
                               .term = number_at(row, TERM),
                               .type = (enum raft_entry_type)number_at(row, TYPE)};
    enum result result = RESULT_OK;
    if (bytes > LOG_FETCH_BYTES) {
        entry.payload = blob_create((uint32_t)bytes);
        result = read_large(reading->file, number_at(row, INDEX), entry.payload);
    } else if (bytes > 0) {
        entry.payload = blob_copy(sqlite_file_column_bytes(row, SMALL_PAYLOAD));
    }
    result = result == RESULT_OK ? check_row(reading, row, &entry) : result;
    if (result != RESULT_OK) {
        blob_release(entry.payload); /* No other thread has seen it. */
        return result;
    }
    out->entries = mem_grow(out->entries, out->count, &reading->capacity, sizeof(entry));
    out->entries[out->count++] = entry;
    return RESULT_OK;
}

static enum result read_rows(struct reading *reading)
{
    static const char sql[] = "SELECT idx, term, type, checksum, chain, length(payload),"
                              " CASE WHEN length(payload) <= ?3 THEN payload END"
                              " FROM log WHERE idx >= ?1 AND idx <= ?2 ORDER BY idx";
    sqlite3_stmt *row = NULL;
    enum result result = RESULT_OK;
    int code = sqlite3_prepare_v2(reading->file->connection, sql, -1, &row, NULL);
    if (code == SQLITE_OK) {
        sqlite_file_bind_number(row, 1, reading->range.from_index);
        sqlite_file_bind_number(row, 2, reading->range.upto_index);
        sqlite_file_bind_number(row, 3, LOG_FETCH_BYTES);
        code = sqlite3_step(row);
    }
    while (code == SQLITE_ROW && (result = take_row(reading, row)) == RESULT_OK) {
        code = sqlite3_step(row);
    }
    if (result == RESULT_OK) {
        result = code == SQLITE_DONE ? RESULT_NOT_FOUND
                                     : sqlite_file_failed(reading->file, "read the log in");
    }
    (void)sqlite3_finalize(row);
    return reading->out->count > 0 ? RESULT_OK : result;
}

enum result log_rows_read(struct sqlite_file *file, struct log_range range, struct log_fetched *out)
{
    struct log_link previous = {0};
    enum result result = log_rows_read_link(file, range.from_index - 1, &previous);
    struct reading reading = {.file = file,
                              .range = range,
                              .out = out,
                              .chain = previous.chain,
                              .has_chain = result == RESULT_OK};
    return result == RESULT_OK || result == RESULT_NOT_FOUND ? read_rows(&reading) : result;
}
