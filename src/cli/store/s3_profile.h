/* s3_profile.h -- the settings of an S3 client, from the environment and the shared files (private
 * to the store).
 */
#ifndef QUORUM_CLI_STORE_S3_PROFILE_H
#define QUORUM_CLI_STORE_S3_PROFILE_H

#include "cli/store/s3_source.h"

enum s3_setting {
    S3_REGION,
    S3_ENDPOINT,
    S3_STS_ENDPOINT,
    S3_CA_BUNDLE,
    S3_ADDRESSING,
    S3_ENCRYPTION, /* the value of x-amz-server-side-encryption */
    S3_KMS_KEY,
    S3_FIPS,
    S3_DUAL_STACK,
    S3_SETTING_COUNT,
};

struct s3_profile {
    char *values[S3_SETTING_COUNT]; /* NULL: not set; never empty */
    struct s3_source source;
};

/* Contacts nothing. The caller deinitializes the profile, also after a failure. */
MUST_CHECK enum store_outcome s3_profile_read(struct store_status *status,
                                              struct s3_profile *profile);
void s3_profile_deinit(struct s3_profile *profile);

/* Reads the source of the credentials again, because another program may have renewed the keys in
 * a file. The source stays if the files are now invalid, or would select another kind of source. */
void s3_profile_refresh(struct s3_profile *profile);

bool s3_profile_is_true(const struct s3_profile *profile, enum s3_setting setting);

#endif
