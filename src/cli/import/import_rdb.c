/* import_rdb.c -- see import_rdb.h. */
#include "cli/import/import_rdb.h"

#include <stdio.h>
#include <string.h>

#include "base/crc64.h"
#include "base/number.h"
#include "base/rdb.h"
#include "base/redis_version.h"
#include "cli/ctl_text.h"
#include "cli/import/import_value.h"
#include "command/rdb/module_codec.h"
#include "kv/block/block_array.h"
#include "kv/types/container_types.h"

enum mark {
    /* Only Redis has these four. The first two are hints of Redis Enterprise. */
    MARK_IDLE_IN_MEMORY = 107,
    MARK_SLOT = 121,
    MARK_BLESSED = 241,
    MARK_TEMPLATE = 242,

    MARK_KEY_METADATA = 243, /* in a file of Valkey: a slot that is being imported */
    MARK_SLOT_INFO = 244,
    MARK_LIBRARY = 245,
    MARK_EARLY_FUNCTION = 246,
    MARK_MODULE = 247,
    MARK_IDLE = 248,
    MARK_FREQUENCY = 249,
    MARK_NOTE = 250,
    MARK_SIZES = 251,
    MARK_EXPIRY_MS = 252,
    MARK_EXPIRY_SECONDS = 253,
    MARK_DATABASE = 254,
    MARK_END = 255,
    MARKS_BEGIN = MARK_KEY_METADATA,
};

enum {
    HEADER_BYTES = 9,
    VERSION_MAX = 9999,
    VERSION_WITH_CHECKSUM = 5,
    CHECKSUM_BYTES = 8,
    METADATA_CLASS_BYTES = 4,
    INDEX_TEXT_BYTES_MAX = 64 << 20, /* to which the compressed texts of an index may expand */
    KEY_BYTES_SHOWN = 24,
    MS_PER_SECOND = 1000,
    REDIS_VERSION_7_LAST = 0x0708ff, /* the release candidates of Redis 8 are 7.9 */
};

typedef unsigned long long u64;

static enum import_rdb_kind fail(struct import_rdb *rdb, const char *why)
{
    (void)snprintf(rdb->error, sizeof(rdb->error), "at byte %llu: %.220s",
                   (u64)import_rdb_offset(rdb), why);
    return IMPORT_RDB_BAD;
}

/* ---- The beginning ---- */

static bool is_valkey(struct slice bytes)
{
    return bytes.size >= HEADER_BYTES && memcmp(bytes.bytes, "VALKEY", 6) == 0;
}

static uint32_t read_version(struct slice file)
{
    uint32_t version = 0;
    for (size_t i = is_valkey(file) ? 6 : 5; i < HEADER_BYTES; i++) {
        uint8_t digit = (uint8_t)(file.bytes[i] - '0');
        version = digit > 9 ? UINT32_MAX / 16 : version * 10 + digit;
    }
    return version;
}

bool import_rdb_begin(struct import_rdb *rdb, struct slice file)
{
    *rdb = (struct import_rdb){.bytes = bytes_reader_of(file), .begin = file.bytes};
    if (!rdb_is_file(file)) {
        (void)snprintf(rdb->error, sizeof(rdb->error),
                       "it is not a Redis database file: it does not begin with REDIS or VALKEY");
        return false;
    }
    (void)bytes_get_bytes(&rdb->bytes, HEADER_BYTES);
    rdb->version = read_version(file);
    rdb->is_valkey = is_valkey(file);
    bool is_known = rdb->version >= (rdb->is_valkey ? DUMP_VERSION_OF_VALKEY : 1) &&
                    rdb->version <= VERSION_MAX;
    if (!is_known) {
        (void)snprintf(rdb->error, sizeof(rdb->error), "its header has no valid RDB version");
    }
    return is_known;
}

size_t import_rdb_offset(const struct import_rdb *rdb)
{
    return (size_t)(rdb->bytes.at - rdb->begin);
}

const char *import_rdb_compat(const struct import_rdb *rdb)
{
    /* Quorum writes ctime without used-mem, and its redis-ver only names the format. */
    if (rdb->has_time && !rdb->has_memory) {
        return NULL;
    }
    if (rdb->is_valkey || rdb->is_from_valkey) {
        return "7.4";
    }
    return rdb->redis_version > REDIS_VERSION_7_LAST ? "8"
           : rdb->redis_version >= REDIS_VERSION_7_2 ? "7.4"
           : rdb->redis_version > 0                  ? "7.0"
                                                     : NULL;
}

void import_rdb_end(struct import_rdb *rdb)
{
    dump_templates_deinit(&rdb->templates);
    buf_deinit(&rdb->text);
    buf_deinit(&rdb->converted);
    saved_index_deinit(&rdb->index);
    container_free(rdb->module);
    rdb->module = NULL;
}

/* ---- What it holds ---- */

static struct slice get_text(struct import_rdb *rdb)
{
    uint64_t room = LIMIT_BULK_BYTES;
    return rdb_get_text(&rdb->bytes, &rdb->text, &room);
}

static enum import_rdb_kind skip_item(struct import_rdb *rdb, struct import_rdb_item *item,
                                      const char *format, const char *name)
{
    (void)snprintf(rdb->why_not, sizeof(rdb->why_not), format, name);
    item->why_not = rdb->why_not;
    return IMPORT_RDB_SKIPPED;
}

/* Reads a name with a text, of which servers note all sorts of things. True: it is an item. */
static bool read_note(struct import_rdb *rdb, struct import_rdb_item *item)
{
    struct slice name = get_text(rdb);
    bool is_script = slice_is_word(name, "lua");
    bool is_member = slice_is_word(name, "keydb-subexpire-key");
    bool is_database = slice_is_word(name, "repl-stream-db");
    bool is_version = slice_is_word(name, "redis-ver");
    rdb->is_from_valkey |= slice_is_word(name, "valkey-ver");
    rdb->has_time |= slice_is_word(name, "ctime");
    rdb->has_memory |= slice_is_word(name, "used-mem");
    item->key = get_text(rdb);
    if (is_version && !version_parse_redis(item->key, &rdb->redis_version)) {
        rdb->redis_version = 0;
    }
    if (is_database) {
        (void)number_parse_uint64(item->key, &rdb->stream_database);
    }
    item->kind = IMPORT_RDB_SCRIPT;
    if (is_member) {
        item->is_member = true;
        item->kind =
            skip_item(rdb, item, "%s", "KeyDB member expiry is not supported; the member is kept");
    }
    return is_script || is_member;
}

/* Reads the next search index. If it is unreadable, one item stands for all that are left. */
static void read_index(struct import_rdb *rdb, struct import_rdb_item *item)
{
    struct module_reader fields = {
        .bytes = &rdb->indexes, .version = rdb->indexes_version, .room = INDEX_TEXT_BYTES_MAX};
    const bool is_known =
        fields.version >= SEARCH_CODEC_VERSION_MIN && fields.version <= SEARCH_CODEC_VERSION_MAX;
    if (module_require(&fields, is_known, "this version is not supported") &&
        search_codec_read(&fields, &rdb->index)) {
        rdb->indexes_left--;
        item->key = buf_slice(&rdb->index.name);
        item->index = &rdb->index;
        item->why_not = rdb->index.refusal.text[0] != '\0' ? rdb->index.refusal.text : NULL;
    } else {
        (void)snprintf(rdb->why_not, sizeof(rdb->why_not),
                       "%llu search indexes of version %u: %s; create them with FT.CREATE",
                       (u64)rdb->indexes_left, fields.version, fields.problem);
        rdb->indexes_left = 0;
        item->key = SLICE_LITERAL(SEARCH_CODEC_NAME);
        item->why_not = rdb->why_not;
    }
    item->kind = IMPORT_RDB_INDEX;
    buf_deinit(&fields.scratch);
}

/* Reads what a module writes apart from the keys. True: it is an item. */
static bool read_module(struct import_rdb *rdb, struct import_rdb_item *item)
{
    char name[10];
    const uint64_t id = rdb_get_length(&rdb->bytes);
    import_value_module_name(id, name);
    struct bytes_reader bytes = rdb->bytes;
    import_value_skip_module(&rdb->bytes);
    /* The search module always writes its records: a phase, and then a count or nothing. */
    struct module_reader fields = {.bytes = &bytes};
    (void)module_get_integer(&fields);
    const uint64_t count = module_get_integer(&fields);
    if (strcmp(name, SEARCH_CODEC_NAME) == 0) {
        rdb->indexes = (struct bytes_reader){bytes.at, rdb->bytes.at, bytes.at > rdb->bytes.at};
        rdb->indexes_version = (uint32_t)(id % RDB_MODULE_VERSIONS);
        rdb->indexes_left = rdb->skips_modules ? 0 : count;
        return false;
    }
    if (strcmp(name, "Vk-Search") == 0) { /* The count follows a version. */
        const bool has_indexes = module_get_integer(&fields) > 0 || fields.problem != NULL;
        if (has_indexes) {
            item->kind = IMPORT_RDB_INDEX;
            item->key = SLICE_LITERAL("Vk-Search");
            item->is_in_any_database = true;
            item->why_not =
                "the search indexes of Valkey cannot be read; create them with FT.CREATE";
        }
        return has_indexes;
    }
    if (count == 0 && strcmp(name, "scdtype00") == 0) {
        return false;
    }
    item->key = slice_of(NULL, 0);
    item->kind = skip_item(rdb, item, "data of the module %s", name);
    return true;
}

static enum import_rdb_kind read_module_value(struct import_rdb *rdb, struct import_rdb_item *item)
{
    char name[10];
    struct bytes_reader bytes = bytes_reader_of(item->value);
    const uint64_t id = rdb_get_length(&bytes);
    const enum value_type type = module_find_type(id);
    import_value_module_name(id, name);
    item->is_document = type == VALUE_TYPE_JSON;
    if (type == VALUE_TYPE_COUNT || rdb->skips_modules) {
        return skip_item(rdb, item, "its type belongs to the module %s", name);
    }
    rdb->module = container_create(type, 0);
    const char *problem = module_read(&bytes, id, BLOCK_ARRAY_BYTES_MAX, rdb->module);
    if (problem != NULL) {
        (void)snprintf(rdb->why_not, sizeof(rdb->why_not), "%s version %u: %s", name,
                       (unsigned)(id % RDB_MODULE_VERSIONS), problem);
        item->why_not = strstr(problem, name) != NULL ? problem : rdb->why_not;
        return IMPORT_RDB_SKIPPED;
    }
    item->module = rdb->module = container_close(rdb->module);
    item->type = RDB_MODULE;
    return IMPORT_RDB_KEY;
}

/* The length of an unknown value is unknown, so nothing after it can be read. */
static enum import_rdb_kind fail_for_type(struct import_rdb *rdb,
                                          const struct import_rdb_item *item, uint8_t byte)
{
    enum { OPCODES_BEGIN = 200 }; /* types count up from 0, opcodes down from 255 */
    struct buf why = {0};
    if (byte < OPCODES_BEGIN && !rdb->bytes.bad) {
        buf_append_format(&why, "the key ");
        ctl_text_quote(&why, item->key, KEY_BYTES_SHOWN);
        buf_append_format(&why, " has ");
    }
    buf_append_format(&why, "RDB %s %u (unknown to this version) of %.9s, " IMPORT_RDB_UNKNOWN,
                      byte < OPCODES_BEGIN ? "type" : "opcode", byte, (const char *)rdb->begin);
    buf_append_byte(&why, '\0');
    rdb->bytes.bad = rdb->bytes.bad && byte < OPCODES_BEGIN; /* an opcode has no key */
    (void)fail(rdb, (const char *)buf_slice(&why).bytes);
    buf_deinit(&why);
    return IMPORT_RDB_BAD;
}

static enum import_rdb_kind read_key(struct import_rdb *rdb, struct import_rdb_item *item,
                                     uint8_t byte)
{
    const uint32_t type = dump_type_of(byte, rdb->is_valkey);
    struct import_value value;
    item->key = get_text(rdb);
    if (!import_value_read(&rdb->bytes, type, &rdb->templates, &rdb->converted, &value)) {
        return fail_for_type(rdb, item, byte);
    }
    if (rdb->bytes.bad) {
        return IMPORT_RDB_BAD;
    }
    item->value = value.bytes;
    if (value.why_not != NULL) {
        item->why_not = value.why_not;
        return IMPORT_RDB_SKIPPED;
    }
    if (type == RDB_MODULE) {
        return read_module_value(rdb, item);
    }
    item->type = value.type;
    item->note = value.note != NULL ? value.note : item->note;
    return IMPORT_RDB_KEY;
}

/* Release candidates of Redis 7.0 store a library's name and engine apart from its code. */
static void read_early_library(struct import_rdb *rdb, struct import_rdb_item *item)
{
    struct buf *code = &rdb->converted;
    buf_clear(code);
    buf_append_slice(code, SLICE_LITERAL("#! name="));
    buf_append_slice(code, get_text(rdb));
    buf_append_byte(code, '\n');
    struct slice engine = get_text(rdb);
    if (engine.size > 0) {
        buf_insert(code, 2, engine.bytes, engine.size);
    }
    if (rdb_get_length(&rdb->bytes) != 0) {
        rdb_skip_text(&rdb->bytes); /* the description */
    }
    buf_append_slice(code, get_text(rdb));
    item->key = buf_slice(code);
    item->kind = IMPORT_RDB_LIBRARY;
}

/* Modules can attach metadata to the key that follows. True: the file cannot be imported. */
static bool read_metadata(struct import_rdb *rdb, struct import_rdb_item *item)
{
    if (rdb->is_valkey) {
        item->kind = fail(rdb, "it was saved during a slot migration; save it again afterwards");
        return true;
    }
    uint64_t classes = rdb_get_length(&rdb->bytes);
    for (uint64_t i = 0; i < classes && !rdb->bytes.bad; i++) {
        (void)bytes_get_bytes(&rdb->bytes, METADATA_CLASS_BYTES);
        import_value_skip_module(&rdb->bytes);
    }
    item->note = "metadata that modules attach to keys is not imported";
    return false;
}

/* 0 stands for never, so what expired at Unix time 0 or before did so a moment later. */
static int64_t not_never(int64_t expiry_ms)
{
    return expiry_ms < 1 ? 1 : expiry_ms;
}

static bool is_mark(const struct import_rdb *rdb, uint8_t byte)
{
    return byte >= MARKS_BEGIN || (!rdb->is_valkey && (byte >= MARK_BLESSED || byte == MARK_SLOT ||
                                                       byte == MARK_IDLE_IN_MEMORY));
}

/* Reads what follows a mark. True: it is an item. */
static bool read_mark(struct import_rdb *rdb, struct import_rdb_item *item, uint8_t mark)
{
    struct bytes_reader *bytes = &rdb->bytes;
    switch ((enum mark)mark) {
    case MARK_DATABASE:
        rdb->database = rdb_get_length(bytes);
        return false;
    case MARK_EXPIRY_MS:
        item->expiry_ms = not_never((int64_t)bytes_get_u64(bytes));
        return false;
    case MARK_EXPIRY_SECONDS:
        item->expiry_ms = not_never((int64_t)(int32_t)bytes_get_u32(bytes) * MS_PER_SECOND);
        return false;
    case MARK_BLESSED:
        item->is_blessed = true;
        return false;
    case MARK_TEMPLATE:
        dump_templates_read(&rdb->templates, bytes);
        return false;
    case MARK_IDLE_IN_MEMORY:
    case MARK_SLOT:
    case MARK_IDLE:
        (void)rdb_get_length(bytes);
        return false;
    case MARK_FREQUENCY:
        (void)bytes_get_u8(bytes);
        return false;
    case MARK_SLOT_INFO:
        (void)rdb_get_length(bytes);
        /* fall through */
    case MARK_SIZES:
        (void)rdb_get_length(bytes);
        (void)rdb_get_length(bytes);
        return false;
    case MARK_NOTE:
        return read_note(rdb, item);
    case MARK_LIBRARY:
        item->key = get_text(rdb);
        item->kind = IMPORT_RDB_LIBRARY;
        return true;
    case MARK_MODULE:
        return read_module(rdb, item);
    case MARK_END:
        (void)bytes_get_bytes(bytes, rdb->version >= VERSION_WITH_CHECKSUM ? CHECKSUM_BYTES : 0);
        item->kind = IMPORT_RDB_END;
        return true;
    case MARK_EARLY_FUNCTION:
        read_early_library(rdb, item);
        return true;
    case MARK_KEY_METADATA:
        break;
    }
    return read_metadata(rdb, item);
}

enum import_rdb_kind import_rdb_next(struct import_rdb *rdb, struct import_rdb_item *item)
{
    *item = (struct import_rdb_item){.kind = IMPORT_RDB_BAD};
    container_free(rdb->module);
    rdb->module = NULL;
    bool is_item = false;
    while (!is_item && !rdb->bytes.bad) {
        if (rdb->indexes_left > 0) {
            read_index(rdb, item);
            return item->kind; /* of database 0 */
        }
        uint8_t type = bytes_get_u8(&rdb->bytes);
        if (is_mark(rdb, type)) {
            is_item = read_mark(rdb, item, type);
        } else if (!rdb->bytes.bad) {
            item->kind = read_key(rdb, item, type);
            is_item = true;
        }
    }
    item->database = rdb->database;
    if (rdb->bytes.bad) {
        item->kind = fail(rdb, "the file is truncated or damaged");
    }
    return item->kind;
}

/* ---- All of it ---- */

static bool has_checksum(const struct import_rdb *rdb, char *error)
{
    size_t covered = import_rdb_offset(rdb) - CHECKSUM_BYTES;
    uint64_t written =
        rdb->version < VERSION_WITH_CHECKSUM ? 0 : bytes_read_u64(rdb->begin + covered);
    if (written == 0) { /* rdbchecksum no, or an old version */
        return true;
    }
    uint64_t found = crc64(slice_of(rdb->begin, covered));
    if (found != written) {
        (void)snprintf(error, CTL_ERROR_BYTES,
                       "it is damaged: its stored checksum is %016llx, but its contents have the "
                       "checksum %016llx",
                       (u64)written, (u64)found);
    }
    return found == written;
}

size_t import_rdb_check(struct slice file, uint64_t *stream_database, char *error)
{
    struct import_rdb rdb;
    struct import_rdb_item item = {.kind = IMPORT_RDB_BAD};
    if (import_rdb_begin(&rdb, file)) {
        rdb.skips_modules = true;
        while (import_rdb_next(&rdb, &item) < IMPORT_RDB_END) {
        }
    }
    bool is_whole = item.kind == IMPORT_RDB_END;
    if (!is_whole) {
        (void)snprintf(error, CTL_ERROR_BYTES, "%s", rdb.error);
    }
    size_t size = is_whole && has_checksum(&rdb, error) ? import_rdb_offset(&rdb) : 0;
    import_rdb_end(&rdb);
    if (stream_database != NULL) {
        *stream_database = rdb.stream_database;
    }
    return size;
}
