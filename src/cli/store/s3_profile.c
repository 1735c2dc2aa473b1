/* s3_profile.c -- see s3_profile.h. */
#include "cli/store/s3_profile.h"

#include "base/mem.h"
#include "cli/store/store_text.h"

/* A setting comes from the first of its places that has it, in the order of these fields. */
static const struct {
    const char *variable;
    const char *fallback_variable;
    const char *service; /* the group in the profile's "services" section, or in the profile */
    const char *key;
} SETTINGS[S3_SETTING_COUNT] = {
    [S3_REGION] = {"AWS_REGION", "AWS_DEFAULT_REGION", NULL, "region"},
    [S3_ENDPOINT] = {"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL", "s3", "endpoint_url"},
    [S3_STS_ENDPOINT] = {"AWS_ENDPOINT_URL_STS", "AWS_ENDPOINT_URL", "sts", "endpoint_url"},
    [S3_CA_BUNDLE] = {"AWS_CA_BUNDLE", NULL, NULL, "ca_bundle"},
    [S3_ADDRESSING] = {"AWS_S3_ADDRESSING_STYLE", NULL, "s3", "addressing_style"},
    [S3_ENCRYPTION] = {"AWS_SERVER_SIDE_ENCRYPTION", NULL, NULL, NULL},
    [S3_KMS_KEY] = {"AWS_SSE_KMS_KEY_ID", NULL, NULL, NULL},
    [S3_FIPS] = {"AWS_USE_FIPS_ENDPOINT", NULL, NULL, "use_fips_endpoint"},
    [S3_DUAL_STACK] = {"AWS_USE_DUALSTACK_ENDPOINT", NULL, "s3", "use_dualstack_endpoint"},
};

static void read_setting(const struct s3_config *config, enum s3_setting setting, char **value)
{
    const char *service = SETTINGS[setting].service;
    const char *key = SETTINGS[setting].key;
    s3_config_offer(value, s3_config_variable(SETTINGS[setting].variable));
    s3_config_offer(value, s3_config_variable(SETTINGS[setting].fallback_variable));
    for (size_t i = 0; i < S3_CONFIG_FILES && key != NULL; i++) {
        struct s3_section section = {&config->files[i], "profile", config->profile};
        struct s3_section services = {section.file, "services",
                                      s3_config_find(&section, "", "services")};
        if (service != NULL) {
            s3_config_offer(value, s3_config_find(&services, service, key));
            s3_config_offer(value, s3_config_find(&section, service, key));
        }
        s3_config_offer(value, s3_config_find(&section, "", key));
    }
}

static enum store_outcome settle_encryption(struct store_status *status, char **values)
{
    if (values[S3_KMS_KEY] != NULL) {
        s3_config_offer(&values[S3_ENCRYPTION], SLICE_LITERAL("aws:kms"));
    }
    const char *method = values[S3_ENCRYPTION];
    if (method == NULL) {
        return STORE_OK;
    }
    bool is_kms = strcmp(method, "aws:kms") == 0 || strcmp(method, "aws:kms:dsse") == 0;
    if (!is_kms && strcmp(method, "AES256") != 0) {
        return store_fail(status, STORE_REFUSED,
                          "AWS_SERVER_SIDE_ENCRYPTION is invalid; set it to AES256, aws:kms or "
                          "aws:kms:dsse");
    }
    if (values[S3_KMS_KEY] != NULL && (!is_kms || store_text_has_control(values[S3_KMS_KEY]))) {
        return store_fail(status, STORE_REFUSED,
                          "AWS_SSE_KMS_KEY_ID is invalid here; set it to the ARN of a key, and "
                          "AWS_SERVER_SIDE_ENCRYPTION to aws:kms");
    }
    return STORE_OK;
}

enum store_outcome s3_profile_read(struct store_status *status, struct s3_profile *profile)
{
    struct s3_config config;
    *profile = (struct s3_profile){0};
    enum store_outcome outcome = s3_config_read(status, !s3_source_is_in_environment(), &config);
    if (outcome == STORE_OK) {
        for (enum s3_setting i = 0; i < S3_SETTING_COUNT; i++) {
            read_setting(&config, i, &profile->values[i]);
        }
        s3_config_expand_home(&profile->values[S3_CA_BUNDLE]);
        outcome = s3_source_choose(status, &config, &profile->source);
    }
    s3_config_deinit(&config);
    return outcome == STORE_OK ? settle_encryption(status, profile->values) : outcome;
}

void s3_profile_deinit(struct s3_profile *profile)
{
    for (enum s3_setting i = 0; i < S3_SETTING_COUNT; i++) {
        mem_free(profile->values[i]);
    }
    s3_source_deinit(&profile->source);
    *profile = (struct s3_profile){0};
}

void s3_profile_refresh(struct s3_profile *profile)
{
    struct store_status ignored = {0};
    struct s3_profile fresh;
    if (s3_profile_read(&ignored, &fresh) == STORE_OK &&
        fresh.source.steps[0].kind == profile->source.steps[0].kind) {
        struct s3_source old = profile->source;
        profile->source = fresh.source;
        fresh.source = old;
    }
    s3_profile_deinit(&fresh);
}

bool s3_profile_is_true(const struct s3_profile *profile, enum s3_setting setting)
{
    return profile->values[setting] != NULL && strcasecmp(profile->values[setting], "true") == 0;
}
