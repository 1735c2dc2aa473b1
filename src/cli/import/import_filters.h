/* import_filters.h -- the source's configured defaults for Bloom and cuckoo filters.
 *
 * RedisBloom replicates a command as its client sent it. A filter that the command creates would
 * therefore get Quorum's parameters, unless the import adds those of the source as options.
 */
#ifndef QUORUM_CLI_IMPORT_IMPORT_FILTERS_H
#define QUORUM_CLI_IMPORT_IMPORT_FILTERS_H

#include "cli/import/import_control.h"
#include "wire/resp_parser.h"

enum { IMPORT_FILTER_SETTINGS = 7, IMPORT_FILTER_WORDS_MAX = 2 * IMPORT_FILTER_SETTINGS };

/* Zeroed, it has the standard defaults. */
struct import_filters {
    bool is_read;
    char values[IMPORT_FILTER_SETTINGS][32]; /* "": the standard value */
};

/* Asks the source, when the first command that can create a filter arrives. Settings that it does
 * not reveal stay standard. False: the connection has failed, and that was printed. */
bool import_filters_prepare(struct import_filters *filters, struct import_control *control,
                            struct slice verb);

/* Asks a source for the options that match a pattern, and for its modules. Returns as
 * import_control_query, and the caller clears the query. */
bool import_ask_module_options(struct import_control *control, const char *pattern,
                               struct import_pipeline *query);

/* Finds an option in those replies, or else the argument of a module, which may be NULL. Returns
 * NULL if the source has neither. */
const redisReply *import_find_module_option(const struct import_pipeline *query, const char *name,
                                            const char *module, const char *argument);

/* What to make of a command: verb, key, options, "ITEMS" if needed, and the original's rest. For
 * RESERVE, the options come last. */
struct import_filter_form {
    const char *verb;
    bool is_reserve;
    bool needs_items;
    uint32_t options_count;
    struct slice options[IMPORT_FILTER_WORDS_MAX];
};

/* Takes a command of at least three words. False: it stays as it is. */
bool import_filters_find_form(const struct import_filters *filters,
                              const struct resp_command *command, struct import_filter_form *out);

#endif
