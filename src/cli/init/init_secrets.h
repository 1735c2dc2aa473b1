/* init_secrets.h -- the passwords and the other secrets of a deployment. */
#ifndef QUORUM_CLI_INIT_INIT_SECRETS_H
#define QUORUM_CLI_INIT_INIT_SECRETS_H

#include "cli/init/init_aws.h"
#include "cli/init/init_plan.h"

#define INIT_PASSWORDS "passwords" /* for cli/cluster/ctl_passwords.h */
#define INIT_ID                                                                                    \
    "id" /* by which install.sh recognizes the deployment after all secrets have changed */

enum init_secret {
    INIT_CLUSTER_SECRET,
    INIT_ADMIN_PASSWORD,
    INIT_APP_PASSWORD,
    INIT_ARCHIVER_PASSWORD,
    INIT_MONITOR_PASSWORD,
    INIT_ARCHIVE_KEY,
    INIT_SECRETS
};

struct init_secret_name {
    const char *file;
    const char *old_file; /* exists while two passwords work; NULL without a user */
    const char *user;
};

extern const struct init_secret_name init_secret_names[INIT_SECRETS];

/* Zeroed, it is empty. */
struct init_secrets {
    struct buf texts[INIT_SECRETS]; /* without a line end */
    struct buf old_texts[INIT_SECRETS];
    bool is_changed[INIT_SECRETS]; /* the user had other passwords at the last run */
    struct buf ca_certificate;
    struct init_aws aws;
};

/* Reads them. is_new: the missing ones are created first; otherwise a missing one is an error. For
 * an archive in S3, the first settings that the environment has are kept. Failures are printed. */
MUST_CHECK bool init_secrets_load(const char *directory, const struct init_plan *plan, bool is_new,
                                  struct init_secrets *out);

/* Makes a user's password the old one. The new one is in the file at path, or is random if path is
 * NULL. Failures are printed. */
MUST_CHECK bool init_secrets_change(const char *directory, enum init_secret password,
                                    const char *path);

/* Reads what a change may have written, and writes INIT_PASSWORDS and INIT_ID. */
MUST_CHECK bool init_secrets_publish(const char *directory, struct init_secrets *secrets);

void init_secrets_deinit(struct init_secrets *secrets);

#endif
