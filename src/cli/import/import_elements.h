/* import_elements.h -- the elements of an RDB value, whatever its encoding, and its size. */
#ifndef QUORUM_CLI_IMPORT_IMPORT_ELEMENTS_H
#define QUORUM_CLI_IMPORT_IMPORT_ELEMENTS_H

#include "cli/import/import_entries.h"

/* Slices are borrowed until the visitor returns. */
struct import_element {
    /* The bytes of a string, a member, a field and its value, or all those of a stream entry. */
    const struct slice *texts;
    uint32_t texts_count;
    double score;        /* in a sorted set */
    int64_t expiry_ms;   /* of a hash field, as Unix time; 0: never */
    struct import_id id; /* of a stream entry */
};

/* Returns false to stop. */
typedef bool import_element_visitor(void *context, const struct import_element *element);

/* Visits the elements of a value of an enum rdb_type. False: stopped, or the value is malformed. */
bool import_elements_visit(uint8_t type, struct slice value, import_element_visitor *visit,
                           void *context);

/* An upper estimate of what a text costs the cluster, both in bytes of growth and in steps. */
static inline uint64_t import_text_weight(size_t size)
{
    enum { TEXT_OVERHEAD = 64 };
    return size + TEXT_OVERHEAD;
}

uint64_t import_element_weight(const struct import_element *element);

struct import_size {
    uint64_t elements;
    uint64_t weight;     /* of all elements, and of a stream's groups */
    uint64_t weight_max; /* of one element */
    uint64_t text_max;   /* bytes of the longest text */
    bool may_vanish;     /* every element expires */
    bool has_padding;    /* see base/dump_block.h; RESTORE refuses such a value */
};

/* Reads all of a value. False: it is malformed. */
bool import_elements_measure(uint8_t type, struct slice value, struct import_size *out);

#endif
