/* rdb_convert.c -- see rdb_convert.h.
 *
 * Rows come in the order of slots and keys. Some thousands at a time become a small keyspace, which
 * is written and freed. A large value has a head row, which is kept until its parts come. They have
 * a slot of their own after those of all databases. They are written a few at a time, so the size
 * of a list, hash, set or sorted set does not matter. A stream keeps its groups and a stub for each
 * node. A value of another type is held whole.
 */
#include "command/rdb/rdb_convert.h"

#include "base/hash.h"
#include "base/logger.h"
#include "base/mem.h"
#include "base/sort.h"
#include "command/admin/cluster_options.h"
#include "command/rdb/dump_internal.h"
#include "command/search/catalog.h"
#include "command/value_types.h"
#include "kv/dense_parts.h"
#include "kv/stream/stream.h"
#include "kv/types/container_types.h"
#include "kv/types/type_table.h"

enum {
    CHUNK_BYTES = 256 * 1024,
    /* A value is in SQLite, the rows, a keyspace and the output. The node needs memory too. */
    VALUE_COPIES = 5,
    KEY_SHOWN_BYTES = 100,
};

/* The row of a key whose elements are rows of their own. */
struct head {
    uint32_t slot; /* of those rows */
    uint8_t encoding;
    bool is_wanted;
    uint64_t count;          /* of its elements */
    struct rdb_count living; /* of a stream: its nodes with entries */
    size_t offset;           /* of the row in heads_rows */
};

/* The large value whose parts are coming. */
struct large {
    struct head *head; /* NULL: none has come yet */
    struct state_row row;
    uint64_t awaited;    /* elements */
    uint64_t written;    /* likewise */
    struct buf elements; /* of the next piece */
    uint64_t elements_count;
    struct container *stream; /* NULL: the value is not a stream, or is skipped */
};

struct writer {
    const struct rdb_source *source;
    struct rdb_output *output; /* NULL: only counts the fields of hashes */
    struct rdb_count small;    /* of the hashes that have no parts, when counting */
    struct buf rows;           /* of the next keyspace */
    struct large large;
    struct head *heads;
    uint32_t heads_count, heads_capacity;
    uint32_t heads_at; /* the next one whose parts come */
    struct buf heads_rows;
    bool has_uncounted; /* some heads are of hashes or streams, whose parts have to be counted */
};

static enum result flush(struct rdb_output *output)
{
    enum result result = output->write(output->context, buf_slice(&output->file.out));
    rdb_file_note_taken(&output->file);
    buf_clear_and_shrink(&output->file.out, 4 * CHUNK_BYTES);
    return result;
}

/* ---- Rows ---- */

static bool is_key_of_source(const struct rdb_source *source, const struct state_row *row)
{
    return row->slot < STATE_ROW_FIXED_SLOT_MIN &&
           (source->slots == NULL || slot_set_has(source->slots, hash_slot(row->key)));
}

static bool is_wanted(const struct writer *writer, const struct state_row *row)
{
    const struct rdb_source *source = writer->source;
    if (writer->output == NULL && row->type != STATE_ROW_HASH &&
        row->type != STATE_ROW_LARGE_HASH) {
        return false;
    }
    return row->slot >= STATE_ROW_FIXED_SLOT_MIN ||
           (is_key_of_source(source, row) &&
            (source->omitted_types >> container_type_of_row(row->type) & 1) == 0);
}

/* Turns the gathered rows into a keyspace, which the caller destroys, also after a failure. */
static enum result restore_rows(struct writer *writer, struct keyspace **out)
{
    const struct rdb_source *source = writer->source;
    struct keyspace *keyspace = keyspace_restore(source->hash_seed, &source->meta);
    keyspace_set_settings(keyspace, source->level, source->epoch_ms);
    struct bytes_reader reader = bytes_reader_of(buf_slice(&writer->rows));
    enum result result = RESULT_OK;
    while (result == RESULT_OK && bytes_left(&reader) > 0) {
        struct state_row row;
        result = state_row_decode(&reader, &row);
        result = result == RESULT_OK ? keyspace_restore_row(keyspace, &row) : result;
    }
    buf_clear_and_shrink(&writer->rows, 2 * CHUNK_BYTES);
    result = result == RESULT_OK ? keyspace_restore_end(keyspace) : result;
    if (result == RESULT_OK) {
        cluster_options_follow(keyspace);
    }
    *out = keyspace;
    return result;
}

static enum result put_keyspace(struct writer *writer, struct keyspace *keyspace)
{
    if (writer->output == NULL) {
        rdb_file_count_fields(keyspace, &writer->small);
        return RESULT_OK;
    }
    if (writer->source->has_functions) {
        rdb_file_put_functions(&writer->output->file, keyspace);
    }
    if (writer->source->has_keys) {
        rdb_file_put_keys(&writer->output->file, keyspace);
    }
    return flush(writer->output);
}

/* Writes the gathered rows. */
static enum result write_rows(struct writer *writer)
{
    struct keyspace *keyspace = NULL;
    enum result result = restore_rows(writer, &keyspace);
    result = result == RESULT_OK ? put_keyspace(writer, keyspace) : result;
    keyspace_destroy(keyspace);
    return result;
}

/* Checks that there is memory to write the gathered rows and another one of the value of key. */
static enum result check_room(const struct writer *writer, const struct state_row *row,
                              struct slice key)
{
    uint64_t bytes = buf_size(&writer->rows) + row->key.size + row->value.size;
    if (bytes > 2 * CHUNK_BYTES && bytes > writer->source->free_bytes / VALUE_COPIES) {
        logger_log(
            LOGGER_WARNING,
            "cannot write an RDB file: the value of '%.*s' is larger than %llu MB, and "
            "exporting it takes %d times its size; give this node more memory, or use "
            "'quorumctl backup'",
            (int)(key.size < KEY_SHOWN_BYTES ? key.size : KEY_SHOWN_BYTES), (const char *)key.bytes,
            (unsigned long long)(writer->source->free_bytes / VALUE_COPIES >> 20), VALUE_COPIES);
        return RESULT_FULL;
    }
    return RESULT_OK;
}

static enum result add_row(struct writer *writer, const struct state_row *row, struct slice key)
{
    const enum result result = check_room(writer, row, key);
    if (result == RESULT_OK) {
        state_row_encode(row, &writer->rows);
    }
    return result;
}

/* ---- Large streams ---- */

/* Writes the key and the number of nodes, unless the key has expired. */
static enum result begin_stream(struct writer *writer)
{
    struct large *large = &writer->large;
    struct rdb_file *file = &writer->output->file;
    struct state_row name = large->row;
    struct keyspace *keyspace = NULL;
    name.type = STATE_ROW_STRING;
    state_row_encode(&name, &writer->rows);
    const enum result result = restore_rows(writer, &keyspace);
    if (result == RESULT_OK && writer->source->has_keys &&
        rdb_file_put_name(file, keyspace, value_operations_of(VALUE_TYPE_STREAM)->rdb_type)) {
        rdb_put_length(&file->out, large->head->living.elements);
        large->stream = container_create(VALUE_TYPE_STREAM, 0);
    }
    keyspace_destroy(keyspace);
    return result;
}

static enum result add_stream_part(struct writer *writer, const struct state_row *row)
{
    struct large *large = &writer->large;
    struct buf *out = &writer->output->file.out;
    if (large->stream == NULL) {
        return RESULT_OK;
    }
    enum result result = check_room(writer, row, large->row.key);
    result = result == RESULT_OK ? stream_add_row(stream_of(large->stream), row) : result;
    if (result == RESULT_OK && stream_row_has_entries(row)) {
        dump_put_stream_node(out, stream_of(large->stream));
        stream_drop_last_entries(stream_of(large->stream));
    }
    return result == RESULT_OK && buf_size(out) >= CHUNK_BYTES ? flush(writer->output) : result;
}

static enum result end_stream(struct writer *writer)
{
    struct large *large = &writer->large;
    if (container_count(large->stream) != large->head->count) {
        return RESULT_CORRUPT;
    }
    dump_put_stream_end(&writer->output->file.out, stream_of(large->stream));
    container_free(large->stream);
    large->stream = NULL;
    return flush(writer->output);
}

/* ---- Large values ---- */

static enum result keep_head(struct writer *writer, const struct state_row *row)
{
    struct bytes_reader value = bytes_reader_of(row->value);
    writer->heads = mem_grow(writer->heads, writer->heads_count, &writer->heads_capacity,
                             sizeof(*writer->heads));
    struct head *head = &writer->heads[writer->heads_count++];
    head->encoding = bytes_get_u8(&value);
    head->count = bytes_get_varint(&value);
    head->slot = (uint32_t)bytes_get_varint(&value);
    head->is_wanted = is_wanted(writer, row);
    const bool is_counted =
        row->type == STATE_ROW_LARGE_HASH || row->type == STATE_ROW_LARGE_STREAM;
    head->living = (struct rdb_count){.elements = is_counted ? 0 : head->count};
    head->offset = buf_size(&writer->heads_rows);
    state_row_encode(row, &writer->heads_rows);
    writer->has_uncounted |= head->is_wanted && is_counted;
    return value.bad ? RESULT_CORRUPT : RESULT_OK;
}

static int compare_heads(const void *a, const void *b)
{
    uint32_t slot_a = ((const struct head *)a)->slot;
    uint32_t slot_b = ((const struct head *)b)->slot;
    return slot_a < slot_b ? -1 : slot_a > slot_b;
}

/* Writes the gathered elements, which are read as a small value under the same key. */
static enum result write_piece(struct writer *writer)
{
    struct large *large = &writer->large;
    struct buf value = {0};
    bytes_put_u8(&value, large->head->encoding);
    bytes_put_varint(&value, large->elements_count);
    buf_append_slice(&value, buf_slice(&large->elements));
    buf_clear_and_shrink(&large->elements, 2 * CHUNK_BYTES);
    large->elements_count = 0;
    struct state_row row = large->row;
    row.type = container_types[container_type_of_row(row.type)].row;
    row.value = buf_slice(&value);
    enum result result = add_row(writer, &row, row.key);
    buf_deinit(&value);
    if (result != RESULT_OK) {
        return result;
    }
    struct keyspace *keyspace = NULL;
    result = restore_rows(writer, &keyspace);
    if (result == RESULT_OK && writer->output == NULL) {
        rdb_file_count_fields(keyspace, &large->head->living);
    } else if (result == RESULT_OK && writer->source->has_keys) {
        large->written += rdb_file_put_piece(&writer->output->file, keyspace, large->written == 0,
                                             &large->head->living);
        result = flush(writer->output);
    }
    keyspace_destroy(keyspace);
    return result;
}

/* UINT64_MAX: the part is damaged. */
static uint64_t count_elements(const struct large *large, struct slice part)
{
    if (large->row.type != STATE_ROW_LARGE_LIST) {
        return large->awaited < DENSE_PART_ELEMENTS ? large->awaited : DENSE_PART_ELEMENTS;
    }
    uint64_t count = 0;
    struct bytes_reader reader = bytes_reader_of(part);
    for (; bytes_left(&reader) > 0 && !reader.bad; count++) {
        (void)bytes_get_slice(&reader);
    }
    return reader.bad ? UINT64_MAX : count;
}

static bool is_in_pieces(const struct large *large)
{
    return large->head != NULL &&
           value_operations_of(container_type_of_row(large->row.type))->is_exported_in_pieces;
}

/* Writes the rest of a large value, or the small values that come before the first one. */
static enum result end_value(struct writer *writer)
{
    struct large *large = &writer->large;
    if (large->head != NULL && !large->head->is_wanted) {
        return RESULT_OK;
    }
    if (!is_in_pieces(large)) {
        return large->stream != NULL ? end_stream(writer) : write_rows(writer);
    }
    return large->awaited > 0          ? RESULT_CORRUPT
           : large->elements_count > 0 ? write_piece(writer)
                                       : RESULT_OK;
}

/* The first part of another value. */
static enum result begin_value(struct writer *writer, uint32_t slot)
{
    struct large *large = &writer->large;
    if (writer->heads_at == writer->heads_count || writer->heads[writer->heads_at].slot != slot) {
        return RESULT_CORRUPT;
    }
    large->head = &writer->heads[writer->heads_at++];
    large->awaited = large->head->count;
    large->written = 0;
    struct bytes_reader reader = bytes_reader_of(buf_slice(&writer->heads_rows));
    (void)bytes_get_bytes(&reader, large->head->offset);
    return state_row_decode(&reader, &large->row);
}

static enum result add_part(struct writer *writer, const struct state_row *row)
{
    struct large *large = &writer->large;
    uint64_t count = count_elements(large, row->value);
    if (row->type != STATE_ROW_PART || count == 0 || count > large->awaited) {
        return RESULT_CORRUPT;
    }
    large->awaited -= count;
    large->elements_count += count;
    buf_append_slice(&large->elements, row->value);
    return buf_size(&large->elements) >= CHUNK_BYTES ? write_piece(writer) : RESULT_OK;
}

/* Counts the fields of large hashes that have not expired, and the nodes of large streams. */
static enum result on_counted_row(const struct state_row *row, void *context)
{
    struct writer *counter = context;
    struct large *large = &counter->large;
    if (row->slot < STATE_ROW_PARTS_SLOT_MIN) {
        return RESULT_OK;
    }
    enum result result = RESULT_OK;
    if (large->head == NULL || row->slot != large->head->slot) {
        result = begin_value(counter, row->slot);
    }
    if (result == RESULT_OK && large->row.type == STATE_ROW_LARGE_STREAM) {
        large->head->living.elements += stream_row_has_entries(row);
    }
    if (result != RESULT_OK || !large->head->is_wanted || large->row.type != STATE_ROW_LARGE_HASH) {
        return result;
    }
    result = add_part(counter, row);
    if (result == RESULT_OK && large->awaited == 0) {
        result = end_value(counter);
    }
    return result;
}

static void free_buffers(struct writer *writer)
{
    buf_deinit(&writer->rows);
    buf_deinit(&writer->large.elements);
    container_free(writer->large.stream);
}

/* All heads are known. A hash or stream begins with a count, so another pass finds that first. */
static enum result prepare_heads(struct writer *writer)
{
    if (writer->heads_count > 0) {
        sort_stable(writer->heads, writer->heads_count, sizeof(*writer->heads), compare_heads);
    }
    if (writer->output == NULL || !writer->has_uncounted || !writer->source->has_keys) {
        return RESULT_OK;
    }
    struct writer counter = {.heads = writer->heads,
                             .heads_count = writer->heads_count,
                             .heads_rows = writer->heads_rows,
                             .source = writer->source};
    enum result result = writer->source->read(writer->source->context, on_counted_row, &counter);
    free_buffers(&counter);
    return result;
}

static enum result on_part(struct writer *writer, const struct state_row *row)
{
    struct large *large = &writer->large;
    enum result result = RESULT_OK;
    if (large->head == NULL || row->slot != large->head->slot) {
        result = end_value(writer);
        if (result == RESULT_OK && large->head == NULL) {
            result = prepare_heads(writer);
        }
        if (result == RESULT_OK) {
            result = begin_value(writer, row->slot);
        }
        if (result == RESULT_OK && large->head->is_wanted && !is_in_pieces(large)) {
            result = large->row.type == STATE_ROW_LARGE_STREAM
                         ? begin_stream(writer)
                         : add_row(writer, &large->row, large->row.key);
        }
    }
    if (result != RESULT_OK || !large->head->is_wanted) {
        return result;
    }
    if (large->row.type == STATE_ROW_LARGE_STREAM) {
        return add_stream_part(writer, row);
    }
    return is_in_pieces(large) ? add_part(writer, row) : add_row(writer, row, large->row.key);
}

/* ---- The file ---- */

static enum result on_row(const struct state_row *row, void *context)
{
    struct writer *writer = context;
    if (row->slot >= STATE_ROW_PARTS_SLOT_MIN) {
        return on_part(writer, row);
    }
    if (writer->output != NULL && row->expiry_ms > writer->source->meta.clock_ms &&
        is_key_of_source(writer->source, row)) {
        writer->output->keys_counts[container_type_of_row(row->type)]++;
    }
    if (container_row_is_large(row->type)) {
        return keep_head(writer, row);
    }
    if (!is_wanted(writer, row)) {
        return RESULT_OK;
    }
    enum result result = buf_size(&writer->rows) >= CHUNK_BYTES ? write_rows(writer) : RESULT_OK;
    return result == RESULT_OK ? add_row(writer, row, row->key) : result;
}

static enum result convert(struct writer *writer)
{
    enum result result = writer->source->read(writer->source->context, on_row, writer);
    if (result == RESULT_OK) {
        result = end_value(writer);
    }
    if (result == RESULT_OK && writer->heads_at != writer->heads_count) {
        result = RESULT_CORRUPT;
    }
    free_buffers(writer);
    buf_deinit(&writer->heads_rows);
    return result;
}

static enum result on_catalog_row(const struct state_row *row, void *context)
{
    return add_row(context, row, row->key);
}

/* RediSearch indexes only the keys that follow the definitions, but their rows follow the keys. */
static enum result write_indexes(const struct rdb_source *source, struct rdb_output *output)
{
    struct writer writer = {.source = source, .output = output};
    enum result result =
        source->read_library(source->context, CATALOG_ROW, on_catalog_row, &writer);
    if (result == RESULT_OK && buf_size(&writer.rows) > 0) {
        struct keyspace *keyspace = NULL;
        result = restore_rows(&writer, &keyspace);
        output->indexes_count = result == RESULT_OK ? catalog_count_indexes(keyspace) : 0;
        if (result == RESULT_OK && !source->omits_indexes &&
            !rdb_file_put_indexes(&output->file, keyspace)) {
            result = RESULT_CORRUPT;
        }
        keyspace_destroy(keyspace);
    }
    free_buffers(&writer);
    return result;
}

enum result rdb_convert_rows(const struct rdb_source *source, struct rdb_output *output)
{
    struct writer writer = {.source = source, .output = output};
    enum result result = source->read_library != NULL ? write_indexes(source, output) : RESULT_OK;
    result = result == RESULT_OK ? convert(&writer) : result;
    mem_free(writer.heads);
    return result;
}

enum result rdb_convert_end(struct rdb_output *output)
{
    rdb_file_end(&output->file);
    return flush(output);
}

enum result rdb_convert_count_timed(const struct rdb_source *source, uint64_t *count)
{
    struct writer counter = {.source = source};
    enum result result = convert(&counter);
    *count += counter.small.timed;
    for (uint32_t i = 0; i < counter.heads_count; i++) {
        *count += counter.heads[i].living.timed;
    }
    mem_free(counter.heads);
    return result;
}
