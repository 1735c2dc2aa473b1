/* unicode.h -- the categories, lower case and compositions of Unicode 15.0.
 *
 * JSONPath filters, suggestions and synonyms depend on them, so they are replicated behaviour.
 * Another version of Unicode would need a feature level.
 */
#ifndef QUORUM_SEARCH_WORDS_UNICODE_H
#define QUORUM_SEARCH_WORDS_UNICODE_H

#include <stdint.h>

#include "base/slice.h"

/* The bit of a character's general category. */
uint32_t category_of(uint32_t character);

/* The bit of a category such as "Lu", or those of a group such as "L"; 0 for any other name. */
uint32_t category_find(struct slice name);

/* Whether a character is a space, a control character, or punctuation other than a connector. */
bool unicode_is_separator(uint32_t character);

/* Whether a character is a symbol, such as a currency sign or an emoji. */
bool unicode_is_symbol(uint32_t character);

/* The simple lower case of a character, or the character itself. */
uint32_t unicode_lower(uint32_t character);

/* The character that replaces a base and a following mark in NFC; 0: there is none. */
uint32_t unicode_compose(uint32_t base, uint32_t mark);

#endif
