/* state_db_load.c -- the rows of a state file, none believed that does not verify.
 *
 * Checked in this order, so that the message names the first cause: the row's form; its parts; its
 * checksum; that its slot is in use, in a base; and at the end, that the rows add up to what meta
 * says, and that no part is left over.
 */
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/min_max.h"
#include "storage/state/state_db.h"

enum { KEY_TEXT_BYTES = 160, KEY_TEXT_KEY_BYTES = 32, KEPT_VALUE_BYTES = 2 * 1024 * 1024 };

/* The key as a message shows it: its beginning, with everything unusual as \xNN. */
static const char *key_text(struct slice key, char out[KEY_TEXT_BYTES])
{
    size_t used = 0;
    for (size_t i = 0; i < key.size && i < KEY_TEXT_KEY_BYTES; i++) {
        uint8_t byte = key.bytes[i];
        bool is_plain = byte >= ' ' && byte <= '~' && byte != '\\' && byte != '\'';
        used += (size_t)snprintf(out + used, KEY_TEXT_BYTES - used, is_plain ? "%c" : "\\x%02x",
                                 (unsigned)byte);
    }
    (void)snprintf(out + used, KEY_TEXT_BYTES - used, "%s",
                   key.size > KEY_TEXT_KEY_BYTES ? "..." : "");
    return out;
}

static enum result bad_row(struct state_cursor *cursor, const char *what)
{
    char text[KEY_TEXT_BYTES];
    return sqlite_file_corrupt(&cursor->db->file, "the row of key '%s' in slot %u %s",
                               key_text(cursor->row.key, text), (unsigned)cursor->row.slot, what);
}

static struct buf *value_of(struct state_cursor *cursor)
{
    return cursor->shared_value != NULL ? cursor->shared_value : &cursor->value;
}

/* Allocates a long value at once, because growing it would copy it several times. */
static enum result reserve_parts(struct state_cursor *cursor, size_t part_bytes)
{
    static const char *const sql[] = {"SELECT count(*) FROM parts WHERE slot = ?1 AND key = ?2"};
    sqlite3_stmt *count = NULL;
    enum result result = sqlite_file_prepare(&cursor->db->file, sql, 1, &count);
    if (result == RESULT_OK) {
        sqlite_file_bind_number(count, 1, cursor->row.slot);
        sqlite_file_bind_bytes(count, 2, cursor->row.key);
        if (sqlite3_step(count) == SQLITE_ROW) { /* else reading the parts reports the failure */
            uint64_t bytes = (uint64_t)sqlite3_column_int64(count, 0) * part_bytes;
            (void)buf_reserve(value_of(cursor), minus_u64(bytes, buf_size(value_of(cursor))));
        }
    }
    (void)sqlite3_finalize(count);
    return result;
}

static enum result load_parts(struct state_cursor *cursor)
{
    sqlite3_stmt *parts = cursor->parts;
    sqlite_file_bind_number(parts, 1, cursor->row.slot);
    sqlite_file_bind_bytes(parts, 2, cursor->row.key);
    buf_clear(value_of(cursor));
    enum result result = RESULT_OK;
    sqlite3_int64 expected = 0;
    int code = sqlite3_step(parts);
    for (; code == SQLITE_ROW && result == RESULT_OK; expected++) {
        struct slice part = sqlite_file_column_bytes(parts, 1);
        if (sqlite3_column_int64(parts, 0) != expected) {
            result = bad_row(cursor, "lacks a part of its value");
        } else {
            size_t before = buf_size(value_of(cursor));
            buf_append_slice(value_of(cursor), part);
            if (before < KEPT_VALUE_BYTES && before + part.size >= KEPT_VALUE_BYTES) {
                result = reserve_parts(cursor, part.size);
            }
            code = sqlite3_step(parts);
        }
    }
    if (result == RESULT_OK && code != SQLITE_DONE) {
        result = sqlite_file_failed(&cursor->db->file, "read a part of a row of");
    }
    (void)sqlite3_reset(parts);
    cursor->parts_count += (uint64_t)expected;
    cursor->row.value = buf_slice(value_of(cursor));
    return result;
}

static enum result load_chunks(struct state_cursor *cursor)
{
    const sqlite3_int64 start = sqlite3_column_int64(cursor->rows, 7);
    const sqlite3_int64 size = sqlite3_column_int64(cursor->rows, 8);
    buf_clear(value_of(cursor));
    const enum result result =
        start < 0 || size < 0
            ? RESULT_NOT_FOUND
            : state_chunks_read(cursor, (uint64_t)start, (uint64_t)size, value_of(cursor));
    cursor->parts_count += (uint64_t)size;
    cursor->row.value = buf_slice(value_of(cursor));
    return result == RESULT_NOT_FOUND ? bad_row(cursor, "lacks a part of its value") : result;
}

static bool is_packed(const struct state_cursor *cursor)
{
    return cursor->db->layout == STATE_LAYOUT_PACKED;
}

static bool is_type(const struct state_cursor *cursor, sqlite3_int64 type)
{
    bool is_removal = type == STATE_ROW_REMOVED || type == STATE_ROW_SLOT_REMOVED;
    return type >= 0 && type <= STATE_ROW_TYPE_MAX && (!is_removal || cursor->db->holds_changes);
}

static enum result verify_row(struct state_cursor *cursor)
{
    const struct state_row *row = &cursor->row;
    uint64_t checksum = (uint64_t)sqlite3_column_int64(cursor->rows, 5);
    if (checksum != state_db_row_checksum(row)) {
        return bad_row(cursor, "does not match its checksum");
    }
    if (!cursor->db->holds_changes && !state_meta_has_slot(&cursor->db->meta, row->slot)) {
        return bad_row(cursor, "is left over: no database has that slot");
    }
    cursor->read_bytes += state_db_row_bytes(row);
    cursor->totals.rows_count++;
    cursor->totals.rows_sum += checksum;
    return RESULT_OK;
}

enum result state_cursor_load_value(struct state_cursor *cursor)
{
    if (!cursor->is_value_pending) {
        return RESULT_OK;
    }
    cursor->is_value_pending = false;
    enum result result = is_packed(cursor) ? load_chunks(cursor) : load_parts(cursor);
    return result == RESULT_OK ? verify_row(cursor) : result;
}

void state_cursor_drop_value(struct state_cursor *cursor)
{
    buf_clear_and_shrink(value_of(cursor), KEPT_VALUE_BYTES);
    cursor->row.value = slice_of(NULL, 0);
}

static enum result take_row(struct state_cursor *cursor)
{
    sqlite3_stmt *from = cursor->rows;
    struct state_row *row = &cursor->row;
    sqlite3_int64 type = sqlite3_column_int64(from, 2);
    *row = (struct state_row){.slot = (uint32_t)sqlite3_column_int64(from, 0),
                              .type = (enum state_row_type)type,
                              .key = sqlite_file_column_bytes(from, 1),
                              .expiry_ms = sqlite3_column_int64(from, 3),
                              .modified_index = (uint64_t)sqlite3_column_int64(from, 4)};
    if (!is_type(cursor, type)) {
        return bad_row(cursor, "has an invalid type");
    }
    if (sqlite3_column_type(from, 6) == SQLITE_NULL) {
        cursor->is_value_pending = true;
        return cursor->shared_value != NULL ? RESULT_OK : state_cursor_load_value(cursor);
    }
    row->value = sqlite_file_column_bytes(from, 6);
    return verify_row(cursor);
}

/* Only the last chunk is read: the rows have shown that those before it are full. */
#define CHUNK_BYTES_SQL                                                                            \
    "SELECT ifnull((SELECT id * 8152 + length(bytes) FROM chunks ORDER BY id DESC LIMIT 1), 0)"
_Static_assert(STATE_DB_CHUNK_BYTES == 8152, "CHUNK_BYTES_SQL has that number");

static enum result check_totals(struct state_cursor *cursor)
{
    struct sqlite_file *file = &cursor->db->file;
    const struct state_db_totals *expected = &cursor->db->totals;
    uint64_t parts_count = 0;
    if (cursor->totals.rows_count != expected->rows_count) {
        return sqlite_file_corrupt(file, "it has %llu rows and must have %llu",
                                   (unsigned long long)cursor->totals.rows_count,
                                   (unsigned long long)expected->rows_count);
    }
    if (cursor->totals.rows_sum != expected->rows_sum) {
        return sqlite_file_corrupt(
            file,
            "each row is intact, but the rows do not match this snapshot (one of them is stale)");
    }
    const char *sql = is_packed(cursor) ? CHUNK_BYTES_SQL : "SELECT count(*) FROM parts";
    enum result result = sqlite_file_read_number(file, sql, &parts_count);
    if (result == RESULT_OK && parts_count != cursor->parts_count) {
        result = sqlite_file_corrupt(
            file, "it has %llu %s of values and must have %llu", (unsigned long long)parts_count,
            is_packed(cursor) ? "bytes" : "parts", (unsigned long long)cursor->parts_count);
    }
    return result;
}

enum result state_cursor_next(struct state_cursor *cursor)
{
    enum result result = state_cursor_load_value(cursor);
    if (result != RESULT_OK) {
        return result;
    }
    state_cursor_drop_value(cursor);
    int code = sqlite3_step(cursor->rows);
    cursor->is_at_row = code == SQLITE_ROW;
    if (code == SQLITE_ROW) {
        return take_row(cursor);
    }
    if (code != SQLITE_DONE) {
        return sqlite_file_failed(&cursor->db->file, "read the rows of");
    }
    /* Before another statement runs, so that nothing is left half-way through the table. */
    state_cursor_leave(cursor);
    return check_totals(cursor);
}

#define SELECT_ROWS "SELECT * FROM rows "

static enum result prepare(struct state_cursor *cursor, struct state_db *db, const char *rows_sql)
{
    const char *const sql[] = {
        rows_sql, db->layout == STATE_LAYOUT_PACKED
                      ? "SELECT id, bytes FROM chunks WHERE id >= ?1 ORDER BY id"
                      : "SELECT part, value FROM parts WHERE slot = ?1 AND key = ?2 ORDER BY part"};
    sqlite3_stmt *statements[2] = {NULL, NULL};
    *cursor = (struct state_cursor){.db = db};
    enum result result = sqlite_file_prepare(&db->file, sql, 2, statements);
    cursor->rows = statements[0];
    cursor->parts = statements[1];
    return result;
}

enum result state_cursor_begin_lazy(struct state_cursor *cursor, struct state_db *db,
                                    struct buf *shared_value)
{
    enum result result = prepare(cursor, db, SELECT_ROWS "ORDER BY slot, key");
    cursor->shared_value = shared_value;
    return result == RESULT_OK ? state_cursor_next(cursor) : result;
}

enum result state_cursor_begin(struct state_cursor *cursor, struct state_db *db)
{
    return state_cursor_begin_lazy(cursor, db, NULL);
}

enum result state_cursor_begin_finding(struct state_cursor *cursor, struct state_db *db)
{
    return prepare(cursor, db,
                   SELECT_ROWS "WHERE slot = ?1 AND key BETWEEN ?2 AND ?3 ORDER BY key");
}

enum result state_cursor_find(struct state_cursor *cursor, uint32_t slot, struct slice first,
                              struct slice last)
{
    sqlite_file_bind_number(cursor->rows, 1, slot);
    sqlite_file_bind_bytes(cursor->rows, 2, first);
    sqlite_file_bind_bytes(cursor->rows, 3, last);
    return state_cursor_find_next(cursor);
}

enum result state_cursor_find_next(struct state_cursor *cursor)
{
    const int code = sqlite3_step(cursor->rows);
    return code == SQLITE_ROW    ? take_row(cursor)
           : code == SQLITE_DONE ? RESULT_NOT_FOUND
                                 : sqlite_file_failed(&cursor->db->file, "read a row of");
}

void state_cursor_leave(struct state_cursor *cursor)
{
    (void)sqlite3_reset(cursor->rows);
    (void)sqlite3_reset(cursor->parts);
    cursor->next_chunk = 0;
    buf_deinit(&cursor->value);
}

enum result state_db_find_row(struct state_db *db, const struct state_row *wanted,
                              struct buf *value)
{
    struct state_cursor cursor;
    enum result result = state_cursor_begin_finding(&cursor, db);
    if (result == RESULT_OK) {
        result = state_cursor_find(&cursor, wanted->slot, wanted->key, wanted->key);
    }
    if (result == RESULT_OK) {
        buf_append_slice(value, cursor.row.value);
    }
    state_cursor_end(&cursor);
    return result;
}

void state_cursor_end(struct state_cursor *cursor)
{
    (void)sqlite3_finalize(cursor->rows);
    (void)sqlite3_finalize(cursor->parts);
    buf_deinit(&cursor->value);
    *cursor = (struct state_cursor){.db = NULL};
}

enum result state_db_load(struct state_db *db, state_db_on_row *on_row, void *context)
{
    struct state_cursor cursor;
    enum result result = state_cursor_begin(&cursor, db);
    while (result == RESULT_OK && cursor.is_at_row) {
        result = on_row(&cursor.row, context);
        if (result == RESULT_OK) {
            result = state_cursor_next(&cursor);
        }
    }
    state_cursor_end(&cursor);
    return result;
}

enum result state_db_load_library(struct state_db *db, uint8_t letter, state_db_on_row *on_row,
                                  void *context)
{
    const uint8_t end = (uint8_t)(letter + 1);
    struct state_cursor cursor;
    enum result result =
        prepare(&cursor, db, SELECT_ROWS "WHERE slot = ?1 AND key >= ?2 AND key < ?3");
    if (result == RESULT_OK) {
        sqlite_file_bind_number(cursor.rows, 1, STATE_ROW_LIBRARY_SLOT);
        sqlite_file_bind_bytes(cursor.rows, 2, slice_of(&letter, 1));
        sqlite_file_bind_bytes(cursor.rows, 3, slice_of(&end, 1));
    }
    for (int code; result == RESULT_OK && (code = sqlite3_step(cursor.rows)) != SQLITE_DONE;) {
        result =
            code == SQLITE_ROW ? take_row(&cursor) : sqlite_file_failed(&db->file, "read a row of");
        result = result == RESULT_OK ? on_row(&cursor.row, context) : result;
    }
    state_cursor_end(&cursor);
    return result;
}
