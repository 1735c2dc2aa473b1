/* query_options.c -- reads the options that FT.SEARCH and FT.AGGREGATE share. */
#include "search/query/query.h"

#include "base/number.h"

static bool take_dialect(struct search_arguments *arguments, uint32_t *out)
{
    struct slice text;
    if (!arguments_remain(arguments) || !arguments_take_text(arguments, &text)) {
        return search_fail(arguments->error, "Need an argument for DIALECT");
    }
    uint64_t dialect;
    if (!number_parse_uint64(text, &dialect) || dialect < 1 || dialect > QUERY_DIALECT_MAX) {
        return search_fail(arguments->error,
                           "DIALECT requires a non negative integer >=1 and <= %d",
                           QUERY_DIALECT_MAX);
    }
    *out = (uint32_t)dialect;
    return true;
}

static bool take_parameters(struct search_arguments *arguments, struct text_list *out)
{
    if (out->count > 0) {
        return search_fail(arguments->error,
                           "Multiple PARAMS are not allowed. Parameters can be defined only once");
    }
    return arguments_take_list(arguments, out) &&
           (out->count % 2 == 0 ||
            search_fail(arguments->error, "Parameters must be specified in PARAM VALUE pairs"));
}

static bool take_expander(struct search_arguments *arguments, enum query_expander *out)
{
    static const char *const names[] = {[EXPAND_ALL] = "default",
                                        [EXPAND_STEMS] = "sbstem",
                                        [EXPAND_SYNONYMS] = "synonym",
                                        [EXPAND_SOUNDS] = "phonetic"};
    struct slice name;
    if (!arguments_take_text(arguments, &name)) {
        return false;
    }
    for (enum query_expander expander = EXPAND_ALL; expander <= EXPAND_SOUNDS; expander++) {
        if (slice_is_word(name, names[expander])) {
            *out = expander;
            return true;
        }
    }
    return search_fail(arguments->error,
                       "No such expander %.*s; use DEFAULT, SBSTEM, SYNONYM or PHONETIC",
                       SEARCH_SHOWN(name));
}

static bool take_flag(struct search_arguments *arguments, const char *keyword, bool *flag)
{
    if (!arguments_take_keyword(arguments, keyword)) {
        return false;
    }
    *flag = true;
    return true;
}

bool query_take_option(struct search_arguments *arguments, struct query_options *options)
{
    int64_t number = 0;
    if (arguments_take_keyword(arguments, "DIALECT")) {
        return take_dialect(arguments, &options->dialect);
    }
    if (arguments_take_keyword(arguments, "PARAMS")) {
        return take_parameters(arguments, &options->parameters);
    }
    if (arguments_take_keyword(arguments, "LANGUAGE")) {
        return arguments_take_text(arguments, &options->language);
    }
    if (arguments_take_keyword(arguments, "INFIELDS")) {
        return arguments_take_list(arguments, &options->in_fields);
    }
    if (arguments_take_keyword(arguments, "SCORER")) {
        return arguments_take_text(arguments, &options->scorer);
    }
    if (arguments_take_keyword(arguments, "SLOP")) {
        options->has_slop = arguments_take_integer(arguments, -1, INT32_MAX, &number);
        options->slop = (int32_t)number;
        return options->has_slop;
    }
    if (arguments_take_keyword(arguments, "TIMEOUT")) {
        const bool is_valid = arguments_take_integer(arguments, 0, INT64_MAX, &number);
        options->timeout_ms = (uint64_t)number;
        return is_valid;
    }
    if (arguments_take_keyword(arguments, "EXPANDER")) {
        return take_expander(arguments, &options->expander);
    }
    return take_flag(arguments, "VERBATIM", &options->is_verbatim) ||
           take_flag(arguments, "NOSTOPWORDS", &options->keeps_stop_words) ||
           take_flag(arguments, "INORDER", &options->is_in_order);
}
