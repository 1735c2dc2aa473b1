/* s3_profile.h -- the settings of AWS clients, from the environment and the shared files (private
 * to the store). Source: "AWS SDKs and Tools Reference Guide", "Configuration".
 */
#ifndef QUORUM_CLI_STORE_S3_PROFILE_H
#define QUORUM_CLI_STORE_S3_PROFILE_H

#include "cli/store/store_backend.h"

enum s3_setting {
    S3_KEY_ID,
    S3_SECRET,
    S3_TOKEN,
    S3_REGION,
    S3_ENDPOINT,
    S3_CA_BUNDLE,
    S3_SETTING_COUNT,
};

struct s3_profile {
    char *values[S3_SETTING_COUNT]; /* NULL: not set; never empty */
    char *origin;                   /* where the credentials come from, for messages */
};

/* STORE_OK: the key's ID and its secret are set. The caller deinitializes the profile, also after a
 * failure. */
MUST_CHECK enum store_outcome s3_profile_read(struct store_status *status,
                                              struct s3_profile *profile);
void s3_profile_deinit(struct s3_profile *profile);

/* Reads the credentials again, and returns whether they have changed. Other settings stay. */
bool s3_profile_refresh(struct s3_profile *profile);

#endif
