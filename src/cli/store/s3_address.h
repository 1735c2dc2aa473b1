/* s3_address.h -- from s3://BUCKET/PREFIX and a profile to the URL of the bucket (private to the
 * store).
 */
#ifndef QUORUM_CLI_STORE_S3_ADDRESS_H
#define QUORUM_CLI_STORE_S3_ADDRESS_H

#include "cli/store/s3_profile.h"

enum { S3_TEXT_BYTES = 1024, S3_NAME_BYTES = 256 };

struct s3_address {
    char location[2 * S3_TEXT_BYTES]; /* s3://BUCKET/PREFIX */
    char bucket[S3_NAME_BYTES];
    char prefix[S3_TEXT_BYTES]; /* "", or with "/" at its end; no part is empty */

    char region[S3_NAME_BYTES];
    char host[S3_TEXT_BYTES];      /* with the port, unless that is the default */
    char base_path[S3_TEXT_BYTES]; /* encoded; ends in the bucket, unless the host names that */
    bool is_https;
    bool is_amazon; /* no endpoint is set */
};

/* Sets the location, the bucket and the prefix from a URL, which is taken literally. */
MUST_CHECK enum store_outcome s3_address_parse(struct store_status *status, const char *url,
                                               struct s3_address *address);

/* Sets the other fields. It looks up no name. */
MUST_CHECK enum store_outcome s3_address_locate(struct store_status *status,
                                                const struct s3_profile *profile,
                                                struct s3_address *address);

/* Moves the address to the region that a server has named. False: the region is the same, or is no
 * valid name. */
bool s3_address_correct_region(const struct s3_profile *profile, const char *region,
                               struct s3_address *address);

/* Whether the region has a name such as fips-us-east-1. */
bool s3_address_has_fips_region(const struct s3_profile *profile);

/* Sets the region, the host and the path of STS. */
MUST_CHECK enum store_outcome s3_address_locate_sts(struct store_status *status,
                                                    const struct s3_profile *profile,
                                                    struct s3_address *address);

#endif
