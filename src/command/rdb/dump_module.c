/* dump_module.c -- the frame around the fields of a module's value: see dump_internal.h. */
#include "base/level.h"
#include "command/module_types.h"
#include "command/rdb/dump_internal.h"
#include "kv/block/block_array.h"

enum value_type module_find_type(uint64_t id)
{
    for (enum value_type type = 0; type < VALUE_TYPE_COUNT; type++) {
        if (module_type_of(type) != NULL &&
            rdb_module_id(value_type_name(type), (uint32_t)(id % RDB_MODULE_VERSIONS)) == id) {
            return type;
        }
    }
    return VALUE_TYPE_COUNT;
}

/* VALUE_TYPE_COUNT: the keyspace has no such type. */
static enum value_type find_type(const struct keyspace *keyspace, uint64_t id)
{
    const enum value_type type = module_find_type(id);
    return type != VALUE_TYPE_COUNT && value_operations_of(type)->level <= keyspace_level(keyspace)
               ? type
               : VALUE_TYPE_COUNT;
}

void module_write(struct buf *out, const struct container *container, struct module_key key)
{
    const struct module_codec *codec = &module_type_of(container->type)->codec;
    if (codec->write_key != NULL) {
        codec->write_key(container, key, out);
    } else {
        module_put_id(out, container->type, codec->version);
        codec->write(container, out);
    }
    rdb_put_length(out, RDB_MODULE_END);
}

void dump_put_module(struct buf *out, const struct container *container)
{
    module_write(out, container, (struct module_key){0});
}

static const char *read_fields(struct module_reader fields, uint64_t id,
                               struct container *container)
{
    fields.version = (uint32_t)(id % RDB_MODULE_VERSIONS);
    module_type_of(container->type)->codec.read(&fields, container);
    (void)module_require(&fields, rdb_get_length(fields.bytes) == RDB_MODULE_END,
                         "it has more fields than its version has");
    buf_deinit(&fields.scratch);
    return fields.problem;
}

const char *module_read(struct bytes_reader *bytes, uint64_t id, uint64_t room,
                        struct container *container)
{
    return read_fields((struct module_reader){.bytes = bytes, .room = room}, id, container);
}

void dump_get_module(struct dump_reader *reader, const struct keyspace *keyspace,
                     struct dump_value *out)
{
    const uint64_t id = dump_get_length(reader);
    out->type = find_type(keyspace, id);
    if (out->type == VALUE_TYPE_COUNT) {
        out->problem = "it belongs to a module that Quorum does not have";
    } else {
        const bool is_strict = keyspace_level(keyspace) < LEVEL_LENIENT_SKETCHES;
        /* Redis compresses a sparse sketch of any size into a small payload. */
        const uint64_t room =
            is_strict || out->type == VALUE_TYPE_JSON ? reader->room : BLOCK_ARRAY_BYTES_MAX;
        const struct module_reader fields = {
            .bytes = &reader->bytes, .is_strict = is_strict, .room = room, .payer = out->payer};
        out->container = keyspace_create_container(keyspace, out->type);
        out->problem = read_fields(fields, id, out->container);
    }
    reader->bad = reader->bad || out->problem != NULL;
}

/* Passes over a field, and returns the number of bytes that it stands for. */
static uint64_t skip_field(struct bytes_reader *reader, uint64_t opcode, uint64_t *number)
{
    if (opcode == RDB_MODULE_STRING) {
        return rdb_skip_text(reader);
    }
    if (opcode == RDB_MODULE_UNSIGNED) {
        *number = rdb_get_length(reader);
    } else {
        reader->bad |= opcode != RDB_MODULE_DOUBLE;
        (void)bytes_get_u64(reader);
    }
    return sizeof(uint64_t);
}

enum value_type dump_measure_module(const struct keyspace *keyspace, struct slice payload,
                                    uint64_t *bytes)
{
    struct bytes_reader reader =
        bytes_reader_of(slice_of(payload.bytes, payload.size - DUMP_FOOTER_BYTES));
    const uint64_t id = bytes_get_u8(&reader) == RDB_MODULE ? rdb_get_length(&reader) : 0;
    const enum value_type type = find_type(keyspace, id);
    const bool may_widen = type == VALUE_TYPE_CMS && id % RDB_MODULE_VERSIONS > 0 &&
                           keyspace_level(keyspace) >= LEVEL_LENIENT_SKETCHES;
    *bytes = 0;
    for (uint64_t number = 0; type != VALUE_TYPE_COUNT && !reader.bad;) {
        const uint64_t opcode = rdb_get_length(&reader);
        const uint64_t size = skip_field(&reader, opcode, &number);
        /* The size of a counter is the last number before the counters, which become 4 bytes. */
        const bool widens =
            may_widen && opcode == RDB_MODULE_STRING && (number == 1 || number == 2);
        *bytes += reader.bad ? 0 : widens ? size * sizeof(uint32_t) / number : size;
    }
    return type;
}
