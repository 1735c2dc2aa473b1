/* s3_address.c -- see s3_address.h. Errors repeat no URL, because it may contain a password. */
#include "cli/store/s3_address.h"

#include <ctype.h>
#include <curl/curl.h>
#include <stdio.h>

#include "cli/store/store_text.h"

enum {
    DNS_LABEL_BYTES_MAX = 63,
    /* A key may have 1,024 bytes, and the names need some. */
    PREFIX_BYTES_MAX = 700,
};

static enum store_outcome parse_prefix(struct store_status *status, const char *text, char *prefix)
{
    size_t used = 0;
    prefix[0] = '\0';
    for (text += strspn(text, "/"); *text != '\0'; text += strspn(text, "/")) {
        size_t size = strcspn(text, "/");
        bool is_bad = (size <= 2 && strspn(text, ".") == size) || used + size > PREFIX_BYTES_MAX;
        for (size_t i = 0; i < size; i++) {
            is_bad = is_bad || iscntrl((unsigned char)text[i]);
        }
        if (is_bad) {
            return store_fail(status, STORE_REFUSED,
                              "the prefix in s3://BUCKET/PREFIX has \".\" or \"..\" as a part, a "
                              "control character, or more than %d bytes; choose another prefix",
                              PREFIX_BYTES_MAX);
        }
        used += (size_t)snprintf(prefix + used, S3_TEXT_BYTES - used, "%.*s/", (int)size, text);
        text += size;
    }
    return STORE_OK;
}

enum store_outcome s3_address_parse(struct store_status *status, const char *url,
                                    struct s3_address *address)
{
    if (strncasecmp(url, "s3://", strlen("s3://")) != 0) {
        return store_fail(status, STORE_REFUSED,
                          "the location is a URL that does not begin with s3://; write "
                          "s3://BUCKET/PREFIX, and name another server with AWS_ENDPOINT_URL");
    }
    const char *bucket = url + strlen("s3://");
    size_t size = strspn(bucket, STORE_ALPHANUMERIC "-_.");
    if (!isalnum((unsigned char)bucket[0]) || size >= sizeof(address->bucket) ||
        (bucket[size] != '/' && bucket[size] != '\0')) {
        return store_fail(status, STORE_REFUSED,
                          "the location has no valid bucket name; write s3://BUCKET/PREFIX, with "
                          "the server in AWS_ENDPOINT_URL and the credentials in AWS_ACCESS_KEY_ID "
                          "and AWS_SECRET_ACCESS_KEY");
    }
    (void)snprintf(address->bucket, sizeof(address->bucket), "%.*s", (int)size, bucket);
    enum store_outcome outcome = parse_prefix(status, bucket + size, address->prefix);
    (void)snprintf(address->location, sizeof(address->location), "s3://%s/%s", address->bucket,
                   address->prefix);
    return outcome;
}

static const char *region_of(const struct s3_profile *profile)
{
    return profile->values[S3_REGION] == NULL ? "us-east-1" : profile->values[S3_REGION];
}

/* As in botocore, the regions fips-NAME and NAME-fips mean the FIPS endpoints of NAME. */
static struct slice without_fips(const char *region)
{
    const size_t affix = strlen("fips-");
    const struct slice name = slice_of_string(region);
    return strncmp(region, "fips-", affix) == 0 ? slice_of_string(region + affix)
           : slice_ends_with(name, "-fips")     ? slice_of(region, name.size - affix)
                                                : name;
}

bool s3_address_has_fips_region(const struct s3_profile *profile)
{
    return without_fips(region_of(profile)).size < strlen(region_of(profile));
}

/* Only a FIPS region changes the host, because no earlier version could reach one. Otherwise, an
 * upgrade could move a working archiver to a host that its firewall blocks. */
static void locate_at_amazon(const struct s3_profile *profile, struct s3_address *address,
                             const char *service)
{
    const struct slice region = without_fips(address->region);
    memmove(address->region, region.bytes, region.size);
    address->region[region.size] = '\0';
    const bool is_sts = strcmp(service, "sts") == 0;
    const bool is_fips = s3_address_has_fips_region(profile);
    const bool is_dual = is_fips && s3_profile_is_true(profile, S3_DUAL_STACK);
    const bool is_always_fips = is_sts && !is_dual && strncmp(address->region, "us-gov-", 7) == 0;
    (void)snprintf(address->host, sizeof(address->host), "%s%s%s.%s.%s%s", service,
                   is_fips && !is_always_fips ? "-fips" : "",
                   is_dual && !is_sts ? ".dualstack" : "", address->region,
                   is_dual && is_sts ? "api.aws" : "amazonaws.com",
                   strncmp(address->region, "cn-", 3) == 0 ? ".cn" : "");
    address->base_path[0] = '\0';
    address->is_https = true;
}

/* Copies a part of the URL, or "". */
static void copy_part(CURLU *url, CURLUPart part, char out[S3_NAME_BYTES])
{
    char *text = NULL;
    bool has_part = curl_url_get(url, part, &text, CURLU_NO_DEFAULT_PORT) == CURLUE_OK;
    (void)snprintf(out, S3_NAME_BYTES, "%s", has_part ? text : "");
    curl_free(text);
}

static bool locate_at_endpoint(struct s3_address *address, const char *endpoint)
{
    char scheme[S3_NAME_BYTES];
    char host[S3_NAME_BYTES];
    char port[S3_NAME_BYTES];
    char path[S3_NAME_BYTES];
    CURLU *url = curl_url();
    bool is_url = strlen(endpoint) < S3_NAME_BYTES && strpbrk(endpoint, "@?#") == NULL &&
                  curl_url_set(url, CURLUPART_URL, endpoint, 0) == CURLUE_OK;
    copy_part(url, CURLUPART_SCHEME, scheme);
    copy_part(url, CURLUPART_HOST, host);
    copy_part(url, CURLUPART_PORT, port);
    copy_part(url, CURLUPART_PATH, path);
    curl_url_cleanup(url);
    for (size_t size = strlen(path); size > 0 && path[size - 1] == '/'; size--) {
        path[size - 1] = '\0';
    }
    (void)snprintf(address->host, sizeof(address->host), "%s%s%s", host, port[0] == '\0' ? "" : ":",
                   port);
    (void)snprintf(address->base_path, sizeof(address->base_path), "%s", path);
    address->is_https = strcmp(scheme, "https") == 0;
    return is_url && (address->is_https || strcmp(scheme, "http") == 0);
}

static bool is_region(const char *text)
{
    size_t size = strspn(text, STORE_ALPHANUMERIC "-_");
    return size > 0 && size <= DNS_LABEL_BYTES_MAX && text[size] == '\0';
}

/* Sets the address of a service without a bucket. The region must be set. */
static bool locate_service(const struct s3_profile *profile, struct s3_address *address,
                           const char *service, const char *endpoint)
{
    address->is_amazon = endpoint == NULL;
    if (address->is_amazon) {
        locate_at_amazon(profile, address, service);
    }
    return address->is_amazon || locate_at_endpoint(address, endpoint);
}

/* Amazon's certificates do not cover a bucket name with dots, and an IP address has no subdomains.
 */
static bool is_bucket_in_host(const struct s3_address *address, const char *style)
{
    bool is_asked = style != NULL && strcasecmp(style, "virtual") == 0;
    bool is_auto = style == NULL || strcasecmp(style, "auto") == 0;
    size_t size = strspn(address->bucket, "abcdefghijklmnopqrstuvwxyz0123456789-.");
    bool is_name = size <= DNS_LABEL_BYTES_MAX && address->bucket[size] == '\0' &&
                   !(address->is_amazon && strchr(address->bucket, '.') != NULL);
    bool is_ip =
        address->host[0] == '[' || address->host[strspn(address->host, "0123456789.:")] == '\0';
    return is_name && !is_ip && (is_asked || (is_auto && address->is_amazon));
}

static bool locate_bucket(const struct s3_profile *profile, struct s3_address *address)
{
    if (!locate_service(profile, address, "s3", profile->values[S3_ENDPOINT])) {
        return false;
    }
    const struct s3_address server = *address;
    if (is_bucket_in_host(address, profile->values[S3_ADDRESSING])) {
        (void)snprintf(address->host, sizeof(address->host), "%s.%.*s", server.bucket,
                       2 * S3_NAME_BYTES, server.host);
    } else {
        (void)snprintf(address->base_path, sizeof(address->base_path), "%.*s/%s", S3_NAME_BYTES,
                       server.base_path, server.bucket);
    }
    return true;
}

enum store_outcome s3_address_locate(struct store_status *status, const struct s3_profile *profile,
                                     struct s3_address *address)
{
    const char *style = profile->values[S3_ADDRESSING];
    if (style != NULL && strcasecmp(style, "auto") != 0 && strcasecmp(style, "path") != 0 &&
        strcasecmp(style, "virtual") != 0) {
        return store_fail(status, STORE_REFUSED,
                          "the addressing style is invalid; set AWS_S3_ADDRESSING_STYLE or "
                          "addressing_style to auto, path or virtual");
    }
    if (!is_region(region_of(profile))) {
        return store_fail(status, STORE_REFUSED,
                          "the region is no valid name; set AWS_REGION to one such as eu-west-1");
    }
    (void)snprintf(address->region, sizeof(address->region), "%s", region_of(profile));
    if (!locate_bucket(profile, address)) {
        return store_fail(status, STORE_REFUSED,
                          "the endpoint of S3 is no valid URL; set AWS_ENDPOINT_URL to "
                          "https://HOST[:PORT] or http://HOST[:PORT], without credentials");
    }
    return STORE_OK;
}

bool s3_address_correct_region(const struct s3_profile *profile, const char *region,
                               struct s3_address *address)
{
    if (!is_region(region) || strcmp(region, address->region) == 0) {
        return false;
    }
    (void)snprintf(address->region, sizeof(address->region), "%s", region);
    return locate_bucket(profile, address);
}

enum store_outcome s3_address_locate_sts(struct store_status *status,
                                         const struct s3_profile *profile,
                                         struct s3_address *address)
{
    (void)snprintf(address->region, sizeof(address->region), "%s", region_of(profile));
    return locate_service(profile, address, "sts", profile->values[S3_STS_ENDPOINT])
               ? STORE_OK
               : store_fail(status, STORE_REFUSED, "the endpoint of STS is no valid URL");
}
