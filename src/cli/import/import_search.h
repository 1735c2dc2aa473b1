/* import_search.h -- definitions of search indexes, from an RDB file or from commands.
 *
 * They go to shard 0, which passes them on to the other shards.
 */
#ifndef QUORUM_CLI_IMPORT_IMPORT_SEARCH_H
#define QUORUM_CLI_IMPORT_IMPORT_SEARCH_H

#include "cli/import/import_target.h"
#include "command/rdb/search_codec.h"
#include "wire/resp_parser.h"

/* For the indexes of the other masters of a Redis Cluster. */
extern const char import_note_indexes[];

/* Why the cluster can have no indexes; NULL: it can. */
const char *import_search_obstacle(const struct import_target *target);

/* Reports that an index, an alias or a change of one is not taken. */
void import_search_lose(struct import_report *report, struct slice name, const char *reason);

/* Creates an index with its aliases and synonyms at once, in place of an index of that name.
 * Returns as import_target_flush does. */
enum ctl_exit import_search_create(struct import_target *target, const struct saved_index *index);

/* The cluster's command for one that changes definitions, such as FT.CREATE for FT._CREATEIFNX.
 * NULL: the verb is none of those. */
const char *import_search_plain_verb(struct slice verb);

static inline bool import_search_is_command(struct slice verb)
{
    return import_search_plain_verb(verb) != NULL;
}

/* Whether a command drops an index together with its documents. */
bool import_search_deletes_keys(const struct resp_command *command);

/* Takes any command in the form of import_rewrite. False: it concerns an index, and the cluster
 * would refuse it for the cause in error. */
MUST_CHECK bool import_search_check(const struct import_target *target,
                                    const struct resp_command *command, struct search_error *error);

/* Reports the reason, unless the cluster's error says that the change was made already. */
void import_search_note_error(struct import_report *report, struct slice name, const char *error,
                              const char *reason);

#endif
