/* rdb_file.c -- see rdb_file.h. Source of the format: files of redis-server 7.0.15, and
 * dump_times.c for type 24. */
#include "command/rdb/rdb_file.h"

#include "base/bytes.h"
#include "base/crc64.h"
#include "base/rdb.h"
#include "base/redis_version.h"
#include "command/rdb/dump_internal.h"
#include "command/rdb/search_codec.h"
#include "command/scripting/function_store.h"
#include "command/search/catalog.h"
#include "kv/keyspace/keyspace_change.h"
#include "kv/types/hash_table.h"

/* Bytes that stand where the type of a value does, and say what follows. */
enum rdb_mark {
    RDB_MARK_FUNCTION = 0xf5,
    RDB_MARK_MODULE = 0xf7,
    RDB_MARK_NOTE = 0xfa,
    RDB_MARK_EXPIRY = 0xfc, /* Unix milliseconds */
    RDB_MARK_DATABASE = 0xfe,
    RDB_MARK_END = 0xff,
};

#define NO_DATABASE UINT32_MAX

static void put_note(struct rdb_file *file, const char *name, const char *text)
{
    bytes_put_u8(&file->out, RDB_MARK_NOTE);
    rdb_put_text(&file->out, slice_of_string(name));
    rdb_put_text(&file->out, slice_of_string(text));
}

void rdb_file_begin(struct rdb_file *file, enum rdb_file_version version, int64_t unix_s)
{
    char text[NUMBER_INT64_BYTES];
    *file = (struct rdb_file){.version = version, .database = NO_DATABASE};
    buf_append_format(&file->out, "REDIS%04d", (int)version);
    put_note(file, "redis-ver",
             version_format_redis(version == RDB_FILE_TIMED ? REDIS_VERSION_7_4 : REDIS_VERSION_7_0)
                 .text);
    put_note(file, "redis-bits", "64");
    text[number_format_int64(unix_s, text)] = '\0';
    put_note(file, "ctime", text);
}

struct counting {
    const struct keyspace *keyspace;
    struct rdb_count *count;
};

static void count_fields(const struct item *item, void *context)
{
    const struct counting *counting = context;
    struct rdb_count *count = counting->count;
    if (keyspace_item_type(item) != VALUE_TYPE_HASH) {
        return;
    }
    const struct hash_table *hash =
        hash_table_of_const(keyspace_item_container(counting->keyspace, item));
    const struct field_expiry *expiry = hash_table_expiry(hash);
    int64_t first_ms = expiry == NULL ? FIELD_NEVER : field_expiry_next_ahead(expiry);
    count->elements += hash_table_living_count(hash);
    if (first_ms != FIELD_NEVER) {
        if (count->timed == 0 || first_ms < count->first_ms) {
            count->first_ms = first_ms;
        }
        count->timed += field_expiry_count(expiry) - field_expiry_count_due(expiry);
    }
}

void rdb_file_count_fields(struct keyspace *keyspace, struct rdb_count *count)
{
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        keyspace_for_each(keyspace, i, count_fields, &(struct counting){keyspace, count});
    }
}

struct writing {
    struct rdb_file *file;
    const struct keyspace *keyspace;
    uint32_t database;
    /* Of a piece: */
    bool is_first;
    const struct rdb_count *total;
    uint64_t written;
    enum rdb_type type; /* of a name without a value */
};

/* Everything of a key before its value. */
static void put_name(const struct writing *writing, const struct item *item, enum rdb_type type)
{
    struct rdb_file *file = writing->file;
    int64_t expiry_ms = keyspace_item_expiry(item);
    if (file->database != writing->database) {
        bytes_put_u8(&file->out, RDB_MARK_DATABASE);
        rdb_put_length(&file->out, writing->database);
        file->database = writing->database;
    }
    if (expiry_ms != KEYSPACE_NEVER) {
        bytes_put_u8(&file->out, RDB_MARK_EXPIRY);
        bytes_put_u64(&file->out, (uint64_t)(expiry_ms - keyspace_epoch(writing->keyspace)));
    }
    bytes_put_u8(&file->out, (uint8_t)type);
    rdb_put_text(&file->out, keyspace_item_key(item));
    file->keys_count++;
}

static bool needs_times(const struct rdb_file *file, const struct rdb_count *count)
{
    return file->version == RDB_FILE_TIMED && count->timed > 0;
}

/* Appends a hash with expiring fields, or a piece of one. Returns the number of fields. */
static uint64_t put_timed(const struct writing *writing, const struct item *item, bool is_first,
                          const struct rdb_count *total)
{
    struct buf *out = &writing->file->out;
    const struct container *container = keyspace_item_value(writing->keyspace, item).container;
    uint64_t count = hash_table_living_count(hash_table_of_const(container));
    if (is_first && count > 0) {
        put_name(writing, item, RDB_HASH_TIMED);
        bytes_put_u64(out, (uint64_t)(total->first_ms - keyspace_epoch(writing->keyspace)));
        rdb_put_length(out, total->elements);
    }
    dump_put_timed_fields(out, container, total->first_ms);
    return count;
}

static void put_key(const struct item *item, void *context)
{
    const struct writing *writing = context;
    struct value value = keyspace_item_value(writing->keyspace, item);
    struct rdb_count count = {0};
    count_fields(item, &(struct counting){writing->keyspace, &count});
    if (needs_times(writing->file, &count)) {
        (void)put_timed(writing, item, true, &count);
        return;
    }
    put_name(writing, item, dump_plain_type(&value));
    if (dump_plain_type(&value) == RDB_MODULE) {
        module_write(&writing->file->out, value.container,
                     (struct module_key){.name = keyspace_item_key(item)});
    } else {
        dump_put_plain(&value, &writing->file->out);
    }
}

void rdb_file_put_keys(struct rdb_file *file, struct keyspace *keyspace)
{
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        struct writing writing = {.file = file, .keyspace = keyspace, .database = i};
        keyspace_for_each(keyspace, i, put_key, &writing);
    }
}

/* A list, hash, set or sorted set is the number of its elements, and then each of them. */
static void put_piece(const struct item *item, void *context)
{
    struct writing *writing = context;
    if (needs_times(writing->file, writing->total)) {
        writing->written = put_timed(writing, item, writing->is_first, writing->total);
        return;
    }
    struct value value = keyspace_item_value(writing->keyspace, item);
    struct buf plain = {0};
    dump_put_plain(&value, &plain);
    struct bytes_reader reader = bytes_reader_of(buf_slice(&plain));
    writing->written = rdb_get_length(&reader);
    if (writing->is_first && writing->written > 0) {
        put_name(writing, item, dump_plain_type(&value));
        rdb_put_length(&writing->file->out, writing->total->elements);
    }
    buf_append(&writing->file->out, reader.at, bytes_left(&reader));
    buf_deinit(&plain);
}

uint64_t rdb_file_put_piece(struct rdb_file *file, struct keyspace *keyspace, bool is_first,
                            const struct rdb_count *total)
{
    struct writing writing = {
        .file = file, .keyspace = keyspace, .is_first = is_first, .total = total};
    for (; writing.database < LIMIT_DATABASES; writing.database++) {
        keyspace_for_each(keyspace, writing.database, put_piece, &writing);
    }
    return writing.written;
}

static void put_bare_name(const struct item *item, void *context)
{
    struct writing *writing = context;
    put_name(writing, item, writing->type);
    writing->written++;
}

bool rdb_file_put_name(struct rdb_file *file, struct keyspace *keyspace, enum rdb_type type)
{
    struct writing writing = {.file = file, .keyspace = keyspace, .type = type};
    for (; writing.database < LIMIT_DATABASES; writing.database++) {
        keyspace_for_each(keyspace, writing.database, put_bare_name, &writing);
    }
    return writing.written > 0;
}

static void put_library(const struct item *item, void *context)
{
    struct rdb_file *file = context;
    struct function_library library;
    struct value value = keyspace_row_value(item);
    if (function_store_read_row(keyspace_item_key(item), value.string, true, &library)) {
        bytes_put_u8(&file->out, RDB_MARK_FUNCTION);
        rdb_put_text(&file->out, library.code);
        file->libraries_count++;
    }
}

void rdb_file_put_functions(struct rdb_file *file, struct keyspace *keyspace)
{
    keyspace_for_each(keyspace, KEYSPACE_LIBRARY, put_library, file);
}

bool rdb_file_put_indexes(struct rdb_file *file, struct keyspace *keyspace)
{
    if (catalog_count_indexes(keyspace) == 0) {
        return true;
    }
    bytes_put_u8(&file->out, RDB_MARK_MODULE);
    return search_codec_write(keyspace, &file->out);
}

void rdb_file_note_taken(struct rdb_file *file)
{
    file->crc = crc64_more(file->crc, buf_slice(&file->out));
}

void rdb_file_end(struct rdb_file *file)
{
    bytes_put_u8(&file->out, RDB_MARK_END);
    bytes_put_u64(&file->out, crc64_more(file->crc, buf_slice(&file->out)));
}
