/* state_chunks.c -- the values of a packed state file, end to end in table chunks (state_db.h). */
#include "base/min_max.h"
#include "storage/state/state_db.h"

/* ---- Writing ---- */

static enum result put_chunk(struct state_db *db, struct slice bytes)
{
    sqlite_file_bind_number(db->put_part, 1, (db->packed_bytes - 1) / STATE_DB_CHUNK_BYTES);
    sqlite_file_bind_bytes(db->put_part, 2, bytes);
    return sqlite_file_step(&db->file, db->put_part, "write a row to");
}

enum result state_chunks_flush(struct state_db *db)
{
    const enum result result =
        buf_size(&db->chunk) == 0 ? RESULT_OK : put_chunk(db, buf_slice(&db->chunk));
    buf_clear(&db->chunk);
    return result;
}

enum result state_chunks_append(struct state_db *db, struct slice value)
{
    enum result result = RESULT_OK;
    for (size_t at = 0; at < value.size && result == RESULT_OK;) {
        const size_t size = min_u64(value.size - at, STATE_DB_CHUNK_BYTES - buf_size(&db->chunk));
        buf_append_slice(&db->chunk, slice_of(value.bytes + at, size));
        db->packed_bytes += size;
        at += size;
        if (buf_size(&db->chunk) == STATE_DB_CHUNK_BYTES) {
            result = state_chunks_flush(db);
        }
    }
    return result;
}

/* ---- Reading ---- */

/* The statement stays at its chunk, because the next value usually begins there. */
static enum result go_to(struct state_cursor *cursor, uint64_t id)
{
    if (cursor->next_chunk == id + 1) {
        return RESULT_OK;
    }
    if (cursor->next_chunk != id || id == 0) {
        (void)sqlite3_reset(cursor->parts);
        sqlite_file_bind_number(cursor->parts, 1, id);
    }
    const int code = sqlite3_step(cursor->parts);
    if (code == SQLITE_ROW && (uint64_t)sqlite3_column_int64(cursor->parts, 0) == id) {
        cursor->next_chunk = id + 1;
        return RESULT_OK;
    }
    cursor->next_chunk = 0;
    return code == SQLITE_ROW || code == SQLITE_DONE
               ? RESULT_NOT_FOUND
               : sqlite_file_failed(&cursor->db->file, "read a part of a row of");
}

enum result state_chunks_read(struct state_cursor *cursor, uint64_t start, uint64_t size,
                              struct buf *out)
{
    /* The size is not verified yet, so a long value must be shown to end in the file. */
    if (size > STATE_DB_PAGE_BYTES) {
        const enum result result = go_to(cursor, (start + size - 1) / STATE_DB_CHUNK_BYTES);
        if (result != RESULT_OK) {
            return result;
        }
    }
    (void)buf_reserve(out, size);
    for (uint64_t at = start; at < start + size;) {
        const enum result result = go_to(cursor, at / STATE_DB_CHUNK_BYTES);
        if (result != RESULT_OK) {
            return result;
        }
        const struct slice chunk = sqlite_file_column_bytes(cursor->parts, 1);
        const uint64_t offset = at % STATE_DB_CHUNK_BYTES;
        const uint64_t wanted = min_u64(start + size - at, STATE_DB_CHUNK_BYTES - offset);
        if (chunk.size < offset + wanted) {
            return RESULT_NOT_FOUND;
        }
        buf_append_slice(out, slice_of(chunk.bytes + offset, wanted));
        at += wanted;
    }
    return RESULT_OK;
}
