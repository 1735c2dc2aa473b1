/* import_elements.h -- the elements of an RDB value, whatever its encoding, and its size. */
#ifndef QUORUM_CLI_IMPORT_IMPORT_ELEMENTS_H
#define QUORUM_CLI_IMPORT_IMPORT_ELEMENTS_H

#include "command/rdb/dump_walk.h"

/* Returns false to stop. */
typedef bool import_element_visitor(void *context, const struct dump_element *element);

/* Visits the elements of a value of an enum rdb_type. False: stopped, or the value is malformed. */
bool import_elements_visit(uint8_t type, struct slice value, import_element_visitor *visit,
                           void *context);

/* An upper estimate of what a text costs the cluster, both in bytes of growth and in steps. */
static inline uint64_t import_text_weight(size_t size)
{
    enum { TEXT_OVERHEAD = 64 };
    return size + TEXT_OVERHEAD;
}

uint64_t import_element_weight(const struct dump_element *element);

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
