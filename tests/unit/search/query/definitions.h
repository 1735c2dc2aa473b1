/* definitions.h -- arguments and schemas for tests, from words with blanks between them. */
#ifndef QUORUM_TESTS_SEARCH_QUERY_DEFINITIONS_H
#define QUORUM_TESTS_SEARCH_QUERY_DEFINITIONS_H

#include "search/schema.h"

/* The list is valid until the next call, and borrows from the line. */
static inline struct text_list words_of(const char *line)
{
    static struct slice words[8192];
    struct slice rest = slice_of_string(line);
    uint32_t count = 0;
    while ((words[count] = slice_take_word(&rest)).size > 0) {
        count++;
    }
    return (struct text_list){words, count};
}

#endif
