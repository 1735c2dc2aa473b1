/* config_load.c -- from main's arguments to a resolved struct config, or to the text of --help and
 * its kind. */
#include <stdio.h>

#include "base/version.h"
#include "server/config/config_internal.h"

static const char usage[] =
    "Usage: quorum [FILE] [--OPTION VALUE | --OPTION=VALUE]...\n"
    "       quorum -                   read the configuration from standard input\n"
    "       quorum --print-config ...  print the effective options as a file\n"
    "       quorum --check-config ...  check the options and the files they name\n"
    "       quorum --help | --version\n"
    "\n"
    "Set an option on the command line, in the environment as QUORUM_OPTION (upper\n"
    "case, with '_' for '-'), or in the file as 'OPTION VALUE'. The command line\n"
    "overrides the environment, and the environment overrides the file. For details,\n"
    "see 'man quorum.conf' or docs/reference/options.md.\n"
    "\n"
    "Examples:\n"
    "       quorum --peers \"\"                         a single-node cluster\n"
    "       quorum --id node-1                        one of three local nodes\n"
    "       quorum --id node-4 --join localhost:9001  a node for a running cluster\n"
    "       quorumctl init HOST HOST HOST             files for three machines\n";

enum { HELP_SUMMARY_COLUMN = 30, HELP_COLUMNS = 80 };

/* Appends words to a summary, on a new line if they do not fit. Returns the new column. */
static size_t append_unbroken(struct slice words, size_t column, struct buf *text)
{
    if (column > HELP_SUMMARY_COLUMN && column + 1 + words.size > HELP_COLUMNS) {
        buf_append_format(text, "\n%*s", HELP_SUMMARY_COLUMN, "");
        column = HELP_SUMMARY_COLUMN;
    } else if (column > HELP_SUMMARY_COLUMN) {
        buf_append_byte(text, ' ');
        column++;
    }
    buf_append_slice(text, words);
    return column + words.size;
}

static void append_option(const struct config_directive *directive, struct buf *text)
{
    char left[64];
    (void)snprintf(left, sizeof(left), "--%s %s", directive->name, directive->argument);
    if (strlen(left) > HELP_SUMMARY_COLUMN - 4) {
        buf_append_format(text, "  %s\n%*s", left, HELP_SUMMARY_COLUMN, "");
    } else {
        buf_append_format(text, "  %-*s", HELP_SUMMARY_COLUMN - 2, left);
    }
    size_t column = HELP_SUMMARY_COLUMN;
    struct slice summary = slice_of_string(directive->summary);
    while (summary.size > 0) {
        column = append_unbroken(slice_take_word(&summary), column, text);
    }
    if (directive->default_text != NULL && directive->default_text[0] != '\0') {
        struct buf remark = {0};
        buf_append_format(&remark, "(default: %s)", directive->default_text);
        (void)append_unbroken(buf_slice(&remark), column, text);
        buf_deinit(&remark);
    }
    buf_append_format(text, "\n");
}

/* The help lists these first, and not again in their sections. */
static const char *const common_options[] = {
    "id",   "data", "peers",       "join",           "bind",      "redis",
    "http", "port", "requirepass", "cluster-secret", "maxmemory", "logfile"};
enum { COMMON_OPTIONS = sizeof(common_options) / sizeof(common_options[0]) };

static bool is_common(const struct config_directive *directive)
{
    bool is_listed = false;
    for (int i = 0; i < COMMON_OPTIONS; i++) {
        is_listed |= strcmp(directive->name, common_options[i]) == 0;
    }
    return is_listed;
}

static void append_help(struct buf *text)
{
    const char *section = "";
    buf_append_format(text,
                      "Quorum " QUORUM_VERSION
                      ", a linearizable key-value store for Redis and HTTP clients\n\n%s",
                      usage);
    buf_append_format(text, "\nCommon options:\n");
    for (int i = 0; i < COMMON_OPTIONS; i++) {
        append_option(config_table_find(slice_of_string(common_options[i])), text);
    }
    for (uint32_t i = 0; i < config_table_count; i++) {
        const struct config_directive *directive = &config_table[i];
        if (directive->summary == NULL || is_common(directive)) {
            continue;
        }
        if (directive->section != section) {
            section = directive->section;
            buf_append_format(text, "\n%s:\n", section);
        }
        append_option(directive, text);
    }
}

enum action { ACTION_RUN, ACTION_HELP, ACTION_VERSION, ACTION_PRINT, ACTION_CHECK };

static enum action action_of(const char *argument)
{
    static const struct {
        const char *argument;
        enum action action;
    } actions[] = {
        {"--help", ACTION_HELP},          {"-h", ACTION_HELP},
        {"--version", ACTION_VERSION},    {"-v", ACTION_VERSION},
        {"--print-config", ACTION_PRINT}, {"--check-config", ACTION_CHECK},
    };
    for (size_t i = 0; i < sizeof(actions) / sizeof(actions[0]); i++) {
        if (strcmp(argument, actions[i].argument) == 0) {
            return actions[i].action;
        }
    }
    return ACTION_RUN;
}

enum { ARGUMENTS_MAX = 1024 };

/* Copies the arguments without those that name an action, and returns the most pressing action:
 * help, version, then what was named last. */
static enum action sort_arguments(int argc, char *const *argv, char **kept, int *kept_count)
{
    enum action chosen = ACTION_RUN;
    for (int i = 0; i < argc; i++) {
        enum action action = i == 0 ? ACTION_RUN : action_of(argv[i]);
        if (action == ACTION_RUN) {
            kept[(*kept_count)++] = argv[i];
        } else if (chosen != ACTION_HELP && chosen != ACTION_VERSION) {
            chosen = action;
        }
    }
    return chosen;
}

/* Reads all sources whatever is wrong in one of them, so that everything is told at once. */
static void read_layers(int argc, char *const *argv, char *const *environment,
                        struct config *config, struct config_findings *findings)
{
    const char *file = config_find_file(argc, argv);
    if (file != NULL) {
        config_read_file(config, file, findings);
    }
    config_read_environment(config, environment, findings);
    config_read_flags(config, argc, argv, findings);
}

/* Names what was set and has no effect, for somebody may count on it. */
static void warn_of_idle(const struct config *config, struct buf *warnings)
{
    struct buf names = {0};
    struct config defaults;
    config_value_defaults(&defaults);
    for (uint32_t i = 0; i < config_table_count; i++) {
        const struct config_directive *directive = &config_table[i];
        if ((directive->flags & CONFIG_IDLE) != 0 &&
            !config_value_is_same(directive, config, &defaults)) {
            buf_append_format(&names, "%s%s", buf_size(&names) == 0 ? "" : ", ", directive->name);
        }
    }
    if (buf_size(&names) > 0) {
        buf_append_format(warnings,
                          "warning: these Redis options are accepted but have no effect: ");
        buf_append_slice(warnings, buf_slice(&names));
        buf_append_format(warnings, "\n");
    }
    config_deinit(&defaults);
    buf_deinit(&names);
}

/* warnings: of reading; those of resolving are added. */
static enum config_outcome finish(enum action action, struct config *config, struct buf *text,
                                  struct buf *warnings)
{
    struct buf reason = {0};
    enum config_outcome outcome = CONFIG_EXIT_OK;
    warn_of_idle(config, warnings);
    if (!config_resolve(config, warnings, &reason)) {
        buf_append_format(text, "\n*** FATAL CONFIG ERROR (Quorum " QUORUM_VERSION ") ***\n");
        buf_append_slice(text, buf_slice(&reason));
        buf_append_format(text, "\n");
        outcome = CONFIG_EXIT_ERROR;
    } else if (action == ACTION_PRINT) {
        config_print(config, text);
    } else if (action == ACTION_CHECK) {
        outcome = CONFIG_CHECK;
        buf_append_slice(text, buf_slice(warnings));
        if (config->join[0] != '\0') {
            buf_append_format(text, "configuration ok: %s, to join the cluster of %s\n", config->id,
                              config->join);
        } else {
            buf_append_format(text, "configuration ok: %s of a cluster of %u\n", config->id,
                              config->members_count);
        }
    } else {
        buf_append_slice(text, buf_slice(warnings));
        outcome = CONFIG_RUN;
    }
    buf_deinit(&reason);
    return outcome;
}

enum config_outcome config_load(int argc, char *const *argv, char *const *environment,
                                struct config *out, struct buf *text)
{
    char *kept[ARGUMENTS_MAX];
    int kept_count = 0;
    config_value_defaults(out);
    if (argc > ARGUMENTS_MAX) {
        buf_append_format(text, "more than %d arguments\n", ARGUMENTS_MAX - 1);
        return CONFIG_EXIT_ERROR;
    }
    enum action action = sort_arguments(argc, argv, kept, &kept_count);
    if (action == ACTION_HELP) {
        append_help(text);
        return CONFIG_EXIT_OK;
    }
    if (action == ACTION_VERSION) {
        buf_append_format(text, "Quorum server v=" QUORUM_VERSION " bits=%zu sha=%s\n",
                          8 * sizeof(void *), version_commit());
        return CONFIG_EXIT_OK;
    }
    struct config_findings findings = {.lines_refused = 0};
    enum config_outcome outcome = CONFIG_EXIT_ERROR;
    read_layers(kept_count, kept, environment, out, &findings);
    if (buf_size(&findings.errors) == 0) {
        outcome = finish(action, out, text, &findings.warnings);
    } else {
        buf_append_slice(text, buf_slice(&findings.errors));
    }
    buf_deinit(&findings.errors);
    buf_deinit(&findings.warnings);
    return outcome;
}
