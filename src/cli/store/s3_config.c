/* s3_config.c -- see s3_config.h. */
#include "cli/store/s3_config.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "cli/store/store_text.h"

struct slice s3_config_variable(const char *name)
{
    const char *value = name == NULL ? NULL : getenv(name);
    return store_text_trim(slice_of_string(value == NULL ? "" : value));
}

static void expand_home(char path[PATH_MAX], struct slice text)
{
    const char *home = getenv("HOME");
    bool is_in_home = home != NULL && text.size >= 2 && memcmp(text.bytes, "~/", 2) == 0;
    (void)snprintf(path, PATH_MAX, "%s%.*s", is_in_home ? home : "", (int)text.size - is_in_home,
                   (const char *)text.bytes + is_in_home);
}

void s3_config_offer(char **setting, struct slice value)
{
    if (*setting == NULL && value.size > 0) {
        *setting = mem_copy_bytes(value.bytes, value.size);
    }
}

void s3_config_expand_home(char **setting)
{
    if (*setting != NULL) {
        char path[PATH_MAX];
        expand_home(path, slice_of_string(*setting));
        mem_free(*setting);
        *setting = mem_copy_string(path);
    }
}

/* ---- The syntax of the files ---- */

/* Cuts off the text before the first separator, and the separator. */
static struct slice take_until(struct slice *text, char separator)
{
    const uint8_t *end = text->size == 0 ? NULL : memchr(text->bytes, separator, text->size);
    struct slice first =
        slice_of(text->bytes, end == NULL ? text->size : (size_t)(end - text->bytes));
    *text = end == NULL ? SLICE_LITERAL("") : slice_of(end + 1, text->size - first.size - 1);
    return first;
}

static struct slice without_comment(struct slice line)
{
    for (size_t i = 0; i < line.size; i++) {
        if ((line.bytes[i] == '#' || line.bytes[i] == ';') &&
            (i == 0 || isspace(line.bytes[i - 1]))) {
            line.size = i;
        }
    }
    return store_text_trim(line);
}

static struct slice unquote(struct slice text)
{
    text = store_text_trim(text);
    bool is_quoted = text.size >= 2 && (text.bytes[0] == '"' || text.bytes[0] == '\'') &&
                     text.bytes[text.size - 1] == text.bytes[0];
    return is_quoted ? slice_of(text.bytes + 1, text.size - 2) : text;
}

/* A profile may be "[NAME]" or "[profile NAME]" in either file. */
static bool begins_section(struct slice line, const struct s3_section *section)
{
    (void)take_until(&line, '[');
    struct slice title = store_text_trim(take_until(&line, ']'));
    if (strcmp(section->kind, "profile") == 0 && slice_equals(title, section->name)) {
        return true;
    }
    struct slice kind = take_until(&title, ' ');
    return slice_is_word(kind, section->kind) && slice_equals(unquote(title), section->name);
}

/* Returns the rest of the line after the "=" of the key's last value, with quotes and comment. */
static struct slice find_text(const struct s3_section *section, const char *group, const char *key)
{
    struct slice found = SLICE_LITERAL("");
    struct slice current_group = SLICE_LITERAL("");
    size_t group_indent = 0;
    bool is_inside = false;
    for (struct slice rest = buf_slice(&section->file->text); rest.size > 0;) {
        struct slice whole_line = take_until(&rest, '\n');
        struct slice line = without_comment(whole_line);
        if (line.size == 0) {
            continue;
        }
        size_t indent = (size_t)(line.bytes - whole_line.bytes);
        if (line.bytes[0] == '[' || indent <= group_indent) {
            current_group.size = 0;
        }
        if (line.bytes[0] == '[') {
            is_inside = begins_section(line, section);
            continue;
        }
        struct slice name = store_text_trim(take_until(&line, '='));
        struct slice value = unquote(line);
        if (value.size == 0 && current_group.size == 0) {
            current_group = name;
            group_indent = indent;
        } else if (is_inside && slice_is_word(current_group, group) && slice_is_word(name, key)) {
            (void)take_until(&whole_line, '=');
            found = whole_line;
        }
    }
    return found;
}

struct slice s3_config_find(const struct s3_section *section, const char *group, const char *key)
{
    struct slice text = find_text(section, group, key);
    /* The "=" goes along, because a "#" directly after it begins no comment. */
    text = text.size == 0 ? SLICE_LITERAL("=") : slice_of(text.bytes - 1, text.size + 1);
    text = without_comment(text);
    return unquote(slice_of(text.bytes + 1, text.size - 1));
}

static bool exists(const struct s3_section *section)
{
    for (struct slice rest = buf_slice(&section->file->text); rest.size > 0;) {
        struct slice line = without_comment(take_until(&rest, '\n'));
        if (line.size > 0 && line.bytes[0] == '[' && begins_section(line, section)) {
            return true;
        }
    }
    return false;
}

/* ---- Profiles ---- */

struct slice s3_config_get(const struct s3_config *config, struct slice profile, const char *key)
{
    struct slice value = SLICE_LITERAL("");
    for (size_t i = 0; i < S3_CONFIG_FILES && value.size == 0; i++) {
        value =
            s3_config_find(&(struct s3_section){&config->files[i], "profile", profile}, "", key);
    }
    return value;
}

struct slice s3_config_get_command(const struct s3_config *config, struct slice profile,
                                   const char *key)
{
    struct slice value = SLICE_LITERAL("");
    for (size_t i = 0; i < S3_CONFIG_FILES && value.size == 0; i++) {
        value = find_text(&(struct s3_section){&config->files[i], "profile", profile}, "", key);
        value = store_text_trim(value);
    }
    return value;
}

enum store_outcome s3_config_check_profile(struct store_status *status,
                                           const struct s3_config *config, struct slice profile,
                                           const char *setting)
{
    if (exists(&(struct s3_section){&config->files[0], "profile", profile}) ||
        exists(&(struct s3_section){&config->files[1], "profile", profile})) {
        return STORE_OK;
    }
    return store_fail(status, STORE_REFUSED,
                      "the profile \"%.*s\" is in neither %s nor %s; correct %s", (int)profile.size,
                      (const char *)profile.bytes, config->files[0].path, config->files[1].path,
                      setting);
}

/* A missing file is empty. */
static bool read_file(struct store_status *status, const char *variable, const char *default_path,
                      bool is_needed, struct s3_config_file *file)
{
    struct slice path = s3_config_variable(variable);
    expand_home(file->path, path.size > 0 ? path : slice_of_string(default_path));
    int error = store_text_read(file->path, &file->text);
    if (error != 0 && error != ENOENT && error != ENOTDIR && (is_needed || path.size > 0)) {
        (void)store_fail(status, STORE_REFUSED, "cannot read %s: %s; correct the file, or set %s",
                         file->path, strerror(error), variable);
        return false;
    }
    store_text_normalize(&file->text);
    return true;
}

enum store_outcome s3_config_read(struct store_status *status, bool is_needed,
                                  struct s3_config *config)
{
    struct slice chosen = s3_config_variable("AWS_PROFILE");
    *config = (struct s3_config){.profile = chosen.size > 0 ? chosen : SLICE_LITERAL("default")};
    if (!read_file(status, "AWS_SHARED_CREDENTIALS_FILE", "~/.aws/credentials", is_needed,
                   &config->files[0]) ||
        !read_file(status, "AWS_CONFIG_FILE", "~/.aws/config", is_needed, &config->files[1])) {
        return STORE_REFUSED;
    }
    return slice_equals(config->profile, SLICE_LITERAL("default"))
               ? STORE_OK
               : s3_config_check_profile(status, config, config->profile, "AWS_PROFILE");
}

void s3_config_deinit(struct s3_config *config)
{
    for (size_t i = 0; i < S3_CONFIG_FILES; i++) {
        store_text_wipe(&config->files[i].text);
    }
}
