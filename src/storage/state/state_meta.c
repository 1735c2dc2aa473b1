/* state_meta.c -- the rows of meta: what a file leads to, and what it builds on. */
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/hash.h"
#include "base/logger.h"
#include "storage/state/state_db.h"

#define META_CHECKSUM_SEED UINT64_C(0x71757374617465fd)

enum { SLOTS_BYTES = LIMIT_DATABASES * 4 };

/* The rows by their ids. */
enum { META_OF_STATE = 1, META_BUILT_ON = 2 };

/* The columns that need encoding. */
struct encoded {
    uint8_t slots[SLOTS_BYTES];
    struct buf configuration;
};

static void encode(const struct state_meta *meta, struct encoded *out)
{
    buf_init(&out->configuration);
    for (size_t i = 0; i < LIMIT_DATABASES; i++) {
        bytes_set_u32(out->slots + i * 4, meta->slots[i]);
    }
    if (meta->configuration.members_count > 0) {
        raft_configuration_encode(&meta->configuration, &out->configuration);
    }
}

static uint64_t checksum_of(const struct state_meta *meta, const struct state_db_totals *totals,
                            struct slice configuration)
{
    const uint64_t numbers[] = {
        meta->index,        meta->term,       (uint64_t)meta->clock_ms, meta->state_hash,
        totals->rows_count, totals->rows_sum, meta->next_slot,          configuration.size,
    };
    struct buf bytes;
    buf_init(&bytes);
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        bytes_put_u64(&bytes, numbers[i]);
    }
    for (size_t i = 0; i < LIMIT_DATABASES; i++) {
        bytes_put_u32(&bytes, meta->slots[i]);
    }
    buf_append_slice(&bytes, configuration);
    buf_append_slice(&bytes, meta->replica_state);
    uint64_t sum = hash_bytes(META_CHECKSUM_SEED, buf_slice(&bytes));
    buf_deinit(&bytes);
    return sum;
}

uint64_t state_meta_stamp(const struct state_meta *meta)
{
    static const struct state_db_totals none;
    struct encoded encoded;
    encode(meta, &encoded);
    uint64_t stamp = checksum_of(meta, &none, buf_slice(&encoded.configuration));
    buf_deinit(&encoded.configuration);
    return stamp;
}

/* A slot of a large value belongs to a key, which whoever reads the rows has to check. */
bool state_meta_has_slot(const struct state_meta *meta, uint32_t slot)
{
    if (slot >= STATE_ROW_FIXED_SLOT_MIN) {
        return true;
    }
    for (size_t i = 0; i < LIMIT_DATABASES; i++) {
        if (meta->slots[i] == slot) {
            return true;
        }
    }
    return false;
}

void state_meta_copy(const struct state_meta *meta, struct state_meta *out, uint8_t *replica_state)
{
    *out = *meta;
    if (meta->replica_state.size > 0) {
        memcpy(replica_state, meta->replica_state.bytes, meta->replica_state.size);
    }
    out->replica_state.bytes = replica_state;
}

static void bind_row(sqlite3_stmt *statement, const struct state_meta *meta,
                     const struct state_db_totals *totals, const struct encoded *encoded)
{
    struct slice configuration = buf_slice(&encoded->configuration);
    const uint64_t numbers[] = {
        meta->index,        meta->term,       (uint64_t)meta->clock_ms, meta->state_hash,
        totals->rows_count, totals->rows_sum, meta->next_slot,
    };
    int at = 1;
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        sqlite_file_bind_number(statement, at++, numbers[i]);
    }
    sqlite_file_bind_bytes(statement, at++, slice_of(encoded->slots, SLOTS_BYTES));
    sqlite_file_bind_bytes(statement, at++, configuration);
    sqlite_file_bind_bytes(statement, at++, meta->replica_state);
    sqlite_file_bind_number(statement, at, checksum_of(meta, totals, configuration));
}

/* Once a file, so it needs no statement that is kept. */
static enum result put_row(struct state_db *db, int id, const struct state_meta *meta,
                           const struct state_db_totals *totals)
{
    static const char sql[] =
        "REPLACE INTO meta (idx, term, clock_ms, state_hash, rows_count, rows_sum, next_slot,"
        " slots, configuration, replica_state, checksum, id)"
        " VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12)";
    ASSERT(meta->replica_state.size <= STATE_REPLICA_STATE_BYTES_MAX);
    sqlite3_stmt *statement = NULL;
    if (sqlite3_prepare_v2(db->file.connection, sql, -1, &statement, NULL) != SQLITE_OK) {
        return sqlite_file_failed(&db->file, "write the meta row in");
    }
    struct encoded encoded;
    encode(meta, &encoded);
    bind_row(statement, meta, totals, &encoded);
    sqlite_file_bind_number(statement, 12, (uint64_t)id);
    enum result result = sqlite_file_step(&db->file, statement, "write the meta row in");
    (void)sqlite3_finalize(statement);
    buf_deinit(&encoded.configuration);
    return result;
}

enum result state_db_put_meta(struct state_db *db, const struct state_meta *meta)
{
    return put_row(db, META_OF_STATE, meta, &db->totals);
}

/* Of the state that is built upon only its stamp is needed, which stands where a hash does. */
enum result state_db_put_built_on(struct state_db *db, uint64_t stamp)
{
    return put_row(db, META_BUILT_ON, &(struct state_meta){.state_hash = stamp}, &db->whole);
}

/* Older versions would refuse another table or row, but they ignore these fields. */
enum result state_db_put_needed_index(struct state_db *db)
{
    char sql[96];
    (void)snprintf(sql, sizeof(sql), "PRAGMA application_id = %d; PRAGMA user_version = %d",
                   (int32_t)(db->needed_index >> 32), (int32_t)db->needed_index);
    return sqlite_file_run(&db->file, sql, "write the header of");
}

enum result state_db_load_needed_index(struct state_db *db, uint64_t *index)
{
    static const char sql[] = "SELECT (application_id << 32) | (user_version & 0xffffffff)"
                              " FROM pragma_application_id, pragma_user_version";
    return sqlite_file_read_number(&db->file, sql, index);
}

static enum result decode_configuration(struct state_db *db, struct slice encoded,
                                        struct state_meta *meta)
{
    if (encoded.size == 0) {
        return RESULT_OK;
    }
    enum result result = raft_configuration_decode(encoded, &meta->configuration);
    if (result == RESULT_VERSION) {
        logger_log(LOGGER_ERROR,
                   "%s: its membership was written by a later version of this program; start that "
                   "version",
                   db->file.path);
    } else if (result != RESULT_OK) {
        result = sqlite_file_corrupt(&db->file, "the membership in table meta is malformed");
    }
    return result;
}

/* Of a row that was stepped to. Its replica_state is borrowed from the statement. */
static enum result read_row(struct state_db *db, sqlite3_stmt *statement, struct state_meta *meta,
                            struct state_db_totals *totals)
{
    *meta = (struct state_meta){.index = (uint64_t)sqlite3_column_int64(statement, 0),
                                .term = (uint64_t)sqlite3_column_int64(statement, 1),
                                .clock_ms = sqlite3_column_int64(statement, 2),
                                .state_hash = (uint64_t)sqlite3_column_int64(statement, 3),
                                .next_slot = (uint32_t)sqlite3_column_int64(statement, 6),
                                .replica_state = sqlite_file_column_bytes(statement, 9)};
    totals->rows_count = (uint64_t)sqlite3_column_int64(statement, 4);
    totals->rows_sum = (uint64_t)sqlite3_column_int64(statement, 5);
    struct slice slots = sqlite_file_column_bytes(statement, 7);
    for (size_t i = 0; i < LIMIT_DATABASES && slots.size == SLOTS_BYTES; i++) {
        meta->slots[i] = bytes_read_u32(slots.bytes + i * 4);
    }
    struct slice configuration = sqlite_file_column_bytes(statement, 8);
    uint64_t checksum = (uint64_t)sqlite3_column_int64(statement, 10);
    if (checksum != checksum_of(meta, totals, configuration) ||
        meta->replica_state.size > STATE_REPLICA_STATE_BYTES_MAX) {
        return sqlite_file_corrupt(&db->file, "the row of table meta does not match its checksum");
    }
    return decode_configuration(db, configuration, meta);
}

static void keep_state_row(struct state_db *db, const struct state_meta *meta)
{
    buf_clear(&db->replica_state);
    buf_append_slice(&db->replica_state, meta->replica_state);
    db->meta = *meta;
    db->meta.replica_state = buf_slice(&db->replica_state);
    db->meta.layout = db->layout;
    db->stamp = state_meta_stamp(&db->meta);
}

enum result state_db_load_meta(struct state_db *db)
{
    static const char sql[] =
        "SELECT idx, term, clock_ms, state_hash, rows_count, rows_sum, next_slot, slots,"
        " configuration, replica_state, checksum, id FROM meta ORDER BY id LIMIT 2";
    sqlite3_stmt *statement = NULL;
    enum result result = RESULT_OK;
    int code = sqlite_file_ask(&db->file, sql, &statement);
    bool has_state = false;
    db->meta = (struct state_meta){0};
    db->holds_changes = false;
    for (; code == SQLITE_ROW && result == RESULT_OK; code = sqlite3_step(statement)) {
        struct state_meta meta;
        struct state_db_totals totals;
        result = read_row(db, statement, &meta, &totals);
        if (result == RESULT_OK && sqlite3_column_int64(statement, 11) == META_OF_STATE) {
            keep_state_row(db, &meta);
            db->totals = totals;
            has_state = true;
        } else if (result == RESULT_OK) {
            db->holds_changes = true;
            db->built_on = meta.state_hash;
            db->whole = totals;
        }
    }
    if (result == RESULT_OK && code != SQLITE_DONE) {
        result = sqlite_file_failed(&db->file, "read");
    } else if (result == RESULT_OK && !has_state) {
        result = sqlite_file_corrupt(&db->file, "the row of table meta is missing");
    }
    (void)sqlite3_finalize(statement);
    return result;
}
