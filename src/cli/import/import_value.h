/* import_value.h -- the types of values in an RDB file: where a value ends, and how the forms that
 * RESTORE does not read are converted.
 */
#ifndef QUORUM_CLI_IMPORT_IMPORT_VALUE_H
#define QUORUM_CLI_IMPORT_IMPORT_VALUE_H

#include <stdbool.h>

#include "command/rdb/dump_convert.h"

/* Skips what a module has written, up to its end mark. */
void import_value_skip_module(struct bytes_reader *reader);

/* Reads the number by which a module calls itself: nine characters, and ten bits of a version. */
void import_value_module_name(uint64_t id, char out[10]);

/* The note for a key that loses its protection from eviction. */
extern const char import_note_blessed[];

/* A value as RESTORE reads it. */
struct import_value {
    uint8_t type;        /* enum rdb_type */
    struct slice bytes;  /* borrowed from the original or from the scratch buffer */
    const char *note;    /* a static text on what the conversion changed; or NULL */
    const char *why_not; /* a static text on why the value cannot be imported; or NULL */
};

/* Reads a value, and converts it if it needs that. Sets reader->bad if its end cannot be found.
 * templates may be NULL. False: the type is unknown. */
bool import_value_read(struct bytes_reader *reader, uint32_t type,
                       const struct dump_templates *templates, struct buf *scratch,
                       struct import_value *out);

#endif
