/* init_secrets.c -- see init_secrets.h. */
#include "cli/init/init_secrets.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/config_text.h"
#include "cli/ctl_text.h"
#include "cli/data/ctl_data.h"
#include "cli/init/init_files.h"
#include "tls/tls_issue.h"

#define CA_CERTIFICATE "ca.crt"
#define CA_KEY "secrets/ca.key"
#define AWS_SETTINGS "secrets/aws.env"

enum {
    RANDOM_BYTES = 32,
    CA_DAYS = 20 * 365,
    CA_NAME_BYTES = 4,
    TEXT_BYTES_MIN = 16,
    TEXT_BYTES_MAX = 128
};

static const char *const names[INIT_SECRETS] = {
    "secrets/cluster-secret",    "secrets/admin-password",   "secrets/app-password",
    "secrets/archiver-password", "secrets/monitor-password", "secrets/archive.key"};

static bool put_random(size_t size, struct buf *out)
{
    uint8_t bytes[RANDOM_BYTES];
    const bool is_drawn = ctl_data_draw(bytes, size);
    ctl_text_hex(out, slice_of(bytes, is_drawn ? size : 0));
    return is_drawn;
}

static bool put_password(struct buf *out)
{
    const bool is_drawn = put_random(RANDOM_BYTES, out);
    buf_append_byte(out, '\n');
    return is_drawn;
}

static bool create(const char *directory, const char *name, bool (*make)(struct buf *out))
{
    struct buf text = {0};
    const bool is_there = init_files_exist(directory, name) ||
                          (make(&text) && init_files_write(directory, name, buf_slice(&text)));
    buf_deinit(&text);
    return is_there;
}

/* An operator may have saved the file with an editor. */
static bool read_text(const char *directory, const char *name, struct buf *out)
{
    struct buf content = {0};
    const bool is_read = init_files_read(directory, name, &content);
    struct slice text = buf_slice(&content);
    bool is_good = is_read && config_text_begin(&text) == NULL;
    while (text.size > 0 && isspace(text.bytes[text.size - 1])) {
        text.size--;
    }
    buf_append_slice(out, text);
    is_good = is_good && text.size >= TEXT_BYTES_MIN && text.size <= TEXT_BYTES_MAX &&
              config_word_is_bare(text) && text.bytes[0] != '#';
    if (is_read && !is_good) {
        (void)fprintf(stderr,
                      "quorumctl: %s/%s must hold 16 to 128 ASCII characters, without blanks, "
                      "quotes, backslashes or a leading '#'\n",
                      directory, name);
    }
    buf_deinit(&content);
    return is_good;
}

static bool issue(const char *directory, const char *name, const struct tls_request *request)
{
    struct buf certificate = {0};
    const bool is_issued = tls_issue_certificate(request, &certificate);
    if (!is_issued) {
        (void)fprintf(stderr,
                      "quorumctl: cannot issue %s/%s: a key is damaged or encrypted, or " CA_KEY
                      " does not belong to " CA_CERTIFICATE
                      "; restore them from your copy of the directory\n",
                      directory, name);
    }
    const bool is_written = is_issued && init_files_write(directory, name, buf_slice(&certificate));
    buf_deinit(&certificate);
    return is_written;
}

/* The name is unique, so that a client can trust the CAs of several deployments. */
static bool create_ca(const char *directory)
{
    struct buf key = {0};
    struct buf name = {0};
    buf_append_format(&name, "Quorum CA ");
    bool is_done = put_random(CA_NAME_BYTES, &name) && create(directory, CA_KEY, tls_issue_key) &&
                   init_files_read(directory, CA_KEY, &key);
    buf_append_byte(&name, '\0');
    const struct tls_request request = {
        .name = (const char *)buf_slice(&name).bytes, .days = CA_DAYS, .key = buf_slice(&key)};
    is_done = is_done && issue(directory, CA_CERTIFICATE, &request);
    buf_deinit(&key);
    buf_deinit(&name);
    return is_done;
}

/* Temporary keys would expire, so they are left out. */
static bool put_aws(struct buf *out)
{
    static const char *const variables[] = {
        "AWS_ACCESS_KEY_ID",       "AWS_SECRET_ACCESS_KEY",      "AWS_REGION",
        "AWS_DEFAULT_REGION",      "AWS_ENDPOINT_URL",           "AWS_ENDPOINT_URL_S3",
        "AWS_S3_ADDRESSING_STYLE", "AWS_SERVER_SIDE_ENCRYPTION", "AWS_SSE_KMS_KEY_ID"};
    const char *token = getenv("AWS_SESSION_TOKEN");
    for (size_t i = token != NULL && token[0] != '\0' ? 2 : 0;
         i < sizeof(variables) / sizeof(variables[0]); i++) {
        const char *value = getenv(variables[i]);
        if (value == NULL || value[0] == '\0') {
            continue;
        }
        buf_append_format(out, "%s=\"", variables[i]);
        for (; *value != '\0'; value++) { /* as both the shell and systemd read it */
            buf_append_format(out, strchr("\"\\$`", *value) != NULL ? "\\%c" : "%c", *value);
        }
        buf_append_format(out, "\"\n");
    }
    return buf_size(out) > 0;
}

static bool load_aws(const char *directory, struct buf *out)
{
    if (init_files_exist(directory, AWS_SETTINGS)) {
        return init_files_read(directory, AWS_SETTINGS, out);
    }
    return !put_aws(out) || init_files_write(directory, AWS_SETTINGS, buf_slice(out));
}

bool init_secrets_load(const char *directory, const struct init_plan *plan, bool is_new,
                       struct init_secrets *out)
{
    bool is_done = true;
    for (int i = 0; i < INIT_SECRETS && is_done; i++) {
        is_done = (!is_new || create(directory, names[i], put_password)) &&
                  read_text(directory, names[i], &out->texts[i]);
    }
    return is_done &&
           (!is_new || init_files_exist(directory, CA_CERTIFICATE) || create_ca(directory)) &&
           init_files_read(directory, CA_CERTIFICATE, &out->ca_certificate) &&
           (strncmp(plan->archive, "s3:", 3) != 0 || load_aws(directory, &out->aws));
}

/* The files may have been copied from another machine's folder. */
static bool is_certified(const char *directory, const char *name, const char *key_name,
                         const char *host)
{
    struct buf certificate = {0};
    struct buf key = {0};
    const bool matches = init_files_exist(directory, key_name) &&
                         init_files_exist(directory, name) &&
                         init_files_read(directory, key_name, &key) &&
                         init_files_read(directory, name, &certificate) &&
                         tls_issue_matches(buf_slice(&certificate), buf_slice(&key), host);
    buf_deinit(&certificate);
    buf_deinit(&key);
    return matches;
}

bool init_secrets_certify(const char *directory, const struct init_secrets *secrets,
                          const struct init_machine *machine, const char *aliases, bool renews)
{
    char key_name[PATH_MAX];
    char name[PATH_MAX];
    (void)snprintf(key_name, sizeof(key_name), "machines/%s/node.key", machine->host);
    (void)snprintf(name, sizeof(name), "machines/%s/node.crt", machine->host);
    char hosts[INIT_HOST_BYTES + INIT_BALANCER_BYTES];
    (void)snprintf(hosts, sizeof(hosts), "%s,%s", machine->host, aliases);
    if (!renews && is_certified(directory, name, key_name, hosts)) {
        return true;
    }
    struct buf key = {0};
    struct buf ca_key = {0};
    struct buf former = {0};
    const bool is_done =
        (!is_certified(directory, name, key_name, machine->host) ||
         init_files_read(directory, name, &former)) &&
        init_files_read(directory, CA_KEY, &ca_key) && create(directory, key_name, tls_issue_key) &&
        init_files_read(directory, key_name, &key) &&
        issue(directory, name,
              &(struct tls_request){.name = machine->id,
                                    .host = hosts,
                                    .former = buf_slice(&former),
                                    .days = INIT_CERTIFICATE_DAYS,
                                    .key = buf_slice(&key),
                                    .ca_certificate = buf_slice(&secrets->ca_certificate),
                                    .ca_key = buf_slice(&ca_key)});
    buf_deinit(&key);
    buf_deinit(&ca_key);
    buf_deinit(&former);
    return is_done;
}

void init_secrets_deinit(struct init_secrets *secrets)
{
    for (int i = 0; i < INIT_SECRETS; i++) {
        buf_deinit(&secrets->texts[i]);
    }
    buf_deinit(&secrets->ca_certificate);
    buf_deinit(&secrets->aws);
}
