/* json_parse.h -- parses JSON text (RFC 8259, valid UTF-8) into a packed value.
 *
 * A member whose name repeats keeps its first position and gets its last value. A number without a
 * fraction or an exponent is an integer if it fits an int64 or a uint64. Any other number, also -0,
 * becomes the nearest double.
 */
#ifndef QUORUM_KV_JSON_JSON_PARSE_H
#define QUORUM_KV_JSON_JSON_PARSE_H

#include "kv/json/json_node.h"

struct json_parsed {
    uint32_t depth; /* of the value */
    /* The other fields describe a failure. RedisJSON's error is "PROBLEM at line L column C". */
    const char *problem; /* static text, as serde_json words it; NULL after a success */
    size_t offset;       /* bytes that were read, the offending one included */
    size_t line;         /* from 1 */
    size_t column;       /* bytes of that line that were read */
};

/* The problem of a text that nests deeper than JSON_DEPTH_MAX. Compare the pointers. */
extern const char json_too_deep[];

/* Appends the packed value, or nothing if it fails. It reserves 2.25 times the size of the text,
 * and typically uses less than the text. */
MUST_CHECK bool json_parse(struct slice text, struct buf *out, struct json_parsed *result);

/* Whether a valid text has nothing but objects and null. */
bool json_has_only_nulls(struct slice text);

#endif
