/* s3_warnings.h -- reports the settings that botocore follows and this client does not (private to
 * the store). Following them would change the identity or the server of a working archiver.
 */
#ifndef QUORUM_CLI_STORE_S3_WARNINGS_H
#define QUORUM_CLI_STORE_S3_WARNINGS_H

#include "cli/store/s3_address.h"

/* Logs each such setting, with the way to get its effect. */
void s3_warnings_log(const struct s3_profile *profile, const struct s3_address *address);

#endif
