/* state_db_write.c -- a state file written in one go.
 *
 * Without a journal, for a file that was not finished is of no use; so every page is written about
 * once. It is flushed as it grows (gentle_vfs.h), and whole by its commit.
 */
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/hash.h"
#include "base/mem.h"
#include "storage/file/worker.h"
#include "storage/sqlite/gentle_vfs.h"
#include "storage/state/state_db.h"

#define ROW_CHECKSUM_SEED UINT64_C(0x7175737461746572)

/* More than a row has beside its key and value: numbers, and the header that tells their sizes. */
enum { ROW_OVERHEAD_BYTES = 128, SMALL_BYTES = 1024 * 1024, SMALL_PAGE_BYTES = 4096 };

/* The short last part of a value leaves a gap of up to one part in its page. That matters unless
 * the value fills many pages, so smaller values get smaller parts. Each part repeats the key. */
enum {
    SMALL_PART_BYTES = 4000,
    SHORT_KEY_BYTES = 64,
    MEDIUM_VALUE_BYTES = 4 * STATE_DB_PAGE_BYTES
};

/* The longest value that a packed file keeps in its row. A string of that size is never cold. */
enum { UNPACKED_VALUE_BYTES = 192 };

/* SQLite searches the table for the first row of a statement, and appends the others after it. */
enum { QUEUE_ROWS = 32, QUEUE_BYTES = 32 * 1024 };

struct record {
    struct state_row row;
    uint64_t checksum;
    uint64_t start; /* of a cut value in a packed file */
    bool is_cut;    /* only the size of row.value is used */
};

struct state_db_queue {
    struct record records[QUEUE_ROWS];
    int count;
    size_t used_bytes;
    uint8_t bytes[QUEUE_BYTES]; /* the keys and values of the records */
};

uint64_t state_db_row_checksum(const struct state_row *row)
{
    uint8_t head[32];
    bytes_set_u32(head, row->slot);
    bytes_set_u32(head + 4, (uint32_t)row->type);
    bytes_set_u64(head + 8, (uint64_t)row->expiry_ms);
    bytes_set_u64(head + 16, row->modified_index);
    bytes_set_u64(head + 24, row->key.size);
    uint64_t sum = hash_bytes(ROW_CHECKSUM_SEED, slice_of(head, sizeof(head)));
    return hash_bytes(hash_bytes(sum, row->key), row->value);
}

/* ---- Begin ---- */

/* A page is the least that each table takes. */
static enum result configure(struct state_db *db, uint64_t bytes_expected)
{
    static const struct sqlite_file_pragma once[] = {
        {"auto_vacuum", "NONE", "0"},
        {"journal_mode", "OFF", "off"},
        {"synchronous", "NORMAL", "1"},
    };
    char bytes[16];
    (void)snprintf(bytes, sizeof(bytes), "%d",
                   db->layout == STATE_LAYOUT_PACKED ? STATE_DB_PACKED_PAGE_BYTES
                   : bytes_expected < SMALL_BYTES    ? SMALL_PAGE_BYTES
                                                     : STATE_DB_PAGE_BYTES);
    struct sqlite_file_pragma pages = {"page_size", bytes, bytes};
    enum result result = sqlite_file_set_pragma(&db->file, &pages);
    for (size_t i = 0; i < sizeof(once) / sizeof(once[0]) && result == RESULT_OK; i++) {
        result = sqlite_file_set_pragma(&db->file, &once[i]);
    }
    /* Rows arrive in order, so only the last pages of each table are used again. */
    static const struct sqlite_file_pragma last_pages = {"cache_size", "64", "64"};
    return result == RESULT_OK && db->layout == STATE_LAYOUT_PACKED
               ? sqlite_file_set_pragma(&db->file, &last_pages)
               : result;
}

static enum result prepare(struct state_db *db)
{
    static const char *const sql[][2] = {
        [STATE_LAYOUT_ROWS] = {"INSERT INTO rows VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)",
                               "INSERT INTO parts VALUES (?1, ?2, ?3, ?4)"},
        [STATE_LAYOUT_PACKED] = {"INSERT INTO rows VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9)",
                                 "INSERT INTO chunks VALUES (?1, ?2)"}};
    sqlite3_stmt *statements[2] = {NULL, NULL};
    enum result result = sqlite_file_prepare(&db->file, sql[db->layout], 2, statements);
    db->queue = mem_alloc_zeroed(1, sizeof(*db->queue));
    db->put = statements[0];
    db->put_part = statements[1];
    return result;
}

enum result state_db_create(struct state_db *db, const char *path,
                            const struct state_store_options *owner, enum state_layout layout,
                            uint64_t bytes_expected)
{
    *db = (struct state_db){.layout = layout};
    sqlite_file_init(&db->file, path, "write it again");
    db->file.vfs = gentle_vfs_name_alone();
    db->file.access = SQLITE_FILE_CREATE;
    (void)state_file_remove(path);
    enum result result = sqlite_file_connect(&db->file);
    if (result == RESULT_OK) {
        result = configure(db, bytes_expected);
    }
    if (result == RESULT_OK) {
        result = sqlite_file_run(&db->file, "BEGIN IMMEDIATE", "write");
    }
    if (result == RESULT_OK) {
        result = state_db_make_tables(db, owner);
    }
    return result == RESULT_OK ? prepare(db) : result;
}

/* ---- Rows ---- */

/* Each part's row repeats the key, so a part is no smaller than a key that is large itself, if
 * SQLite takes a row of twice that size. */
static size_t part_bytes_for(const struct state_db *db, size_t key_size)
{
    if (key_size < STATE_DB_PART_BYTES / 2) {
        return STATE_DB_PART_BYTES - key_size;
    }
    int row_bytes_max = sqlite3_limit(db->file.connection, SQLITE_LIMIT_LENGTH, -1);
    size_t room = (size_t)row_bytes_max - ROW_OVERHEAD_BYTES - key_size;
    return key_size < room ? key_size : room;
}

static enum result add_parts(struct state_db *db, const struct state_row *row)
{
    bool has_small_parts =
        row->key.size <= SHORT_KEY_BYTES && row->value.size <= MEDIUM_VALUE_BYTES;
    size_t part_bytes = has_small_parts ? SMALL_PART_BYTES : part_bytes_for(db, row->key.size);
    enum result result = RESULT_OK;
    uint64_t part = 0;
    for (size_t at = 0; at < row->value.size && result == RESULT_OK; at += part_bytes) {
        size_t left = row->value.size - at;
        sqlite_file_bind_number(db->put_part, 1, row->slot);
        sqlite_file_bind_bytes(db->put_part, 2, row->key);
        sqlite_file_bind_number(db->put_part, 3, part++);
        sqlite_file_bind_bytes(
            db->put_part, 4,
            slice_of(row->value.bytes + at, left < part_bytes ? left : part_bytes));
        result = sqlite_file_step(&db->file, db->put_part, "write a row to");
    }
    return result;
}

static enum result insert(struct state_db *db, sqlite3_stmt *put, const struct record *records,
                          int count)
{
    const int columns = sqlite3_bind_parameter_count(put) / count;
    int code = sqlite3_clear_bindings(put); /* a column that is not bound is NULL */
    ASSERT(code == SQLITE_OK);
    for (int i = 0; i < count; i++) {
        const struct state_row *row = &records[i].row;
        const int at = i * columns;
        sqlite_file_bind_number(put, at + 1, row->slot);
        sqlite_file_bind_bytes(put, at + 2, row->key);
        sqlite_file_bind_number(put, at + 3, (uint64_t)row->type);
        sqlite_file_bind_number(put, at + 4, (uint64_t)row->expiry_ms);
        sqlite_file_bind_number(put, at + 5, row->modified_index);
        sqlite_file_bind_number(put, at + 6, records[i].checksum);
        if (!records[i].is_cut) {
            sqlite_file_bind_bytes(put, at + 7, row->value);
        } else if (db->layout == STATE_LAYOUT_PACKED) {
            sqlite_file_bind_number(put, at + 8, records[i].start);
            sqlite_file_bind_number(put, at + 9, row->value.size);
        }
    }
    return sqlite_file_step(&db->file, put, "write a row to");
}

/* With OR FAIL, SQLite keeps no journal for the statement. */
static enum result prepare_put_queue(struct state_db *db)
{
    struct buf text;
    buf_init(&text);
    for (int i = 0; i < QUEUE_ROWS; i++) {
        buf_append_format(&text, "%s(?,?,?,?,?,?,?%s)",
                          i == 0 ? "INSERT OR FAIL INTO rows VALUES " : ",",
                          db->layout == STATE_LAYOUT_PACKED ? ",?,?" : "");
    }
    buf_append_byte(&text, 0);
    const char *sql = (const char *)buf_slice(&text).bytes;
    const enum result result = sqlite_file_prepare(&db->file, &sql, 1, &db->put_queue);
    buf_deinit(&text);
    return result;
}

static enum result flush_queue(struct state_db *db)
{
    struct state_db_queue *queue = db->queue;
    enum result result = RESULT_OK;
    if (queue == NULL) {
        return RESULT_OK;
    }
    if (queue->count == QUEUE_ROWS) {
        result = db->put_queue == NULL ? prepare_put_queue(db) : RESULT_OK;
        result =
            result == RESULT_OK ? insert(db, db->put_queue, queue->records, QUEUE_ROWS) : result;
    } else {
        for (int i = 0; i < queue->count && result == RESULT_OK; i++) {
            result = insert(db, db->put, &queue->records[i], 1);
        }
    }
    queue->count = 0;
    queue->used_bytes = 0;
    return result;
}

static struct slice copy_to_queue(struct state_db_queue *queue, struct slice bytes)
{
    uint8_t *copy = queue->bytes + queue->used_bytes;
    if (bytes.size > 0) {
        memcpy(copy, bytes.bytes, bytes.size);
    }
    queue->used_bytes += bytes.size;
    return slice_of(copy, bytes.size);
}

static enum result add_record(struct state_db *db, struct record record)
{
    struct state_db_queue *queue = db->queue;
    const size_t bytes = record.row.key.size + (record.is_cut ? 0 : record.row.value.size);
    if (bytes > QUEUE_BYTES / QUEUE_ROWS) {
        const enum result result = flush_queue(db);
        return result == RESULT_OK ? insert(db, db->put, &record, 1) : result;
    }
    record.row.key = copy_to_queue(queue, record.row.key);
    if (!record.is_cut) {
        record.row.value = copy_to_queue(queue, record.row.value);
    }
    queue->records[queue->count++] = record;
    return queue->count == QUEUE_ROWS ? flush_queue(db) : RESULT_OK;
}

enum result state_db_add_row(struct state_db *db, const struct state_row *row)
{
    uint64_t checksum = state_db_row_checksum(row);
    bool is_packed = db->layout == STATE_LAYOUT_PACKED;
    bool is_cut =
        row->value.size > (is_packed ? UNPACKED_VALUE_BYTES : part_bytes_for(db, row->key.size));
    worker_note_written(row->key.size + row->value.size);
    db->totals.rows_count++;
    db->totals.rows_sum += checksum;
    enum result result = add_record(db, (struct record){*row, checksum, db->packed_bytes, is_cut});
    if (result != RESULT_OK || !is_cut) {
        return result;
    }
    return is_packed ? state_chunks_append(db, row->value) : add_parts(db, row);
}

/* ---- End ---- */

enum result state_db_finish(struct state_db *db, const struct state_meta *meta,
                            const uint64_t *built_on)
{
    enum result result = flush_queue(db);
    if (result == RESULT_OK) {
        result = state_chunks_flush(db);
    }
    if (result == RESULT_OK) {
        result = state_db_put_meta(db, meta);
    }
    if (result == RESULT_OK && db->needed_index != 0) {
        result = state_db_put_needed_index(db);
    }
    if (result == RESULT_OK && built_on != NULL) {
        result = state_db_put_built_on(db, *built_on);
    }
    if (result == RESULT_OK) {
        result = sqlite_file_run(&db->file, "COMMIT", "flush");
    }
    state_db_close(db, false);
    return result;
}
