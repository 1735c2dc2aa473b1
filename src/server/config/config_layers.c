/* config_layers.c -- options from the environment and the command line; the file is
 * config_file.c's.
 *
 * The message of an error shows where it is, the text as written, and what is wrong with it, in the
 * form of Redis. Of a secret value only the name is shown.
 */
#include <strings.h>

#include "base/version.h"
#include "server/config/config_internal.h"

enum { SHOWN_BYTES_MAX = 200 };

void config_append_shown(struct buf *text, struct slice source)
{
    struct slice cut =
        slice_of(source.bytes, source.size < SHOWN_BYTES_MAX ? source.size : SHOWN_BYTES_MAX);
    for (size_t i = 0; i < cut.size; i++) {
        uint8_t c = cut.bytes[i];
        buf_append_byte(text, c < ' ' || c == 127 ? '?' : c);
    }
    buf_append_format(text, "%s", cut.size < source.size ? "..." : "");
}

/* Words of redis.conf that are no options, and why there is nothing like them. */
static const char *advice_about(struct slice name)
{
    static const struct {
        const char *name;
        const char *advice;
    } rows[] = {
        {"rename-command",
         "commands cannot be renamed (restrict them with requirepass or ACL users)"},
        {"loadmodule", "Quorum does not support modules"},
        {"ts-compaction-policy", "time series have no default rules (use TS.CREATERULE)"},
        {"ts-duplicate-policy",
         "this is set for each time series (use TS.CREATE DUPLICATE_POLICY)"},
        {"ts-retention-policy", "this is set for each time series (use TS.CREATE RETENTION)"},
        {"ts-ignore-max-time-diff", "this is set for each time series (use TS.CREATE IGNORE)"},
        {"ts-ignore-max-val-diff", "this is set for each time series (use TS.CREATE IGNORE)"},
        {"ts-chunk-size-bytes", "the chunks of time series grow as needed"},
        {"ts-encoding", "time series are always compressed"},
        {"ts-num-threads", "queries of time series need no threads"},
        {"role", "Quorum lacks ACL roles (give each user the role's rules as a selector)"},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        if (slice_is_word(name, rows[i].name)) {
            return rows[i].advice;
        }
    }
    return NULL;
}

/* For names that other programs have. NULL: it is none of them. */
static const char *find_substitute(struct slice name)
{
    static const char *const rows[][2] = {
        {"config", "give the configuration file as the first argument"},
        {"conf", "give the configuration file as the first argument"},
        {"c", "give the configuration file as the first argument"},
        {"p", "the port for Redis clients is --redis"},
        {"host", "the addresses to listen on are --bind"},
        {"password", "the password is --requirepass"},
        {"shards",
         "each shard has its own nodes; see 'quorumctl init --help' or docs/sharding.md"}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        if (slice_is_word(name, rows[i][0])) {
            return rows[i][1];
        }
    }
    return NULL;
}

void config_append_unknown(struct slice name, struct buf *reason)
{
    const char *advice = advice_about(name);
    const char *nearest = config_table_nearest(name);
    buf_append_format(reason, "unknown option '");
    config_append_shown(reason, name);
    buf_append_format(reason, "'");
    if (advice != NULL) {
        buf_append_format(reason, ": %s; remove it", advice);
    } else if (find_substitute(name) != NULL) {
        buf_append_format(reason, "; %s", find_substitute(name));
    } else if (nearest != NULL) {
        buf_append_format(reason, "; did you mean '%s'?", nearest);
    } else {
        buf_append_format(reason, "; --help lists all options");
    }
}

void config_set_origin(struct config *config, const struct config_directive *directive,
                       enum config_source source, uint32_t line)
{
    config->origins[config_table_index(directive)] = (struct config_origin){source, line};
}

/* Whether a file may ask for this, although it is another way here; then says which. */
static bool is_served_as_well(const struct config_directive *directive, struct slice value,
                              struct buf *warnings)
{
    if (directive->type != CONFIG_TYPE_FACT || directive->words == NULL) {
        return false;
    }
    for (uint32_t i = 0; directive->words[i] != NULL; i++) {
        if (slice_is_word(value, directive->words[i])) {
            buf_append_format(warnings, "warning: %s is '%s', not '%s': %s\n", directive->name,
                              directive->default_text, directive->words[i], directive->advice);
            return true;
        }
    }
    return false;
}

bool config_take_value(struct config *config, const struct config_directive *directive,
                       struct slice value, struct config_findings *findings, struct buf *reason)
{
    const bool is_taken = is_served_as_well(directive, value, &findings->warnings) ||
                          config_value_parse(directive, value, config, reason);
    if (!is_taken && directive->type == CONFIG_TYPE_BYTES) { /* CONFIG SET has only Redis's words */
        buf_append_format(reason, "; write an integer with a unit, such as 1500mb");
    }
    return is_taken;
}

/* source is where, e.g. "the command line"; shown is what was written there. */
static void fail(struct config_findings *findings, const char *source, struct slice shown,
                 struct slice reason)
{
    struct buf *text = &findings->errors;
    buf_append_format(text,
                      "\n*** FATAL CONFIG ERROR (Quorum " QUORUM_VERSION ") ***\nReading %s\n>>> '",
                      source);
    config_append_shown(text, shown);
    buf_append_format(text, "'\n");
    buf_append_slice(text, reason);
    buf_append_format(text, "\n");
}

/* ---- Environment ---- */

/* A Kubernetes service and its port may each have a name of 63 characters. */
enum { NAME_BYTES_MAX = 256 };

/* QUORUM_HTTP_TIMEOUT=30 -> "http-timeout". An empty slice when it is none of ours. */
static struct slice environment_name(const char *variable, char name[NAME_BYTES_MAX])
{
    static const char prefix[] = "QUORUM_";
    const char *equals = strchr(variable, '=');
    if (equals == NULL || strncmp(variable, prefix, sizeof(prefix) - 1) != 0) {
        return slice_of(NULL, 0);
    }
    const char *first = variable + sizeof(prefix) - 1;
    size_t size = 0;
    for (; first + size < equals && size < NAME_BYTES_MAX; size++) {
        char c = first[size];
        name[size] = (char)(c == '_' ? '-' : c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c);
    }
    return slice_of(name, size);
}

static bool contains(struct slice name, const char *part)
{
    return memmem(name.bytes, name.size, part, strlen(part)) != NULL;
}

/* Whether name has "port-", digits, and a protocol behind them: port-9001-tcp, port-9001-tcp-addr.
 */
static bool has_port_and_protocol(struct slice name)
{
    static const char *const protocols[] = {"-tcp", "-udp", "-sctp"};
    for (size_t i = 0; i + 5 < name.size; i++) {
        if (memcmp(name.bytes + i, "port-", 5) != 0) {
            continue;
        }
        size_t end = i + 5;
        while (end < name.size && name.bytes[end] >= '0' && name.bytes[end] <= '9') {
            end++;
        }
        struct slice rest = slice_of(name.bytes + end, name.size - end);
        for (size_t j = 0; end > i + 5 && j < sizeof(protocols) / sizeof(protocols[0]); j++) {
            size_t size = strlen(protocols[j]);
            if (rest.size >= size && memcmp(rest.bytes, protocols[j], size) == 0) {
                return true;
            }
        }
    }
    return false;
}

/* Kubernetes tells every container where the services of its namespace are; for one whose name
 * begins with "quorum" the variables look like options: QUORUM_SERVICE_HOST, QUORUM_PORT=tcp://...,
 * QUORUM_HTTP_SERVICE_PORT_WEB, QUORUM_PORT_9001_TCP_ADDR. Linked containers of Docker have the
 * like.
 */
static bool is_of_a_service(struct slice name, const char *value)
{
    const char *scheme_end = strstr(value, "://");
    size_t scheme = scheme_end == NULL ? 0 : (size_t)(scheme_end - value);
    bool is_url = (scheme == 3 && (memcmp(value, "tcp", 3) == 0 || memcmp(value, "udp", 3) == 0)) ||
                  (scheme == 4 && memcmp(value, "sctp", 4) == 0);
    return slice_ends_with(name, "service-host") || slice_ends_with(name, "service-port") ||
           contains(name, "service-port-") || (is_url && slice_ends_with(name, "port")) ||
           has_port_and_protocol(name);
}

/* Whether a variable that names no option is meant for another program. */
static bool is_for_another_program(struct slice name, const char *value)
{
    /* What quorumctl reads. tests/files/test_files.py fails if a variable is missing here. */
    static const char *const QUORUMCTL[] = {"source-password", "user"};
    for (size_t i = 0; i < sizeof(QUORUMCTL) / sizeof(QUORUMCTL[0]); i++) {
        if (slice_is_word(name, QUORUMCTL[i])) {
            return true;
        }
    }
    /* A Docker link sets ALIAS_NAME=/container/alias, and ALIAS_ENV_X for each variable X of the
     * linked container. */
    bool is_link_name = slice_is_word(name, "name") || slice_ends_with(name, "-name");
    return (is_link_name && value[0] == '/') || contains(name, "-env-") ||
           (name.size > 4 && memcmp(name.bytes, "env-", 4) == 0);
}

/* Whether the value must stay out of the log. A misspelled secret is still a secret. */
static bool may_be_secret(struct slice name, const struct config_directive *directive)
{
    const char *nearest = directive == NULL ? config_table_nearest(name) : NULL;
    const struct config_directive *meant =
        nearest == NULL ? directive : config_table_find(slice_of_string(nearest));
    return meant == NULL || (meant->flags & CONFIG_SECRET) != 0 ||
           (directive == NULL && (contains(name, "pass") || contains(name, "secret")));
}

void config_read_environment(struct config *config, char *const *environment,
                             struct config_findings *findings)
{
    for (; *environment != NULL; environment++) {
        char space[NAME_BYTES_MAX];
        struct slice name = environment_name(*environment, space);
        if (name.size == 0) {
            continue;
        }
        const char *value = strchr(*environment, '=') + 1;
        const struct config_directive *directive = config_table_find(name);
        if (is_of_a_service(name, value) ||
            (directive == NULL && is_for_another_program(name, value))) {
            continue;
        }
        struct buf reason = {0};
        if (directive == NULL) {
            config_append_unknown(name, &reason);
        } else if (config_take_value(config, directive, slice_of_string(value), findings,
                                     &reason)) {
            config_set_origin(config, directive, CONFIG_FROM_ENVIRONMENT, 0);
        }
        if (buf_size(&reason) > 0) {
            bool is_secret = may_be_secret(name, directive);
            size_t shown = is_secret ? (size_t)(value - *environment) : strlen(*environment);
            fail(findings, "the environment", slice_of(*environment, shown), buf_slice(&reason));
        }
        buf_deinit(&reason);
    }
}

/* ---- Flags ---- */

struct flags {
    struct config *config;
    char *const *argv;
    int argc;
    int next;
    struct config_findings *findings;
};

/* "--name", and "-name" as programs in Go take it; a lone "-" is standard input. */
static bool is_flag(const char *argument)
{
    char c = argument[0] == '-' ? argument[1] : '\0';
    return c == '-' || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

/* Where a value begins that stands in the argument of its flag: "--name=value", or "--name value",
 * as Redis takes it and lists of arguments in YAML often have it. NULL: nowhere. */
static const char *value_within(const char *argument)
{
    const char *separator = strpbrk(argument, "= ");
    return separator == NULL ? NULL : separator + 1;
}

/* What a flag names, without dashes. */
static struct slice name_within(const char *argument)
{
    const char *name = argument + (argument[1] == '-' ? 2 : 1);
    return slice_of(name, strcspn(name, "= "));
}

/* The value of the flag at flags->next: within it, or the arguments that follow. False: none. */
static bool take_value(struct flags *flags, const struct config_directive *directive,
                       struct buf *value)
{
    const char *within = value_within(flags->argv[flags->next++]);
    if (within != NULL) {
        buf_append_slice(value, slice_of_string(within));
        return true;
    }
    uint32_t count = 0;
    while (flags->next < flags->argc && !is_flag(flags->argv[flags->next])) {
        buf_append(value, " ", count > 0);
        buf_append_slice(value, slice_of_string(flags->argv[flags->next++]));
        count++;
        if (!config_value_takes_words(directive)) {
            break;
        }
    }
    if (count == 0 && (directive->flags & CONFIG_SWITCH) != 0) {
        buf_append_slice(value, SLICE_LITERAL("yes"));
        return true;
    }
    return count > 0;
}

/* "--user NAME RULE...": rules may begin as short flags do. False: it is another flag. */
static bool take_user(struct flags *flags, struct buf *line)
{
    const char *argument = flags->argv[flags->next];
    if (strcmp(argument, "--user") != 0) {
        return false;
    }
    buf_append_slice(line, SLICE_LITERAL("user"));
    while (++flags->next < flags->argc && strncmp(flags->argv[flags->next], "--", 2) != 0) {
        buf_append_byte(line, ' ');
        buf_append_slice(line, slice_of_string(flags->argv[flags->next]));
    }
    return true;
}

static bool read_flag(struct flags *flags)
{
    const char *argument = flags->argv[flags->next];
    struct buf user = {0};
    if (take_user(flags, &user)) {
        config_add_user(flags->config, buf_slice(&user));
        buf_deinit(&user);
        return true;
    }
    struct slice name = name_within(argument);
    const struct config_directive *directive = config_table_find(name);
    struct buf reason = {0};
    struct buf value = {0};
    bool is_read = false;
    if (directive == NULL) {
        config_append_unknown(name, &reason);
    } else if (!take_value(flags, directive, &value)) {
        buf_append_format(&reason, "a value is missing: --%s %s", directive->name,
                          directive->argument == NULL ? "VALUE" : directive->argument);
    } else {
        is_read = config_take_value(flags->config, directive, buf_slice(&value), flags->findings,
                                    &reason);
    }
    if (is_read) {
        config_set_origin(flags->config, directive, CONFIG_FROM_FLAG, 0);
    } else {
        struct buf shown = {0};
        bool is_secret = directive != NULL && (directive->flags & CONFIG_SECRET) != 0;
        buf_append(&shown, argument, is_secret ? strcspn(argument, "= ") : strlen(argument));
        if (!is_secret && buf_size(&value) > 0 && value_within(argument) == NULL) {
            buf_append_format(&shown, " ");
            buf_append_slice(&shown, buf_slice(&value));
        }
        fail(flags->findings, "the command line", buf_slice(&shown), buf_slice(&reason));
        buf_deinit(&shown);
    }
    buf_deinit(&reason);
    buf_deinit(&value);
    return is_read;
}

const char *config_find_file(int argc, char *const *argv)
{
    struct flags flags = {.argv = argv, .argc = argc, .next = 1};
    while (flags.next < argc && is_flag(argv[flags.next])) {
        const struct config_directive *directive = config_table_find(name_within(argv[flags.next]));
        struct buf user = {0};
        bool is_user = take_user(&flags, &user);
        buf_deinit(&user);
        if (is_user) {
            continue;
        }
        if (directive == NULL) {
            return NULL; /* config_read_flags will complain of it; what follows may be its value */
        }
        struct buf value = {0};
        (void)take_value(&flags, directive, &value);
        buf_deinit(&value);
    }
    return flags.next < argc ? argv[flags.next] : NULL;
}

void config_read_flags(struct config *config, int argc, char *const *argv,
                       struct config_findings *findings)
{
    struct flags flags = {config, argv, argc, 1, findings};
    bool has_file = false;
    while (flags.next < argc) {
        const char *argument = argv[flags.next];
        if (is_flag(argument)) {
            if (!read_flag(&flags)) {
                return; /* what follows may be its value */
            }
        } else if (has_file) {
            fail(findings, "the command line", slice_of_string(argument),
                 SLICE_LITERAL("a configuration file was already given; options begin with --"));
            return;
        } else {
            has_file = true;
            flags.next++;
        }
    }
}
