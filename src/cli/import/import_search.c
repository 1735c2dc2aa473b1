/* import_search.c -- see import_search.h. */
#include "cli/import/import_search.h"

#include "base/level.h"

#define ERROR_EXISTS "Index already exists"

const char import_note_indexes[] =
    "search indexes are taken only from the master of slot 0; all masters should have the same";

const char *import_search_obstacle(const struct import_target *target)
{
    if (target->limits.level < LEVEL_MODULE_TYPES) {
        return "search indexes need a later version of Quorum on all nodes";
    }
    return target->limits.lacks_json ? "search is turned off in the cluster; run CONFIG SET "
                                       "json-and-search yes, and import again"
                                     : NULL;
}

void import_search_lose(struct import_report *report, struct slice name, const char *reason)
{
    report->has_lost_index = true;
    import_report_lose_other(report, 0, name, reason);
}

/* ---- From a file ---- */

/* Runs the commands, and copies the error of the last one, or "". It empties the pipeline. */
static enum ctl_exit run(struct import_target *target, struct import_pipeline *query,
                         char error[CTL_ERROR_BYTES])
{
    const enum ctl_exit answer = import_target_query(import_target_at(target, 0), query);
    const redisReply *last = answer == CTL_OK ? query->replies[query->count - 1] : NULL;
    (void)snprintf(error, CTL_ERROR_BYTES, "%s",
                   last != NULL && last->type == REDIS_REPLY_ERROR ? last->str : "");
    import_pipeline_clear(query);
    return answer;
}

/* Each argument is as by bytes_put_slice. */
static void put_command(struct import_pipeline *query, const char *name, struct slice arguments)
{
    struct bytes_reader words = bytes_reader_of(arguments);
    size_t count = 0;
    for (struct bytes_reader rest = words; bytes_left(&rest) > 0; count++) {
        (void)bytes_get_slice(&rest);
    }
    (void)import_pipeline_begin(query, name, count);
    while (bytes_left(&words) > 0) {
        import_pipeline_add(query, bytes_get_slice(&words));
    }
}

static enum ctl_exit add_synonyms(struct import_target *target, const struct saved_index *index)
{
    char error[CTL_ERROR_BYTES] = "";
    enum ctl_exit answer = CTL_OK;
    struct bytes_reader updates = bytes_reader_of(buf_slice(&index->synonyms));
    while (answer == CTL_OK && error[0] == '\0' && bytes_left(&updates) > 0) {
        struct import_pipeline query = {.count = 0};
        put_command(&query, "FT.SYNUPDATE", bytes_get_slice(&updates));
        answer = run(target, &query, error);
    }
    if (error[0] != '\0') {
        import_search_lose(target->report, buf_slice(&index->name), error);
    }
    return answer;
}

static enum ctl_exit create(struct import_target *target, const struct saved_index *index,
                            bool replaces, char error[CTL_ERROR_BYTES])
{
    struct import_pipeline query = {.count = 0};
    import_pipeline_select(&query, 0);
    if (replaces) {
        (void)import_pipeline_ask(&query, "FT.DROPINDEX", buf_slice(&index->name));
    }
    put_command(&query, "FT.CREATE", buf_slice(&index->arguments));
    return run(target, &query, error);
}

enum ctl_exit import_search_create(struct import_target *target, const struct saved_index *index)
{
    char error[CTL_ERROR_BYTES];
    /* FT.DROPINDEX would follow an alias to another index, so it needs this exact error first. */
    enum ctl_exit answer = create(target, index, false, error);
    if (answer == CTL_OK && strcmp(error, ERROR_EXISTS) == 0) {
        answer = create(target, index, true, error);
    }
    if (answer != CTL_OK) {
        return answer;
    }
    if (error[0] != '\0') {
        import_search_lose(target->report, buf_slice(&index->name), error);
        return CTL_OK;
    }
    target->report->indexes++;
    answer = add_synonyms(target, index);
    struct bytes_reader aliases = bytes_reader_of(buf_slice(&index->aliases));
    while (answer == CTL_OK && bytes_left(&aliases) > 0) {
        const struct slice alias = bytes_get_slice(&aliases);
        struct import_pipeline query = {.count = 0};
        (void)import_pipeline_begin(&query, "FT.ALIASUPDATE", 2);
        import_pipeline_add(&query, alias);
        import_pipeline_add(&query, buf_slice(&index->name));
        answer = run(target, &query, error);
        if (error[0] != '\0') {
            import_search_lose(target->report, alias, error);
        }
    }
    return answer;
}

/* ---- From commands ---- */

/* The part after "FT.", or after the "_FT." of RediSearch's cluster mode. Empty: there is none. */
static struct slice name_of(struct slice verb)
{
    const size_t begin = verb.size > 0 && verb.bytes[0] == '_';
    const size_t end = begin + strlen("ft.");
    return verb.size > end && slice_is_word(slice_of(verb.bytes + begin, end - begin), "ft.")
               ? slice_of(verb.bytes + end, verb.size - end)
               : slice_of(NULL, 0);
}

const char *import_search_plain_verb(struct slice verb)
{
    static const struct {
        const char *name;
        const char *replicated; /* does nothing if the change was made already */
        const char *plain;
    } forms[] = {
        {"create", "_createifnx", "FT.CREATE"},
        {"alter", "_alterifnx", "FT.ALTER"},
        {"dropindex", "_dropindexifx", "FT.DROPINDEX"},
        {"drop", "_dropifx", "FT.DROPINDEX"},
        {"aliasadd", "_aliasaddifnx", "FT.ALIASADD"},
        {"aliasdel", "_aliasdelifx", "FT.ALIASDEL"},
        {"aliasupdate", "aliasupdate", "FT.ALIASUPDATE"},
        {"synupdate", "synupdate", "FT.SYNUPDATE"},
    };
    const struct slice name = name_of(verb);
    for (size_t i = 0; name.size > 0 && i < sizeof(forms) / sizeof(forms[0]); i++) {
        if (slice_is_word(name, forms[i].name) || slice_is_word(name, forms[i].replicated)) {
            return forms[i].plain;
        }
    }
    return NULL;
}

/* Later versions replicate the deletions themselves, and add _FORCEKEEPDOCS to the drop. */
bool import_search_deletes_keys(const struct resp_command *command)
{
    const struct slice name = name_of(command->arguments[0]);
    const struct slice option =
        command->arguments_count > 2 ? command->arguments[2] : SLICE_LITERAL("");
    if (slice_is_word(name, "drop") || slice_is_word(name, "_dropifx")) {
        return !slice_is_word(option, "keepdocs") && !slice_is_word(option, "_forcekeepdocs");
    }
    return (slice_is_word(name, "dropindex") || slice_is_word(name, "_dropindexifx")) &&
           slice_is_word(option, "dd");
}

bool import_search_check(const struct import_target *target, const struct resp_command *command,
                         struct search_error *error)
{
    if (!import_search_is_command(command->arguments[0])) {
        return true;
    }
    const char *obstacle = import_search_obstacle(target);
    if (obstacle != NULL) {
        return search_fail(error, "%s", obstacle);
    }
    if (slice_is_word(command->arguments[0], "ft.create")) {
        const struct text_list words = {command->arguments + 1, command->arguments_count - 1};
        schema_destroy(schema_parse(words, error));
    }
    return error->text[0] == '\0';
}

void import_search_note_error(struct import_report *report, struct slice name, const char *error,
                              const char *reason)
{
    /* FT.DROPINDEX alone spells "Index" with a capital. */
    static const char *const repeated[] = {"Unknown Index name", "Duplicate field in schema",
                                           "Alias already exists", "Alias does not exist", NULL};
    if (strcmp(error, ERROR_EXISTS) == 0) {
        import_report_note(report, "a search index that the cluster has keeps its definition");
    } else if (!import_error_is_one_of(error, repeated)) {
        import_search_lose(report, name, reason);
    }
}
