/* vector_element.h -- converts numbers to the elements of vectors. */
#ifndef QUORUM_SEARCH_VECTOR_VECTOR_ELEMENT_H
#define QUORUM_SEARCH_VECTOR_VECTOR_ELEMENT_H

#include "search/schema.h"

/* Appends the nearest element, little-endian. */
void vector_element_put(enum vector_element element, double number, struct buf *out);

/* Whether a vector of whole elements has a NaN. Infinities are allowed. */
bool vector_has_nan(enum vector_element element, struct slice vector);

#endif
