/* rdb.c -- see rdb.h. */
#include "base/rdb.h"

#include "base/lzf.h"
#include "base/min_max.h"
#include "base/number.h"
#include "base/pause.h"

enum {
    LOW_BITS = 0x3f,
    LENGTH_6_BITS_END = 1 << 6,
    LENGTH_14_BITS_END = 1 << 14,
    BYTE_BITS = 8,
};

/* ---- Reading ---- */

enum rdb_kind rdb_kind_of(uint8_t type)
{
    switch (type) {
    case RDB_STRING:
        return RDB_KIND_STRING;
    case RDB_LIST:
    case RDB_LIST_ZIPLIST:
    case RDB_QUICKLIST:
    case RDB_QUICKLIST_2:
        return RDB_KIND_LIST;
    case RDB_SET:
    case RDB_SET_INTSET:
    case RDB_SET_LISTPACK:
        return RDB_KIND_SET;
    case RDB_ZSET:
    case RDB_ZSET_2:
    case RDB_ZSET_ZIPLIST:
    case RDB_ZSET_LISTPACK:
        return RDB_KIND_ZSET;
    case RDB_HASH:
    case RDB_HASH_ZIPMAP:
    case RDB_HASH_ZIPLIST:
    case RDB_HASH_LISTPACK:
    case RDB_HASH_TIMED:
    case RDB_HASH_TIMED_LISTPACK:
        return RDB_KIND_HASH;
    case RDB_STREAM:
    case RDB_STREAM_2:
    case RDB_STREAM_3:
    case RDB_STREAM_4:
    case RDB_STREAM_5:
        return RDB_KIND_STREAM;
    default:
        return RDB_KIND_NONE;
    }
}

static const char module_letters[] =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

uint64_t rdb_module_id(const char *name, uint32_t version)
{
    uint64_t id = 0;
    for (size_t i = 0; i < RDB_MODULE_NAME_BYTES; i++) {
        id = id << 6 | (uint64_t)(strchr(module_letters, name[i]) - module_letters);
    }
    return id * RDB_MODULE_VERSIONS + version;
}

static uint64_t get_big_endian(struct bytes_reader *reader, uint32_t size)
{
    uint64_t value = 0;
    for (uint32_t i = 0; i < size; i++) {
        value = (value << BYTE_BITS) | bytes_get_u8(reader);
    }
    return value;
}

/* The length that a first byte begins. */
static uint64_t get_length_after(struct bytes_reader *reader, uint8_t first)
{
    pause_after(PAUSE_NUMBER_BYTES);
    if (first < RDB_LENGTH_14_BITS) {
        return first;
    }
    if (first < RDB_LENGTH_32_BITS) {
        return ((uint64_t)(first & LOW_BITS) << BYTE_BITS) | bytes_get_u8(reader);
    }
    if (first == RDB_LENGTH_32_BITS) {
        return get_big_endian(reader, sizeof(uint32_t));
    }
    if (first == RDB_LENGTH_64_BITS) {
        return get_big_endian(reader, sizeof(uint64_t));
    }
    reader->bad = true;
    return 0;
}

uint64_t rdb_get_length(struct bytes_reader *reader)
{
    return get_length_after(reader, bytes_get_u8(reader));
}

static struct slice get_packed(struct bytes_reader *reader, struct buf *scratch, uint64_t *room)
{
    uint64_t packed_size = rdb_get_length(reader);
    uint64_t size = rdb_get_length(reader);
    struct slice packed = bytes_get_bytes(reader, packed_size);
    if (reader->bad || size > *room || size > packed.size * LZF_RATIO_MAX || size == 0 ||
        lzf_unpack(packed, buf_reserve(scratch, size), size) != RESULT_OK) {
        reader->bad = true;
        return slice_of(NULL, 0);
    }
    *room -= size;
    buf_commit(scratch, size);
    return buf_slice(scratch);
}

struct slice rdb_get_text(struct bytes_reader *reader, struct buf *scratch, uint64_t *room)
{
    buf_clear(scratch);
    uint8_t first = bytes_get_u8(reader);
    int64_t integer = 0;
    switch (first) {
    case RDB_INT8:
        integer = bytes_get_u8(reader);
        integer -= integer > INT8_MAX ? 1 << BYTE_BITS : 0;
        break;
    case RDB_INT16:
        integer = (int16_t)bytes_get_u16(reader);
        break;
    case RDB_INT32:
        integer = (int32_t)bytes_get_u32(reader);
        break;
    case RDB_LZF:
        return get_packed(reader, scratch, room);
    default:
        return bytes_get_bytes(reader, get_length_after(reader, first));
    }
    char *digits = (char *)buf_reserve(scratch, NUMBER_INT64_BYTES);
    buf_commit(scratch, number_format_int64(integer, digits));
    return buf_slice(scratch);
}

uint64_t rdb_skip_text(struct bytes_reader *reader)
{
    uint8_t first = bytes_get_u8(reader);
    uint64_t size = 0;
    uint64_t unpacked = 0;
    switch (first) {
    case RDB_INT8:
        size = sizeof(uint8_t);
        break;
    case RDB_INT16:
        size = sizeof(uint16_t);
        break;
    case RDB_INT32:
        size = sizeof(uint32_t);
        break;
    case RDB_LZF:
        size = rdb_get_length(reader);
        unpacked = rdb_get_length(reader);
        break;
    default:
        size = get_length_after(reader, first);
    }
    size = bytes_get_bytes(reader, size).size;
    return first == RDB_LZF ? min_u64(unpacked, size * LZF_RATIO_MAX) : size;
}

/* ---- Writing ---- */

static void put_big_endian(struct buf *out, uint64_t value, uint32_t size)
{
    for (uint32_t i = size; i > 0; i--) {
        bytes_put_u8(out, (uint8_t)(value >> (BYTE_BITS * (i - 1))));
    }
}

void rdb_put_length(struct buf *out, uint64_t length)
{
    pause_after(PAUSE_ELEMENT_BYTES);
    if (length < LENGTH_6_BITS_END) {
        bytes_put_u8(out, (uint8_t)length);
    } else if (length < LENGTH_14_BITS_END) {
        bytes_put_u8(out, (uint8_t)(RDB_LENGTH_14_BITS | (length >> BYTE_BITS)));
        bytes_put_u8(out, (uint8_t)length);
    } else if (length <= UINT32_MAX) {
        bytes_put_u8(out, RDB_LENGTH_32_BITS);
        put_big_endian(out, length, sizeof(uint32_t));
    } else {
        bytes_put_u8(out, RDB_LENGTH_64_BITS);
        put_big_endian(out, length, sizeof(uint64_t));
    }
}

void rdb_put_text(struct buf *out, struct slice text)
{
    rdb_put_length(out, text.size);
    pause_append(out, text);
}

bool rdb_is_file(struct slice bytes)
{
    enum { HEADER_BYTES = 9 };
    return bytes.size >= HEADER_BYTES &&
           (memcmp(bytes.bytes, "REDIS", 5) == 0 || memcmp(bytes.bytes, "VALKEY", 6) == 0);
}
