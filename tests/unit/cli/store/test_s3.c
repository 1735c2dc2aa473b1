/* test_s3.c -- signatures, addresses, settings and XML of S3. Nothing here makes a connection. */
#include <stdio.h>
#include <unistd.h>

#include "cli/store/s3_upload.h"
#include "cli/store/store_key.h"
#include "lib/unit.h"

enum { PIPE_PATH_BYTES = 32 };

static struct store_status status;
static struct s3_address address;

/* Source: "Amazon S3 API Reference", the example "GET Object" of Signature Version 4. */
UNIT_TEST(s3, the_signature_is_that_of_amazons_example)
{
    char id[] = "AKIAIOSFODNN7EXAMPLE";
    char secret[] = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY";
    struct s3_profile profile = {.values = {[S3_KEY_ID] = id, [S3_SECRET] = secret}};
    struct s3_signing signing = {
        .profile = &profile,
        .region = "us-east-1",
        .time = 1369353600,
        .method = "GET",
        .host = "examplebucket.s3.amazonaws.com",
        .path = "/test.txt",
        .query = "",
        .header = {"range", "bytes=0-9"},
    };
    struct buf headers = {0};
    s3_sign(&signing, &headers);
    buf_truncate(&headers, buf_size(&headers) - 1);
    CU_ASSERT_TRUE(slice_ends_with(
        buf_slice(&headers),
        "Signature=f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41"));
    buf_deinit(&headers);
}

static const char *bucket_url(const char *location, const char *region, const char *endpoint)
{
    static char url[3 * S3_TEXT_BYTES];
    struct s3_profile profile = {0};
    profile.values[S3_REGION] = region == NULL ? NULL : strdup(region);
    profile.values[S3_ENDPOINT] = endpoint == NULL ? NULL : strdup(endpoint);
    CU_ASSERT_EQUAL(s3_address_parse(&status, location, &address), STORE_OK);
    CU_ASSERT_EQUAL(s3_address_locate(&status, &profile, &address), STORE_OK);
    s3_profile_deinit(&profile);
    (void)snprintf(url, sizeof(url), "%s://%s%s", address.is_https ? "https" : "http", address.host,
                   address.bucket_path);
    return url;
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

static void check_endpoint(const char *config, const char *expected)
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
    const char *endpoint = profile.values[S3_ENDPOINT];
    CU_ASSERT_STRING_EQUAL(endpoint == NULL ? "" : endpoint, expected);
    s3_profile_deinit(&profile);
    (void)close(descriptor);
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
