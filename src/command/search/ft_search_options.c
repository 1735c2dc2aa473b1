/* ft_search_options.c -- the arguments of FT.SEARCH. */
#include "command/search/ft_search.h"

enum { DEFAULT_COUNT = 10, RETURNED_MAX = 4096, SUMMARY_MAX = 10000 };

/* Each take function returns whether the next argument was its keyword. */

static bool take_filter(struct search_arguments *arguments, struct ft_search_options *options)
{
    const uint32_t count = arguments_take_keyword(arguments, "FILTER")      ? 3
                           : arguments_take_keyword(arguments, "GEOFILTER") ? 5
                                                                            : 0;
    if (count == 0) {
        return false;
    }
    if (arguments->rest.count < count) {
        search_fail(arguments->error, "%s requires %u arguments", arguments->keyword, count);
    } else if (options->query.filters_count == FT_SEARCH_FILTERS_MAX) {
        search_fail(arguments->error, "ERR more than %d filters; put them into the query",
                    FT_SEARCH_FILTERS_MAX);
    } else {
        options->filters[options->query.filters_count++] =
            (struct text_list){arguments->rest.items, count};
        arguments->rest.items += count;
        arguments->rest.count -= count;
    }
    return true;
}

static void take_number(struct search_arguments *arguments, int64_t min, int64_t max, uint64_t *out)
{
    int64_t number;
    if (arguments_take_integer(arguments, min, max, &number)) {
        *out = (uint64_t)number;
    }
}

static bool take_summarize(struct search_arguments *arguments, struct ft_search_options *options)
{
    struct highlight_options *highlight = &options->highlight;
    if (!arguments_take_keyword(arguments, "SUMMARIZE")) {
        return false;
    }
    highlight->summarizes = true;
    for (bool is_valid = true; is_valid && arguments->error->text[0] == '\0';) {
        if (arguments_take_keyword(arguments, "FIELDS")) {
            is_valid = arguments_take_list(arguments, &options->summarized);
        } else if (arguments_take_keyword(arguments, "FRAGS")) {
            take_number(arguments, 1, SUMMARY_MAX, &highlight->fragments);
        } else if (arguments_take_keyword(arguments, "LEN")) {
            take_number(arguments, 0, SUMMARY_MAX, &highlight->words);
        } else {
            is_valid = arguments_take_keyword(arguments, "SEPARATOR") &&
                       arguments_take_text(arguments, &highlight->separator);
        }
    }
    return true;
}

static bool take_highlight(struct search_arguments *arguments, struct ft_search_options *options)
{
    if (!arguments_take_keyword(arguments, "HIGHLIGHT")) {
        return false;
    }
    options->highlight.marks = true;
    for (bool is_valid = true; is_valid;) {
        is_valid = arguments_take_keyword(arguments, "FIELDS")
                       ? arguments_take_list(arguments, &options->highlighted)
                       : arguments_take_keyword(arguments, "TAGS") &&
                             arguments_take_text(arguments, &options->highlight.open) &&
                             arguments_take_text(arguments, &options->highlight.close);
    }
    return true;
}

static bool take_return(struct search_arguments *arguments, struct ft_search_options *options)
{
    if (!arguments_take_keyword(arguments, "RETURN")) {
        return false;
    }
    if (!arguments_take_list(arguments, &options->returned)) {
        return true;
    }
    const struct text_list *list = &options->returned;
    options->has_content &= list->count > 0;
    if (list->count > RETURNED_MAX) {
        search_fail(arguments->error, "ERR RETURN has more than %d arguments; leave it out",
                    RETURNED_MAX);
    } else if (list->count > 1 && slice_is_word(list->items[list->count - 1], "as") &&
               (list->count < 3 || !slice_is_word(list->items[list->count - 2], "as"))) {
        search_fail(arguments->error, "RETURN path AS name - must be accompanied with NAME");
    }
    return true;
}

static bool take_order(struct search_arguments *arguments, struct ft_search_options *options)
{
    if (arguments_take_keyword(arguments, "LIMIT")) {
        take_number(arguments, 0, INT64_MAX, &options->offset);
        take_number(arguments, 0, INT64_MAX, &options->count);
        return true;
    }
    if (!arguments_take_keyword(arguments, "SORTBY")) {
        return false;
    }
    if (options->is_sorted) {
        search_fail(arguments->error, "Multiple SORTBY steps are not allowed");
    }
    options->is_sorted = arguments_take_text(arguments, &options->sort_by);
    options->is_descending =
        !arguments_take_keyword(arguments, "ASC") && arguments_take_keyword(arguments, "DESC");
    return true;
}

static bool take_flag(struct search_arguments *arguments, struct ft_search_options *options)
{
    if (arguments_take_keyword(arguments, "NOCONTENT")) {
        options->has_content = false;
    } else if (arguments_take_keyword(arguments, "WITHSCORES")) {
        options->has_scores = true;
    } else if (arguments_take_keyword(arguments, "WITHPAYLOADS")) {
        options->has_payloads = true;
    } else if (arguments_take_keyword(arguments, "WITHSORTKEYS")) {
        options->has_sort_keys = true;
    } else { /* the count is always exact, which satisfies both of these */
        return arguments_take_keyword(arguments, "WITHCOUNT") ||
               arguments_take_keyword(arguments, "WITHOUTCOUNT");
    }
    return true;
}

static bool take_other(struct search_arguments *arguments, struct ft_search_options *options)
{
    struct slice format;
    if (arguments_take_keyword(arguments, "INKEYS")) {
        options->has_in_keys = arguments_take_list(arguments, &options->in_keys);
    } else if (arguments_take_keyword(arguments, "PAYLOAD")) {
        return arguments_take_text(arguments, &options->payload);
    } else if (arguments_take_keyword(arguments, "EXPLAINSCORE")) {
        search_refuse(arguments->error, "EXPLAINSCORE");
    } else if (!arguments_take_keyword(arguments, "FORMAT")) {
        return false;
    } else if (arguments_take_text(arguments, &format) && !slice_is_word(format, "string")) {
        search_refuse(arguments->error, "FORMAT, other than FORMAT STRING,");
    }
    return true;
}

bool ft_search_parse(struct text_list words, struct ft_search_options *out,
                     struct search_error *error)
{
    struct search_arguments arguments = {words, error, "the query"};
    *out = (struct ft_search_options){
        .has_content = true, .count = DEFAULT_COUNT, .highlight = highlight_defaults()};
    out->query.filters = out->filters;
    if (!arguments_take_text(&arguments, &out->query.text)) {
        return false;
    }
    while (arguments_remain(&arguments) && error->text[0] == '\0') {
        const bool is_known = take_flag(&arguments, out) || take_order(&arguments, out) ||
                              take_return(&arguments, out) ||
                              query_take_option(&arguments, &out->query) ||
                              take_filter(&arguments, out) || take_summarize(&arguments, out) ||
                              take_highlight(&arguments, out) || take_other(&arguments, out);
        if (!is_known && error->text[0] == '\0') {
            arguments_refuse_next(&arguments);
        }
    }
    return error->text[0] == '\0';
}

bool ft_search_next_returned(struct text_list *returned, struct slice *property, struct slice *name)
{
    if (returned->count == 0) {
        return false;
    }
    const uint32_t count = returned->count >= 3 && slice_is_word(returned->items[1], "as") ? 3 : 1;
    *property = returned->items[0];
    *name = returned->items[count - 1];
    returned->items += count;
    returned->count -= count;
    return true;
}
