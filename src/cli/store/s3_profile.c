/* s3_profile.c -- see s3_profile.h. */
#include "cli/store/s3_profile.h"

#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <openssl/crypto.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "cli/store/store_text.h"

static const struct {
    const char *key;
    const char *variable;
    const char *fallback_variable;
} SETTINGS[S3_SETTING_COUNT] = {
    [S3_KEY_ID] = {"aws_access_key_id", "AWS_ACCESS_KEY_ID", NULL},
    [S3_SECRET] = {"aws_secret_access_key", "AWS_SECRET_ACCESS_KEY", NULL},
    [S3_TOKEN] = {"aws_session_token", "AWS_SESSION_TOKEN", NULL},
    [S3_REGION] = {"region", "AWS_REGION", "AWS_DEFAULT_REGION"},
    [S3_ENDPOINT] = {"endpoint_url", "AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"},
    [S3_CA_BUNDLE] = {"ca_bundle", "AWS_CA_BUNDLE", NULL},
};

/* Secrets that were made from files often end in a newline. */
static struct slice variable(const char *name)
{
    const char *value = name == NULL ? NULL : getenv(name);
    return store_text_trim(slice_of_string(value == NULL ? "" : value));
}

/* ---- The shared files ---- */

struct shared_file {
    char path[PATH_MAX];
    struct buf text;
};

struct section {
    const struct shared_file *file;
    const char *kind; /* "profile" or "services" */
    struct slice name;
};

static void expand_home(char path[PATH_MAX], struct slice text)
{
    const char *home = getenv("HOME");
    bool is_in_home = home != NULL && text.size >= 2 && memcmp(text.bytes, "~/", 2) == 0;
    (void)snprintf(path, PATH_MAX, "%s%.*s", is_in_home ? home : "", (int)text.size - is_in_home,
                   (const char *)text.bytes + is_in_home);
}

/* A missing file is empty. So is an unreadable file that nobody has asked for: a service often runs
 * with another user's HOME. */
static bool read_file(struct store_status *status, const char *variable_name,
                      const char *default_path, struct shared_file *file)
{
    struct slice path = variable(variable_name);
    bool is_needed = path.size > 0 || variable(SETTINGS[S3_KEY_ID].variable).size == 0;
    expand_home(file->path, path.size > 0 ? path : slice_of_string(default_path));
    int error = store_text_read(file->path, &file->text);
    if (error != 0 && error != ENOENT && error != ENOTDIR && is_needed) {
        (void)store_fail(status, STORE_REFUSED, "cannot read %s: %s; correct the file, or set %s",
                         file->path, strerror(error), variable_name);
        return false;
    }
    store_text_normalize(&file->text);
    return true;
}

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
static bool begins_section(struct slice line, const struct section *section)
{
    (void)take_until(&line, '[');
    struct slice title = store_text_trim(take_until(&line, ']'));
    if (strcmp(section->kind, "profile") == 0 && slice_equals(title, section->name)) {
        return true;
    }
    struct slice kind = take_until(&title, ' ');
    return slice_is_word(kind, section->kind) && slice_equals(unquote(title), section->name);
}

/* Returns the last value of a key, or nothing. A key without a value begins a group of the lines
 * that are indented further; group is "" for a key outside any group. */
static struct slice find(const struct section *section, const char *group, const char *key)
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
            found = value;
        }
    }
    return found;
}

static bool exists(const struct section *section)
{
    for (struct slice rest = buf_slice(&section->file->text); rest.size > 0;) {
        struct slice line = without_comment(take_until(&rest, '\n'));
        if (line.size > 0 && line.bytes[0] == '[' && begins_section(line, section)) {
            return true;
        }
    }
    return false;
}

/* ---- The profile ---- */

/* The first source of a setting wins. */
static void offer(struct s3_profile *profile, enum s3_setting setting, struct slice value)
{
    if (profile->values[setting] == NULL && value.size > 0) {
        profile->values[setting] = mem_copy_bytes(value.bytes, value.size);
    }
}

/* All credentials come from one source: the first that has a key's ID or its secret. */
static void read_environment(struct s3_profile *profile)
{
    bool has_key = variable(SETTINGS[S3_KEY_ID].variable).size > 0 ||
                   variable(SETTINGS[S3_SECRET].variable).size > 0;
    for (enum s3_setting i = has_key ? S3_KEY_ID : S3_REGION; i < S3_SETTING_COUNT; i++) {
        offer(profile, i, variable(SETTINGS[i].variable));
        offer(profile, i, variable(SETTINGS[i].fallback_variable));
    }
    profile->origin = has_key ? mem_copy_string("the environment") : NULL;
}

static void read_section(struct s3_profile *profile, const struct section *section)
{
    const char *endpoint = SETTINGS[S3_ENDPOINT].key;
    struct section services = {section->file, "services", find(section, "", "services")};
    offer(profile, S3_ENDPOINT, find(&services, "s3", endpoint));
    offer(profile, S3_ENDPOINT, find(section, "s3", endpoint));
    bool takes_key =
        profile->origin == NULL && (find(section, "", SETTINGS[S3_KEY_ID].key).size > 0 ||
                                    find(section, "", SETTINGS[S3_SECRET].key).size > 0);
    for (enum s3_setting i = takes_key ? S3_KEY_ID : S3_REGION; i < S3_SETTING_COUNT; i++) {
        offer(profile, i, find(section, "", SETTINGS[i].key));
    }
    if (takes_key) {
        struct buf origin = {0};
        buf_append_format(&origin, "the profile \"%.*s\" of %s", (int)section->name.size,
                          (const char *)section->name.bytes, section->file->path);
        profile->origin = mem_copy_string(store_text_string(&origin));
        buf_deinit(&origin);
    }
}

static enum store_outcome check_credentials(struct store_status *status,
                                            const struct s3_profile *profile)
{
    for (enum s3_setting i = S3_KEY_ID; i <= S3_TOKEN; i++) {
        const char *value = profile->values[i];
        if (value == NULL && i != S3_TOKEN) {
            return store_fail(status, STORE_REFUSED, "%s lacks %s; set both the key and its secret",
                              profile->origin, SETTINGS[i].variable);
        }
        for (; value != NULL && *value != '\0'; value++) {
            if (iscntrl((unsigned char)*value)) {
                return store_fail(status, STORE_REFUSED,
                                  "%s in %s has a line break or control character; remove it",
                                  SETTINGS[i].variable, profile->origin);
            }
        }
    }
    return STORE_OK;
}

static enum store_outcome read_files(struct store_status *status, struct s3_profile *profile,
                                     const struct shared_file files[2])
{
    struct slice chosen = variable("AWS_PROFILE");
    struct slice name = chosen.size > 0 ? chosen : SLICE_LITERAL("default");
    struct section credentials = {&files[0], "profile", name};
    struct section config = {&files[1], "profile", name};
    if (!slice_equals(name, SLICE_LITERAL("default")) && !exists(&credentials) &&
        !exists(&config)) {
        return store_fail(status, STORE_REFUSED,
                          "the profile \"%.*s\" is in neither %s nor %s; correct AWS_PROFILE",
                          (int)name.size, (const char *)name.bytes, files[0].path, files[1].path);
    }
    read_section(profile, &credentials);
    read_section(profile, &config);
    if (profile->origin == NULL) {
        return store_fail(status, STORE_REFUSED,
                          "there are no credentials for S3; set AWS_ACCESS_KEY_ID and "
                          "AWS_SECRET_ACCESS_KEY, or put them into the profile \"%.*s\" of %s "
                          "(roles, SSO and credential_process are not supported)",
                          (int)name.size, (const char *)name.bytes, files[0].path);
    }
    return check_credentials(status, profile);
}

enum store_outcome s3_profile_read(struct store_status *status, struct s3_profile *profile)
{
    struct shared_file files[2] = {0};
    enum store_outcome outcome = STORE_REFUSED;
    *profile = (struct s3_profile){0};
    read_environment(profile);
    if (read_file(status, "AWS_SHARED_CREDENTIALS_FILE", "~/.aws/credentials", &files[0]) &&
        read_file(status, "AWS_CONFIG_FILE", "~/.aws/config", &files[1])) {
        outcome = read_files(status, profile, files);
    }
    store_text_wipe(&files[0].text);
    store_text_wipe(&files[1].text);
    if (profile->values[S3_CA_BUNDLE] != NULL) {
        char path[PATH_MAX];
        expand_home(path, slice_of_string(profile->values[S3_CA_BUNDLE]));
        mem_free(profile->values[S3_CA_BUNDLE]);
        profile->values[S3_CA_BUNDLE] = mem_copy_string(path);
    }
    return outcome;
}

void s3_profile_deinit(struct s3_profile *profile)
{
    for (enum s3_setting i = 0; i < S3_SETTING_COUNT; i++) {
        if (profile->values[i] != NULL) {
            OPENSSL_cleanse(profile->values[i], strlen(profile->values[i]));
        }
        mem_free(profile->values[i]);
    }
    mem_free(profile->origin);
    *profile = (struct s3_profile){0};
}

static void swap(char **a, char **b)
{
    char *first = *a;
    *a = *b;
    *b = first;
}

bool s3_profile_refresh(struct s3_profile *profile)
{
    struct store_status ignored = {0};
    struct s3_profile fresh;
    bool has_changed = false;
    if (s3_profile_read(&ignored, &fresh) == STORE_OK) {
        for (enum s3_setting i = S3_KEY_ID; i <= S3_TOKEN; i++) {
            const char *old = profile->values[i] == NULL ? "" : profile->values[i];
            has_changed |= strcmp(old, fresh.values[i] == NULL ? "" : fresh.values[i]) != 0;
            swap(&profile->values[i], &fresh.values[i]);
        }
        swap(&profile->origin, &fresh.origin);
    }
    s3_profile_deinit(&fresh);
    return has_changed;
}
