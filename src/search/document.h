/* document.h -- the values of one key, as an index takes them. Everything is borrowed. */
#ifndef QUORUM_SEARCH_DOCUMENT_H
#define QUORUM_SEARCH_DOCUMENT_H

#include "base/geo_hash.h"
#include "search/schema.h"

/* The member follows from the field's type. The reader of the key has validated it. */
union field_value {
    struct slice text; /* TEXT, and TAG before it is split; any bytes */
    double number;     /* never NaN */
    struct geo_point point;
    struct slice vector; /* vector_bytes of little-endian elements, unaligned */
};

struct field_values {
    const union field_value *items;
    uint32_t count;  /* a JSON path may give several */
    bool is_missing; /* the key has no such field; an empty JSON array is not missing */
};

struct document {
    struct slice key;
    /* When the key or one of its hash fields expires first; INT64_MAX: never. */
    int64_t expiry_ms;
    /* The filter rejects the key, but may accept it at expiry_ms. The other members are unused. */
    bool is_excluded;
    /* Why the key cannot be indexed, or NULL. The members after it are then unused. */
    const char *failure;
    double score;
    uint8_t language;
    const struct field_values *fields; /* one for each field of the schema */
};

#endif
