/* module_codec.c -- see module_codec.h. */
#include "command/rdb/module_codec.h"

#include "base/double_bytes.h"
#include "base/pause.h"
#include "base/rdb.h"

bool module_require(struct module_reader *reader, bool condition, const char *problem)
{
    if (!condition && reader->problem == NULL) {
        reader->problem = problem;
    }
    return reader->problem == NULL;
}

static bool is_whole(struct module_reader *reader)
{
    return module_require(reader, !reader->bytes->bad, "a field is damaged or cut short");
}

static bool get_opcode(struct module_reader *reader, enum rdb_module_opcode expected)
{
    const uint64_t opcode = reader->problem == NULL ? rdb_get_length(reader->bytes) : 0;
    return is_whole(reader) &&
           module_require(reader, opcode == expected, "a field is missing or has the wrong type");
}

uint64_t module_get_integer(struct module_reader *reader)
{
    const uint64_t value =
        get_opcode(reader, RDB_MODULE_UNSIGNED) ? rdb_get_length(reader->bytes) : 0;
    return is_whole(reader) ? value : 0;
}

double module_get_double(struct module_reader *reader)
{
    const uint64_t bits = get_opcode(reader, RDB_MODULE_DOUBLE) ? bytes_get_u64(reader->bytes) : 0;
    return is_whole(reader) ? double_of_bits(bits) : 0;
}

struct slice module_get_string(struct module_reader *reader)
{
    const struct slice text = get_opcode(reader, RDB_MODULE_STRING)
                                  ? rdb_get_text(reader->bytes, &reader->scratch, &reader->room)
                                  : slice_of(NULL, 0);
    return is_whole(reader) ? text : slice_of(NULL, 0);
}

void module_put_id(struct buf *out, enum value_type type, uint32_t version)
{
    rdb_put_length(out, rdb_module_id(value_type_name(type), version));
}

void module_put_integer(struct buf *out, uint64_t value)
{
    rdb_put_length(out, RDB_MODULE_UNSIGNED);
    rdb_put_length(out, value);
}

void module_put_double(struct buf *out, double value)
{
    rdb_put_length(out, RDB_MODULE_DOUBLE);
    bytes_put_double(out, value);
}

void module_put_string_head(struct buf *out, uint64_t size)
{
    rdb_put_length(out, RDB_MODULE_STRING);
    rdb_put_length(out, size);
}

void module_put_string(struct buf *out, struct slice text)
{
    module_put_string_head(out, text.size);
    pause_append(out, text);
}
