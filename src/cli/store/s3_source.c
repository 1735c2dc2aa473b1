/* s3_source.c -- see s3_source.h. Source: "AWS SDKs and Tools Reference Guide", "Standardized
 * credential providers".
 *
 * The order is botocore's, except that keys in a file precede every role. Version 0.4.0 knew no
 * roles, and an upgrade must not change the identity of a working archiver.
 */
#include "cli/store/s3_source.h"

#include <arpa/inet.h>
#include <curl/curl.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/mem.h"
#include "cli/store/store_text.h"

#define RELATIVE_URI "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"
#define FULL_URI "AWS_CONTAINER_CREDENTIALS_FULL_URI"
#define WEB_TOKEN_FILE "AWS_WEB_IDENTITY_TOKEN_FILE"
#define METADATA_DISABLED "AWS_EC2_METADATA_DISABLED"

static const struct {
    const char *key;
    const char *variable;
} PARTS[S3_KEY_PARTS] = {
    [S3_KEY_ID] = {"aws_access_key_id", "AWS_ACCESS_KEY_ID"},
    [S3_SECRET] = {"aws_secret_access_key", "AWS_SECRET_ACCESS_KEY"},
    [S3_TOKEN] = {"aws_session_token", "AWS_SESSION_TOKEN"},
};

struct choice {
    struct store_status *status;
    const struct s3_config *config;
    struct s3_source *source;
    struct slice profile; /* the one being read */
};

static bool is_set(const char *variable)
{
    return s3_config_variable(variable).size > 0;
}

static struct slice get(const struct choice *choice, const char *key)
{
    return s3_config_get(choice->config, choice->profile, key);
}

static struct slice variable_or_key(const struct choice *choice, const char *variable,
                                    const char *key)
{
    return is_set(variable) ? s3_config_variable(variable) : get(choice, key);
}

/* Returns the values of a new step. The format describes its origin. */
PRINTF_LIKE(3, 4)
static char **add_step(const struct choice *choice, enum s3_step_kind kind, const char *format, ...)
{
    char origin[STORE_ERROR_BYTES];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(origin, sizeof(origin), format, arguments);
    va_end(arguments);
    struct s3_step *step = &choice->source->steps[choice->source->count++];
    step->kind = kind;
    step->values[S3_STEP_ORIGIN] = mem_copy_string(origin);
    return step->values;
}

static enum store_outcome refuse_profile(const struct choice *choice, const char *problem)
{
    return store_fail(choice->status, STORE_REFUSED, "the profile \"%.*s\" %s",
                      (int)choice->profile.size, (const char *)choice->profile.bytes, problem);
}

/* ---- Sources. Each returns STORE_MISSING if it is not configured. ---- */

/* All parts come from one place: a file, or the environment if the file is NULL. */
static enum store_outcome choose_keys(const struct choice *choice,
                                      const struct s3_config_file *file)
{
    struct s3_keys *keys = &choice->source->keys;
    const struct s3_section section = {file, "profile", choice->profile};
    for (enum s3_key_part i = 0; i < S3_KEY_PARTS; i++) {
        s3_config_offer(&keys->parts[i], file == NULL ? s3_config_variable(PARTS[i].variable)
                                                      : s3_config_find(&section, "", PARTS[i].key));
    }
    if (keys->parts[S3_KEY_ID] == NULL && keys->parts[S3_SECRET] == NULL) {
        s3_keys_clear(keys);
        return STORE_MISSING;
    }
    char **values = file == NULL ? add_step(choice, S3_FROM_KEYS, "the environment")
                                 : add_step(choice, S3_FROM_KEYS, "the profile \"%.*s\" of %s",
                                            (int)choice->profile.size,
                                            (const char *)choice->profile.bytes, file->path);
    enum s3_key_part flaw = s3_keys_find_flaw(keys);
    if (flaw == S3_KEY_PARTS) {
        return STORE_OK;
    }
    if (keys->parts[flaw] == NULL) {
        return store_fail(choice->status, STORE_REFUSED,
                          "%s lacks %s; set both the key and its secret", values[S3_STEP_ORIGIN],
                          PARTS[flaw].variable);
    }
    return store_fail(choice->status, STORE_REFUSED,
                      "%s in %s has a line break or control character; remove it",
                      PARTS[flaw].variable, values[S3_STEP_ORIGIN]);
}

static char **add_role(const struct choice *choice, enum s3_step_kind kind, struct slice arn)
{
    char **values = add_step(choice, kind, "the role %.*s", (int)arn.size, (const char *)arn.bytes);
    s3_config_offer(&values[S3_STEP_TARGET], arn);
    return values;
}

/* Variables apply only to the chosen profile, and not to the source of its role. */
static enum store_outcome choose_web_identity(const struct choice *choice)
{
    bool is_first = choice->source->count == 0;
    struct slice file =
        variable_or_key(choice, is_first ? WEB_TOKEN_FILE : NULL, "web_identity_token_file");
    struct slice arn = variable_or_key(choice, is_first ? "AWS_ROLE_ARN" : NULL, "role_arn");
    if (file.size == 0) {
        return STORE_MISSING;
    }
    if (arn.size == 0) {
        return store_fail(choice->status, STORE_REFUSED,
                          "a web identity token needs a role; set AWS_ROLE_ARN or role_arn");
    }
    char **values = add_role(choice, S3_FROM_WEB_IDENTITY, arn);
    s3_config_offer(&values[S3_STEP_TOKEN_FILE], file);
    s3_config_expand_home(&values[S3_STEP_TOKEN_FILE]);
    s3_config_offer(
        &values[S3_STEP_SESSION_NAME],
        variable_or_key(choice, is_first ? "AWS_ROLE_SESSION_NAME" : NULL, "role_session_name"));
    return STORE_OK;
}

static enum store_outcome choose_process(const struct choice *choice)
{
    struct slice command =
        s3_config_get_command(choice->config, choice->profile, "credential_process");
    if (command.size == 0) {
        return STORE_MISSING;
    }
    char **values = add_step(choice, S3_FROM_PROCESS, "credential_process of the profile \"%.*s\"",
                             (int)choice->profile.size, (const char *)choice->profile.bytes);
    s3_config_offer(&values[S3_STEP_TARGET], command);
    return STORE_OK;
}

static bool is_local_host(const char *host)
{
    static const char *const HOSTS[] = {"localhost", "[::1]", "169.254.170.2", "169.254.170.23",
                                        "[fd00:ec2::23]"};
    for (size_t i = 0; i < sizeof(HOSTS) / sizeof(HOSTS[0]); i++) {
        if (strcasecmp(host, HOSTS[i]) == 0) {
            return true;
        }
    }
    struct in_addr address;
    return inet_pton(AF_INET, host, &address) == 1 &&
           ntohl(address.s_addr) >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET;
}

/* Without TLS, the token and the credentials must not leave the machine. */
static bool is_container_url(const char *text)
{
    char *host = NULL;
    CURLU *url = curl_url();
    bool is_allowed =
        curl_url_set(url, CURLUPART_URL, text, 0) == CURLUE_OK &&
        curl_url_get(url, CURLUPART_HOST, &host, 0) == CURLUE_OK &&
        (strncasecmp(text, "https://", strlen("https://")) == 0 ||
         (strncasecmp(text, "http://", strlen("http://")) == 0 && is_local_host(host)));
    curl_free(host);
    curl_url_cleanup(url);
    return is_allowed;
}

static enum store_outcome choose_container(const struct choice *choice)
{
    const char *variable = is_set(RELATIVE_URI) ? RELATIVE_URI : FULL_URI;
    if (!is_set(variable)) {
        return STORE_MISSING;
    }
    char **values = add_step(choice, S3_FROM_CONTAINER, "the container's role");
    struct buf url = {0};
    buf_append_format(&url, "%s", is_set(RELATIVE_URI) ? "http://169.254.170.2" : "");
    buf_append_slice(&url, s3_config_variable(variable));
    s3_config_offer(&values[S3_STEP_TARGET], buf_slice(&url));
    buf_deinit(&url);
    s3_config_offer(&values[S3_STEP_TOKEN_FILE],
                    s3_config_variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"));
    s3_config_offer(&values[S3_STEP_TOKEN],
                    s3_config_variable("AWS_CONTAINER_AUTHORIZATION_TOKEN"));
    return is_container_url(values[S3_STEP_TARGET])
               ? STORE_OK
               : store_fail(choice->status, STORE_REFUSED,
                            "%s is not allowed; the URL must use https://, or http:// with a "
                            "loopback address or the address of the ECS or EKS agent",
                            variable);
}

static bool asks_for_instance(void)
{
    return slice_is_word(s3_config_variable(METADATA_DISABLED), "false");
}

static enum store_outcome choose_instance(const struct choice *choice)
{
    if (slice_is_word(s3_config_variable(METADATA_DISABLED), "true")) {
        return STORE_MISSING;
    }
    struct slice url = variable_or_key(choice, "AWS_EC2_METADATA_SERVICE_ENDPOINT",
                                       "ec2_metadata_service_endpoint");
    struct slice mode = variable_or_key(choice, "AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE",
                                        "ec2_metadata_service_endpoint_mode");
    while (slice_ends_with(url, "/")) {
        url.size--;
    }
    char **values = add_step(choice, S3_FROM_INSTANCE, "the instance's role");
    s3_config_offer(&values[S3_STEP_TARGET], url);
    s3_config_offer(&values[S3_STEP_TARGET],
                    slice_of_string(slice_is_word(mode, "ipv6") ? "http://[fd00:ec2::254]"
                                                                : "http://169.254.169.254"));
    return STORE_OK;
}

/* ---- The order ---- */

static enum store_outcome choose_named(const struct choice *choice, struct slice name)
{
    enum store_outcome outcome = slice_is_word(name, "environment")    ? choose_keys(choice, NULL)
                                 : slice_is_word(name, "ecscontainer") ? choose_container(choice)
                                 : slice_is_word(name, "ec2instancemetadata")
                                     ? choose_instance(choice)
                                     : STORE_MISSING;
    return outcome != STORE_MISSING
               ? outcome
               : refuse_profile(choice, "has a credential_source that is unknown, disabled or not "
                                        "set up; use EcsContainer or Ec2InstanceMetadata");
}

/* Sets *next if the profile assumes a role with the credentials of another profile. */
static enum store_outcome choose_role(const struct choice *choice, struct slice *next)
{
    struct slice named = get(choice, "credential_source");
    if (get(choice, "role_arn").size == 0 || get(choice, "web_identity_token_file").size > 0 ||
        (named.size == 0 && get(choice, "source_profile").size == 0)) {
        return STORE_MISSING;
    }
    if (choice->source->count == S3_STEPS_MAX - 1) {
        return refuse_profile(choice, "is in a chain of roles that is circular or too long; "
                                      "correct source_profile");
    }
    if (get(choice, "mfa_serial").size > 0) {
        return refuse_profile(choice, "needs MFA; get its credentials with credential_process");
    }
    char **values = add_role(choice, S3_FROM_ROLE, get(choice, "role_arn"));
    s3_config_offer(&values[S3_STEP_SESSION_NAME], get(choice, "role_session_name"));
    s3_config_offer(&values[S3_STEP_EXTERNAL_ID], get(choice, "external_id"));
    s3_config_offer(&values[S3_STEP_DURATION], get(choice, "duration_seconds"));
    if (named.size > 0) {
        return choose_named(choice, named);
    }
    *next = get(choice, "source_profile");
    return s3_config_check_profile(choice->status, choice->config, *next, "source_profile");
}

static enum store_outcome choose_in_profile(const struct choice *choice, struct slice *next)
{
    enum store_outcome outcome = STORE_MISSING;
    for (size_t i = 0; i < S3_CONFIG_FILES && outcome == STORE_MISSING; i++) {
        outcome = choose_keys(choice, &choice->config->files[i]);
    }
    /* If a profile's keys are unusable, its role_arn applies, as in botocore. */
    if (outcome == STORE_REFUSED && choice->source->count == 1 &&
        get(choice, "role_arn").size > 0) {
        s3_source_deinit(choice->source);
        outcome = STORE_MISSING;
    }
    choice->source->ignores_role = outcome == STORE_OK && choice->source->count == 1 &&
                                   (get(choice, "role_arn").size > 0 || is_set(WEB_TOKEN_FILE));
    outcome = outcome == STORE_MISSING ? choose_role(choice, next) : outcome;
    outcome = outcome == STORE_MISSING ? choose_web_identity(choice) : outcome;
    outcome = outcome == STORE_MISSING ? choose_process(choice) : outcome;
    if (outcome != STORE_MISSING) {
        return outcome;
    }
    /* In these cases, the machine's role would be another identity than the operator means. */
    if (get(choice, "sso_session").size > 0 || get(choice, "sso_start_url").size > 0) {
        return refuse_profile(choice, "uses SSO; choose another profile with \"credential_process "
                                      "= aws configure export-credentials --profile NAME\"");
    }
    if (get(choice, "role_arn").size > 0) {
        return refuse_profile(choice, "has a role without a source; set source_profile, "
                                      "credential_source or web_identity_token_file");
    }
    return choice->source->count == 0
               ? STORE_MISSING
               : refuse_profile(choice, "has no credentials; correct source_profile");
}

bool s3_source_is_in_environment(void)
{
    return is_set(PARTS[S3_KEY_ID].variable) || is_set(WEB_TOKEN_FILE) || is_set(RELATIVE_URI) ||
           is_set(FULL_URI) || asks_for_instance();
}

enum store_outcome s3_source_choose(struct store_status *status, const struct s3_config *config,
                                    struct s3_source *source)
{
    struct choice choice = {status, config, source, config->profile};
    *source = (struct s3_source){0};
    enum store_outcome outcome = choose_keys(&choice, NULL);
    struct slice next = outcome == STORE_MISSING ? config->profile : SLICE_LITERAL("");
    while (next.size > 0 && outcome != STORE_REFUSED) {
        choice.profile = next;
        next.size = 0;
        outcome = choose_in_profile(&choice, &next);
    }
    outcome = outcome == STORE_MISSING ? choose_container(&choice) : outcome;
    outcome = outcome == STORE_MISSING && asks_for_instance() ? choose_instance(&choice) : outcome;
    if (outcome != STORE_MISSING) {
        return outcome;
    }
    return store_fail(status, STORE_REFUSED,
                      "there are no credentials for S3; set AWS_ACCESS_KEY_ID and "
                      "AWS_SECRET_ACCESS_KEY, or put them or a role into the profile \"%.*s\" of "
                      "%s. To use the role of an EC2 instance, set " METADATA_DISABLED "=false",
                      (int)config->profile.size, (const char *)config->profile.bytes,
                      config->files[0].path);
}

void s3_source_deinit(struct s3_source *source)
{
    for (uint32_t step = 0; step < source->count; step++) {
        for (enum s3_step_value i = 0; i < S3_STEP_VALUES; i++) {
            mem_free(source->steps[step].values[i]);
        }
    }
    s3_keys_clear(&source->keys);
    *source = (struct s3_source){0};
}
