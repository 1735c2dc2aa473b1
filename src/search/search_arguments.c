/* search_arguments.c -- see search_arguments.h. */
#include "search/search_arguments.h"

#include <inttypes.h>

#include "base/number.h"

static struct text_list take(struct search_arguments *arguments, uint32_t count)
{
    const struct text_list taken = {arguments->rest.items, count};
    arguments->rest.items += count;
    arguments->rest.count -= count;
    return taken;
}

bool arguments_take_keyword(struct search_arguments *arguments, const char *keyword)
{
    if (!arguments_remain(arguments) ||
        !slice_is_same_word(arguments->rest.items[0], slice_of_string(keyword))) {
        return false;
    }
    (void)take(arguments, 1);
    arguments->keyword = keyword;
    return true;
}

static bool fail_missing(const struct search_arguments *arguments)
{
    search_fail(arguments->error, "Bad arguments for %s: Expected an argument, but none provided",
                arguments->keyword);
    return false;
}

bool arguments_take_text(struct search_arguments *arguments, struct slice *out)
{
    if (!arguments_remain(arguments)) {
        return fail_missing(arguments);
    }
    *out = take(arguments, 1).items[0];
    return true;
}

static bool fail_type(const struct search_arguments *arguments, struct slice text, const char *type)
{
    return search_fail(arguments->error,
                       "Bad arguments for %s: Could not convert argument to expected type: `%.*s` "
                       "is not %s",
                       arguments->keyword, SEARCH_SHOWN(text), type);
}

bool arguments_take_integer(struct search_arguments *arguments, int64_t min, int64_t max,
                            int64_t *out)
{
    struct slice text;
    if (!arguments_take_text(arguments, &text)) {
        return false;
    }
    if (!number_parse_int64(text, out)) {
        return fail_type(arguments, text, "an integer");
    }
    return (*out >= min && *out <= max) ||
           search_fail(arguments->error,
                       "Bad arguments for %s: Value is outside acceptable bounds, which are "
                       "%" PRId64 " and %" PRId64,
                       arguments->keyword, min, max);
}

bool arguments_take_double(struct search_arguments *arguments, double *out)
{
    struct slice text;
    return arguments_take_text(arguments, &text) &&
           (number_parse_double(text, out) || fail_type(arguments, text, "a number"));
}

bool arguments_take_list(struct search_arguments *arguments, struct text_list *out)
{
    int64_t count;
    if (arguments_remain(arguments) && !number_parse_int64(arguments->rest.items[0], &count)) {
        return fail_type(arguments, arguments->rest.items[0],
                         "an integer; write the number of its arguments first");
    }
    if (!arguments_take_integer(arguments, 0, INT32_MAX, &count)) {
        return false;
    }
    if (count > arguments->rest.count) {
        return search_fail(arguments->error,
                           "Bad arguments for %s: Expected an argument, but none provided; the "
                           "count is %" PRId64 ", but only %u arguments follow",
                           arguments->keyword, count, arguments->rest.count);
    }
    *out = take(arguments, (uint32_t)count);
    return true;
}

bool arguments_refuse_next(struct search_arguments *arguments)
{
    return search_fail(arguments->error, "Unknown argument `%.*s` after %s",
                       SEARCH_SHOWN(arguments->rest.items[0]), arguments->keyword);
}
