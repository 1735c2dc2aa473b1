/* category.h -- the general categories of Unicode 15.0, as bits of a set.
 *
 * Writes with a JSONPath filter depend on them, so they are replicated behaviour. A unit test fails
 * if the library's tables give other results.
 */
#ifndef QUORUM_SEARCH_WORDS_CATEGORY_H
#define QUORUM_SEARCH_WORDS_CATEGORY_H

#include <stdint.h>

#include "base/slice.h"

/* The bit of a character's category. */
uint32_t category_of(uint32_t character);

/* The bit of a category such as "Lu", or those of a group such as "L"; 0 for any other name. */
uint32_t category_find(struct slice name);

#endif
