/* import_value.c -- see import_value.h.
 *
 * Source: files written by redis-server 7.0.15 and 8.0.2, and the published descriptions of the
 * older and newer versions and of Valkey's.
 */
#include "cli/import/import_value.h"

#include "base/rdb.h"
#include "cli/import/import_entries.h"

enum {
    TIME_BYTES = 8,
    SCORE_BYTES = 8,
    /* Lengths of a score as text from here on stand for what has no digits. */
    SCORE_WITHOUT_DIGITS = 253,
};

static void skip_bytes(struct bytes_reader *reader, uint64_t size)
{
    (void)bytes_get_bytes(reader, size);
}

/* So many elements, each of some strings and a number of bytes. */
static void skip_elements(struct bytes_reader *reader, uint32_t texts, uint32_t bytes)
{
    uint64_t count = rdb_get_length(reader);
    for (uint64_t i = 0; i < count && !reader->bad; i++) {
        for (uint32_t text = 0; text < texts; text++) {
            rdb_skip_text(reader);
        }
        skip_bytes(reader, bytes);
    }
}

static void skip_scored_by_text(struct bytes_reader *reader)
{
    uint64_t count = rdb_get_length(reader);
    for (uint64_t i = 0; i < count && !reader->bad; i++) {
        rdb_skip_text(reader);
        uint8_t size = bytes_get_u8(reader);
        skip_bytes(reader, size < SCORE_WITHOUT_DIGITS ? size : 0);
    }
}

/* Elements before each of which stands a number: the form of a list's node, the time of a field. */
static void skip_numbered(struct bytes_reader *reader, uint32_t texts)
{
    uint64_t count = rdb_get_length(reader);
    for (uint64_t i = 0; i < count && !reader->bad; i++) {
        (void)rdb_get_length(reader);
        for (uint32_t text = 0; text < texts; text++) {
            rdb_skip_text(reader);
        }
    }
}

void import_value_skip_module(struct bytes_reader *reader)
{
    for (uint64_t kind = rdb_get_length(reader); kind != RDB_MODULE_END && !reader->bad;
         kind = rdb_get_length(reader)) {
        switch (kind) {
        case RDB_MODULE_SIGNED:
        case RDB_MODULE_UNSIGNED:
            (void)rdb_get_length(reader);
            break;
        case RDB_MODULE_FLOAT:
            skip_bytes(reader, sizeof(float));
            break;
        case RDB_MODULE_DOUBLE:
            skip_bytes(reader, sizeof(double));
            break;
        case RDB_MODULE_STRING:
            rdb_skip_text(reader);
            break;
        default:
            reader->bad = true;
        }
    }
}

/* Each element has an index, a tag, and then a string or the eight bytes of a number. */
static void skip_array(struct bytes_reader *reader)
{
    enum { TAG_STRING, TAG_INTEGER, TAG_DOUBLE, TAG_SHORT_STRING };
    const uint64_t count = rdb_get_length(reader);
    if (rdb_get_length(reader) != 0) {
        (void)rdb_get_length(reader); /* the index of the next insertion */
    }
    for (uint64_t i = 0; i < count && !reader->bad; i++) {
        (void)rdb_get_length(reader);
        const uint64_t tag = rdb_get_length(reader);
        if (tag == TAG_INTEGER || tag == TAG_DOUBLE) {
            skip_bytes(reader, sizeof(uint64_t));
        } else {
            reader->bad |= tag != TAG_STRING && tag != TAG_SHORT_STRING;
            rdb_skip_text(reader);
        }
    }
}

/* Skips a value that Quorum cannot store. Returns false for any other type. */
static bool skip_unsupported(struct bytes_reader *reader, uint32_t type)
{
    switch (type) {
    case DUMP_TYPE_ARRAY:
        skip_array(reader);
        return true;
    case DUMP_TYPE_ROARING_BITMAP:
        (void)rdb_get_length(reader);
        rdb_skip_text(reader);
        return true;
    case DUMP_TYPE_TIMED_SET_LISTPACK:
        skip_bytes(reader, TIME_BYTES);
        rdb_skip_text(reader);
        return true;
    case DUMP_TYPE_TIMED_SET:
        skip_bytes(reader, TIME_BYTES);
        skip_numbered(reader, 1);
        return true;
    case DUMP_TYPE_RATE_LIMITER:
        (void)rdb_get_length(reader);
        return true;
    case DUMP_TYPE_PATH_HASH:
        for (uint64_t paths = rdb_get_length(reader); paths > 0 && !reader->bad; paths--) {
            rdb_skip_text(reader);
            skip_elements(reader, 2, 0);
        }
        return true;
    case DUMP_TYPE_KEYDB_CRON: /* the script, its times, keys and arguments */
        rdb_skip_text(reader);
        skip_bytes(reader, TIME_BYTES * 2);
        skip_elements(reader, 1, 0);
        skip_elements(reader, 1, 0);
        return true;
    default:
        return false;
    }
}

/* False: the type is unknown. */
static bool skip_value(struct bytes_reader *reader, uint32_t type)
{
    switch (type) {
    case RDB_LIST:
    case RDB_SET:
    case RDB_QUICKLIST:
        skip_elements(reader, 1, 0);
        return true;
    case RDB_HASH:
        skip_elements(reader, 2, 0);
        return true;
    case RDB_ZSET:
        skip_scored_by_text(reader);
        return true;
    case RDB_ZSET_2:
        skip_elements(reader, 1, SCORE_BYTES);
        return true;
    case RDB_QUICKLIST_2:
        skip_numbered(reader, 1);
        return true;
    case RDB_STREAM:
    case RDB_STREAM_2:
    case RDB_STREAM_3:
    case RDB_STREAM_4:
    case RDB_STREAM_5:
        (void)import_entries_read(reader, type);
        return true;
    case RDB_HASH_TIMED:
        skip_bytes(reader, TIME_BYTES);
        skip_numbered(reader, 2);
        return true;
    case RDB_HASH_TIMED_LISTPACK:
        skip_bytes(reader, TIME_BYTES);
        rdb_skip_text(reader);
        return true;
    case RDB_STRING:
    case RDB_HASH_ZIPMAP:
    case RDB_LIST_ZIPLIST:
    case RDB_SET_INTSET:
    case RDB_ZSET_ZIPLIST:
    case RDB_HASH_ZIPLIST:
    case RDB_HASH_LISTPACK:
    case RDB_ZSET_LISTPACK:
    case RDB_SET_LISTPACK:
        rdb_skip_text(reader);
        return true;
    case RDB_MODULE:
        (void)rdb_get_length(reader);
        import_value_skip_module(reader);
        return true;
    default:
        return skip_unsupported(reader, type);
    }
}

void import_value_module_name(uint64_t id, char out[10])
{
    static const char letters[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    enum { VERSION_BITS = 10, LETTER_BITS = 6, LETTERS = 9 };
    id >>= VERSION_BITS;
    for (uint32_t i = LETTERS; i > 0; i--, id >>= LETTER_BITS) {
        out[i - 1] = letters[id & (sizeof(letters) - 2)];
    }
    out[LETTERS] = '\0';
}

/* ---- Conversion ---- */

const char import_note_blessed[] = "keys that BLESS protects from eviction lose that protection";

static void convert_stream(uint32_t type, struct slice value, struct buf *scratch,
                           struct import_value *out)
{
    struct bytes_reader reader = bytes_reader_of(value);
    struct import_entries stream = import_entries_read(&reader, type);
    bool was_miscounted = import_entries_recount(&stream);
    if (was_miscounted || type > RDB_STREAM_3) {
        out->type = import_entries_put(scratch, &stream, NULL);
        out->bytes = buf_slice(scratch);
    }
}

bool import_value_read(struct bytes_reader *reader, uint32_t type,
                       const struct dump_templates *templates, struct buf *scratch,
                       struct import_value *out)
{
    buf_clear(scratch);
    if (dump_is_convertible(type)) {
        struct dump_reader value = {.bytes = *reader,
                                    .room = LIMIT_BULK_BYTES,
                                    .is_room_each = true,
                                    .takes_padding = true};
        const enum rdb_type converted = dump_convert(&value, type, templates, scratch);
        *out = (struct import_value){.type = (uint8_t)converted,
                                     .bytes = buf_slice(scratch),
                                     .why_not = value.bad ? "its value is damaged" : NULL};
        *reader = value.bytes;
        return true;
    }
    const uint8_t *begin = reader->at;
    if (!skip_value(reader, type)) {
        return false;
    }
    const struct slice value = slice_of(begin, (size_t)(reader->at - begin));
    *out = (struct import_value){
        .type = (uint8_t)type, .bytes = value, .why_not = dump_why_unsupported(type, value)};
    switch (type) {
    case RDB_STREAM:
    case RDB_STREAM_2:
    case RDB_STREAM_3:
    case RDB_STREAM_4:
    case RDB_STREAM_5:
        if (!reader->bad) {
            convert_stream(type, value, scratch, out);
        }
        break;
    default:
        break;
    }
    return true;
}
