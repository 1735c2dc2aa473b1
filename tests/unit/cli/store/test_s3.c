/* test_s3.c -- signatures, addresses, settings and XML of S3. Nothing here makes a connection. */
#include <stdio.h>
#include <unistd.h>

#include "cli/store/s3_retry.h"
#include "cli/store/s3_upload.h"
#include "cli/store/s3_warnings.h"
#include "cli/store/store_key.h"
#include "lib/unit.h"
#include "lib/unit_log.h"

enum { PIPE_PATH_BYTES = 32 };

static struct store_status status;
static struct s3_address address;

/* Source: "Amazon S3 API Reference", the example "GET Object" of Signature Version 4. */
UNIT_TEST(s3, the_signature_is_that_of_amazons_example)
{
    char id[] = "AKIAIOSFODNN7EXAMPLE";
    char secret[] = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY";
    struct s3_keys keys = {.parts = {[S3_KEY_ID] = id, [S3_SECRET] = secret}};
    struct s3_signing signing = {
        .keys = &keys,
        .service = "s3",
        .region = "us-east-1",
        .time = 1369353600,
        .method = "GET",
        .host = "examplebucket.s3.amazonaws.com",
        .path = "/test.txt",
        .query = "",
        .headers = {{"range", "bytes=0-9"}},
    };
    struct buf headers = {0};
    s3_sign(&signing, &headers);
    buf_truncate(&headers, buf_size(&headers) - 1);
    CU_ASSERT_TRUE(slice_ends_with(
        buf_slice(&headers),
        "Signature=f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41"));
    buf_deinit(&headers);
}

static const char *url_of_address(void)
{
    static char url[3 * S3_TEXT_BYTES];
    (void)snprintf(url, sizeof(url), "%s://%s%s", address.is_https ? "https" : "http", address.host,
                   address.base_path);
    return url;
}

static const char *styled_url(const char *location, const char *region, const char *endpoint,
                              const char *style)
{
    struct s3_profile profile = {0};
    profile.values[S3_REGION] = region == NULL ? NULL : strdup(region);
    profile.values[S3_ENDPOINT] = endpoint == NULL ? NULL : strdup(endpoint);
    profile.values[S3_ADDRESSING] = style == NULL ? NULL : strdup(style);
    CU_ASSERT_EQUAL(s3_address_parse(&status, location, &address), STORE_OK);
    CU_ASSERT_EQUAL(s3_address_locate(&status, &profile, &address), STORE_OK);
    s3_profile_deinit(&profile);
    return url_of_address();
}

static const char *bucket_url(const char *location, const char *region, const char *endpoint)
{
    return styled_url(location, region, endpoint, NULL);
}

UNIT_TEST(s3, amazon_gets_the_bucket_in_the_host_if_a_certificate_covers_it)
{
    CU_ASSERT_STRING_EQUAL(bucket_url("s3://my-1/a", NULL, NULL),
                           "https://my-1.s3.us-east-1.amazonaws.com");
    CU_ASSERT_STRING_EQUAL(bucket_url("s3://my-1", "cn-north-1", NULL),
                           "https://my-1.s3.cn-north-1.amazonaws.com.cn");
    CU_ASSERT_STRING_EQUAL(bucket_url("s3://my.b/", "eu-west-1", NULL),
                           "https://s3.eu-west-1.amazonaws.com/my.b");
    CU_ASSERT_STRING_EQUAL(bucket_url("s3://My_B", NULL, NULL),
                           "https://s3.us-east-1.amazonaws.com/My_B");
}

UNIT_TEST(s3, an_endpoint_gets_the_bucket_in_the_path)
{
    CU_ASSERT_STRING_EQUAL(bucket_url("s3://b", NULL, "HTTPS://s3.example:443//"),
                           "https://s3.example/b");
    CU_ASSERT_STRING_EQUAL(bucket_url("s3://b", "auto", "http://[::1]:9000/storage/"),
                           "http://[::1]:9000/storage/b");
}

UNIT_TEST(s3, the_addressing_style_applies_where_a_host_name_is_possible)
{
    CU_ASSERT_STRING_EQUAL(styled_url("s3://b", NULL, "https://s3.example:9000/x", "virtual"),
                           "https://b.s3.example:9000/x");
    CU_ASSERT_STRING_EQUAL(styled_url("s3://b", NULL, "http://127.0.0.1:9000", "virtual"),
                           "http://127.0.0.1:9000/b");
    CU_ASSERT_STRING_EQUAL(styled_url("s3://b", NULL, "http://[::1]", "virtual"), "http://[::1]/b");
    CU_ASSERT_STRING_EQUAL(styled_url("s3://B_", NULL, "http://s3.example", "virtual"),
                           "http://s3.example/B_");
    CU_ASSERT_STRING_EQUAL(styled_url("s3://b", NULL, NULL, "path"),
                           "https://s3.us-east-1.amazonaws.com/b");
}

UNIT_TEST(s3, a_corrected_region_changes_the_host_of_the_bucket_but_not_of_sts)
{
    const struct s3_profile profile = {0};
    (void)bucket_url("s3://b", NULL, NULL);
    CU_ASSERT_FALSE(s3_address_correct_region(&profile, "us-east-1", &address));
    CU_ASSERT_FALSE(s3_address_correct_region(&profile, "other.example/", &address));
    CU_ASSERT_FALSE(s3_address_correct_region(&profile, "", &address));
    CU_ASSERT_TRUE(s3_address_correct_region(&profile, "eu-west-1", &address));
    CU_ASSERT_STRING_EQUAL(url_of_address(), "https://b.s3.eu-west-1.amazonaws.com");
    CU_ASSERT_EQUAL(s3_address_locate_sts(&status, &profile, &address), STORE_OK);
    CU_ASSERT_STRING_EQUAL(url_of_address(), "https://sts.us-east-1.amazonaws.com");
}

/* Returns the time of the last attempt, if all fail at once. */
static double last_attempt_ms(bool is_patient, uint64_t seed)
{
    struct s3_retry retry = {0};
    for (double now_ms = 0;;) {
        double pause_ms = s3_retry_plan(&retry, now_ms, is_patient, seed);
        if (pause_ms < 0) {
            CU_ASSERT_TRUE(retry.count <= 32);
            return now_ms;
        }
        CU_ASSERT_TRUE(pause_ms >= 25 && pause_ms <= 10000);
        now_ms += pause_ms;
    }
}

UNIT_TEST(s3, retries_last_seconds_or_with_patience_two_minutes)
{
    for (uint64_t seed = 0; seed < 5000; seed += 199) {
        CU_ASSERT_TRUE(last_attempt_ms(false, seed) > 1500 && last_attempt_ms(false, seed) < 3200);
        CU_ASSERT_TRUE(last_attempt_ms(true, seed) > 120e3 && last_attempt_ms(true, seed) < 130e3);
    }
    CU_ASSERT_TRUE(last_attempt_ms(false, 1) != last_attempt_ms(false, 2));
}

UNIT_TEST(s3, parts_are_within_the_limits_of_s3)
{
    const uint64_t mib = 1 << 20;
    const uint64_t sizes[] = {1, 80000 * mib - 1, 80000 * mib, 80000 * mib + 1, 5 * mib * mib};
    for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
        uint64_t part = s3_upload_part_bytes(sizes[i]);
        CU_ASSERT_TRUE(part >= 5 * mib && part <= 5120 * mib && part * 10000 >= sizes[i]);
    }
    CU_ASSERT_TRUE(s3_upload_part_bytes(150000 * mib) <= 16 * mib);
}

/* Returns a descriptor from which the text can be read once, and writes its path. */
static int make_pipe(const char *text, char path[PIPE_PATH_BYTES])
{
    int ends[2];
    CU_ASSERT_EQUAL_FATAL(pipe(ends), 0);
    CU_ASSERT_EQUAL(write(ends[1], text, strlen(text)), (ssize_t)strlen(text));
    (void)close(ends[1]);
    (void)snprintf(path, PIPE_PATH_BYTES, "/dev/fd/%d", ends[0]);
    return ends[0];
}

static struct s3_profile profile_of(const char *config)
{
    char path[PIPE_PATH_BYTES];
    char config_variable[2 * PIPE_PATH_BYTES];
    char id[] = "AWS_ACCESS_KEY_ID=id";
    char secret[] = "AWS_SECRET_ACCESS_KEY=secret";
    char credentials[] = "AWS_SHARED_CREDENTIALS_FILE=/dev/null";
    char *variables[] = {config_variable, id, secret, credentials, NULL};
    char **original = environ;
    struct s3_profile profile;
    int descriptor = make_pipe(config, path);
    (void)snprintf(config_variable, sizeof(config_variable), "AWS_CONFIG_FILE=%s", path);
    environ = variables;
    CU_ASSERT_EQUAL(s3_profile_read(&status, &profile), STORE_OK);
    environ = original;
    (void)close(descriptor);
    return profile;
}

static void check_endpoint(const char *config, const char *expected)
{
    struct s3_profile profile = profile_of(config);
    const char *endpoint = profile.values[S3_ENDPOINT];
    CU_ASSERT_STRING_EQUAL(endpoint == NULL ? "" : endpoint, expected);
    s3_profile_deinit(&profile);
}

static bool warns(const char *config, enum s3_step_kind source, const char *text)
{
    struct s3_profile profile = profile_of(config);
    profile.source.steps[0].kind = source;
    CU_ASSERT_EQUAL(s3_address_locate(&status, &profile, &address), STORE_OK);
    unit_log_keep(LOGGER_WARNING);
    s3_warnings_log(&profile, &address);
    s3_profile_deinit(&profile);
    return unit_log_count_kept(text) > 0;
}

UNIT_TEST(s3, fips_and_dual_stack_get_a_warning_that_names_their_endpoint)
{
    CU_ASSERT(warns("[default]\nuse_fips_endpoint=True", S3_FROM_KEYS,
                    "//s3-fips.us-east-1.amazonaws.com "));
    CU_ASSERT(warns("[default]\nregion=cn-north-1\ns3=\n use_dualstack_endpoint=true", S3_FROM_KEYS,
                    "//s3.dualstack.cn-north-1.amazonaws.com.cn "));
    CU_ASSERT(warns("[default]\nuse_fips_endpoint=true", S3_FROM_ROLE, "AWS_ENDPOINT_URL_STS"));
    CU_ASSERT_FALSE(warns("[default]\nuse_fips_endpoint=false", S3_FROM_ROLE, "warning"));
    CU_ASSERT_FALSE(
        warns("[default]\nuse_fips_endpoint=true\nendpoint_url=http://a", S3_FROM_KEYS, "warning"));
}

/* The hosts of the FIPS regions are those of botocore 1.43. */
UNIT_TEST(s3, only_a_fips_region_changes_the_hosts)
{
    static const char *const cases[][3] = {
        {"[default]\nregion=fips-us-east-1", "abc.s3-fips.us-east-1.amazonaws.com",
         "sts-fips.us-east-1.amazonaws.com"},
        {"[default]\nregion=us-gov-west-1-fips", "abc.s3-fips.us-gov-west-1.amazonaws.com",
         "sts.us-gov-west-1.amazonaws.com"},
        {"[default]\nregion=us-east-2-fips\nuse_dualstack_endpoint=true",
         "abc.s3-fips.dualstack.us-east-2.amazonaws.com", "sts-fips.us-east-2.api.aws"},
        {"[default]\nuse_fips_endpoint=true\nuse_dualstack_endpoint=true",
         "abc.s3.us-east-1.amazonaws.com", "sts.us-east-1.amazonaws.com"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct s3_profile profile = profile_of(cases[i][0]);
        CU_ASSERT_EQUAL(s3_address_parse(&status, "s3://abc", &address), STORE_OK);
        CU_ASSERT_EQUAL(s3_address_locate(&status, &profile, &address), STORE_OK);
        CU_ASSERT_STRING_EQUAL(address.host, cases[i][1]);
        CU_ASSERT_PTR_NULL(strstr(address.region, "fips"));
        CU_ASSERT_EQUAL(s3_address_locate_sts(&status, &profile, &address), STORE_OK);
        CU_ASSERT_STRING_EQUAL(address.host, cases[i][2]);
        s3_profile_deinit(&profile);
    }
    CU_ASSERT_FALSE(warns(cases[2][0], S3_FROM_ROLE, "warning"));
}

UNIT_TEST(s3, the_config_file_names_an_endpoint_in_three_ways)
{
    check_endpoint("[default]\nendpoint_url = http://a\n", "http://a");
    check_endpoint("[default]\ns3 =\n  endpoint_url = http://b\nendpoint_url = http://a\n",
                   "http://b");
    check_endpoint("[default]\nservices = own\nendpoint_url = http://a\n[services own]\n"
                   "s3 =\n  endpoint_url = http://c\nsts =\n  endpoint_url = http://d\n",
                   "http://c");
    check_endpoint("[default]\nsts =\n endpoint_url = http://d\n[other]\nendpoint_url = http://e",
                   "");
}

/* Returns the URL that the source would ask, or "refused". The settings are separated by spaces. */
static const char *service_url(const char *settings)
{
    static char url[S3_TEXT_BYTES];
    char *copy = strdup(settings);
    char home[] = "HOME=/dev/null";
    char *variables[4] = {home};
    char **original = environ;
    char *rest = copy;
    for (size_t i = 1; rest != NULL; i++) {
        variables[i] = strsep(&rest, " ");
    }
    struct s3_profile profile;
    environ = variables;
    bool is_read = s3_profile_read(&status, &profile) == STORE_OK;
    environ = original;
    (void)snprintf(url, sizeof(url), "%s",
                   is_read ? profile.source.steps[0].values[S3_STEP_TARGET] : "refused");
    s3_profile_deinit(&profile);
    free(copy);
    return url;
}

UNIT_TEST(s3, instance_metadata_is_chosen_only_on_request)
{
    CU_ASSERT_STRING_EQUAL(service_url("AWS_REGION=eu-west-1"), "refused");
    CU_ASSERT_STRING_EQUAL(service_url("AWS_EC2_METADATA_DISABLED=true"), "refused");
    CU_ASSERT_STRING_EQUAL(service_url("AWS_EC2_METADATA_DISABLED=false"),
                           "http://169.254.169.254");
    CU_ASSERT_STRING_EQUAL(
        service_url("AWS_EC2_METADATA_DISABLED=False AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE=IPv6"),
        "http://[fd00:ec2::254]");
}

#define RELATIVE "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI="
#define FULL "AWS_CONTAINER_CREDENTIALS_FULL_URI="

UNIT_TEST(s3, container_credentials_need_tls_or_a_local_agent)
{
    const char *const allowed[] = {FULL "http://169.254.170.23/v1/credentials",
                                   FULL "http://[fd00:ec2::23]/v1", FULL "http://127.1.2.3:80/",
                                   FULL "http://localhost/", FULL "https://agent.example/"};
    const char *const refused[] = {FULL "http://agent.example/", FULL "http://127.0.0.1.example/",
                                   FULL "http://localhost@agent.example/",
                                   FULL "file:///etc/passwd", RELATIVE "@agent.example/"};
    for (size_t i = 0; i < sizeof(allowed) / sizeof(allowed[0]); i++) {
        CU_ASSERT_STRING_EQUAL(service_url(allowed[i]), allowed[i] + strlen(FULL));
    }
    for (size_t i = 0; i < sizeof(refused) / sizeof(refused[0]); i++) {
        CU_ASSERT_STRING_EQUAL(service_url(refused[i]), "refused");
    }
    CU_ASSERT_STRING_EQUAL(service_url(RELATIVE "/v2/credentials/1 " FULL "http://localhost/"),
                           "http://169.254.170.2/v2/credentials/1");
}

UNIT_TEST(s3, a_key_from_a_pipe_serves_several_handles)
{
    char path[PIPE_PATH_BYTES];
    int descriptor = make_pipe("AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE=\n", path);
    for (int handle = 0; handle < 2; handle++) {
        struct store_key key = {0};
        CU_ASSERT_EQUAL(store_key_read(&status, path, &key), STORE_OK);
        CU_ASSERT_EQUAL(key.bytes[STORE_KEY_BYTES - 1], 1);
    }
    (void)close(descriptor);
}

UNIT_TEST(s3, xml_is_whole_or_refused)
{
    const char *text = "\n <?xml version=\"1.0\"?> <R><A><B>x</B></A><B>1&amp;&#34;</B><C/></R>";
    struct s3_xml *root = s3_xml_parse(slice_of_string(text));
    CU_ASSERT_TRUE(s3_xml_is(root, "R"));
    CU_ASSERT_STRING_EQUAL(s3_xml_text(root, "B"), "1&\"");
    CU_ASSERT_STRING_EQUAL(s3_xml_text(root, "C"), "");
    s3_xml_free(root);
    for (size_t size = 0; size < strlen(text); size++) {
        CU_ASSERT_PTR_NULL(s3_xml_parse(slice_of(text, size)));
    }
    CU_ASSERT_PTR_NULL(s3_xml_parse(SLICE_LITERAL("<!DOCTYPE R [<!ENTITY e 'x'>]><R>&e;</R>")));
    struct buf large = {0};
    buf_append_format(&large, "<R>");
    for (int i = 0; i < 60000; i++) {
        buf_append_slice(&large, SLICE_LITERAL("<a/>"));
    }
    buf_append_format(&large, "</R>");
    CU_ASSERT_PTR_NULL(s3_xml_parse(buf_slice(&large)));
    buf_deinit(&large);
}
