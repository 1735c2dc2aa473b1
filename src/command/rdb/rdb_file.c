/* rdb_file.c -- see rdb_file.h. Source of the format: files of redis-server 7.0.15. */
#include "command/rdb/rdb_file.h"

#include "base/bytes.h"
#include "base/crc64.h"
#include "base/rdb.h"
#include "base/redis_version.h"
#include "command/rdb/dump.h"
#include "command/scripting/function_store.h"

/* Bytes that stand where the type of a value does, and say what follows. */
enum rdb_mark {
    RDB_MARK_FUNCTION = 0xf5,
    RDB_MARK_NOTE = 0xfa,
    RDB_MARK_EXPIRY = 0xfc, /* Unix milliseconds */
    RDB_MARK_DATABASE = 0xfe,
    RDB_MARK_END = 0xff,
};

enum { NO_DATABASE = UINT32_MAX };

static void put_note(struct rdb_file *file, const char *name, const char *text)
{
    bytes_put_u8(&file->out, RDB_MARK_NOTE);
    rdb_put_text(&file->out, slice_of_string(name));
    rdb_put_text(&file->out, slice_of_string(text));
}

void rdb_file_begin(struct rdb_file *file, int64_t unix_s)
{
    char text[NUMBER_INT64_BYTES];
    *file = (struct rdb_file){.database = NO_DATABASE};
    buf_append_slice(&file->out, SLICE_LITERAL("REDIS0010"));
    put_note(file, "redis-ver", version_format_redis(REDIS_VERSION_7_0).text);
    put_note(file, "redis-bits", "64");
    text[number_format_int64(unix_s, text)] = '\0';
    put_note(file, "ctime", text);
}

struct writing {
    struct rdb_file *file;
    const struct keyspace *keyspace;
    uint32_t database;
    /* Of a piece: */
    bool is_first;
    uint64_t total;
    uint64_t written;
};

/* Everything of a key before its value. */
static void put_name(const struct writing *writing, const struct item *item)
{
    struct rdb_file *file = writing->file;
    struct value value = keyspace_item_value(item);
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
    bytes_put_u8(&file->out, (uint8_t)dump_plain_type(&value));
    rdb_put_text(&file->out, keyspace_item_key(item));
}

static void put_key(const struct item *item, void *context)
{
    const struct writing *writing = context;
    struct value value = keyspace_item_value(item);
    put_name(writing, item);
    dump_put_plain(&value, &writing->file->out);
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
    struct value value = keyspace_item_value(item);
    struct buf plain = {0};
    dump_put_plain(&value, &plain);
    struct bytes_reader reader = bytes_reader_of(buf_slice(&plain));
    writing->written = rdb_get_length(&reader);
    if (writing->is_first && writing->written > 0) {
        put_name(writing, item);
        rdb_put_length(&writing->file->out, writing->total);
    }
    buf_append(&writing->file->out, reader.at, bytes_left(&reader));
    buf_deinit(&plain);
}

uint64_t rdb_file_put_piece(struct rdb_file *file, struct keyspace *keyspace, bool is_first,
                            uint64_t total)
{
    struct writing writing = {
        .file = file, .keyspace = keyspace, .is_first = is_first, .total = total};
    for (; writing.database < LIMIT_DATABASES; writing.database++) {
        keyspace_for_each(keyspace, writing.database, put_piece, &writing);
    }
    return writing.written;
}

static void put_library(const struct item *item, void *context)
{
    struct rdb_file *file = context;
    struct function_library library;
    struct value value = keyspace_item_value(item);
    if (function_store_read_row(keyspace_item_key(item), value.string, true, &library)) {
        bytes_put_u8(&file->out, RDB_MARK_FUNCTION);
        rdb_put_text(&file->out, library.code);
    }
}

void rdb_file_put_functions(struct rdb_file *file, struct keyspace *keyspace)
{
    keyspace_for_each(keyspace, KEYSPACE_LIBRARY, put_library, file);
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
