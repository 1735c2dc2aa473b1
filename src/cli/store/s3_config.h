/* s3_config.h -- reads the variables and the shared files that configure AWS clients (private to
 * the store). Source: "AWS SDKs and Tools Reference Guide", "Configuration".
 *
 * A value that is not set is an empty slice. Slices stay valid until s3_config_deinit.
 */
#ifndef QUORUM_CLI_STORE_S3_CONFIG_H
#define QUORUM_CLI_STORE_S3_CONFIG_H

#include <limits.h>

#include "base/buf.h"
#include "cli/store/store_backend.h"

enum { S3_CONFIG_FILES = 2 };

struct s3_config_file {
    char path[PATH_MAX];
    struct buf text;
};

struct s3_config {
    struct s3_config_file files[S3_CONFIG_FILES]; /* ~/.aws/credentials and ~/.aws/config */
    struct slice profile;                         /* the name of the chosen profile */
};

struct s3_section {
    const struct s3_config_file *file;
    const char *kind; /* "profile" or "services" */
    struct slice name;
};

/* Unless is_needed, an unreadable file at its default path counts as empty: a service often runs
 * with another user's HOME. The caller deinitializes the result, also after a failure. */
MUST_CHECK enum store_outcome s3_config_read(struct store_status *status, bool is_needed,
                                             struct s3_config *config);
void s3_config_deinit(struct s3_config *config);

/* Returns a variable without surrounding white space, because secrets that were made from files
 * often end in a newline. The name may be NULL. */
struct slice s3_config_variable(const char *name);

/* Returns the last value of a key. A key without a value begins a group of the lines that are
 * indented further; group is "" for a key outside any group. */
struct slice s3_config_find(const struct s3_section *section, const char *group, const char *key);

/* Returns a profile's value from the first file that has it. */
struct slice s3_config_get(const struct s3_config *config, struct slice profile, const char *key);

/* Returns a profile's value with its quotes and comment, which a shell interprets. */
struct slice s3_config_get_command(const struct s3_config *config, struct slice profile,
                                   const char *key);

/* Fails unless a file has the profile. The error blames the setting that names it. */
MUST_CHECK enum store_outcome s3_config_check_profile(struct store_status *status,
                                                      const struct s3_config *config,
                                                      struct slice profile, const char *setting);

/* Sets a setting that is still NULL to a copy of a value that is not empty. */
void s3_config_offer(char **setting, struct slice value);

/* Expands a leading "~/" in a setting, which may be NULL. */
void s3_config_expand_home(char **setting);

#endif
