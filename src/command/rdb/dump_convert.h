/* dump_convert.h -- the RDB types that dump_walk.h does not read: which of them are converted into
 * one that it reads, and which have no equivalent in Quorum.
 *
 * RESTORE and quorumctl import share this, so a change needs a feature level. The input is
 * untrusted. Source: dumps of Valkey 9.1, and the published descriptions of the other versions.
 */
#ifndef QUORUM_COMMAND_RDB_DUMP_CONVERT_H
#define QUORUM_COMMAND_RDB_DUMP_CONVERT_H

#include "base/name_table.h"
#include "command/rdb/dump_walk.h"

/* base/rdb.h has the other types. */
enum {
    /* Hashes whose fields expire, from the release candidates of Redis 7.4. */
    DUMP_TYPE_EARLY_HASH = 22,
    DUMP_TYPE_EARLY_HASH_LISTPACK = 23,
    DUMP_TYPE_ARRAY = 28,
    /* Compact hashes have their field names apart from their values. In a payload the names come
     * first. In a file they are in a template, to which the key refers. */
    DUMP_TYPE_COMPACT_LISTPACK = 29,
    DUMP_TYPE_TEMPLATE_LISTPACK = 30,
    DUMP_TYPE_COMPACT_HASH = 31,
    DUMP_TYPE_TEMPLATE_HASH = 32,
    DUMP_TYPE_ROARING_BITMAP = 33,
    DUMP_TYPE_TIMED_SET_LISTPACK = 34,
    DUMP_TYPE_TIMED_SET = 35,
    DUMP_TYPE_RATE_LIMITER = 36,
    DUMP_TYPE_KEYDB_CRON = 64,
    DUMP_TYPE_METADATA = 243, /* an opcode, which can precede the type in a payload too */
    /* From 22 on, Valkey and Redis give the same numbers to different types. */
    DUMP_TYPES_OF_VALKEY = 256,
    DUMP_TYPE_VALKEY_HASH = DUMP_TYPES_OF_VALKEY + 22, /* whose fields expire */
    DUMP_TYPE_PATH_HASH = DUMP_TYPES_OF_VALKEY + 23,
};

/* The RDB versions from this one on are Valkey's. */
enum { DUMP_VERSION_OF_VALKEY = 80 };

/* The type that a byte stands for in a file or payload of Redis or of Valkey. */
static inline uint32_t dump_type_of(uint8_t byte, bool is_valkey)
{
    return is_valkey && byte > RDB_STREAM_3 ? DUMP_TYPES_OF_VALKEY + byte : byte;
}

/* A static text that names a value which Quorum cannot store, and the alternative. value follows
 * the type. NULL: the type is supported or unknown. */
const char *dump_why_unsupported(uint32_t type, struct slice value);

/* The templates of a file. Zeroed memory has none. They borrow from the file. */
struct dump_templates {
    struct name_table by_id;
};

/* Reads the template after its opcode. Sets bytes->bad if it is malformed or its ID is taken. */
void dump_templates_read(struct dump_templates *templates, struct bytes_reader *bytes);
void dump_templates_deinit(struct dump_templates *templates);

bool dump_is_convertible(uint32_t type);

/* Reads a value of a convertible type, appends its equivalent, and returns the type of that. A
 * malformed value sets reader->bad, and also reader->bytes.bad if its end is unknown. A payload has
 * no templates, and passes NULL. */
enum rdb_type dump_convert(struct dump_reader *reader, uint32_t type,
                           const struct dump_templates *templates, struct buf *out);

#endif
