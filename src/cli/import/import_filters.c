/* import_filters.c -- see import_filters.h. */
#include "cli/import/import_filters.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/ctl_reply.h"

/* The commands that take a setting as an option. */
enum { BF_RESERVE = 1, BF_INSERT = 2, CF_RESERVE = 4, CF_INSERT = 8 };

static const struct setting {
    const char *name;     /* for CONFIG GET, from Redis 8 on */
    const char *argument; /* of the module, in earlier versions; or NULL */
    double standard;
    const char *option;
    unsigned commands;
} settings[IMPORT_FILTER_SETTINGS] = {
    {"bf-initial-size", "initial_size", 100, "CAPACITY", BF_INSERT},
    {"bf-error-rate", "error_rate", 0.01, "ERROR", BF_INSERT},
    {"bf-expansion-factor", NULL, 2, "EXPANSION", BF_INSERT | BF_RESERVE},
    {"cf-initial-size", NULL, 1024, "CAPACITY", CF_INSERT},
    {"cf-bucket-size", NULL, 2, "BUCKETSIZE", CF_RESERVE},
    {"cf-max-iterations", NULL, 20, "MAXITERATIONS", CF_RESERVE},
    {"cf-expansion-factor", NULL, 1, "EXPANSION", CF_RESERVE},
};

static const struct creator {
    const char *verb;
    const char *with_options;
    unsigned command;
} creators[] = {
    {"bf.add", "BF.INSERT", BF_INSERT},       {"bf.madd", "BF.INSERT", BF_INSERT},
    {"bf.insert", "BF.INSERT", BF_INSERT},    {"bf.reserve", "BF.RESERVE", BF_RESERVE},
    {"cf.add", "CF.INSERT", CF_INSERT},       {"cf.insert", "CF.INSERT", CF_INSERT},
    {"cf.addnx", "CF.INSERTNX", CF_INSERT},   {"cf.insertnx", "CF.INSERTNX", CF_INSERT},
    {"cf.reserve", "CF.RESERVE", CF_RESERVE},
};

static const struct creator *find_creator(struct slice verb)
{
    const bool may_be_one = verb.size > 3 && verb.bytes[2] == '.';
    for (size_t i = 0; may_be_one && i < sizeof(creators) / sizeof(creators[0]); i++) {
        if (slice_is_word(verb, creators[i].verb)) {
            return &creators[i];
        }
    }
    return NULL;
}

/* ---- The source ---- */

/* The value that follows a name among the arguments of a module in MODULE LIST; or NULL. */
static const redisReply *find_argument(const redisReply *modules, const char *owner,
                                       const char *name)
{
    for (size_t i = 0; name != NULL && i < modules->elements; i++) {
        const redisReply *module = ctl_reply_field(modules->element[i], "name");
        const redisReply *words = ctl_reply_field(modules->element[i], "args");
        const bool is_owner = module != NULL && slice_is_word(import_reply_text(module), owner);
        for (size_t k = 0; is_owner && words != NULL && k + 1 < words->elements; k += 2) {
            if (slice_is_word(import_reply_text(words->element[k]), name)) {
                return words->element[k + 1];
            }
        }
    }
    return NULL;
}

bool import_ask_module_options(struct import_control *control, const char *pattern,
                               struct import_pipeline *query)
{
    (void)import_pipeline_begin(query, "CONFIG", 2);
    import_pipeline_add_text(query, "GET");
    import_pipeline_add_text(query, pattern);
    (void)import_pipeline_ask(query, "MODULE", SLICE_LITERAL("LIST"));
    return import_control_query(control, query);
}

const redisReply *import_find_module_option(const struct import_pipeline *query, const char *name,
                                            const char *module, const char *argument)
{
    const redisReply *value = ctl_reply_field(query->replies[0], name);
    value = value != NULL ? value : find_argument(query->replies[1], module, argument);
    return value != NULL && value->str != NULL ? value : NULL;
}

bool import_filters_prepare(struct import_filters *filters, struct import_control *control,
                            struct slice verb)
{
    if (filters->is_read || find_creator(verb) == NULL) {
        return true;
    }
    struct import_report *report = control->source->report;
    struct import_pipeline query = {.count = 0};
    filters->is_read = import_ask_module_options(control, "[bc]f-*", &query);
    if (filters->is_read && (query.replies[0]->type == REDIS_REPLY_ERROR ||
                             query.replies[1]->type == REDIS_REPLY_ERROR)) {
        import_report_note(report, "the source refused CONFIG GET or MODULE LIST, so new filters "
                                   "may get the standard defaults and not the source's");
    }
    for (size_t i = 0; filters->is_read && i < IMPORT_FILTER_SETTINGS; i++) {
        const redisReply *value =
            import_find_module_option(&query, settings[i].name, "bf", settings[i].argument);
        if (value == NULL || strtod(value->str, NULL) == settings[i].standard) {
            continue;
        }
        (void)snprintf(filters->values[i], sizeof(filters->values[i]), "%s", value->str);
        if (settings[i].commands == CF_RESERVE) {
            import_report_note(report, "a cuckoo filter that is created without CF.RESERVE gets "
                                       "the standard bucket size, iterations and expansion");
        }
    }
    import_pipeline_clear(&query);
    return filters->is_read;
}

/* ---- Commands ---- */

/* Whether a command has the option, or another one that leaves no use for it. */
static bool has_option(const struct resp_command *command, const char *option)
{
    const struct slice *words = command->arguments;
    for (uint32_t i = 2; i < command->arguments_count && !slice_is_word(words[i], "items"); i++) {
        if (slice_is_same_word(words[i], slice_of_string(option)) ||
            (slice_is_word(words[i], "nonscaling") && strcmp(option, "EXPANSION") == 0) ||
            slice_is_word(words[i], "nocreate")) {
            return true;
        }
    }
    return false;
}

bool import_filters_find_form(const struct import_filters *filters,
                              const struct resp_command *command, struct import_filter_form *out)
{
    const struct slice verb = command->arguments[0];
    const struct creator *creator = find_creator(verb);
    if (creator == NULL) {
        return false;
    }
    *out = (struct import_filter_form){
        .verb = creator->with_options,
        .is_reserve = (creator->command & (BF_RESERVE | CF_RESERVE)) != 0,
        .needs_items = !slice_is_same_word(verb, slice_of_string(creator->with_options))};
    for (size_t i = 0; i < IMPORT_FILTER_SETTINGS; i++) {
        if (filters->values[i][0] != '\0' && (settings[i].commands & creator->command) != 0 &&
            (out->needs_items || !has_option(command, settings[i].option))) {
            out->options[out->options_count++] = slice_of_string(settings[i].option);
            out->options[out->options_count++] = slice_of_string(filters->values[i]);
        }
    }
    /* RedisBloom also replicates a BF.ADD that a full filter has refused. The error of BF.INSERT is
     * inside its reply, and so is not mistaken for a lost change. */
    return out->options_count > 0 || slice_is_word(verb, "bf.add");
}
