/* import_value.h -- the types of values in an RDB file: where a value ends, and how the forms that
 * RESTORE does not read are converted.
 */
#ifndef QUORUM_CLI_IMPORT_IMPORT_VALUE_H
#define QUORUM_CLI_IMPORT_IMPORT_VALUE_H

#include <stdbool.h>

#include "base/bytes.h"

/* Types that RESTORE does not read: see base/rdb.h for the others. */
enum {
    /* Hashes whose fields expire, from the release candidates of Redis 7.4. */
    IMPORT_TYPE_EARLY_HASH = 22,
    IMPORT_TYPE_EARLY_HASH_LISTPACK = 23,
    IMPORT_TYPE_STREAM_4 = 26, /* with idempotent producers */
    IMPORT_TYPE_STREAM_5 = 27, /* with pending entries that no consumer owns */
    IMPORT_TYPE_KEYDB_CRON = 64,
    /* From 22 on, Valkey and Redis give the same numbers to different types. */
    IMPORT_TYPES_OF_VALKEY = 256,
    IMPORT_TYPE_VALKEY_HASH = IMPORT_TYPES_OF_VALKEY + 22, /* whose fields expire */
};

/* The type that a byte stands for in a file of Redis or of Valkey. */
uint32_t import_value_type(uint8_t byte, bool is_valkey);

/* Describes a type or opcode that import_value_skip does not know: "an array". */
const char *import_value_type_name(uint32_t type);

/* Skips a value, and sets reader->bad if it is malformed. False: the type is unknown. */
bool import_value_skip(struct bytes_reader *reader, uint32_t type);

/* Skips what a module has written, up to its end mark. */
void import_value_skip_module(struct bytes_reader *reader);

/* Reads the number by which a module calls itself: nine characters, and ten bits of a version. */
void import_value_module_name(uint64_t id, char out[10]);

/* The note for a stream that loses its idempotent producers. */
extern const char import_note_producers[];

/* A value as RESTORE reads it. */
struct import_value {
    uint8_t type;       /* enum rdb_type */
    struct slice bytes; /* borrowed from the original or from the scratch buffer */
    const char *note;   /* a static text on what the conversion changed; or NULL */
};

/* Converts a value that import_value_skip has accepted, if it needs that. */
struct import_value import_value_convert(uint32_t type, struct slice value, struct buf *scratch);

#endif
