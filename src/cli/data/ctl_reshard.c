/* ctl_reshard.c -- see ctl_reshard.h.
 *
 * The shards are merged in the order of the new rows, which SQLite writes fastest. Only the stored
 * replies depend on that order: every shard reaches them after its keys.
 */
#include "cli/data/ctl_reshard.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/hash.h"
#include "base/level.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "cli/data/restore_memory.h"
#include "cli/replay/backup_time.h"
#include "command/scripting/script_store.h"
#include "command/search/catalog.h"
#include "command/value_types.h"
#include "kv/types/type_table.h"
#include "replica/shard/definitions.h"
#include "storage/file/file_copy.h"
#include "wire/shard/shard_call.h"
#include "wire/shard/shard_catalog.h"
#include "wire/shard/shard_generation.h"
#include "wire/shard/shard_mark.h"

/* A value that is restored, and whose parts have a slot of their own. */
struct large_value {
    uint32_t old_slot;
    uint32_t new_slot;
    bool is_hash;
};

struct source {
    struct state_cursor cursor;
    struct state_row row;  /* the next one to restore, in its new slot; see is_at_key */
    struct slot_set slots; /* that it gives to the new shard */
    int64_t shift_ms;
    struct buf offers; /* its DEFINITIONS_OFFERS_ROW, which precedes the scripts */
    struct large_value *large;
    uint32_t large_count;
    uint32_t large_capacity;
};

struct resharding {
    struct ctl_parts *parts;
    struct state_meta meta;
    struct state_db out;
    struct buf value; /* of the row that is being rewritten */
    uint32_t next_parts_slot;
    uint32_t base;      /* the part that gives the definitions and the clock */
    uint32_t new_count; /* of shards */
    uint32_t level;     /* that the types of its keys need */
    bool is_first_shard;
    struct source sources[LIMIT_SHARDS];
};

static bool has_level(const struct state_db *db, uint32_t level)
{
    struct reshard_settings settings;
    return reshard_read_settings(db->meta.replica_state, &settings) && settings.level >= level;
}

/* Two restores of one point of an archive may begin with the snapshots of different nodes, which
 * store their databases in different slots. Backups of earlier levels keep the IDs that they had.
 */
static uint64_t stamp_of(const struct state_db *db)
{
    if (!has_level(db, LEVEL_ARCHIVE)) {
        return db->stamp;
    }
    struct state_meta meta = db->meta;
    memset(meta.slots, 0, sizeof(meta.slots));
    meta.next_slot = 0;
    return state_meta_stamp(&meta);
}

struct shard_id ctl_reshard_cluster(const struct ctl_parts *parts, uint32_t count)
{
    struct shard_id id;
    for (size_t half = 0; half < sizeof(id.bytes) / sizeof(uint64_t); half++) {
        uint64_t hash = hash_mix(half, count);
        for (uint32_t i = 0; i < parts->count; i++) {
            hash = hash_mix(hash, parts->point.identity != 0 ? parts->point.identity
                                                             : stamp_of(&parts->dbs[i]));
        }
        bytes_set_u64(id.bytes + half * sizeof(hash), hash);
    }
    return id;
}

static enum result malformed(const struct resharding *resharding, const char *what)
{
    (void)fprintf(stderr,
                  "quorumctl: %s in %s cannot be read; use the quorumctl of the version that wrote "
                  "the backup\n",
                  what, resharding->parts->file.path);
    return RESULT_VERSION;
}

/* ---- Which rows are restored ---- */

/* A backup has no half-done transaction (replica/shard/shard_cut.h), so a lock in it belongs to one
 * that never commits. */
static bool is_of_call(struct slice key)
{
    return (key.size == CALL_HIDDEN_KEY_BYTES && key.bytes[0] == CALL_ROW_HIDDEN) ||
           (key.size == CALL_ROW_KEY_BYTES &&
            (key.bytes[0] == CALL_ROW_LOCK || key.bytes[0] == CALL_ROW_DECISION ||
             key.bytes[0] == CALL_ROW_ORIGIN || key.bytes[0] == CALL_ROW_TIME ||
             key.bytes[0] == CALL_ROW_RECEIPTS));
}

/* These rows describe the old shard: its slots, the catalog, an unfinished import, the keys that
 * were removed lately (for WATCH), its archives, and its exchange of definitions and calls with
 * other shards. */
static bool is_of_old_shard(struct slice key)
{
    return slice_equals(key, SHARD_STATE_ROW) || slice_equals(key, SHARD_CATALOG_ROW) ||
           slice_equals(key, SHARD_GENERATIONS_ROW) || slice_equals(key, SLICE_LITERAL("I")) ||
           slice_equals(key, SLICE_LITERAL("w")) || (key.size > 1 && key.bytes[0] == 'D') ||
           slice_equals(key, SHARD_MARK_ROW) || slice_equals(key, SHARD_ARCHIVES_ROW) ||
           is_of_call(key);
}

static bool is_of_drops(const struct state_row *row)
{
    return row->slot == STATE_ROW_LIBRARY_SLOT && slice_equals(row->key, STATE_ROW_DROPS_KEY);
}

/* Whether the row is that of a script (command/scripting/script_store.c) which the source's shard
 * has loaded, and shard 0 may lack. */
static bool is_offered(const struct source *source, struct slice key)
{
    const struct slice offers = buf_slice(&source->offers);
    const bool is_script = key.size == 1 + SCRIPT_DIGEST_BYTES && key.bytes[0] == 's';
    for (size_t at = 0; is_script && at + SCRIPT_DIGEST_BYTES <= offers.size;
         at += SCRIPT_DIGEST_BYTES) {
        if (memcmp(offers.bytes + at, key.bytes + 1, SCRIPT_DIGEST_BYTES) == 0) {
            return true;
        }
    }
    return false;
}

/* Whether the source has a row left that is no part of a large value. */
static bool is_at_key(const struct source *source)
{
    return source->cursor.is_at_row && source->cursor.row.slot < STATE_ROW_PARTS_SLOT_MIN;
}

/* Takes the cursor's row, and returns whether it is restored. */
static bool take_row(const struct resharding *resharding, struct source *source)
{
    struct state_row *row = &source->row;
    *row = source->cursor.row;
    if (row->slot == STATE_ROW_LIBRARY_SLOT) {
        /* Earlier backups must give the same state as with earlier versions of this program. */
        if (slice_equals(row->key, DEFINITIONS_OFFERS_ROW) &&
            has_level(source->cursor.db, LEVEL_SUMMARIES)) {
            buf_append_slice(&source->offers, row->value);
        }
        /* Keys keep the modification indexes of their old logs, which cannot be compared. */
        const bool is_void = resharding->parts->count > 1 && catalog_row_is_local(row->key);
        return is_of_drops(row) || is_offered(source, row->key) ||
               (source == &resharding->sources[resharding->base] && !is_of_old_shard(row->key) &&
                !is_void);
    }
    if (row->slot == STATE_ROW_RETRIES_SLOT) {
        return true;
    }
    uint32_t database = 0;
    while (source->cursor.db->meta.slots[database] != row->slot) { /* the cursor has found it */
        database++;
    }
    row->slot = resharding->meta.slots[database];
    return slot_set_has(&source->slots, hash_slot(row->key));
}

static enum result find_row(const struct resharding *resharding, struct source *source)
{
    enum result result = RESULT_OK;
    while (result == RESULT_OK && is_at_key(source) && !take_row(resharding, source)) {
        result = state_cursor_next(&source->cursor);
    }
    return result;
}

static enum result advance(const struct resharding *resharding, struct source *source)
{
    enum result result = state_cursor_next(&source->cursor);
    return result == RESULT_OK ? find_row(resharding, source) : result;
}

/* NULL: only parts of large values are left. */
static struct source *find_lowest(struct resharding *resharding)
{
    struct source *lowest = NULL;
    for (uint32_t i = 0; i < resharding->parts->count; i++) {
        struct source *source = &resharding->sources[i];
        if (is_at_key(source) &&
            (lowest == NULL || state_row_compare(&source->row, &lowest->row) < 0)) {
            lowest = source;
        }
    }
    return lowest;
}

/* ---- Keys ---- */

static bool move_parts(struct resharding *resharding, struct source *source)
{
    source->large = mem_grow(source->large, source->large_count, &source->large_capacity,
                             sizeof(*source->large));
    struct large_value *large = &source->large[source->large_count++];
    large->new_slot = resharding->next_parts_slot++;
    large->is_hash = source->row.type == STATE_ROW_LARGE_HASH;
    return reshard_move_parts(source->row.value, large->new_slot, &large->old_slot,
                              &resharding->value);
}

static bool is_user(const struct state_row *row)
{
    return row->slot == STATE_ROW_LIBRARY_SLOT && row->key.size > 0 && row->key.bytes[0] == 'u' &&
           row->value.size >= sizeof(uint64_t);
}

/* As replica/shard/definitions_apply.c marks it. Otherwise the user's next change would look like
 * a new user, and end its logins. */
static void put_copied_user(struct slice value, struct buf *out)
{
    bytes_put_u64(out, bytes_read_u64(value.bytes) | UINT64_C(1) << 63);
    buf_append(out, value.bytes + sizeof(uint64_t), value.size - sizeof(uint64_t));
}

static enum result add_key(struct resharding *resharding, struct source *source)
{
    struct state_row row = source->row;
    bool is_sound = true;
    buf_clear(&resharding->value);
    resharding->level =
        max_u32(resharding->level, value_operations_of(container_type_of_row(row.type))->level);
    if (container_type_of_row(row.type) == VALUE_TYPE_STREAM &&
        has_level(source->cursor.db, LEVEL_LATER_STREAMS)) { /* it may have receipts */
        resharding->level = max_u32(resharding->level, LEVEL_LATER_STREAMS);
    }
    if (container_row_is_large(row.type)) {
        is_sound = move_parts(resharding, source);
        row.value = buf_slice(&resharding->value);
    } else if (row.type == STATE_ROW_HASH && source->shift_ms != 0) {
        is_sound = reshard_shift_fields(&row, source->shift_ms, &resharding->value);
        row.value = buf_slice(&resharding->value);
    } else if (is_user(&row) && !resharding->is_first_shard) {
        put_copied_user(row.value, &resharding->value);
        row.value = buf_slice(&resharding->value);
    } else if (restore_memory_scale(&row, resharding->parts->count, resharding->new_count,
                                    &resharding->value)) {
        row.value = buf_slice(&resharding->value);
    }
    row.expiry_ms = reshard_shift_time(row.expiry_ms, source->shift_ms);
    enum result result =
        is_sound ? state_db_add_row(&resharding->out, &row) : malformed(resharding, "a value");
    return result == RESULT_OK ? advance(resharding, source) : result;
}

/* Only offered scripts occur twice. The last copy is a loaded one. */
static enum result add_definition(struct resharding *resharding, struct source *source)
{
    for (struct source *other = source + 1; other < resharding->sources + resharding->parts->count;
         other++) {
        if (is_at_key(other) && state_row_compare(&other->row, &source->row) == 0) {
            return advance(resharding, source);
        }
    }
    return add_key(resharding, source);
}

/* A reply does not name its keys, so every new shard gets the replies of all, as after a move. */
static enum result add_replies(struct resharding *resharding, const struct source *first)
{
    struct buf key = {0};
    struct state_row row = first->row;
    enum result result = RESULT_OK;
    buf_append_slice(&key, row.key);
    buf_clear(&resharding->value);
    row.key = buf_slice(&key);
    row.type = STATE_ROW_STRING;
    row.expiry_ms = 0;
    for (uint32_t i = 0; i < resharding->parts->count && result == RESULT_OK; i++) {
        struct source *source = &resharding->sources[i];
        if (is_at_key(source) && state_row_compare(&source->row, &row) == 0) {
            int64_t expiry_ms = reshard_shift_time(source->row.expiry_ms, source->shift_ms);
            row.expiry_ms = expiry_ms > row.expiry_ms ? expiry_ms : row.expiry_ms;
            result = reshard_merge_replies(&resharding->value, source->row.value)
                         ? advance(resharding, source)
                         : malformed(resharding, "a stored reply");
        }
    }
    row.value = buf_slice(&resharding->value);
    result = result == RESULT_OK ? state_db_add_row(&resharding->out, &row) : result;
    buf_deinit(&key);
    return result;
}

/* ---- Parts of large values ---- */

static int compare_large(const void *a, const void *b)
{
    uint32_t left = ((const struct large_value *)a)->old_slot;
    uint32_t right = ((const struct large_value *)b)->old_slot;
    return left < right ? -1 : left > right;
}

static enum result add_part(struct resharding *resharding, const struct source *source,
                            const struct large_value *large)
{
    struct state_row row = source->cursor.row;
    row.slot = large->new_slot;
    if (large->is_hash && source->shift_ms != 0) {
        buf_clear(&resharding->value);
        if (!reshard_shift_fields(&row, source->shift_ms, &resharding->value)) {
            return malformed(resharding, "a hash");
        }
        row.value = buf_slice(&resharding->value);
    }
    return state_db_add_row(&resharding->out, &row);
}

/* Reads to the end in any case, where the cursor checks that no row was missing. */
static enum result add_parts(struct resharding *resharding, struct source *source)
{
    enum result result = RESULT_OK;
    uint32_t at = 0;
    if (source->large_count > 0) {
        qsort(source->large, source->large_count, sizeof(*source->large), compare_large);
    }
    while (result == RESULT_OK && source->cursor.is_at_row) {
        uint32_t slot = source->cursor.row.slot;
        while (at < source->large_count && source->large[at].old_slot < slot) {
            at++;
        }
        if (at < source->large_count && source->large[at].old_slot == slot) {
            result = add_part(resharding, source, &source->large[at]);
        }
        result = result == RESULT_OK ? state_cursor_next(&source->cursor) : result;
    }
    return result;
}

/* ---- The new shard ---- */

static enum result add_library_row(struct resharding *resharding, struct slice key)
{
    const struct state_row row = {.slot = STATE_ROW_LIBRARY_SLOT,
                                  .type = STATE_ROW_STRING,
                                  .expiry_ms = STATE_ROW_NEVER,
                                  .modified_index = resharding->meta.index,
                                  .key = key,
                                  .value = buf_slice(&resharding->value)};
    return state_db_add_row(&resharding->out, &row);
}

/* The replies of all shards are merged, so every new shard lacks what any old one has dropped. */
static enum result add_drops(struct resharding *resharding)
{
    int64_t until_ms = 0;
    enum result result = RESULT_OK;
    for (uint32_t i = 0; i < resharding->parts->count && result == RESULT_OK; i++) {
        struct source *source = &resharding->sources[i];
        if (is_at_key(source) && is_of_drops(&source->row)) {
            struct bytes_reader reader = bytes_reader_of(source->row.value);
            int64_t time_ms = reshard_shift_time((int64_t)bytes_get_u64(&reader), source->shift_ms);
            until_ms = time_ms > until_ms ? time_ms : until_ms;
            result = advance(resharding, source);
        }
    }
    buf_clear(&resharding->value);
    bytes_put_u64(&resharding->value, (uint64_t)until_ms);
    bytes_put_u64(&resharding->value, (uint64_t)until_ms);
    return result == RESULT_OK ? add_library_row(resharding, STATE_ROW_DROPS_KEY) : result;
}

/* The catalog has no IDs and no nodes. Each shard claims its number when it first reports. */
static enum result add_shard_rows(struct resharding *resharding, struct reshard_place place)
{
    struct shard_catalog *catalog = shard_catalog_create();
    catalog->version = 1;
    for (uint32_t i = 0; i < place.count; i++) {
        catalog->shards[i].exists = true;
        slot_set_add_range(&catalog->shards[i].slots,
                           reshard_place_slots((struct reshard_place){i, place.count},
                                               resharding->parts->point.identity != 0));
    }
    const struct shard_state state = {
        .cluster = ctl_reshard_cluster(resharding->parts, place.count),
        .standing = SHARD_MEMBER,
        .number = place.shard,
        .owned = catalog->shards[place.shard].slots,
        .first_accept = place.shard == SHARD_FIRST ? 0 : resharding->meta.index,
        .definitions = resharding->meta.index};
    buf_clear(&resharding->value);
    shard_catalog_encode(catalog, &resharding->value);
    shard_catalog_destroy(catalog);
    enum result result = add_library_row(resharding, SHARD_CATALOG_ROW);
    buf_clear(&resharding->value);
    shard_state_encode(&state, &resharding->value);
    return result == RESULT_OK ? add_library_row(resharding, SHARD_STATE_ROW) : result;
}

/* A time keeps its time of day. The clock is the latest of all, so no expired key returns. */
static enum result begin_source(struct resharding *resharding, uint32_t at, struct slot_range range)
{
    struct state_meta *meta = &resharding->meta;
    struct source *source = &resharding->sources[at];
    struct state_db *db = &resharding->parts->dbs[at];
    const struct shard_state *state = &resharding->parts->states[at];
    int64_t new_epoch_ms = 0;
    int64_t epoch_ms = 0;
    if (!reshard_read_epoch(meta->replica_state, &new_epoch_ms) ||
        !reshard_read_epoch(db->meta.replica_state, &epoch_ms)) {
        return malformed(resharding, "the clock of a shard");
    }
    source->shift_ms = new_epoch_ms - epoch_ms;
    int64_t clock_ms = backup_time_of_state(&db->meta) + new_epoch_ms;
    meta->clock_ms = clock_ms > meta->clock_ms ? clock_ms : meta->clock_ms;
    meta->index = max_u64(meta->index, db->meta.index + state->token_offset);
    for (uint32_t slot = range.first; slot <= range.last; slot++) {
        if (slot_set_has(&state->owned, slot)) {
            slot_set_add_range(&source->slots, (struct slot_range){slot, slot});
        }
    }
    ASSERT((resharding->parts->point.skipped >> at & 1) == 0 ||
           slot_set_count(&source->slots) == 0);
    enum result result = state_cursor_begin(&source->cursor, db);
    return result == RESULT_OK ? find_row(resharding, source) : result;
}

static enum result write_rows(struct resharding *resharding, struct reshard_place place)
{
    enum result result = RESULT_OK;
    for (uint32_t i = 0; i < resharding->parts->count && result == RESULT_OK; i++) {
        result = begin_source(resharding, i,
                              reshard_place_slots(place, resharding->parts->point.identity != 0));
    }
    for (struct source *source;
         result == RESULT_OK && (source = find_lowest(resharding)) != NULL;) {
        result = source->row.slot == STATE_ROW_RETRIES_SLOT   ? add_replies(resharding, source)
                 : is_of_drops(&source->row)                  ? add_drops(resharding)
                 : source->row.slot == STATE_ROW_LIBRARY_SLOT ? add_definition(resharding, source)
                                                              : add_key(resharding, source);
    }
    if (result == RESULT_OK && place.count > 1) {
        result = add_shard_rows(resharding, place);
    }
    for (uint32_t i = 0; i < resharding->parts->count && result == RESULT_OK; i++) {
        result = add_parts(resharding, &resharding->sources[i]);
    }
    return result;
}

enum result ctl_reshard_write(struct ctl_parts *parts, struct reshard_place place, const char *path)
{
    static const struct state_store_options owner = {.node_name = "backup"};
    struct resharding *resharding = mem_alloc_zeroed(1, sizeof(*resharding));
    resharding->parts = parts;
    resharding->new_count = place.count;
    resharding->is_first_shard = place.shard == SHARD_FIRST;
    resharding->base = (uint32_t)__builtin_ctzll(~parts->point.skipped);
    resharding->meta = parts->dbs[resharding->base].meta;
    resharding->meta.index = max_u64(resharding->meta.index, parts->point.index);
    resharding->next_parts_slot = STATE_ROW_PARTS_SLOT_MIN;
    enum result result = state_db_create(&resharding->out, path, &owner, resharding->meta.layout,
                                         file_bytes(parts->file.path) /
                                             (parts->point.skipped != 0 ? 1 : place.count));
    result = result == RESULT_OK ? write_rows(resharding, place) : result;
    if (result == RESULT_OK) {
        reshard_raise_level(resharding->meta.replica_state, resharding->level, &resharding->value);
        resharding->meta.replica_state = buf_slice(&resharding->value);
        result = state_db_finish(&resharding->out, &resharding->meta, NULL);
    }
    state_db_close(&resharding->out, false);
    for (uint32_t i = 0; i < parts->count; i++) {
        state_cursor_end(&resharding->sources[i].cursor);
        mem_free(resharding->sources[i].large);
        buf_deinit(&resharding->sources[i].offers);
    }
    buf_deinit(&resharding->value);
    mem_free(resharding);
    return result;
}
