/* rdb.h -- numbers and strings as a Redis database file (RDB) and the payload of DUMP have them.
 *
 * First byte of a length: below 0x40 it is the length; below 0x80 its lower six bits and the next
 * byte are; 0x80 and 0x81 stand before 32 and 64 bits. All with the highest byte first. Before a
 * string there may be one of four others in its place: an integer, with its lowest byte first, or
 * two lengths, packed and unpacked, and what LZF made of the string.
 */
#ifndef QUORUM_BASE_RDB_H
#define QUORUM_BASE_RDB_H

#include <stdint.h>

#include "base/buf.h"
#include "base/bytes.h"
#include "base/slice.h"

/* What kind of value follows, and how it is packed. */
enum rdb_type {
    RDB_STRING = 0,
    RDB_LIST = 1,
    RDB_SET = 2,
    RDB_ZSET = 3, /* scores as text */
    RDB_HASH = 4,
    RDB_ZSET_2 = 5, /* scores as 8 bytes */
    RDB_MODULE = 7, /* an ID, and fields that each follow an opcode */
    RDB_HASH_ZIPMAP = 9,
    RDB_LIST_ZIPLIST = 10,
    RDB_SET_INTSET = 11,
    RDB_ZSET_ZIPLIST = 12,
    RDB_HASH_ZIPLIST = 13,
    RDB_QUICKLIST = 14, /* of ziplists */
    RDB_STREAM = 15,
    RDB_HASH_LISTPACK = 16,
    RDB_ZSET_LISTPACK = 17,
    RDB_QUICKLIST_2 = 18, /* of listpacks and plain elements */
    RDB_STREAM_2 = 19,    /* with what lag is told by */
    RDB_SET_LISTPACK = 20,
    RDB_STREAM_3 = 21, /* with the time that a consumer was last given something */
    /* Hashes whose fields expire. */
    RDB_HASH_TIMED = 24,
    RDB_HASH_TIMED_LISTPACK = 25,
    RDB_STREAM_4 = 26, /* with idempotent producers */
    RDB_STREAM_5 = 27, /* with pending entries that no consumer owns */
};

/* What a value is, however it is packed. */
enum rdb_kind {
    RDB_KIND_NONE, /* no type that is read */
    RDB_KIND_STRING,
    RDB_KIND_LIST,
    RDB_KIND_SET,
    RDB_KIND_ZSET,
    RDB_KIND_HASH,
    RDB_KIND_STREAM,
    RDB_KINDS_COUNT
};

/* Of the byte that says the type. */
enum rdb_kind rdb_kind_of(uint8_t type);

/* What precedes a field of a module's value. It is written as a length. */
enum rdb_module_opcode {
    RDB_MODULE_END = 0,
    RDB_MODULE_SIGNED = 1,
    RDB_MODULE_UNSIGNED = 2, /* Redis writes signed integers so, too */
    RDB_MODULE_FLOAT = 3,
    RDB_MODULE_DOUBLE = 4,
    RDB_MODULE_STRING = 5,
};

enum { RDB_MODULE_NAME_BYTES = 9, RDB_MODULE_VERSIONS = 1024 };

/* The ID of a module's type, from its name of nine characters and the version of its encoding. */
uint64_t rdb_module_id(const char *name, uint32_t version);

/* First bytes of a length, and what stands in place of one before a string. */
enum rdb_length {
    RDB_LENGTH_14_BITS = 0x40,
    RDB_LENGTH_32_BITS = 0x80,
    RDB_LENGTH_64_BITS = 0x81,
    RDB_INT8 = 0xc0,
    RDB_INT16 = 0xc1,
    RDB_INT32 = 0xc2,
    RDB_LZF = 0xc3,
};

/* Reads a length; sets reader->bad when there is none. */
uint64_t rdb_get_length(struct bytes_reader *reader);

/* Reads a string: borrowed from the reader, or from scratch, which is overwritten. What is packed
 * comes to at most *room bytes, which shrinks by them. Sets reader->bad when it is malformed. */
struct slice rdb_get_text(struct bytes_reader *reader, struct buf *scratch, uint64_t *room);

/* Passes over a string without unpacking it. Returns about the size that rdb_get_text would give,
 * and never more than its compressed bytes can stand for. */
uint64_t rdb_skip_text(struct bytes_reader *reader);

/* Whether bytes begin as an RDB file of Redis or Valkey does. */
bool rdb_is_file(struct slice bytes);

void rdb_put_length(struct buf *out, uint64_t length);
void rdb_put_text(struct buf *out, struct slice text);

#endif
