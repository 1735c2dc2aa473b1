/* json_print.h -- prints JSON values as RedisJSON does. */
#ifndef QUORUM_KV_JSON_JSON_PRINT_H
#define QUORUM_KV_JSON_JSON_PRINT_H

#include "kv/json/json_node.h"

struct json_printer {
    struct buf *out;
    size_t size_max; /* of out, with what it held before; SIZE_MAX: no limit */
    /* The options of JSON.GET. All are empty for compact text. */
    struct slice indent;
    struct slice newline;
    struct slice space;
    uint32_t level; /* of indentation: the arrays and objects that the caller has opened */
};

/* Appends a value. False: out would exceed size_max, and holds an incomplete text. */
MUST_CHECK bool json_print(const struct json_printer *printer, struct json_node node);

/* Appends the newline and the indentation of the level, for a caller that prints an array or object
 * of its own. They precede each child, and the closing bracket if there are children. */
MUST_CHECK bool json_print_break(const struct json_printer *printer);

#endif
