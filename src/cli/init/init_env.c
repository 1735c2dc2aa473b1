/* init_env.c -- see init_env.h. */
#include "cli/init/init_env.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "base/config_text.h"
#include "base/mem.h"
#include "cli/ctl_settings.h"
#include "cli/init/init_files.h"

#define BLANKS " \t"
#define ESCAPED "\"\\$`" /* between double quotes */

static size_t measure_variable(const char *text)
{
    size_t size = 0;
    while (isalpha((uint8_t)text[size]) || text[size] == '_' ||
           (size > 0 && isdigit((uint8_t)text[size]))) {
        size++;
    }
    return size;
}

/* As in systemd, a value may contain blanks without quotes. */
static bool ends_value(const char *at)
{
    const char *next = at + strspn(at, BLANKS);
    const size_t size = measure_variable(next);
    return *next == '\n' || (next > at && (*next == '#' || (size > 0 && next[size] == '=')));
}

/* Returns the text after the value, or NULL if a quote is not closed. */
static const char *take_env_value(const char *at, struct buf *out)
{
    char quote = '\0';
    at += at[strspn(at, BLANKS)] == '#' ? 0 : strspn(at, BLANKS);
    for (; *at != '\0' && (quote != '\0' || !ends_value(at)); at++) {
        if (*at == quote) {
            quote = '\0';
        } else if (quote == '\0' && (*at == '"' || *at == '\'')) {
            quote = *at;
        } else if (*at == '\\' && quote != '\'' && at[1] != '\0' &&
                   (quote == '\0' || strchr(ESCAPED "\n", at[1]) != NULL)) {
            at++;
            buf_append(out, at, *at == '\n' ? 0 : 1);
        } else {
            buf_append(out, at, 1);
        }
    }
    buf_append_byte(out, '\0');
    return quote == '\0' ? at : NULL;
}

static void blame_env_line(const char *path, const char *text, const char *at, const char *problem)
{
    int line = 1;
    for (; text < at; text++) {
        line += *text == '\n';
    }
    (void)fprintf(stderr, "quorumctl: %s, line %d: %s\n", path, line, problem);
}

/* A line without an assignment is only reported, because systemd ignores it too. */
static bool parse_env(const char *path, const char *text, init_env_visitor *visit, void *context)
{
    struct buf value = {0};
    bool is_good = true;
    for (const char *at = text; is_good && *(at += strspn(at, BLANKS "\n")) != '\0';) {
        const struct slice name = slice_of(at, measure_variable(at));
        const char *sign = at + name.size + strspn(at + name.size, BLANKS);
        if (name.size > 0 && *sign == '=') {
            char *variable = ctl_settings_copy(name);
            buf_clear(&value);
            at = take_env_value(sign + 1, &value);
            if (at == NULL) {
                blame_env_line(path, text, sign, "a quote is not closed; write NAME=\"VALUE\"");
            }
            is_good = at != NULL && visit(variable, (const char *)buf_slice(&value).bytes, context);
            mem_free(variable);
        } else if (slice_is_word(name, "export")) {
            at = sign;
        } else {
            if (*at != '#' && *at != ';') {
                blame_env_line(path, text, at, "warning: the line is ignored; write NAME=VALUE");
            }
            at += strcspn(at, "\n");
        }
    }
    buf_deinit(&value);
    return is_good;
}

bool init_env_read(const char *directory, const char *name, init_env_visitor *visit, void *context)
{
    char path[PATH_MAX];
    struct buf content = {0};
    struct buf lines = {0};
    bool is_read = init_files_read(directory, name, &content);
    struct slice text = buf_slice(&content);
    const char *encoding = config_text_begin(&text);
    (void)init_files_path(directory, name, path);
    if (encoding != NULL) {
        (void)fprintf(stderr, "quorumctl: %s is in %s; save it as UTF-8\n", path, encoding);
    }
    while (text.size > 0) {
        buf_append_slice(&lines, config_text_line(&text, NULL));
        buf_append_byte(&lines, '\n');
    }
    buf_append_byte(&lines, '\0');
    is_read = is_read && encoding == NULL &&
              parse_env(path, (const char *)buf_slice(&lines).bytes, visit, context);
    buf_deinit(&content);
    buf_deinit(&lines);
    return is_read;
}

void init_env_put(const char *variable, const char *value, struct buf *out)
{
    buf_append_format(out, "%s=\"", variable);
    for (; *value != '\0'; value++) {
        buf_append_format(out, strchr(ESCAPED, *value) != NULL ? "\\%c" : "%c", *value);
    }
    buf_append_format(out, "\"\n");
}
