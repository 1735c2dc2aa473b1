/* definitions.h -- arguments and schemas for tests, from words with blanks between them. */
#ifndef QUORUM_TESTS_SEARCH_QUERY_DEFINITIONS_H
#define QUORUM_TESTS_SEARCH_QUERY_DEFINITIONS_H

#include "lib/unit_text.h"
#include "search/schema.h"

/* The list is valid until the next call, and borrows from the line. */
static inline struct text_list words_of(const char *line)
{
    enum { WORDS_MAX = 8192 };
    static struct slice words[WORDS_MAX];
    return (struct text_list){words, unit_text_split(line, words, WORDS_MAX)};
}

#endif
