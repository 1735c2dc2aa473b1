/* config_reload.c -- see config_reload.h. */
#include "server/config/config_reload.h"

#include <sys/stat.h>

#include "base/assert.h"
#include "base/logger.h"
#include "base/mem.h"
#include "server/config/config_internal.h"

struct config_reload {
    int argc;
    char *const *argv;
    char *const *environment;
    /* What the sources said last; of what only a restart changes, at the start. */
    struct config read;
    struct config_member listed[LIMIT_MEMBERS]; /* by peers, when it was last read */
    uint32_t listed_count;
};

static void note_listed(struct config_reload *reload, const struct config *config)
{
    memcpy(reload->listed, config->members, sizeof(reload->listed));
    reload->listed_count = config->members_count;
}

struct config_reload *config_reload_create(int argc, char *const *argv, char *const *environment,
                                           const struct config *config)
{
    struct config_reload *reload = mem_alloc(sizeof(*reload));
    *reload = (struct config_reload){.argc = argc, .argv = argv, .environment = environment};
    config_copy(config, &reload->read);
    note_listed(reload, config);
    return reload;
}

void config_reload_destroy(struct config_reload *reload)
{
    if (reload != NULL) {
        config_deinit(&reload->read);
        mem_free(reload);
    }
}

/* Standard input, a pipe of the shell's and the like can be read only once. */
static bool can_be_read_again(const char *path)
{
    struct stat status;
    if (strcmp(path, "-") == 0 || (stat(path, &status) == 0 && !S_ISREG(status.st_mode))) {
        logger_log(LOGGER_NOTICE,
                   "reload: the configuration came from %s, which cannot be read again",
                   strcmp(path, "-") == 0 ? "standard input" : path);
        return false;
    }
    return true;
}

/* What is said of a mistake at a start is as true here, but for the words that it is fatal. */
static void log_lines(enum logger_level level, struct slice text)
{
    static const char fatal[] = "Fatal error, ";
    size_t fatal_size = sizeof(fatal) - 1;
    while (text.size > 0) {
        struct slice line = config_text_line(&text, NULL);
        if (line.size > fatal_size && memcmp(line.bytes, fatal, fatal_size) == 0) {
            line = slice_of(line.bytes + fatal_size, line.size - fatal_size);
        }
        if (line.size > 0 && line.bytes[0] != '*') {
            logger_log(level, "reload: %.*s", (int)line.size, (const char *)line.bytes);
        }
    }
}

static bool is_from_file(const struct config *config, uint32_t i)
{
    return config->origins[i].source == CONFIG_FROM_FILE;
}

static uint32_t count_from_file(const struct config *config)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < config_table_count; i++) {
        count += is_from_file(config, i);
    }
    return count;
}

/* Reads all sources; false, with the reasons in the log, when they are not to be followed. */
static bool read_sources(const struct config_reload *reload, struct config *fresh)
{
    struct buf text = {0};
    bool is_sound =
        config_load(reload->argc, reload->argv, reload->environment, fresh, &text) == CONFIG_RUN;
    if (!is_sound) {
        logger_log(LOGGER_WARNING,
                   "reload: no option is changed, because the configuration has errors:");
        log_lines(LOGGER_WARNING, buf_slice(&text));
    } else if (count_from_file(fresh) == 0 && count_from_file(&reload->read) > 0) {
        logger_log(LOGGER_WARNING,
                   "reload: no option is changed, because %s now contains no options; if that is "
                   "intended, restart the node",
                   fresh->file);
        is_sound = false;
    }
    log_lines(LOGGER_VERBOSE, is_sound ? buf_slice(&text) : slice_of(NULL, 0));
    buf_deinit(&text);
    return is_sound;
}

static void take_value(struct config *config, const struct config *from, uint32_t i)
{
    struct buf value = {0};
    struct buf reason = {0};
    config_value_format(&config_table[i], from, &value);
    bool is_taken = config_value_parse(&config_table[i], buf_slice(&value), config, &reason);
    ASSERT(is_taken);
    config->origins[i] = from->origins[i];
    buf_deinit(&value);
    buf_deinit(&reason);
}

/* A line that was lost by accident must not open the node to everybody. */
static void keep_passwords(const struct config_reload *reload, struct config *fresh)
{
    static const char *const names[] = {"requirepass", "cluster-secret"};
    for (size_t k = 0; k < sizeof(names) / sizeof(names[0]); k++) {
        uint32_t i = config_table_index(config_table_find(slice_of_string(names[k])));
        if (fresh->origins[i].source == CONFIG_FROM_DEFAULT &&
            !config_value_is_same(&config_table[i], fresh, &reload->read)) {
            take_value(fresh, &reload->read, i);
            logger_log(LOGGER_WARNING,
                       "reload: %s was removed from %s, but the %s stays in effect; to clear it, "
                       "add the line %s \"\"",
                       names[k], fresh->file, k == 0 ? "password" : "secret", names[k]);
        }
    }
}

/* Whether somebody says something else of an option now. What only follows from others does not
 * count. */
static bool has_new_value(const struct config_reload *reload, const struct config *fresh,
                          uint32_t i)
{
    bool is_said = fresh->origins[i].source != CONFIG_FROM_DEFAULT ||
                   reload->read.origins[i].source != CONFIG_FROM_DEFAULT;
    /* Setting this option, even to its default, changes the default of snapshot-log-percentage. */
    if (config_table[i].offset == offsetof(struct config, replica.snapshot.log_bytes) &&
        is_from_file(fresh, i) != is_from_file(&reload->read, i)) {
        return true;
    }
    return is_said && !config_value_is_same(&config_table[i], fresh, &reload->read);
}

/* "maxclients 100 (/etc/quorum.conf, line 5), was 200" */
static void log_change(const struct config *before, const struct config *after, uint32_t i,
                       const char *remark)
{
    struct buf line = {0};
    config_append_sourced(after, i, &line);
    if ((config_table[i].flags & CONFIG_SECRET) == 0) {
        buf_append_format(&line, ", was ");
        struct buf value = {0};
        config_value_format(&config_table[i], before, &value);
        config_words_quote(buf_slice(&value), &line);
        buf_deinit(&value);
    }
    logger_log(remark[0] == '\0' ? LOGGER_NOTICE : LOGGER_WARNING, "reload: %.*s%s",
               (int)buf_size(&line), (const char *)buf_slice(&line).bytes, remark);
    buf_deinit(&line);
}

/* Makes next of config and the new values. */
static void take_values(const struct config_reload *reload, const struct config *config,
                        const struct config *fresh, struct config *next)
{
    config_copy(config, next);
    config_string_set(&next->file, slice_of_string(fresh->file)); /* a link may have moved on */
    for (uint32_t i = 0; i < config_table_count; i++) {
        if ((config_table[i].flags & CONFIG_MUTABLE) != 0 && has_new_value(reload, fresh, i)) {
            take_value(next, fresh, i);
        }
    }
    config_derive_anew(next);
}

/* False, with the reason in the log, when the new values do not go together with what CONFIG SET
 * has set, or the node cannot go by them. */
static bool is_possible(const struct config *next, config_reload_check *check, void *context)
{
    struct buf reason = {0};
    bool is_sound = config_check_together(next, &reason) && check(next, &reason, context);
    if (!is_sound) {
        logger_log(LOGGER_WARNING, "reload: no option is changed, because %.*s",
                   (int)buf_size(&reason), (const char *)buf_slice(&reason).bytes);
    }
    buf_deinit(&reason);
    return is_sound;
}

/* Says what next has otherwise than config, and notes what was read. */
static bool tell_changes(struct config_reload *reload, const struct config *config,
                         const struct config *fresh, const struct config *next, bool has_cluster)
{
    uint32_t changes = 0;
    uint32_t waiting = 0;
    for (uint32_t i = 0; i < config_table_count; i++) {
        if (!has_new_value(reload, fresh, i)) {
            if (config_table[i].offset ==
                    offsetof(struct config, replica.snapshot.log_percentage) &&
                !config_value_is_same(&config_table[i], config, next)) {
                log_change(config, next, i, "");
                changes++;
            }
            continue;
        }
        if ((config_table[i].flags & CONFIG_MUTABLE) == 0) {
            log_change(config, fresh, i, ": this change needs a restart");
            waiting++;
            continue;
        }
        take_value(&reload->read, fresh, i);
        bool is_noted = has_cluster && (config_table[i].flags & CONFIG_CLUSTER) != 0;
        if (!is_noted && !config_value_is_same(&config_table[i], config, next)) {
            log_change(config, next, i, "");
            changes++;
        }
    }
    logger_log(LOGGER_NOTICE,
               "reload: %s read again: options changed: %u, waiting for a restart: %u", fresh->file,
               changes, waiting);
    return changes > 0;
}

bool config_reload_run(struct config_reload *reload, struct config *config, bool has_cluster,
                       config_reload_check *check, void *context)
{
    if (config->file[0] == '\0' || !can_be_read_again(config->file)) {
        return false;
    }
    struct config fresh;
    struct config next;
    if (!read_sources(reload, &fresh)) {
        config_deinit(&fresh);
        return false;
    }
    keep_passwords(reload, &fresh);
    bool is_changed = false;
    take_values(reload, config, &fresh, &next);
    if (is_possible(&next, check, context)) {
        is_changed = tell_changes(reload, config, &fresh, &next, has_cluster);
        note_listed(reload, &fresh);
        config_string_set(&next.users, slice_of_string(fresh.users)); /* only to compare them */
        config_deinit(config);
        *config = next;
    } else {
        config_deinit(&next);
    }
    config_deinit(&fresh);
    return is_changed;
}

bool config_reload_still_lists(const struct config_reload *reload, const char *name)
{
    bool is_listed = reload == NULL;
    for (uint32_t i = 0; !is_listed && i < reload->listed_count; i++) {
        is_listed = strcmp(reload->listed[i].name, name) == 0;
    }
    return is_listed;
}

const char *config_reload_secret_override(const struct config_reload *reload,
                                          const struct config *config)
{
    const struct config_directive *secret = config_table_find(SLICE_LITERAL("cluster-secret"));
    if (reload == NULL || config_value_is_same(secret, config, &reload->read)) {
        return "";
    }
    enum config_source source = reload->read.origins[config_table_index(secret)].source;
    return source == CONFIG_FROM_FLAG          ? "command line"
           : source == CONFIG_FROM_ENVIRONMENT ? "environment"
                                               : "";
}
