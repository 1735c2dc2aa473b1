/* config_file.c -- options from the configuration file.
 *
 * It is read to its end whatever is wrong in it, so that all slips are told at once: each with
 * where it is, the text as written, and what is wrong with it, in the form of Redis. Of a secret
 * value only the name is shown.
 */
#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/version.h"
#include "server/config/config_internal.h"

enum {
    FILE_BYTES_MAX = 1024 * 1024,
    INCLUDE_DEPTH_MAX = 8,
    ERRORS_TOLD_MAX = 50,
};

struct file {
    struct config *config;
    const char *path;
    uint32_t line;
    uint32_t depth; /* of include */
    struct config_findings *findings;
};

static void read_path(struct file *file);

/* What of a line may be shown: for a secret, or a line whose words could not be told apart, the
 * name alone. */
static struct slice shown_part(struct slice line)
{
    size_t end = 0;
    while (end < line.size && line.bytes[end] != ' ' && line.bytes[end] != '\t') {
        end++;
    }
    struct slice name = slice_of(line.bytes, end);
    const struct config_directive *directive = config_table_find(name);
    bool is_secret = directive != NULL && (directive->flags & CONFIG_SECRET) != 0;
    return is_secret ? name : line;
}

static void fail(const struct file *file, struct slice line, struct slice reason)
{
    struct buf *text = &file->findings->errors;
    uint32_t number = ++file->findings->lines_refused;
    if (number > ERRORS_TOLD_MAX) {
        return;
    }
    if (number == 1) {
        buf_append_format(text, "\n*** FATAL CONFIG FILE ERROR (Quorum " QUORUM_VERSION ") ***\n");
    }
    buf_append_format(text, "Reading the configuration file, at line %u of %s\n>>> '", file->line,
                      file->path);
    config_append_shown(text, shown_part(line));
    buf_append_format(text, "'\n");
    buf_append_slice(text, reason);
    buf_append_format(text, "\n");
    if (number == ERRORS_TOLD_MAX) {
        buf_append_format(
            text, "Stopped after %u errors. Fix them and run again to see any others.\n", number);
    }
}

#define WILDCARDS "*?["

static int stops_search(const char *path, int error)
{
    (void)path;
    return error != ENOENT;
}

/* Reads the matching files in the order of their names. As in Redis, there may be none. The first
 * literal_size bytes of the pattern have no special meaning. */
static void read_matches(const struct file *file, struct slice line, const char *pattern,
                         size_t literal_size)
{
    struct buf escaped = {0};
    for (size_t i = 0; i <= strlen(pattern); i++) {
        buf_append(&escaped, "\\", i < literal_size && strchr(WILDCARDS "\\", pattern[i]) != NULL);
        buf_append_byte(&escaped, (uint8_t)pattern[i]);
    }
    glob_t found = {0};
    const int result = glob((const char *)buf_slice(&escaped).bytes, 0, stops_search, &found);
    if (result != 0 && result != GLOB_NOMATCH) {
        fail(file, line, SLICE_LITERAL("include cannot list a directory; check its permissions"));
    }
    for (size_t i = 0; result == 0 && i < found.gl_pathc; i++) {
        read_path(
            &(struct file){file->config, found.gl_pathv[i], 0, file->depth + 1, file->findings});
    }
    globfree(&found);
    buf_deinit(&escaped);
}

static void read_include(const struct file *file, struct slice line, struct slice target)
{
    if (file->depth == INCLUDE_DEPTH_MAX) {
        fail(file, line,
             SLICE_LITERAL("include is nested too deeply, over 8 levels; check for a file that "
                           "includes itself"));
        return;
    }
    char name[PATH_MAX];
    const char *slash = strrchr(file->path, '/');
    bool is_relative = target.size > 0 && target.bytes[0] != '/' && slash != NULL;
    int directory_size = is_relative ? (int)(slash - file->path) + 1 : 0;
    int size = snprintf(name, sizeof(name), "%.*s%.*s", directory_size, file->path,
                        (int)(target.size < PATH_MAX ? target.size : PATH_MAX),
                        target.size == 0 ? "" : (const char *)target.bytes);
    if (size <= 0 || (size_t)size >= sizeof(name)) {
        fail(file, line, SLICE_LITERAL("include needs the path of a file"));
        return;
    }
    if (strpbrk(name + directory_size, WILDCARDS) != NULL && access(name, F_OK) != 0) {
        read_matches(file, line, name, (size_t)directory_size);
        return;
    }
    struct file included = {file->config, name, 0, file->depth + 1, file->findings};
    read_path(&included);
}

/* Whether nobody writes this into a file for us. CONFIG REWRITE does not either: it adds what
 * CONFIG SET can change. */
static bool is_for_redis(const struct config_directive *directive, struct slice value)
{
    unsigned fixed = CONFIG_IDLE | CONFIG_FIXED;
    /* Earlier versions had no Unix socket, and files that they accepted must keep their meaning. */
    return (directive->flags & fixed) == fixed || strcmp(directive->name, "unixsocketperm") == 0 ||
           (directive->type == CONFIG_TYPE_FACT && !slice_is_word(value, directive->default_text));
}

/* Sets one directive to the words behind its name, joined by blanks. */
static bool apply_words(const struct file *file, const struct config_directive *directive,
                        const struct config_words *words, struct buf *reason)
{
    if (words->count > 2 && words->items[2].size > 0 && words->items[2].bytes[0] == '#') {
        buf_append_format(reason, "a comment needs a line of its own");
        return false;
    }
    bool takes_words =
        config_value_takes_words(directive) || directive->type == CONFIG_TYPE_FACT; /* replicaof */
    if (words->count < 2 || (words->count > 2 && !takes_words)) {
        buf_append_format(reason, "wrong number of arguments");
        return false;
    }
    struct buf value = {0};
    for (uint32_t i = 1; i < words->count; i++) {
        buf_append(&value, " ", i > 1);
        buf_append_slice(&value, words->items[i]);
    }
    bool is_applied =
        config_take_value(file->config, directive, buf_slice(&value), file->findings, reason);
    file->config->is_for_redis |= is_for_redis(directive, buf_slice(&value));
    buf_deinit(&value);
    return is_applied;
}

static bool loads_time_series(const struct config_words *words)
{
    return words->count >= 2 && slice_is_word(words->items[0], "loadmodule") &&
           slice_ends_with(words->items[1], "/redistimeseries.so");
}

/* Whether a line loads a module of Redis 8 whose commands Quorum has, without options for it. */
static bool loads_built_in_module(const struct config_words *words)
{
    return words->count == 2 && slice_is_word(words->items[0], "loadmodule") &&
           (slice_ends_with(words->items[1], "/rejson.so") ||
            slice_ends_with(words->items[1], "/redisearch.so") ||
            slice_ends_with(words->items[1], "/redisbloom.so") || loads_time_series(words));
}

static void apply_line(const struct file *file, struct slice line, const struct config_words *words)
{
    struct slice name = words->items[0];
    if (slice_is_word(name, "include") && words->count == 2) {
        read_include(file, line, words->items[1]);
        return;
    }
    if (slice_is_word(name, "user")) {
        if (!config_add_user_words(file->config, words)) {
            fail(file, name, SLICE_LITERAL("only a password or a selector may contain spaces"));
        }
        return;
    }
    if (loads_built_in_module(words)) {
        buf_append_format(&file->findings->warnings, "warning: '");
        config_append_shown(&file->findings->warnings, line);
        buf_append_format(&file->findings->warnings,
                          "' has no effect: these commands are built in\n");
        return;
    }
    struct buf reason = {0};
    const struct config_directive *directive = config_table_find(name);
    if (loads_time_series(words)) {
        buf_append_format(&reason,
                          "time series are built in, but do not support the module argument '");
        config_append_shown(&reason, words->items[2]);
        buf_append_format(&reason, "'; remove the line, and give each series its options with "
                                   "TS.CREATE and its rules with TS.CREATERULE");
    } else if (directive == NULL) {
        config_append_unknown(name, &reason);
    } else if (apply_words(file, directive, words, &reason)) {
        config_set_origin(file->config, directive, CONFIG_FROM_FILE, file->line);
    }
    if (buf_size(&reason) > 0) {
        fail(file, line, buf_slice(&reason));
    }
    buf_deinit(&reason);
}

static bool is_unquoted_user(struct slice line)
{
    bool has_quotes =
        memchr(line.bytes, '"', line.size) != NULL || memchr(line.bytes, '\'', line.size) != NULL;
    return !has_quotes && slice_is_word(slice_take_word(&line), "user");
}

/* "#if-supported NAME VALUE" sets an option that this version has, and is otherwise a comment. One
 * file thus serves before and after an upgrade. */
static struct slice uncomment_supported(struct slice line)
{
    struct slice option = line;
    if (!slice_is_word(slice_take_word(&option), "#if-supported")) {
        return line;
    }
    struct slice words = option;
    return config_table_find(slice_take_word(&words)) == NULL ? line : option;
}

static void read_line(const struct file *file, struct slice line)
{
    while (line.size > 0 && strchr(" \t", line.bytes[line.size - 1]) != NULL) {
        line.size--;
    }
    while (line.size > 0 && strchr(" \t", line.bytes[0]) != NULL) {
        line = slice_of(line.bytes + 1, line.size - 1);
    }
    line = uncomment_supported(line);
    if (line.size == 0 || line.bytes[0] == '#') {
        return;
    }
    struct config_words words;
    struct buf reason = {0};
    if (config_words_split(line, &words, &reason)) {
        apply_line(file, line, &words);
    } else if (is_unquoted_user(line)) { /* it may have any number of rules */
        config_add_user(file->config, line);
    } else {
        fail(file, line, buf_slice(&reason));
    }
    buf_deinit(&reason);
    buf_deinit(&words.bytes);
}

static void fail_to_read(const struct file *file, const char *reason)
{
    file->findings->lines_refused++;
    buf_append_format(&file->findings->errors, "Fatal error, can't open config file '%s': %s\n",
                      file->path, reason);
}

static void read_content(struct file *file, struct slice content)
{
    const char *encoding = config_text_begin(&content);
    if (encoding != NULL) {
        struct buf reason = {0};
        buf_append_format(&reason, "it is written in %s; save it as UTF-8", encoding);
        buf_append_byte(&reason, '\0');
        fail_to_read(file, (const char *)buf_slice(&reason).bytes);
        buf_deinit(&reason);
        return;
    }
    while (content.size > 0) {
        file->line++;
        read_line(file, config_text_line(&content, NULL));
    }
}

static void read_path(struct file *file)
{
    bool is_stdin = strcmp(file->path, "-") == 0;
    FILE *stream = is_stdin ? stdin : fopen(file->path, "re");
    if (stream == NULL) {
        const bool is_word =
            file->depth == 0 && errno == ENOENT && strpbrk(file->path, "./") == NULL;
        fail_to_read(file, is_word ? "No such file or directory. quorum has no subcommands: it "
                                     "starts a node, and quorumctl administers one"
                                   : strerror(errno));
        return;
    }
    struct buf content = {0};
    size_t size = fread(buf_reserve(&content, FILE_BYTES_MAX + 1), 1, FILE_BYTES_MAX + 1, stream);
    bool is_error = ferror(stream) != 0;
    int error = errno;
    buf_commit(&content, size);
    if (!is_stdin) {
        (void)fclose(stream);
    }
    if (is_error) {
        fail_to_read(file, strerror(error));
    } else if (size > FILE_BYTES_MAX) {
        fail_to_read(file, "it is larger than 1 MiB");
    } else {
        read_content(file, buf_slice(&content));
    }
    buf_deinit(&content);
}

void config_read_file(struct config *config, const char *path, struct config_findings *findings)
{
    struct file file = {config, path, 0, 0, findings};
    read_path(&file);
    char *absolute = strcmp(path, "-") == 0 ? NULL : realpath(path, NULL);
    config_string_set(&config->file, slice_of_string(absolute == NULL ? path : absolute));
    free(absolute);
}
