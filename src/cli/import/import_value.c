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

bool import_value_skip(struct bytes_reader *reader, uint32_t type)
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
    case IMPORT_TYPE_STREAM_4:
    case IMPORT_TYPE_STREAM_5:
        (void)import_entries_read(reader, type);
        return true;
    case IMPORT_TYPE_EARLY_HASH:
        skip_numbered(reader, 2);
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
    case IMPORT_TYPE_EARLY_HASH_LISTPACK:
        rdb_skip_text(reader);
        return true;
    case IMPORT_TYPE_VALKEY_HASH:
        skip_elements(reader, 2, TIME_BYTES);
        return true;
    case IMPORT_TYPE_KEYDB_CRON: /* the script, its times, keys and arguments */
        rdb_skip_text(reader);
        skip_bytes(reader, TIME_BYTES * 2);
        skip_elements(reader, 1, 0);
        skip_elements(reader, 1, 0);
        return true;
    case RDB_MODULE:
        (void)rdb_get_length(reader);
        import_value_skip_module(reader);
        return true;
    default:
        return false;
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

uint32_t import_value_type(uint8_t byte, bool is_valkey)
{
    return is_valkey && byte > RDB_STREAM_3 ? IMPORT_TYPES_OF_VALKEY + byte : byte;
}

const char *import_value_type_name(uint32_t type)
{
    static const struct {
        uint32_t first;
        uint32_t last;
        const char *name;
    } names[] = {
        {6, 6, "a module's value in the format of Redis 4.0's release candidates"},
        {28, 28, "an array"},
        {29, 32, "a hash with a template"},
        {242, 242, "a hash template"},
        {IMPORT_TYPES_OF_VALKEY + 23, IMPORT_TYPES_OF_VALKEY + 23, "a path hash"},
    };
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (type >= names[i].first && type <= names[i].last) {
            return names[i].name;
        }
    }
    return "unknown to this version";
}

/* ---- Hashes whose fields expire ---- */

/* Returns the encoded field and value. *expiry_ms is INT64_MAX for a field that does not expire. */
static struct slice get_field(struct bytes_reader *reader, uint32_t type, int64_t *expiry_ms)
{
    int64_t time_ms = -1;
    if (type == IMPORT_TYPE_EARLY_HASH) {
        time_ms = (int64_t)rdb_get_length(reader);
        time_ms = time_ms == 0 ? -1 : time_ms;
    }
    const uint8_t *begin = reader->at;
    rdb_skip_text(reader);
    rdb_skip_text(reader);
    size_t size = (size_t)(reader->at - begin);
    if (type == IMPORT_TYPE_VALKEY_HASH) {
        time_ms = (int64_t)bytes_get_u64(reader);
    }
    *expiry_ms = time_ms < 0 ? INT64_MAX : time_ms;
    return slice_of(begin, size);
}

static uint8_t convert_hash(uint32_t type, struct slice value, struct buf *out)
{
    struct bytes_reader reader = bytes_reader_of(value);
    uint64_t count = rdb_get_length(&reader);
    int64_t first_ms = INT64_MAX;
    int64_t expiry_ms = 0;
    for (uint64_t i = 0; i < count && !reader.bad; i++) {
        (void)get_field(&reader, type, &expiry_ms);
        first_ms = expiry_ms < first_ms ? expiry_ms : first_ms;
    }
    bool is_timed = first_ms < INT64_MAX;
    reader = bytes_reader_of(value);
    (void)rdb_get_length(&reader);
    if (is_timed) {
        bytes_put_u64(out, (uint64_t)first_ms);
    }
    rdb_put_length(out, count);
    for (uint64_t i = 0; i < count && !reader.bad; i++) {
        struct slice field = get_field(&reader, type, &expiry_ms);
        if (is_timed) {
            rdb_put_length(out, expiry_ms == INT64_MAX ? 0 : (uint64_t)(expiry_ms - first_ms) + 1);
        }
        buf_append_slice(out, field);
    }
    return is_timed ? RDB_HASH_TIMED : RDB_HASH;
}

/* ---- Conversion ---- */

const char import_note_producers[] =
    "the IDs of idempotent stream producers (XADD IDMP) are not imported";

static void convert_stream(uint32_t type, struct slice value, struct buf *scratch,
                           struct import_value *out)
{
    struct bytes_reader reader = bytes_reader_of(value);
    struct import_entries stream = import_entries_read(&reader, type);
    bool was_miscounted = import_entries_recount(&stream);
    if (stream.has_released) {
        out->note = "stream entries that XNACK released are pending for the consumer \"\"";
    } else if (stream.has_producers) {
        out->note = import_note_producers;
    }
    if (was_miscounted || type > RDB_STREAM_3) {
        import_entries_put(scratch, &stream, NULL);
        out->type = RDB_STREAM_3;
        out->bytes = buf_slice(scratch);
    }
}

struct import_value import_value_convert(uint32_t type, struct slice value, struct buf *scratch)
{
    struct import_value out = {.type = (uint8_t)type, .bytes = value};
    buf_clear(scratch);
    switch (type) {
    case IMPORT_TYPE_EARLY_HASH:
    case IMPORT_TYPE_VALKEY_HASH:
        out.type = convert_hash(type, value, scratch);
        out.bytes = buf_slice(scratch);
        break;
    case IMPORT_TYPE_EARLY_HASH_LISTPACK:
        bytes_put_u64(scratch, 0); /* the earliest time, which RESTORE does not use */
        buf_append_slice(scratch, value);
        out.type = RDB_HASH_TIMED_LISTPACK;
        out.bytes = buf_slice(scratch);
        break;
    case RDB_STREAM:
    case RDB_STREAM_2:
    case RDB_STREAM_3:
    case IMPORT_TYPE_STREAM_4:
    case IMPORT_TYPE_STREAM_5:
        convert_stream(type, value, scratch, &out);
        break;
    default:
        break;
    }
    return out;
}
