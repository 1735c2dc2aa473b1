/* t_ft_config.c -- FT.CONFIG: those options of RediSearch that describe how queries behave here. */
#include "command/command_handlers.h"
#include "command/command_support.h"
#include "command/search/catalog.h"

#define UNLIMITED "unlimited"

static const struct option {
    const char *name;
    const char *value; /* NULL: the default dialect, which is the only one that can change */
    const char *description;
} options[] = {
    {"CURSOR_MAX_IDLE", "300000", "The milliseconds for which an unused cursor is kept"},
    {"DEFAULT_DIALECT", NULL, "The dialect of queries without DIALECT"},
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

static bool is_named(const struct option *option, struct slice name)
{
    return slice_is_same_word(name, slice_of_string(option->name));
}

static void reply_option(const struct command_context *context, const struct option *option)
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
    if (option->value == NULL) {
        reply_bulk_integer(reply, catalog_default_dialect(context->keyspace));
    } else {
        reply_bulk_string(reply, option->value);
    }
}

void handle_ft_config_get(struct command_context *context)
{
    const struct slice name = context->arguments[2];
    const size_t begin = reply_deferred_begin(context->reply);
    uint64_t count = 0;
    for (const struct option *option = options; option < options + OPTIONS; option++) {
        if (slice_is_word(name, "*") || is_named(option, name)) {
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

/* Later dialects also change how documents are loaded, which follows only a query's own option. */
static void set_dialect(struct command_context *context, struct slice value)
{
    if (slice_is_word(value, "1") || slice_is_word(value, "2")) {
        catalog_set_default_dialect(context->keyspace, (uint8_t)(value.bytes[0] - '0'));
        reply_ok(context->reply);
    } else {
        reply_error(context->reply, "ERR DEFAULT_DIALECT can be 1 or 2. For a later dialect, pass "
                                    "DIALECT with each query");
    }
}

void handle_ft_config_set(struct command_context *context)
{
    const struct slice value = context->arguments[3];
    const struct option *option = options;
    while (option < options + OPTIONS && !is_named(option, context->arguments[2])) {
        option++;
    }
    if (option == options + OPTIONS) {
        command_refuse_argument(
            context->reply, "Invalid option `%.*s`: FT.CONFIG GET * lists those that Quorum has",
            context->arguments[2]);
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
