/* dump_convert.c -- see dump_convert.h. Strings that are encoded already stay compressed. */
#include "command/rdb/dump_convert.h"

#include "base/mem.h"
#include "base/pause.h"
#include "command/rdb/dump_internal.h"

/* ---- Types without an equivalent ---- */

#define UNSUPPORTED(what, remedy) "it is " what ", which Quorum does not support; " remedy

static bool is_vector_set(struct slice value)
{
    struct bytes_reader bytes = bytes_reader_of(value);
    const uint64_t id = rdb_get_length(&bytes);
    return id - id % RDB_MODULE_VERSIONS == rdb_module_id("vectorset", 0);
}

const char *dump_why_unsupported(uint32_t type, struct slice value)
{
    switch (type) {
    case RDB_MODULE:
        return is_vector_set(value)
                   ? UNSUPPORTED("a vector set", "store the vectors in hashes, and use FT.SEARCH")
                   : NULL;
    case DUMP_TYPE_ARRAY:
        return UNSUPPORTED("an array", "use a list or a hash");
    case DUMP_TYPE_ROARING_BITMAP:
        return UNSUPPORTED("a Roaring bitmap", "use a plain bitmap or a set");
    case DUMP_TYPE_TIMED_SET_LISTPACK:
    case DUMP_TYPE_TIMED_SET:
        return UNSUPPORTED("a set with expiring members", "use a hash with expiring fields");
    case DUMP_TYPE_RATE_LIMITER:
        return UNSUPPORTED("a GCRA rate limiter", "use a counter or a script");
    case DUMP_TYPE_PATH_HASH:
        return UNSUPPORTED("a path hash", "use hashes or a JSON document");
    case DUMP_TYPE_KEYDB_CRON:
        return "it is a KeyDB cron job";
    case DUMP_TYPE_METADATA:
        return "a module has attached metadata to it; use quorumctl import with an RDB file";
    default:
        return NULL;
    }
}

/* Skips `count` strings, and returns their encoded bytes. */
static struct slice get_encoded(struct bytes_reader *bytes, uint64_t count)
{
    const uint8_t *begin = bytes->at;
    for (; count > 0 && !bytes->bad; count--) {
        pause_after(PAUSE_ELEMENT_BYTES);
        (void)rdb_skip_text(bytes);
    }
    return slice_of(begin, (size_t)(bytes->at - begin));
}

/* ---- Hashes whose fields expire ---- */

/* Returns the encoded field and value. *expiry_ms is INT64_MAX for a field that does not expire. */
static struct slice get_timed_field(struct bytes_reader *bytes, uint32_t type, int64_t *expiry_ms)
{
    int64_t time_ms = -1;
    if (type == DUMP_TYPE_EARLY_HASH) {
        time_ms = (int64_t)rdb_get_length(bytes);
        time_ms = time_ms == 0 ? -1 : time_ms;
    }
    const struct slice field = get_encoded(bytes, 2);
    if (type == DUMP_TYPE_VALKEY_HASH) {
        time_ms = (int64_t)bytes_get_u64(bytes);
    }
    /* The time 0 becomes 1, because dump_walk reads 0 as no expiry. */
    *expiry_ms = time_ms < 0 ? INT64_MAX : time_ms == 0 ? 1 : time_ms;
    return field;
}

static enum rdb_type convert_timed_hash(struct bytes_reader *bytes, uint32_t type, struct buf *out)
{
    const uint64_t count = rdb_get_length(bytes);
    struct bytes_reader again = *bytes;
    int64_t first_ms = INT64_MAX;
    int64_t expiry_ms = 0;
    for (uint64_t i = 0; i < count && !bytes->bad; i++) {
        (void)get_timed_field(bytes, type, &expiry_ms);
        first_ms = expiry_ms < first_ms ? expiry_ms : first_ms;
    }
    const bool is_timed = first_ms < INT64_MAX;
    if (is_timed) {
        bytes_put_u64(out, (uint64_t)first_ms);
    }
    rdb_put_length(out, count);
    for (uint64_t i = 0; i < count && !bytes->bad; i++) {
        const struct slice field = get_timed_field(&again, type, &expiry_ms);
        if (is_timed) {
            rdb_put_length(out, expiry_ms == INT64_MAX ? 0 : (uint64_t)(expiry_ms - first_ms) + 1);
        }
        pause_append(out, field);
    }
    return is_timed ? RDB_HASH_TIMED : RDB_HASH;
}

/* ---- Templates ---- */

/* The field names or the values of a compact hash. */
struct column {
    uint64_t count;
    struct slice texts; /* encoded, one after the other */
};

struct hash_template {
    struct column names;
    struct name_entry entry; /* its name is the ID */
};

static struct column get_column(struct bytes_reader *bytes, uint64_t count)
{
    return (struct column){count, get_encoded(bytes, count)};
}

static struct name_key key_of(const struct dump_templates *templates, const uint64_t *id)
{
    return name_table_key(&templates->by_id, 0, slice_of(id, sizeof(*id)));
}

/* NULL: there is no such template. */
static const struct hash_template *find_template(const struct dump_templates *templates,
                                                 uint64_t id)
{
    return templates == NULL
               ? NULL
               : NAME_OWNER(name_table_find(&templates->by_id, key_of(templates, &id)),
                            struct hash_template);
}

void dump_templates_read(struct dump_templates *templates, struct bytes_reader *bytes)
{
    const uint64_t id = rdb_get_length(bytes);
    const struct column names = get_column(bytes, rdb_get_length(bytes));
    bytes->bad = bytes->bad || find_template(templates, id) != NULL;
    if (!bytes->bad) {
        struct hash_template *added = mem_alloc(sizeof(*added) + sizeof(id));
        added->names = names;
        name_table_add(&templates->by_id, &added->entry, key_of(templates, &id));
    }
}

void dump_templates_deinit(struct dump_templates *templates)
{
    for (struct name_entry *entry; (entry = name_table_any(&templates->by_id)) != NULL;) {
        name_table_remove(&templates->by_id, entry);
        mem_free(NAME_OWNER(entry, struct hash_template));
    }
    name_table_deinit(&templates->by_id);
}

/* ---- Compact hashes ---- */

/* Reads a listpack, and encodes its elements in storage. If id is not NULL, the first element is
 * the ID of a template instead. */
static struct column unpack_column(struct dump_reader *reader, uint64_t *id, struct buf *storage)
{
    struct buf scratch = {0};
    struct dump_block block;
    struct slice text;
    uint64_t count = 0;
    dump_begin_block(reader, &block, DUMP_BLOCK_LISTPACK, dump_get_text(reader, &scratch));
    if (id != NULL && !(dump_block_next(&block, &text) && number_parse_uint64(text, id))) {
        reader->bad = true;
    }
    for (; !reader->bad && dump_block_next(&block, &text); count++) {
        rdb_put_text(storage, text);
    }
    dump_end_block(reader, &block);
    buf_deinit(&scratch);
    return (struct column){count, buf_slice(storage)};
}

static struct column get_own_names(struct dump_reader *reader, struct buf *storage)
{
    enum { NAMES_PACKED, NAMES_PLAIN };
    const uint64_t form = rdb_get_length(&reader->bytes);
    if (form == NAMES_PACKED) {
        return unpack_column(reader, NULL, storage);
    }
    reader->bytes.bad |= form != NAMES_PLAIN;
    return get_column(&reader->bytes, rdb_get_length(&reader->bytes));
}

static void put_fields(struct column names, struct column values, struct buf *out)
{
    struct bytes_reader next_name = bytes_reader_of(names.texts);
    struct bytes_reader next_value = bytes_reader_of(values.texts);
    rdb_put_length(out, names.count);
    for (uint64_t i = 0; i < names.count; i++) {
        pause_append(out, get_encoded(&next_name, 1));
        pause_append(out, get_encoded(&next_value, 1));
    }
}

static void convert_compact_hash(struct dump_reader *reader, uint32_t type,
                                 const struct dump_templates *templates, struct buf *out)
{
    const bool refers = type == DUMP_TYPE_TEMPLATE_LISTPACK || type == DUMP_TYPE_TEMPLATE_HASH;
    const bool is_packed =
        type == DUMP_TYPE_COMPACT_LISTPACK || type == DUMP_TYPE_TEMPLATE_LISTPACK;
    struct buf storage[2] = {{0}, {0}};
    struct column names = refers ? (struct column){0} : get_own_names(reader, &storage[0]);
    struct column values = {0};
    uint64_t id = type == DUMP_TYPE_TEMPLATE_HASH ? rdb_get_length(&reader->bytes) : 0;
    if (is_packed) {
        values = unpack_column(reader, &id, &storage[1]);
    }
    if (refers) {
        const struct hash_template *found = find_template(templates, id);
        reader->bad |= found == NULL;
        names = found == NULL ? names : found->names;
    }
    if (!is_packed) {
        reader->bytes.bad |= reader->bad; /* only the names say how many values follow */
        values = get_column(&reader->bytes, names.count);
    }
    reader->bad = reader->bad || reader->bytes.bad || names.count != values.count;
    if (!reader->bad) {
        put_fields(names, values, out);
    }
    buf_deinit(&storage[0]);
    buf_deinit(&storage[1]);
}

/* ---- Any type ---- */

static bool is_compact(uint32_t type)
{
    return type >= DUMP_TYPE_COMPACT_LISTPACK && type <= DUMP_TYPE_TEMPLATE_HASH;
}

bool dump_is_convertible(uint32_t type)
{
    return is_compact(type) || type == DUMP_TYPE_EARLY_HASH ||
           type == DUMP_TYPE_EARLY_HASH_LISTPACK || type == DUMP_TYPE_VALKEY_HASH;
}

enum rdb_type dump_convert(struct dump_reader *reader, uint32_t type,
                           const struct dump_templates *templates, struct buf *out)
{
    enum rdb_type result = RDB_HASH;
    if (is_compact(type)) {
        convert_compact_hash(reader, type, templates, out);
    } else if (type == DUMP_TYPE_EARLY_HASH_LISTPACK) {
        bytes_put_u64(out, 0); /* the earliest time, which dump_walk does not use */
        pause_append(out, get_encoded(&reader->bytes, 1));
        result = RDB_HASH_TIMED_LISTPACK;
    } else {
        result = convert_timed_hash(&reader->bytes, type, out);
    }
    reader->bad = reader->bad || reader->bytes.bad;
    return result;
}
