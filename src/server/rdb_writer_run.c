/* rdb_writer_run.c -- the process that writes: see rdb_writer.h.
 *
 * Rows come in the order of slots and keys. Some thousands at a time become a small keyspace, which
 * is written and forgotten. A large value is a row that names it, kept until its parts come, which
 * have a slot of their own behind those of all databases. They are written a few at a time, so the
 * size of a list, hash, set or sorted set does not matter. A stream or a string is held whole.
 */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "base/logger.h"
#include "base/mem.h"
#include "command/rdb/rdb_file.h"
#include "kv/types/dense_parts.h"
#include "replica/replica.h"
#include "server/descriptor_passing.h"
#include "server/memory_limit.h"
#include "server/oom_score.h"
#include "server/rdb_writer.h"
#include "server/rdb_writer_internal.h"
#include "server/state_facts.h"

enum {
    PRIORITY = 10,
    CHUNK_BYTES = 256 * 1024,
    /* A value is in SQLite, in the rows, in a keyspace and in the output; the node needs some too.
     */
    VALUE_COPIES = 5,
    KEY_SHOWN_BYTES = 100,
    STATE_BYTES = STATE_REPLICA_STATE_BYTES_MAX,
};

/* The row of a key whose elements are rows of their own. */
struct head {
    uint32_t slot; /* of those */
    uint8_t encoding;
    uint64_t count;  /* of its elements */
    uint64_t living; /* of those that have not expired */
    size_t offset;   /* of the row in heads_rows */
};

/* The large value whose parts are coming. */
struct large {
    struct head *head; /* NULL: none has come yet */
    struct state_row row;
    uint64_t awaited;    /* elements */
    uint64_t written;    /* likewise */
    struct buf elements; /* of the next piece */
    uint64_t elements_count;
};

struct writer {
    struct held_file input;
    uint64_t free_bytes; /* of memory, when the process began */
    struct rdb_file file;
    struct state_meta meta;
    uint8_t replica_state[STATE_BYTES]; /* of meta */
    struct buf rows;                    /* of the next keyspace */
    struct large large;
    struct head *heads;
    uint32_t heads_count, heads_capacity;
    uint32_t heads_at; /* the next one whose parts come */
    struct buf heads_rows;
    bool has_uncounted; /* some heads are of hashes, whose living fields have to be counted */
    bool has_keys, has_functions;
    bool only_counts;                /* nothing is written */
    char line[RDB_MARK_DIGITS + 32]; /* comes before everything; "": it was written */
    uint64_t bytes;
};

/* ---- Writing ---- */

static enum result write_all(struct slice bytes)
{
    while (bytes.size > 0) {
        ssize_t put = write(STDOUT_FILENO, bytes.bytes, bytes.size);
        if (put < 0 && errno != EINTR) {
            return RESULT_IO; /* nobody reads it any more */
        }
        size_t done = put < 0 ? 0 : (size_t)put;
        bytes = slice_of(bytes.bytes + done, bytes.size - done);
    }
    return RESULT_OK;
}

static enum result hand_out(struct writer *writer)
{
    struct slice bytes = buf_slice(&writer->file.out);
    enum result result = RESULT_OK;
    if (!writer->only_counts) {
        result = write_all(slice_of_string(writer->line));
        writer->line[0] = '\0';
    }
    if (result == RESULT_OK && !writer->only_counts) {
        result = write_all(bytes);
    }
    rdb_file_note_taken(&writer->file);
    writer->bytes += bytes.size;
    buf_clear_and_shrink(&writer->file.out, 4 * CHUNK_BYTES);
    return result;
}

/* ---- Rows ---- */

/* Turns the gathered rows into a keyspace, which the caller destroys. */
static enum result restore_rows(struct writer *writer, struct replica_restore **restore)
{
    struct replica_state_meta meta = state_facts_for_replica(&writer->meta);
    enum result result = replica_restore_begin(&meta, restore);
    if (result == RESULT_OK) {
        result = replica_restore_rows(*restore, buf_slice(&writer->rows));
    }
    buf_clear_and_shrink(&writer->rows, 2 * CHUNK_BYTES);
    return result == RESULT_OK ? replica_restore_end(*restore) : result;
}

/* Writes what the rows gathered so far are. */
static enum result write_rows(struct writer *writer)
{
    struct replica_restore *restore = NULL;
    enum result result = restore_rows(writer, &restore);
    if (result == RESULT_OK && writer->has_functions) {
        rdb_file_put_functions(&writer->file, replica_restore_keyspace(restore));
    }
    if (result == RESULT_OK && writer->has_keys) {
        rdb_file_put_keys(&writer->file, replica_restore_keyspace(restore));
    }
    replica_restore_destroy(restore);
    return result == RESULT_OK ? hand_out(writer) : result;
}

/* Gathers a row of the value of key, unless there is no memory to write it. */
static enum result add_row(struct writer *writer, const struct state_row *row, struct slice key)
{
    uint64_t bytes = buf_size(&writer->rows) + row->key.size + row->value.size;
    if (bytes > 2 * CHUNK_BYTES && bytes > writer->free_bytes / VALUE_COPIES) {
        logger_log(LOGGER_WARNING,
                   "cannot write an RDB file: the value of '%.*s' is larger than %llu MB, and "
                   "exporting it takes %d times its size; give this node more memory, or use "
                   "'quorumctl backup'",
                   (int)(key.size < KEY_SHOWN_BYTES ? key.size : KEY_SHOWN_BYTES),
                   (const char *)key.bytes,
                   (unsigned long long)(writer->free_bytes / VALUE_COPIES >> 20), VALUE_COPIES);
        return RESULT_FULL;
    }
    state_row_encode(row, &writer->rows);
    return RESULT_OK;
}

/* ---- Large values ---- */

static bool names_parts(enum state_row_type type)
{
    return (type >= STATE_ROW_LARGE_LIST && type <= STATE_ROW_LARGE_ZSET) ||
           type == STATE_ROW_LARGE_STREAM;
}

static enum result keep_head(struct writer *writer, const struct state_row *row)
{
    struct bytes_reader value = bytes_reader_of(row->value);
    writer->heads = mem_grow(writer->heads, writer->heads_count, &writer->heads_capacity,
                             sizeof(*writer->heads));
    struct head *head = &writer->heads[writer->heads_count++];
    head->encoding = bytes_get_u8(&value);
    head->count = bytes_get_varint(&value);
    head->slot = (uint32_t)bytes_get_varint(&value);
    head->living = row->type == STATE_ROW_LARGE_HASH ? 0 : head->count;
    head->offset = buf_size(&writer->heads_rows);
    state_row_encode(row, &writer->heads_rows);
    writer->has_uncounted |= row->type == STATE_ROW_LARGE_HASH;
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
    row.type = row.type - STATE_ROW_LARGE_LIST + STATE_ROW_LIST;
    row.value = buf_slice(&value);
    enum result result = add_row(writer, &row, row.key);
    buf_deinit(&value);
    struct replica_restore *restore = NULL;
    if (result == RESULT_OK) {
        result = restore_rows(writer, &restore);
    }
    if (result == RESULT_OK && writer->has_keys) {
        large->written += rdb_file_put_piece(&writer->file, replica_restore_keyspace(restore),
                                             large->written == 0, large->head->living);
    }
    replica_restore_destroy(restore);
    return result == RESULT_OK ? hand_out(writer) : result;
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
    return large->head != NULL && large->row.type != STATE_ROW_LARGE_STREAM;
}

/* Writes the rest of a large value, or the small values that come before the first one. */
static enum result end_value(struct writer *writer)
{
    struct large *large = &writer->large;
    if (!is_in_pieces(large)) {
        return write_rows(writer);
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

/* Goes through the large hashes alone, to learn how many of their fields have not expired. */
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
    if (result != RESULT_OK || large->row.type != STATE_ROW_LARGE_HASH) {
        return result;
    }
    result = add_part(counter, row);
    if (result == RESULT_OK && large->awaited == 0) {
        result = end_value(counter);
        large->head->living = large->written;
    }
    return result;
}

static enum result on_meta(void *context, const struct state_meta *meta)
{
    struct writer *writer = context;
    writer->meta = *meta;
    memcpy(writer->replica_state, meta->replica_state.bytes, meta->replica_state.size);
    writer->meta.replica_state = slice_of(writer->replica_state, meta->replica_state.size);
    return RESULT_OK;
}

static void free_buffers(struct writer *writer)
{
    buf_deinit(&writer->file.out);
    buf_deinit(&writer->rows);
    buf_deinit(&writer->large.elements);
}

/* All heads are known. A hash begins with the number of its fields, so those are counted first. */
static enum result prepare_heads(struct writer *writer)
{
    if (writer->heads_count > 0) {
        qsort(writer->heads, writer->heads_count, sizeof(*writer->heads), compare_heads);
    }
    if (!writer->has_uncounted || !writer->has_keys) {
        return RESULT_OK;
    }
    struct writer counter = {.heads = writer->heads,
                             .heads_count = writer->heads_count,
                             .heads_rows = writer->heads_rows,
                             .free_bytes = writer->free_bytes,
                             .has_keys = true,
                             .only_counts = true};
    const struct state_file_reader reader = {&counter, on_meta, on_counted_row};
    enum result result = state_file_read(writer->input, &reader);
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
        if (result == RESULT_OK && !is_in_pieces(large)) {
            result = add_row(writer, &large->row, large->row.key);
        }
    }
    if (result != RESULT_OK) {
        return result;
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
    if (names_parts(row->type)) {
        return keep_head(writer, row);
    }
    enum result result = buf_size(&writer->rows) >= CHUNK_BYTES ? write_rows(writer) : RESULT_OK;
    return result == RESULT_OK ? add_row(writer, row, row->key) : result;
}

static enum result write_file(struct writer *writer, int64_t unix_s)
{
    const struct state_file_reader reader = {writer, on_meta, on_row};
    rdb_file_begin(&writer->file, unix_s);
    enum result result = state_file_read(writer->input, &reader);
    if (result == RESULT_OK) {
        result = end_value(writer);
    }
    if (result == RESULT_OK && writer->heads_at != writer->heads_count) {
        result = RESULT_CORRUPT;
    }
    if (result == RESULT_OK) {
        rdb_file_end(&writer->file);
        result = hand_out(writer);
    }
    free_buffers(writer);
    buf_deinit(&writer->heads_rows);
    mem_free(writer->heads);
    return result;
}

/* The line before the file, which is written with its first bytes. */
static void make_line(struct writer *writer, const char *mark, uint64_t bytes)
{
    if (mark[0] != '\0') {
        (void)snprintf(writer->line, sizeof(writer->line), "$EOF:%s\r\n", mark);
    } else {
        (void)snprintf(writer->line, sizeof(writer->line), "$%llu\r\n", (unsigned long long)bytes);
    }
}

static void warn(enum logger_level level, const char *line, void *context)
{
    (void)level;
    (void)context;
    (void)fprintf(stderr, "%s\n", line);
}

static uint64_t find_free_bytes(void)
{
    const struct memory_limit_sources sources = memory_limit_own_sources();
    struct memory_measurement memory;
    return memory_limit_measure(&sources, &memory) ? memory.free_bytes : UINT64_MAX;
}

bool rdb_writer_is_meant(int argc, char **argv)
{
    return argc == 5 && strcmp(argv[1], RDB_WRITER_WORD) == 0;
}

int rdb_writer_run(char **argv)
{
    const char *content = argv[3];
    const char *mark = argv[4];
    const bool has_all = strcmp(content, "all") == 0;
    struct writer begun = {.has_keys = has_all || strcmp(content, "keys") == 0,
                           .has_functions = has_all || strcmp(content, "functions") == 0};
    int64_t unix_s = (int64_t)time(NULL);
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    (void)setpriority(PRIO_PROCESS, 0, PRIORITY);
    (void)oom_score_write(OOM_SCORE_MAX);
    logger_set_sink(warn, NULL);
    logger_set_level(LOGGER_WARNING);
    begun.free_bytes = find_free_bytes();
    begun.input = (struct held_file){descriptor_passing_take(STDIN_FILENO), argv[2]};
    if (begun.input.descriptor < 0) {
        logger_log(LOGGER_WARNING, "cannot receive %s from the node: %s", argv[2], strerror(errno));
        return 1;
    }
    struct writer writer = begun;
    enum result result = RESULT_OK;
    if (mark[0] == '\0') { /* the file has to be made to know how long it is */
        writer.only_counts = true;
        result = write_file(&writer, unix_s);
    }
    uint64_t bytes = writer.bytes;
    writer = begun;
    make_line(&writer, mark, bytes);
    if (result == RESULT_OK) {
        result = write_file(&writer, unix_s);
    }
    if (result == RESULT_OK) {
        result = write_all(slice_of_string(mark));
    }
    return result == RESULT_OK ? 0 : 1;
}
