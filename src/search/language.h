/* language.h -- the languages of documents and queries. */
#ifndef QUORUM_SEARCH_LANGUAGE_H
#define QUORUM_SEARCH_LANGUAGE_H

#include <stdint.h>

#include "search/search_error.h"

/* Languages are numbered as in RediSearch's RDB files. */
enum { LANGUAGE_ENGLISH = 0, LANGUAGE_CHINESE = 4, LANGUAGES = 29 };

/* Finds a language by its name, in any case. */
MUST_CHECK bool language_find(struct slice name, uint8_t *out, struct search_error *error);

/* In lower case; NULL: no language has this number. */
const char *language_name(uint32_t language);

#endif
