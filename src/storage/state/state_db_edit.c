/* state_db_edit.c -- changes one row of a state file in place, for a restore. */
#include <inttypes.h>
#include <stdio.h>

#include "base/min_max.h"
#include "storage/state/state_db.h"

/* Appends the packed bytes from at to end, which must not precede db->packed_bytes. */
static enum result move_bytes(struct state_cursor *cursor, uint64_t at, uint64_t end)
{
    struct buf bytes = {0};
    enum result result = RESULT_OK;
    for (; at < end && result == RESULT_OK; at += STATE_DB_PAGE_BYTES) {
        buf_clear(&bytes);
        result = state_chunks_read(cursor, at, min_u64(end - at, STATE_DB_PAGE_BYTES), &bytes);
        state_cursor_leave(cursor);
        result = result == RESULT_OK ? state_chunks_append(cursor->db, buf_slice(&bytes)) : result;
    }
    buf_deinit(&bytes);
    return result == RESULT_NOT_FOUND
               ? sqlite_file_corrupt(&cursor->db->file, "it lacks a part of a value")
               : result;
}

/* A packed file must have no unused bytes, so the later values move down. */
static enum result remove_bytes(struct state_cursor *cursor, uint64_t start, uint64_t size)
{
    static const char *const put[] = {"REPLACE INTO chunks VALUES (?1, ?2)"};
    struct state_db *db = cursor->db;
    uint64_t end = 0;
    char sql[256];
    db->packed_bytes = start - start % STATE_DB_CHUNK_BYTES;
    enum result result = sqlite_file_read_number(&db->file, "SELECT sum(size) FROM rows", &end);
    result = result == RESULT_OK ? sqlite_file_prepare(&db->file, put, 1, &db->put_part) : result;
    result = result == RESULT_OK ? move_bytes(cursor, db->packed_bytes, start) : result;
    result = result == RESULT_OK ? move_bytes(cursor, start + size, end) : result;
    result = result == RESULT_OK ? state_chunks_flush(db) : result;
    (void)snprintf(sql, sizeof(sql),
                   "DELETE FROM chunks WHERE id >= %" PRIu64
                   "; UPDATE rows SET start = start - %" PRIu64 " WHERE start > %" PRIu64,
                   (db->packed_bytes + STATE_DB_CHUNK_BYTES - 1) / STATE_DB_CHUNK_BYTES, size,
                   start);
    return result == RESULT_OK ? sqlite_file_run(&db->file, sql, "move the values of") : result;
}

/* The new value is stored in its row, which is valid at any size. */
static enum result update_row(struct state_db *db, const struct state_row *row)
{
    const char *const sql[] = {
        "UPDATE rows SET checksum = ?3, value = ?4 WHERE slot = ?1 AND key = ?2",
        db->layout == STATE_LAYOUT_PACKED
            ? "UPDATE rows SET start = NULL, size = NULL WHERE slot = ?1 AND key = ?2"
            : "DELETE FROM parts WHERE slot = ?1 AND key = ?2"};
    sqlite3_stmt *statements[2] = {NULL, NULL};
    enum result result = sqlite_file_prepare(&db->file, sql, 2, statements);
    if (result == RESULT_OK) {
        sqlite_file_bind_number(statements[0], 3, state_db_row_checksum(row));
        sqlite_file_bind_bytes(statements[0], 4, row->value);
    }
    for (int i = 0; i < 2; i++) {
        if (result == RESULT_OK) {
            sqlite_file_bind_number(statements[i], 1, row->slot);
            sqlite_file_bind_bytes(statements[i], 2, row->key);
            result = sqlite_file_step(&db->file, statements[i], "write a row to");
        }
        (void)sqlite3_finalize(statements[i]);
    }
    return result;
}

static enum result replace_value(struct state_cursor *cursor, struct slice key, struct slice value)
{
    struct state_db *db = cursor->db;
    struct state_row row = cursor->row;
    const uint64_t size = db->layout == STATE_LAYOUT_PACKED ? cursor->parts_count : 0;
    const uint64_t start = size == 0 ? 0 : (uint64_t)sqlite3_column_int64(cursor->rows, 7);
    row.key = key;
    row.value = value;
    db->totals.rows_sum += state_db_row_checksum(&row) - state_db_row_checksum(&cursor->row);
    state_cursor_leave(cursor);
    const enum result result = size == 0 ? RESULT_OK : remove_bytes(cursor, start, size);
    return result == RESULT_OK ? update_row(db, &row) : result;
}

enum result state_db_edit_library(const char *path, struct slice key, state_db_editor *edit,
                                  const void *context)
{
    static const struct sqlite_file_pragma no_journal = {"journal_mode", "OFF", "off"};
    struct state_db db;
    struct state_cursor cursor = {.db = NULL};
    struct buf value = {0};
    enum result result = state_db_open_file(&db, path);
    result = result == RESULT_OK ? sqlite_file_set_pragma(&db.file, &no_journal) : result;
    result = result == RESULT_OK ? state_cursor_begin_finding(&cursor, &db) : result;
    result =
        result == RESULT_OK ? state_cursor_find(&cursor, STATE_ROW_LIBRARY_SLOT, key, key) : result;
    result = result == RESULT_OK ? sqlite_file_run(&db.file, "BEGIN", "write") : result;
    if (result == RESULT_OK) {
        edit(context, cursor.row.value, &value);
        result = replace_value(&cursor, key, buf_slice(&value));
    }
    state_cursor_end(&cursor);
    result = result == RESULT_OK ? state_db_put_meta(&db, &db.meta) : result;
    result = result == RESULT_OK ? sqlite_file_run(&db.file, "COMMIT", "flush") : result;
    state_db_close(&db, false);
    buf_deinit(&value);
    return result;
}
