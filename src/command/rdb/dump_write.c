/* dump_write.c -- the payload of DUMP: see dump.h. */
#include "base/crc64.h"
#include "base/min_max.h"
#include "base/pause.h"
#include "command/rdb/dump_internal.h"
#include "command/rdb/module_codec.h"
#include "command/value_types.h"
#include "kv/types/hash_table.h"
#include "kv/types/list.h"
#include "kv/types/sorted_set.h"

enum { VERSION = 10 };

static void put_string(struct buf *out, const struct value *value)
{
    char scratch[NUMBER_INT64_BYTES];
    int64_t integer = value->integer;
    if (value->encoding != VALUE_ENCODING_INT || integer < INT32_MIN || integer > INT32_MAX) {
        rdb_put_text(out, value_text(value, scratch));
    } else if (integer >= INT8_MIN && integer <= INT8_MAX) {
        bytes_put_u8(out, RDB_INT8);
        bytes_put_u8(out, (uint8_t)integer);
    } else if (integer >= INT16_MIN && integer <= INT16_MAX) {
        bytes_put_u8(out, RDB_INT16);
        bytes_put_u16(out, (uint16_t)integer);
    } else {
        bytes_put_u8(out, RDB_INT32);
        bytes_put_u32(out, (uint32_t)integer);
    }
}

void dump_put_list(struct buf *out, const struct container *container)
{
    rdb_put_length(out, container_count(container));
    struct list_walk walk;
    struct slice element;
    list_walk_begin(&walk, list_value_of_const(container), 0, false);
    while (list_walk_next(&walk, &element)) {
        rdb_put_text(out, element);
    }
}

void dump_put_set(struct buf *out, const struct container *container)
{
    rdb_put_length(out, container_count(container));
    struct element_walk walk;
    element_walk_begin(&walk, container, 0);
    for (const struct element *element; (element = element_walk_next(&walk)) != NULL;) {
        rdb_put_text(out, element->member);
    }
}

/* Without the times of its fields, and those that are over. */
void dump_put_hash(struct buf *out, const struct container *container)
{
    const struct hash_table *hash = hash_table_of_const(container);
    rdb_put_length(out, hash_table_living_count(hash));
    struct element_walk walk;
    element_walk_begin(&walk, container, 0);
    for (const struct element *element; (element = element_walk_next(&walk)) != NULL;) {
        if (hash_table_is_living(hash, element->member)) {
            rdb_put_text(out, element->member);
            rdb_put_text(out, element->value);
        }
    }
}

void dump_put_zset(struct buf *out, const struct container *container)
{
    rdb_put_length(out, container_count(container));
    struct sorted_walk walk;
    sorted_walk_begin(&walk, sorted_set_of_const(container), 0, false);
    for (const struct element *element; (element = sorted_walk_next(&walk)) != NULL;) {
        rdb_put_text(out, element->member);
        uint64_t bits = 0;
        memcpy(&bits, &element->score, sizeof(bits));
        bytes_put_u64(out, bits);
    }
}

uint64_t dump_checksum(struct slice bytes)
{
    enum { PIECE_BYTES = 1024 * 1024 }; /* each call of crc64_more builds its tables */
    uint64_t crc = 0;
    for (size_t done = 0, piece; done < bytes.size; done += piece) {
        piece = min_u64(bytes.size - done, PIECE_BYTES);
        crc = crc64_more(crc, slice_of(bytes.bytes + done, piece));
        pause_after(piece);
    }
    return crc;
}

void dump_put_footer(struct buf *out, size_t begin)
{
    dump_put_footer_of(out, begin, VERSION);
}

void dump_put_footer_of(struct buf *out, size_t begin, uint16_t version)
{
    bytes_put_u16(out, version);
    struct slice all = buf_slice(out);
    bytes_put_u64(out, dump_checksum(slice_of(all.bytes + begin, all.size - begin)));
}

enum rdb_type dump_plain_type(const struct value *value)
{
    return value_operations_of(value->type)->rdb_type;
}

void dump_put_plain(const struct value *value, struct buf *out)
{
    if (value->type == VALUE_TYPE_STRING) {
        put_string(out, value);
    } else {
        value_operations_of(value->type)->put_rdb(out, value->container);
    }
}

void dump_write_plain(const struct value *value, struct buf *out)
{
    size_t begin = buf_size(out);
    bytes_put_u8(out, (uint8_t)dump_plain_type(value));
    dump_put_plain(value, out);
    dump_put_footer(out, begin);
}

void dump_write(const struct value *value, int64_t epoch_ms, struct buf *out)
{
    size_t begin = buf_size(out);
    if (value->type == VALUE_TYPE_HASH &&
        hash_table_expiry(hash_table_of_const(value->container)) != NULL) {
        dump_put_timed_hash(out, value->container, epoch_ms);
        dump_put_footer_of(out, begin, DUMP_VERSION_TIMED);
        return;
    }
    if (dump_plain_type(value) == RDB_MODULE) {
        bytes_put_u8(out, RDB_MODULE);
        module_write(out, value->container, (struct module_key){.omits_links = true});
        dump_put_footer(out, begin);
        return;
    }
    if (value->type != VALUE_TYPE_STREAM || !dump_write_later_stream(value->container, out)) {
        dump_write_plain(value, out);
    }
}
