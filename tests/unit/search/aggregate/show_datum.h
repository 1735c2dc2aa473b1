/* show_datum.h -- values as text, for the tests of this directory. */
#ifndef QUORUM_TESTS_UNIT_SEARCH_AGGREGATE_SHOW_DATUM_H
#define QUORUM_TESTS_UNIT_SEARCH_AGGREGATE_SHOW_DATUM_H

#include "search/aggregate/datum.h"

/* Appends 1.5, 'text', null, missing or [1,2]. */
static inline void show_datum(struct buf *out, const struct datum *datum)
{
    char digits[NUMBER_DOUBLE_BYTES];
    if (datum->kind == DATUM_NUMBER) {
        buf_append_slice(out, datum_format_number(datum->number, digits));
    } else if (datum->kind == DATUM_TEXT) {
        buf_append_byte(out, '\'');
        buf_append_slice(out, datum->text);
        buf_append_byte(out, '\'');
    } else if (datum->kind == DATUM_ARRAY) {
        buf_append_byte(out, '[');
        for (uint32_t i = 0; i < datum->array.count; i++) {
            buf_append(out, ",", i > 0);
            show_datum(out, &datum->array.items[i]);
        }
        buf_append_byte(out, ']');
    } else {
        buf_append_slice(out, slice_of_string(datum->kind == DATUM_NULL ? "null" : "missing"));
    }
}

#endif
