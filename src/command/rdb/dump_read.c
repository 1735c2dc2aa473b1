/* dump_read.c -- the payload of RESTORE: see dump.h. */
#include "base/level.h"
#include "base/pause.h"
#include "command/rdb/dump_convert.h"
#include "command/rdb/dump_internal.h"
#include "command/value_types.h"
#include "kv/keyspace/keyspace_limits.h"
#include "kv/types/hash_table.h"
#include "kv/types/list.h"
#include "kv/types/set.h"
#include "kv/types/sorted_set.h"

enum {
    VERSION_MAX = 12,
    VERSION_MAX_BEFORE = 11,
    VERSION_MAX_OF_REDIS = 17,
    VERSION_MAX_OF_VALKEY = 81,
    VERSION_BYTES = 2,
};

static uint16_t version_of(struct slice payload)
{
    struct bytes_reader footer = bytes_reader_of(
        slice_of(payload.bytes + payload.size - DUMP_FOOTER_BYTES, DUMP_FOOTER_BYTES));
    return bytes_get_u16(&footer);
}

bool dump_is_later(struct slice payload)
{
    return version_of(payload) > VERSION_MAX_BEFORE;
}

static bool is_known_version(uint16_t version, uint32_t level)
{
    if (level < LEVEL_NEWER_DUMPS) {
        return version <= VERSION_MAX;
    }
    return version <= VERSION_MAX_OF_REDIS ||
           (version >= DUMP_VERSION_OF_VALKEY && version <= VERSION_MAX_OF_VALKEY);
}

bool dump_is_intact(struct slice payload, uint32_t level)
{
    if (payload.size < DUMP_FOOTER_BYTES) {
        return false;
    }
    size_t covered = payload.size - DUMP_FOOTER_BYTES + VERSION_BYTES;
    uint64_t crc = bytes_read_u64(payload.bytes + covered);
    return is_known_version(version_of(payload), level) &&
           dump_checksum(slice_of(payload.bytes, covered)) == crc;
}

struct builder {
    const struct container_limits *limits;
    struct dump_value *value;
    int64_t epoch_ms;
    int64_t due_ms;
    bool has_expired_field;
};

/* Skips a field whose time has come. */
static bool add_field(struct builder *builder, const struct dump_element *field)
{
    struct hash_table *hash = hash_table_of(builder->value->container);
    if (field->expiry_ms == 0) {
        return hash_table_set(hash, field->texts[0], field->texts[1], builder->limits);
    }
    if (field->expiry_ms > FIELD_TIME_MAX) {
        return false;
    }
    const int64_t time_ms = field->expiry_ms + builder->epoch_ms;
    if (time_ms <= builder->due_ms) {
        builder->has_expired_field = true;
        return true;
    }
    if (!hash_table_set(hash, field->texts[0], field->texts[1], builder->limits) ||
        !hash_table_is_time(time_ms)) {
        return false;
    }
    hash_table_set_time(hash, field->texts[0], time_ms);
    return true;
}

/* Returns false for a member that is there already. */
static bool add_element(void *context, const struct dump_element *element)
{
    struct builder *builder = context;
    struct container *container = builder->value->container;
    const struct slice text = element->texts[0];
    switch ((int)builder->value->type) {
    case VALUE_TYPE_STRING:
        pause_append(&builder->value->text, text);
        return true;
    case VALUE_TYPE_LIST:
        list_value_push(list_value_of(container), false, text);
        return true;
    case VALUE_TYPE_SET:
        return set_add(set_of(container), text, builder->limits);
    case VALUE_TYPE_HASH:
        return add_field(builder, element);
    default:
        return sorted_set_put(sorted_set_of(container), text, element->score, builder->limits);
    }
}

/* VALUE_TYPE_COUNT: the byte stands for a module's value, or for none that is read. */
static enum value_type find_type(uint8_t rdb_type)
{
    for (enum value_type type = 0; type < VALUE_TYPE_COUNT; type++) {
        const struct value_operations *row = value_operations_of(type);
        if (row->module_type == NULL &&
            rdb_kind_of((uint8_t)row->rdb_type) == rdb_kind_of(rdb_type)) {
            return type;
        }
    }
    return VALUE_TYPE_COUNT;
}

static void read_value(struct dump_reader *reader, const struct keyspace *keyspace, uint8_t type,
                       struct dump_value *out)
{
    struct builder builder = {.limits = keyspace_limits(keyspace),
                              .value = out,
                              .epoch_ms = keyspace_epoch(keyspace),
                              .due_ms = keyspace_due_ms(keyspace)};
    if (out->type != VALUE_TYPE_STRING) {
        out->container = keyspace_create_container(keyspace, out->type);
    }
    if (out->type == VALUE_TYPE_STREAM) {
        dump_get_stream(reader, keyspace, type, out->container);
    } else {
        dump_walk(reader, type,
                  &(struct dump_visitor){.element = add_element, .context = &builder});
    }
    if (out->container != NULL && container_count(out->container) == 0) {
        out->is_over = builder.has_expired_field;
        reader->bad = reader->bad || !out->is_over;
    }
}

static bool is_whole(const struct dump_reader *reader)
{
    return !reader->bad && !reader->bytes.bad && bytes_left(&reader->bytes) == 0;
}

static void read_any(struct dump_reader *reader, const struct keyspace *keyspace, uint32_t type,
                     struct dump_value *out)
{
    out->type = type < DUMP_TYPES_OF_VALKEY ? find_type((uint8_t)type) : VALUE_TYPE_COUNT;
    if (type == RDB_MODULE && keyspace_level(keyspace) >= LEVEL_MODULE_TYPES) {
        dump_get_module(reader, keyspace, out);
    } else if (reader->bytes.bad || out->type == VALUE_TYPE_COUNT) {
        reader->bad = true;
    } else {
        read_value(reader, keyspace, (uint8_t)type, out);
    }
}

enum result dump_read(const struct keyspace *keyspace, struct slice payload, struct dump_value *out)
{
    return dump_read_for(NULL, keyspace, payload, out);
}

enum result dump_read_for(const struct command_context *payer, const struct keyspace *keyspace,
                          struct slice payload, struct dump_value *out)
{
    struct dump_reader reader = {
        .bytes = bytes_reader_of(slice_of(payload.bytes, payload.size - DUMP_FOOTER_BYTES)),
        .takes_padding = keyspace_level(keyspace) >= LEVEL_PADDED_LISTPACKS,
        .room = LIMIT_BULK_BYTES};
    const bool takes_newer = keyspace_level(keyspace) >= LEVEL_NEWER_DUMPS;
    const bool is_valkey = version_of(payload) >= DUMP_VERSION_OF_VALKEY;
    uint32_t type = dump_type_of(bytes_get_u8(&reader.bytes), is_valkey);
    const struct slice value = slice_of(reader.bytes.at, bytes_left(&reader.bytes));
    *out = (struct dump_value){.problem = takes_newer ? dump_why_unsupported(type, value) : NULL,
                               .payer = payer};
    if (out->problem != NULL) {
        return RESULT_CORRUPT;
    }
    struct buf converted = {0};
    if (takes_newer && dump_is_convertible(type)) {
        type = dump_convert(&reader, type, NULL, &converted);
        reader.bad = !is_whole(&reader);
        reader.bytes = bytes_reader_of(buf_slice(&converted));
    }
    if (!reader.bad) {
        read_any(&reader, keyspace, type, out);
    }
    const enum result result = is_whole(&reader) ? RESULT_OK : RESULT_CORRUPT;
    buf_deinit(&converted);
    return result;
}

void dump_release(struct dump_value *value)
{
    buf_deinit(&value->text);
    container_free(value->container);
    value->container = NULL;
}
