/* s3_sign.c -- see s3_sign.h. */
#include "cli/store/s3_sign.h"

#include <openssl/sha.h>
#include <stdlib.h>

#include "cli/ctl_text.h"
#include "cli/store/store_text.h"
#include "tls/shared_secret.h"

enum { HEADERS_MAX = 4 + S3_HEADERS_MAX, DATE_BYTES = 8, TIME_BYTES = 32 };

static void append_encoded(struct buf *out, const char *text, const char *kept)
{
    for (; *text != '\0'; text++) {
        if (strchr(kept, *text) != NULL) {
            buf_append_byte(out, (uint8_t)*text);
        } else {
            buf_append_format(out, "%%%02X", (unsigned char)*text);
        }
    }
}

void s3_append_path(struct buf *out, const char *text)
{
    append_encoded(out, text, STORE_ALPHANUMERIC "-_.~/");
}

void s3_append_parameter(struct buf *query, const char *name, const char *value)
{
    buf_append_format(query, "%s%s=", buf_size(query) > 0 ? "&" : "", name);
    append_encoded(query, value, STORE_ALPHANUMERIC "-_.~");
}

static void append_sha256(struct buf *out, struct slice bytes)
{
    uint8_t hash[SHA256_DIGEST_LENGTH];
    (void)SHA256(bytes.bytes, bytes.size, hash);
    ctl_text_hex(out, slice_of(hash, sizeof(hash)));
}

static int compare_headers(const void *a, const void *b)
{
    return strcmp(((const struct s3_header *)a)->name, ((const struct s3_header *)b)->name);
}

/* Appends the credential scope and the signature of the canonical request to their buffers. */
static void sign_request(const struct s3_signing *signing, const char *time, struct slice request,
                         struct buf *scope, struct buf *signature)
{
    struct buf text = {0};
    struct buf key = {0};
    buf_append_format(scope, "%.*s/%s/%s/aws4_request", DATE_BYTES, time, signing->region,
                      signing->service);
    buf_append_format(&text, "AWS4-HMAC-SHA256\n%s\n%s\n", time, store_text_string(scope));
    append_sha256(&text, request);
    const struct slice steps[] = {slice_of(time, DATE_BYTES), slice_of_string(signing->region),
                                  slice_of_string(signing->service), SLICE_LITERAL("aws4_request"),
                                  buf_slice(&text)};
    buf_append_format(&key, "AWS4%s", signing->keys->parts[S3_SECRET]);
    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
        uint8_t hmac[SHARED_SECRET_PROOF_BYTES];
        shared_secret_prove(buf_slice(&key), steps[i], hmac);
        buf_clear(&key);
        buf_append(&key, hmac, sizeof(hmac));
    }
    ctl_text_hex(signature, buf_slice(&key));
    store_text_wipe(&key);
    buf_deinit(&text);
}

void s3_sign(const struct s3_signing *signing, struct buf *out)
{
    struct buf body_hash = {0};
    struct buf request = {0};
    struct buf names = {0};
    struct buf scope = {0};
    struct buf signature = {0};
    char time[TIME_BYTES];
    struct tm utc;
    (void)strftime(time, sizeof(time), "%Y%m%dT%H%M%SZ", gmtime_r(&signing->time, &utc));
    append_sha256(&body_hash, signing->body);

    bool is_s3 = strcmp(signing->service, "s3") == 0;
    struct s3_header headers[HEADERS_MAX] = {
        [S3_HEADERS_MAX] = {"host", signing->host},
        {"x-amz-content-sha256", is_s3 ? store_text_string(&body_hash) : NULL},
        {"x-amz-date", time},
        {"x-amz-security-token", signing->keys->parts[S3_TOKEN]},
    };
    memcpy(headers, signing->headers, sizeof(signing->headers));
    size_t count = 0;
    for (size_t i = 0; i < HEADERS_MAX; i++) {
        if (headers[i].value != NULL) {
            headers[count++] = headers[i];
        }
    }
    qsort(headers, count, sizeof(headers[0]), compare_headers);

    buf_append_format(&request, "%s\n%s\n%s\n", signing->method, signing->path, signing->query);
    for (size_t i = 0; i < count; i++) {
        buf_append_format(&request, "%s:%s\n", headers[i].name, headers[i].value);
        buf_append_format(&names, "%s%s", i == 0 ? "" : ";", headers[i].name);
        buf_append_format(out, "%s: %s", headers[i].name, headers[i].value);
        buf_append_byte(out, '\0');
    }
    buf_append_format(&request, "\n%s\n%s", store_text_string(&names),
                      store_text_string(&body_hash));
    sign_request(signing, time, buf_slice(&request), &scope, &signature);
    buf_append_format(out,
                      "authorization: AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%s, "
                      "Signature=%s",
                      signing->keys->parts[S3_KEY_ID], store_text_string(&scope),
                      store_text_string(&names), store_text_string(&signature));
    buf_append_byte(out, '\0');
    buf_deinit(&body_hash);
    buf_deinit(&request);
    buf_deinit(&names);
    buf_deinit(&scope);
    buf_deinit(&signature);
}
