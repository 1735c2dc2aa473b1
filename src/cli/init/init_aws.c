/* init_aws.c -- see init_aws.h. */
#include "cli/init/init_aws.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/mem.h"
#include "cli/ctl_profile.h"
#include "cli/ctl_settings.h"
#include "cli/init/init_env.h"
#include "cli/init/init_files.h"

#define AWS_SETTINGS "aws.env"

/* Token files are not copied, because each machine renews its own. */
static const struct {
    const char *variable;
    const char *copy;
} aws_files[INIT_AWS_FILES] = {{"AWS_CA_BUNDLE", "aws-ca-bundle"},
                               {"AWS_CONFIG_FILE", "aws-config"},
                               {"AWS_SHARED_CREDENTIALS_FILE", "aws-credentials"}};

struct aws_job {
    char secrets[PATH_MAX];
    const char *folder; /* of the machine, during a rebuild */
    struct init_aws *aws;
};

/* Returns INIT_AWS_FILES for any other variable. */
static int find_aws_file(const char *variable)
{
    int i = 0;
    while (i < INIT_AWS_FILES && strcmp(aws_files[i].variable, variable) != 0) {
        i++;
    }
    return i;
}

bool init_aws_write_files(const struct init_aws *aws, const char *folder)
{
    bool is_done = true;
    for (int i = 0; i < INIT_AWS_FILES && is_done; i++) {
        is_done = !aws->has_file[i] ||
                  init_files_write(folder, aws_files[i].copy, buf_slice(&aws->files[i]));
    }
    return is_done;
}

static bool save_aws(const struct init_aws *aws, const char *secrets)
{
    return buf_size(&aws->lines) == 0 ||
           (init_aws_write_files(aws, secrets) &&
            init_files_write(secrets, AWS_SETTINGS, buf_slice(&aws->lines)));
}

/* ---- Saving the environment ---- */

static bool is_exported(const char *variable)
{
    const char *value = getenv(variable);
    return value != NULL && value[0] != '\0';
}

/* Returns why the variable would not work on the machines, or NULL. */
static const char *capture(const char *variable, const char *value, struct init_aws *aws)
{
    const int file = find_aws_file(variable);
    if (is_exported("AWS_SESSION_TOKEN") && strstr(variable, "ACCESS_KEY") != NULL) {
        return "temporary keys expire";
    }
    if (strcmp(variable, "AWS_PROFILE") == 0 && !is_exported("AWS_CONFIG_FILE") &&
        !is_exported("AWS_SHARED_CREDENTIALS_FILE")) {
        return "the machines get no copy of ~/.aws";
    }
    if (file < INIT_AWS_FILES) {
        char path[PATH_MAX];
        const char *home = strncmp(value, "~/", 2) == 0 ? getenv("HOME") : NULL;
        if (!ctl_settings_load(home != NULL ? init_files_path(home, value + 2, path) : value,
                               &aws->files[file])) {
            return strerror(errno);
        }
        (void)printf("Note: each machine gets a copy of %s, which %s names.\n", value, variable);
        aws->has_file[file] = true;
        value = aws_files[file].copy;
    }
    init_env_put(variable, value, &aws->lines);
    return NULL;
}

static bool save_environment(const char *secrets)
{
    /* Other AWS_ variables may hold secrets for other services. A test compares this list with
     * the names in cli/store. */
    static const char *const prefixes[] = {"AWS_ACCESS_KEY_ID",
                                           "AWS_CA_BUNDLE",
                                           "AWS_CONFIG_FILE",
                                           "AWS_CONTAINER_",
                                           "AWS_DEFAULT_REGION",
                                           "AWS_EC2_METADATA_",
                                           "AWS_ENDPOINT_URL",
                                           "AWS_PROFILE",
                                           "AWS_REGION",
                                           "AWS_ROLE_",
                                           "AWS_S3_",
                                           "AWS_SECRET_ACCESS_KEY",
                                           "AWS_SERVER_SIDE_ENCRYPTION",
                                           "AWS_SHARED_CREDENTIALS_FILE",
                                           "AWS_SSE_",
                                           "AWS_USE_",
                                           "AWS_WEB_IDENTITY_TOKEN_FILE"};
    struct init_aws aws = {0};
    for (size_t i = 0; i < sizeof(prefixes) / sizeof(prefixes[0]); i++) {
        for (char **entry = environ; *entry != NULL; entry++) {
            const char *sign = strchr(*entry, '=');
            if (sign == NULL || sign[1] == '\0' ||
                strncmp(*entry, prefixes[i], strlen(prefixes[i])) != 0) {
                continue;
            }
            char *variable = ctl_settings_copy(slice_of(*entry, (size_t)(sign - *entry)));
            const char *cause = capture(variable, sign + 1, &aws);
            if (cause != NULL) {
                (void)printf("Note: %s is not saved: %s. See docs/secrets.md.\n", variable, cause);
            }
            mem_free(variable);
        }
    }
    const bool is_saved = save_aws(&aws, secrets);
    init_aws_deinit(&aws);
    return is_saved;
}

/* ---- Reading ---- */

static bool names_credentials(const char *variable, const char *value)
{
    return strcmp(variable, "AWS_ACCESS_KEY_ID") == 0 ||
           strstr(variable, "_CREDENTIALS_") != NULL || strcmp(variable, "AWS_CONFIG_FILE") == 0 ||
           strcmp(variable, "AWS_WEB_IDENTITY_TOKEN_FILE") == 0 ||
           (strcmp(variable, "AWS_EC2_METADATA_DISABLED") == 0 && strcasecmp(value, "false") == 0);
}

static bool read_aws_file(const char *folder, const char *name, int file, struct init_aws *aws)
{
    buf_clear(&aws->files[file]);
    aws->has_file[file] = true;
    return init_files_read(folder, name, &aws->files[file]);
}

static bool take_setting(const char *variable, const char *value, void *context)
{
    const struct aws_job *job = context;
    const int file = find_aws_file(variable);
    const bool is_copied =
        file < INIT_AWS_FILES && value[0] != '\0' && value[0] != '/' && value[0] != '~';
    char path[PATH_MAX];
    job->aws->has_credentials |= value[0] != '\0' && names_credentials(variable, value);
    init_env_put(variable,
                 is_copied ? init_files_path(CTL_DEPLOYMENT_DIRECTORY, aws_files[file].copy, path)
                           : value,
                 &job->aws->lines);
    return !is_copied || read_aws_file(job->secrets, value, file, job->aws);
}

bool init_aws_load(const char *directory, struct init_aws *out)
{
    struct aws_job job = {.aws = out};
    const char *secrets = init_files_path(directory, "secrets", job.secrets);
    if (!init_files_exist(secrets, AWS_SETTINGS) && !save_environment(secrets)) {
        return false;
    }
    return !init_files_exist(secrets, AWS_SETTINGS) ||
           init_env_read(secrets, AWS_SETTINGS, take_setting, &job);
}

static bool take_installed(const char *variable, const char *value, void *context)
{
    const struct aws_job *job = context;
    const int file = find_aws_file(variable);
    char path[PATH_MAX];
    const bool is_copied =
        file < INIT_AWS_FILES &&
        strcmp(value, init_files_path(CTL_DEPLOYMENT_DIRECTORY, aws_files[file].copy, path)) == 0;
    if (strcmp(variable, "ARCHIVE") != 0 && strcmp(variable, "REDISCLI_AUTH") != 0 &&
        strstr(variable, "QUORUM") != variable) {
        init_env_put(variable, is_copied ? aws_files[file].copy : value, &job->aws->lines);
    }
    return !is_copied || read_aws_file(job->folder, aws_files[file].copy, file, job->aws);
}

bool init_aws_rebuild(const char *directory, const char *folder)
{
    struct init_aws aws = {0};
    struct aws_job job = {.folder = folder, .aws = &aws};
    const bool is_done = init_env_read(folder, "archive.env", take_installed, &job) &&
                         save_aws(&aws, init_files_path(directory, "secrets", job.secrets));
    init_aws_deinit(&aws);
    return is_done;
}

void init_aws_deinit(struct init_aws *aws)
{
    buf_deinit(&aws->lines);
    for (int i = 0; i < INIT_AWS_FILES; i++) {
        buf_deinit(&aws->files[i]);
    }
}
