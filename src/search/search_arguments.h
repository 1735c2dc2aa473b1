/* search_arguments.h -- reads the arguments of an FT command from left to right.
 *
 * A function that takes a value fails with an error that names the last keyword.
 */
#ifndef QUORUM_SEARCH_SEARCH_ARGUMENTS_H
#define QUORUM_SEARCH_SEARCH_ARGUMENTS_H

#include <stdint.h>

#include "search/search_error.h"

/* Borrowed texts. */
struct text_list {
    const struct slice *items;
    uint32_t count;
};

struct search_arguments {
    struct text_list rest;
    struct search_error *error;
    const char *keyword; /* the last one that was taken, or the command's name; upper case */
};

static inline bool arguments_remain(const struct search_arguments *arguments)
{
    return arguments->rest.count > 0;
}

/* Takes the next argument if it is this upper-case keyword, in any case. */
bool arguments_take_keyword(struct search_arguments *arguments, const char *keyword);

MUST_CHECK bool arguments_take_text(struct search_arguments *arguments, struct slice *out);
MUST_CHECK bool arguments_take_integer(struct search_arguments *arguments, int64_t min, int64_t max,
                                       int64_t *out);
/* Accepts infinities. */
MUST_CHECK bool arguments_take_double(struct search_arguments *arguments, double *out);

/* Takes a count, and then that many arguments. */
MUST_CHECK bool arguments_take_list(struct search_arguments *arguments, struct text_list *out);

/* Fails because the next argument, which has to exist, is unknown. */
bool arguments_refuse_next(struct search_arguments *arguments);

#endif
