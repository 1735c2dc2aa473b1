/* language.h -- the languages whose words can be stemmed. */
#ifndef QUORUM_SEARCH_LANGUAGE_H
#define QUORUM_SEARCH_LANGUAGE_H

#include <stdint.h>

#include "search/search_error.h"

/* Languages are numbered as in RediSearch's RDB files. */
enum { LANGUAGE_ENGLISH = 0, LANGUAGES = 29 };

/* Finds a language by its name, in any case. Chinese is refused by name. */
MUST_CHECK bool language_find(struct slice name, uint8_t *out, struct search_error *error);

/* In lower case; NULL: no language has this number. */
const char *language_name(uint32_t language);

#endif
