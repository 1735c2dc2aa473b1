/* t_ft_config.c -- FT.CONFIG: those options of RediSearch that describe how queries behave here. */
#include "command/command_handlers.h"
#include "command/command_support.h"
#include "command/search/catalog.h"

#define UNLIMITED "unlimited"

static const struct option {
    const char *name;
    const char *value; /* NULL: it can change */
    const char *description;
} options[] = {
    {"CURSOR_MAX_IDLE", "300000", "The milliseconds for which an unused cursor is kept"},
    {"DEFAULT_DIALECT", NULL, "The dialect of queries without DIALECT"},
    {"DEFAULT_SCORER", NULL, "The scorer of queries without SCORER"},
    {"MAXAGGREGATERESULTS", UNLIMITED, "The most rows that FT.AGGREGATE returns"},
    {"MAXEXPANSIONS", UNLIMITED, "Another name of MAXPREFIXEXPANSIONS"},
    {"MAXPREFIXEXPANSIONS", UNLIMITED, "The most words that a prefix or pattern matches"},
    {"MAXSEARCHRESULTS", UNLIMITED, "The most documents that FT.SEARCH returns"},
    {"MINPREFIX", "1", "The fewest characters of a prefix"},
    {"MINSTEMLEN", "4", "The fewest bytes of a word that is stemmed"},
    {"MIN_PHONETIC_TERM_LEN", "3", "The fewest bytes of a word that is found by its sound"},
    {"MULTI_TEXT_SLOP", "100", "The distance between the values of one TEXT field, in words"},
    {"ON_TIMEOUT", "fail", "What a query does when its TIMEOUT has passed"},
    {"TIMEOUT", "0", "The milliseconds that a query without TIMEOUT may take; 0 means no limit"},
};

enum { OPTIONS = sizeof(options) / sizeof(options[0]) };

static bool is_scorer(const struct option *option)
{
    return strcmp(option->name, "DEFAULT_SCORER") == 0;
}

static bool is_later(const struct command_context *context)
{
    return keyspace_level(context->keyspace) >= LEVEL_LATER_SEARCH;
}

static bool is_named(const struct command_context *context, const struct option *option,
                     bool takes_star)
{
    const struct slice name = context->arguments[2];
    return (is_later(context) || !is_scorer(option)) &&
           ((takes_star && slice_is_word(name, "*")) ||
            slice_is_same_word(name, slice_of_string(option->name)));
}

static void reply_option(struct command_context *context, const struct option *option)
{
    struct reply *reply = context->reply;
    const bool describes = context->command->id == COMMAND_FT_CONFIG_HELP;
    if (reply->protocol == REPLY_RESP2) {
        reply_array(reply, describes ? 5 : 2);
    }
    reply_status(reply, option->name);
    if (describes) {
        if (reply->protocol == REPLY_RESP3) {
            reply_map(reply, 2);
        }
        reply_status(reply, "Description");
        reply_status(reply, option->description);
        reply_status(reply, "Value");
    }
    if (is_scorer(option)) {
        const struct query_host host = catalog_query_host(&context->keyspace, NULL);
        reply_bulk(reply, query_default_scorer(&host));
    } else if (option->value == NULL) {
        reply_bulk_integer(reply, catalog_default_dialect(context->keyspace));
    } else {
        reply_bulk_string(reply, option->value);
    }
}

void handle_ft_config_get(struct command_context *context)
{
    const size_t begin = reply_deferred_begin(context->reply);
    uint64_t count = 0;
    for (const struct option *option = options; option < options + OPTIONS; option++) {
        if (is_named(context, option, true)) {
            reply_option(context, option);
            count++;
        }
    }
    (context->reply->protocol == REPLY_RESP2 ? reply_deferred_array
                                             : reply_deferred_map)(context->reply, begin, count);
}

void handle_ft_config_help(struct command_context *context)
{
    (context->arguments_count == 2 ? handle_help : handle_ft_config_get)(context);
}

static void set_dialect(struct command_context *context, struct slice value)
{
    const int most = is_later(context) ? QUERY_DIALECT_MAX : 2;
    if (value.size == 1 && value.bytes[0] >= '1' && value.bytes[0] <= '0' + most) {
        catalog_set_default_dialect(context->keyspace, (uint8_t)(value.bytes[0] - '0'));
        reply_ok(context->reply);
    } else if (is_later(context)) {
        reply_error(context->reply, "ERR DEFAULT_DIALECT can be 1, 2, 3 or 4");
    } else {
        reply_error(context->reply, "ERR DEFAULT_DIALECT can be 1 or 2. For a later dialect, pass "
                                    "DIALECT with each query");
    }
}

static void set_scorer(struct command_context *context, struct slice value)
{
    for (uint8_t i = 0; catalog_scorer_names[i] != NULL; i++) {
        if (slice_is_same_word(value, slice_of_string(catalog_scorer_names[i]))) {
            catalog_set_default_scorer(context->keyspace, i);
            reply_ok(context->reply);
            return;
        }
    }
    reply_error(context->reply, "ERR DEFAULT_SCORER can be TFIDF, TFIDF.DOCNORM, BM25, BM25STD, "
                                "DISMAX, DOCSCORE, HAMMING, or auto to follow redis-compat");
}

void handle_ft_config_set(struct command_context *context)
{
    const struct slice value = context->arguments[3];
    const struct option *option = options;
    while (option < options + OPTIONS && !is_named(context, option, false)) {
        option++;
    }
    if (option == options + OPTIONS) {
        command_refuse_argument(
            context->reply, "Invalid option `%.*s`: FT.CONFIG GET * lists those that Quorum has",
            context->arguments[2]);
    } else if (is_scorer(option)) {
        set_scorer(context, value);
    } else if (option->value == NULL) {
        set_dialect(context, value);
    } else if (slice_is_word(value, option->value) ||
               (strcmp(option->value, UNLIMITED) == 0 && slice_is_word(value, "-1"))) {
        reply_ok(context->reply);
    } else {
        reply_error_format(context->reply,
                           "Not modifiable at runtime: %s is always %s in Quorum. Leave this "
                           "command out",
                           option->name, option->value);
    }
}
