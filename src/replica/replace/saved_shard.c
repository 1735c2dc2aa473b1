/* saved_shard.c -- see saved_shard.h. */
#include "replica/replace/saved_shard.h"

#include "base/mem.h"
#include "base/sort.h"
#include "kv/types/type_table.h"
#include "wire/shard/shard_call.h"

enum { BATCH_BYTES = 256 * 1024 };

/* The row of a key whose parts come after the rows of all databases. */
struct head {
    uint32_t parts_slot;
    size_t offset; /* in heads_rows */
};

struct reader {
    const struct saved_shard *shard;
    const struct slot_set *slots;
    const struct saved_visitor *visitor;
    struct keyspace *keyspace; /* NULL: no row has come since the last visit */
    uint64_t bytes;            /* of its rows */
    struct head *heads;
    uint32_t heads_count;
    uint32_t heads_capacity;
    uint32_t heads_used;
    struct buf heads_rows;
    uint32_t parts_slot; /* of the last part; 0: none has come */
};

static enum result add_row(struct reader *reader, const struct state_row *row)
{
    if (reader->keyspace == NULL) {
        /* A lock stops the time for its keys, so the keys that are due may still be needed. */
        struct keyspace_meta meta = reader->shard->meta;
        meta.clock_ms = 0;
        reader->keyspace = keyspace_restore(reader->shard->hash_seed, &meta);
        keyspace_set_settings(reader->keyspace, reader->shard->level, reader->shard->epoch_ms);
    }
    reader->bytes += row->key.size + row->value.size + sizeof(*row);
    return keyspace_restore_row(reader->keyspace, row);
}

static enum result visit_keys(struct reader *reader)
{
    if (reader->keyspace == NULL) {
        return RESULT_OK;
    }
    enum result result = keyspace_restore_end(reader->keyspace);
    if (result == RESULT_OK) {
        result = reader->visitor->on_keys(reader->visitor->context, reader->keyspace);
    }
    keyspace_destroy(reader->keyspace);
    reader->keyspace = NULL;
    reader->bytes = 0;
    return result;
}

/* ---- Large values ---- */

static enum result keep_head(struct reader *reader, const struct state_row *row)
{
    struct bytes_reader value = bytes_reader_of(row->value);
    (void)bytes_get_u8(&value);
    (void)bytes_get_varint(&value);
    reader->heads = mem_grow(reader->heads, reader->heads_count, &reader->heads_capacity,
                             sizeof(*reader->heads));
    reader->heads[reader->heads_count++] =
        (struct head){(uint32_t)bytes_get_varint(&value), buf_size(&reader->heads_rows)};
    state_row_encode(row, &reader->heads_rows);
    return value.bad ? RESULT_CORRUPT : RESULT_OK;
}

static int compare_heads(const void *a, const void *b)
{
    const uint32_t left = ((const struct head *)a)->parts_slot;
    const uint32_t right = ((const struct head *)b)->parts_slot;
    return (left > right) - (left < right);
}

/* The first part of another value. It has no head here if its key is not wanted. */
static enum result begin_value(struct reader *reader, uint32_t parts_slot)
{
    enum result result = visit_keys(reader);
    if (reader->parts_slot == 0 && reader->heads_count > 0) {
        sort_stable(reader->heads, reader->heads_count, sizeof(*reader->heads), compare_heads);
    }
    reader->parts_slot = parts_slot;
    if (result != RESULT_OK || reader->heads_used == reader->heads_count ||
        reader->heads[reader->heads_used].parts_slot != parts_slot) {
        return result;
    }
    struct bytes_reader rows = bytes_reader_of(buf_slice(&reader->heads_rows));
    struct state_row head;
    (void)bytes_get_bytes(&rows, reader->heads[reader->heads_used++].offset);
    result = state_row_decode(&rows, &head);
    return result == RESULT_OK ? add_row(reader, &head) : result;
}

static enum result take_part(struct reader *reader, const struct state_row *row)
{
    enum result result =
        row->slot == reader->parts_slot ? RESULT_OK : begin_value(reader, row->slot);
    return result == RESULT_OK && reader->keyspace != NULL ? add_row(reader, row) : result;
}

/* ---- Rows ---- */

static bool is_call_row(const struct state_row *row)
{
    return row->slot == STATE_ROW_LIBRARY_SLOT && row->key.size == CALL_ROW_KEY_BYTES &&
           (row->key.bytes[0] == CALL_ROW_LOCK || row->key.bytes[0] == CALL_ROW_DECISION);
}

static bool is_wanted(const struct reader *reader, const struct state_row *row)
{
    if (row->slot == STATE_ROW_LIBRARY_SLOT) {
        return slice_equals(row->key, STATE_ROW_DROPS_KEY);
    }
    return row->slot == STATE_ROW_RETRIES_SLOT || slot_set_has(reader->slots, hash_slot(row->key));
}

static enum result take_row(const struct state_row *row, void *context)
{
    struct reader *reader = context;
    if (row->slot >= STATE_ROW_PARTS_SLOT_MIN) {
        return take_part(reader, row);
    }
    if (is_call_row(row) && reader->visitor->on_call_row != NULL) {
        reader->visitor->on_call_row(reader->visitor->context, row);
    }
    if (!is_wanted(reader, row)) {
        return RESULT_OK;
    }
    if (container_row_is_large(row->type)) {
        return keep_head(reader, row);
    }
    const enum result result = reader->bytes >= BATCH_BYTES ? visit_keys(reader) : RESULT_OK;
    return result == RESULT_OK ? add_row(reader, row) : result;
}

enum result saved_shard_visit(const struct saved_shard *shard, const struct slot_set *slots,
                              const struct saved_visitor *visitor)
{
    struct reader reader = {.shard = shard, .slots = slots, .visitor = visitor};
    enum result result = shard->read(shard->context, take_row, &reader);
    result = result == RESULT_OK ? visit_keys(&reader) : result;
    if (result == RESULT_OK && reader.heads_used != reader.heads_count) {
        result = RESULT_CORRUPT;
    }
    if (reader.keyspace != NULL) {
        keyspace_destroy(reader.keyspace);
    }
    mem_free(reader.heads);
    buf_deinit(&reader.heads_rows);
    return result;
}

bool saved_shard_keep_accepted(struct shard_state *target, uint64_t move,
                               const struct slot_set *slots)
{
    struct slot_set others = target->owned;
    /* A target state from before the move has accepted nothing. If it owns these slots, its copy is
     * older than the source's. */
    if (target->move.number >= move) {
        slot_set_remove(&others, slots);
    }
    slot_set_remove(&target->owned, &others);
    return slot_set_count(&target->owned) > 0;
}
