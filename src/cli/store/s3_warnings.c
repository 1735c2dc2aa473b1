/* s3_warnings.c -- see s3_warnings.h. */
#include "cli/store/s3_warnings.h"

#include "base/logger.h"

void s3_warnings_log(const struct s3_profile *profile, const struct s3_address *address)
{
    if (profile->source.ignores_role) {
        logger_log(LOGGER_WARNING,
                   "warning: role_arn or AWS_ROLE_ARN is ignored, because %s has keys. To assume "
                   "the role, move the keys to another profile, and name that in source_profile if "
                   "the role needs them",
                   s3_source_origin(&profile->source));
    }
    const bool is_fips = s3_profile_is_true(profile, S3_FIPS);
    const bool is_dual = s3_profile_is_true(profile, S3_DUAL_STACK);
    if ((!is_fips && !is_dual) || s3_address_has_fips_region(profile)) {
        return;
    }
    const char *kind = !is_dual ? "FIPS" : is_fips ? "FIPS and dual-stack" : "dual-stack";
    if (address->is_amazon) {
        logger_log(LOGGER_WARNING,
                   "warning: the setting for %s endpoints is ignored; set "
                   "AWS_ENDPOINT_URL_S3=https://s3%s%s.%s.amazonaws.com%s and "
                   "AWS_S3_ADDRESSING_STYLE=virtual",
                   kind, is_fips ? "-fips" : "", is_dual ? ".dualstack" : "", address->region,
                   slice_ends_with(slice_of_string(address->host), ".cn") ? ".cn" : "");
    }
    const enum s3_step_kind step = profile->source.steps[0].kind;
    if ((step == S3_FROM_ROLE || step == S3_FROM_WEB_IDENTITY) &&
        profile->values[S3_STS_ENDPOINT] == NULL) {
        logger_log(LOGGER_WARNING,
                   "warning: the setting for %s endpoints is ignored for STS; set "
                   "AWS_ENDPOINT_URL_STS to that endpoint of your region",
                   kind);
    }
}
