/* s3_role.c -- see s3_role.h. Sources: "AWS Security Token Service API Reference"; "Amazon EC2 User
 * Guide", "Retrieve security credentials from instance metadata".
 *
 * The functions of a step record only the cause of a failure. s3_role_fetch adds the rest.
 */
#include "cli/store/s3_role.h"

#include <jansson.h>

#include "cli/ctl_moment.h"
#include "cli/store/s3_process.h"
#include "cli/store/store_text.h"

enum { AGENT_SILENCE_SECONDS = 5 };

#define INSTANCE_ROLES "/latest/meta-data/iam/security-credentials/"

static const char *const REMEDIES[] = {
    [S3_FROM_ROLE] = "check the role's trust policy, the source's permission sts:AssumeRole, and "
                     "the way to STS (AWS_ENDPOINT_URL_STS)",
    [S3_FROM_WEB_IDENTITY] = "check the token file, the role's trust policy, and the way to STS "
                             "(AWS_ENDPOINT_URL_STS)",
    [S3_FROM_PROCESS] = "run the command by hand; it must print JSON with \"Version\": 1, "
                        "AccessKeyId and SecretAccessKey",
    [S3_FROM_CONTAINER] = "check the task's role or the Pod Identity association, and the "
                          "AWS_CONTAINER_ variables",
    [S3_FROM_INSTANCE] = "attach a role to the instance and enable IMDSv2; a container needs a "
                         "hop limit of 2",
};

struct fetch {
    struct s3_client *client;
    char *const *values;  /* of the step */
    struct s3_keys *keys; /* the result of the previous step, and then of this one */
    struct buf token;     /* proves our identity to the service */
    struct buf headers;   /* of the next request */
    struct buf body;      /* of the last reply */
};

/* ---- Requests ---- */

static enum store_outcome explain_status(struct fetch *fetch, long status)
{
    struct s3_xml *xml = s3_xml_parse(buf_slice(&fetch->body));
    const struct s3_xml *error = s3_xml_child(xml, "Error");
    const char *code = s3_xml_text(error, "Code");
    const char *message = s3_keys_censor(fetch->keys, s3_xml_text(error, "Message"));
    if (buf_size(&fetch->token) > 0 && strstr(message, store_text_string(&fetch->token)) != NULL) {
        message = "";
    }
    /* STS reports InvalidIdentityToken also if it could not fetch the issuer's keys in time. */
    bool is_temporary =
        status >= 500 || status == 429 || status == 408 || strstr(code, "Throttl") != NULL ||
        strcmp(code, "IDPCommunicationError") == 0 || strcmp(code, "InvalidIdentityToken") == 0;
    char text[S3_TEXT_BYTES];
    s3_http_describe(text, status, code, message);
    s3_xml_free(xml);
    return store_fail(fetch->client->status, is_temporary ? STORE_UNAVAILABLE : STORE_REFUSED, "%s",
                      text);
}

/* Sends the request with the collected headers, and replaces the body. */
static enum store_outcome ask(struct fetch *fetch, const char *url, struct s3_request request)
{
    struct s3_reply reply;
    store_text_wipe(&fetch->body);
    request.reply_body = &fetch->body;
    s3_http_send(fetch->client, &request, url, buf_slice(&fetch->headers), &reply);
    store_text_wipe(&fetch->headers);
    if (reply.transfer == S3_STOPPED) {
        return STORE_STOPPED;
    }
    if (reply.transfer != S3_COMPLETE) {
        return store_fail(fetch->client->status,
                          reply.transfer == S3_UNTRUSTED ? STORE_REFUSED : STORE_UNAVAILABLE, "%s",
                          reply.problem);
    }
    return reply.status == 200 ? STORE_OK : explain_status(fetch, reply.status);
}

/* Asks a service on this machine, which a proxy could not reach and must not overhear. */
static enum store_outcome ask_agent(struct fetch *fetch, const char *method, const char *path)
{
    struct buf url = {0};
    buf_append_format(&url, "%s%s", fetch->values[S3_STEP_TARGET], path);
    struct s3_request request = {
        .method = method, .silence_seconds = AGENT_SILENCE_SECONDS, .avoids_proxy = true};
    enum store_outcome outcome = ask(fetch, store_text_string(&url), request);
    buf_deinit(&url);
    return outcome;
}

static void add_header(struct fetch *fetch, const char *name, const char *value)
{
    buf_append_format(&fetch->headers, "%s: %s", name, value);
    buf_append_byte(&fetch->headers, '\0');
}

static enum store_outcome take_token(struct fetch *fetch, struct slice text)
{
    buf_append_slice(&fetch->token, store_text_trim(text));
    if (buf_size(&fetch->token) == 0 || store_text_has_control(store_text_string(&fetch->token))) {
        return store_fail(fetch->client->status, STORE_REFUSED,
                          "the token is empty, or has a line break or control character");
    }
    return STORE_OK;
}

static enum store_outcome read_token_file(struct fetch *fetch)
{
    const char *path = fetch->values[S3_STEP_TOKEN_FILE];
    struct buf text = {0};
    int error = store_text_read(path, &text);
    enum store_outcome outcome = error == 0
                                     ? take_token(fetch, buf_slice(&text))
                                     : store_fail(fetch->client->status, STORE_REFUSED,
                                                  "cannot read %s: %s", path, strerror(error));
    store_text_wipe(&text);
    return outcome;
}

/* ---- Replies ---- */

/* A missing text is "". */
static enum store_outcome take_keys(struct fetch *fetch, const char *const parts[S3_KEY_PARTS],
                                    const char *expiry)
{
    struct ctl_moment moment = {.is_time = true};
    s3_keys_clear(fetch->keys);
    for (enum s3_key_part i = 0; i < S3_KEY_PARTS; i++) {
        s3_config_offer(&fetch->keys->parts[i], store_text_trim(slice_of_string(parts[i])));
    }
    if (s3_keys_find_flaw(fetch->keys) != S3_KEY_PARTS) {
        return store_fail(fetch->client->status, STORE_REFUSED, "the reply has no valid keys");
    }
    if (expiry[0] != '\0' && !(ctl_moment_parse(expiry, UINT64_MAX, &moment) && moment.is_time)) {
        return store_fail(fetch->client->status, STORE_REFUSED,
                          "the reply's Expiration is no ISO 8601 time");
    }
    fetch->keys->expiry_ms = moment.unix_ms;
    return STORE_OK;
}

static const char *text_of(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));
    return text == NULL ? "" : text;
}

static enum store_outcome take_json(struct fetch *fetch, bool is_from_process)
{
    json_t *object = json_loads(store_text_string(&fetch->body), 0, NULL);
    const char *const parts[] = {text_of(object, "AccessKeyId"), text_of(object, "SecretAccessKey"),
                                 text_of(object, is_from_process ? "SessionToken" : "Token")};
    enum store_outcome outcome =
        is_from_process && json_integer_value(json_object_get(object, "Version")) != 1
            ? store_fail(fetch->client->status, STORE_REFUSED, "its output has an unknown format")
            : take_keys(fetch, parts, text_of(object, "Expiration"));
    json_decref(object);
    return outcome;
}

static enum store_outcome take_xml(struct fetch *fetch, const char *result)
{
    struct s3_xml *xml = s3_xml_parse(buf_slice(&fetch->body));
    const struct s3_xml *keys = s3_xml_child(s3_xml_child(xml, result), "Credentials");
    const char *const parts[] = {s3_xml_text(keys, "AccessKeyId"),
                                 s3_xml_text(keys, "SecretAccessKey"),
                                 s3_xml_text(keys, "SessionToken")};
    enum store_outcome outcome = take_keys(fetch, parts, s3_xml_text(keys, "Expiration"));
    s3_xml_free(xml);
    return outcome;
}

/* ---- Sources ---- */

static void append_form(struct buf *form, struct fetch *fetch, bool has_token)
{
    const char *session = fetch->values[S3_STEP_SESSION_NAME];
    const struct s3_header fields[] = {
        {"Action", has_token ? "AssumeRoleWithWebIdentity" : "AssumeRole"},
        {"Version", "2011-06-15"},
        {"RoleArn", fetch->values[S3_STEP_TARGET]},
        {"RoleSessionName", session == NULL ? "quorumctl" : session},
        {"ExternalId", fetch->values[S3_STEP_EXTERNAL_ID]},
        {"DurationSeconds", fetch->values[S3_STEP_DURATION]},
        {"WebIdentityToken", has_token ? store_text_string(&fetch->token) : NULL},
    };
    for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++) {
        if (fields[i].value != NULL) {
            s3_append_parameter(form, fields[i].name, fields[i].value);
        }
    }
}

/* The request proves our identity with the token, or else with a signature. */
static enum store_outcome from_sts(struct fetch *fetch, bool has_token)
{
    struct s3_address sts;
    if (s3_address_locate_sts(fetch->client->status, &fetch->client->profile, &sts) != STORE_OK ||
        (has_token && read_token_file(fetch) != STORE_OK)) {
        return STORE_REFUSED;
    }
    struct buf form = {0};
    struct buf url = {0};
    append_form(&form, fetch, has_token);
    struct s3_signing signing = {
        .keys = fetch->keys,
        .service = "sts",
        .region = sts.region,
        .time = time(NULL),
        .method = "POST",
        .host = sts.host,
        .path = sts.base_path[0] == '\0' ? "/" : sts.base_path,
        .query = "",
        .headers = {{"content-type", "application/x-www-form-urlencoded; charset=utf-8"}},
        .body = buf_slice(&form),
    };
    if (has_token) {
        add_header(fetch, signing.headers[0].name, signing.headers[0].value);
    } else {
        s3_sign(&signing, &fetch->headers);
    }
    buf_append_format(&url, "%s://%s%s", sts.is_https ? "https" : "http", sts.host, signing.path);
    enum store_outcome outcome = ask(fetch, store_text_string(&url),
                                     (struct s3_request){.method = "POST", .body = signing.body});
    store_text_wipe(&form);
    buf_deinit(&url);
    return outcome == STORE_OK
               ? take_xml(fetch, has_token ? "AssumeRoleWithWebIdentityResult" : "AssumeRoleResult")
               : outcome;
}

static enum store_outcome from_process(struct fetch *fetch)
{
    enum store_outcome outcome =
        s3_process_run(fetch->client->status, fetch->values[S3_STEP_TARGET], &fetch->body);
    return outcome == STORE_OK ? take_json(fetch, true) : outcome;
}

static enum store_outcome from_container(struct fetch *fetch)
{
    enum store_outcome outcome = STORE_OK;
    if (fetch->values[S3_STEP_TOKEN_FILE] != NULL) {
        outcome = read_token_file(fetch);
    } else if (fetch->values[S3_STEP_TOKEN] != NULL) {
        outcome = take_token(fetch, slice_of_string(fetch->values[S3_STEP_TOKEN]));
    }
    add_header(fetch, "accept", "application/json");
    if (buf_size(&fetch->token) > 0) {
        add_header(fetch, "authorization", store_text_string(&fetch->token));
    }
    outcome = outcome == STORE_OK ? ask_agent(fetch, "GET", "") : outcome;
    return outcome == STORE_OK ? take_json(fetch, false) : outcome;
}

/* The role is "" for the list of roles. */
static enum store_outcome ask_instance(struct fetch *fetch, struct slice role)
{
    struct buf path = {0};
    buf_append_format(&path, INSTANCE_ROLES);
    buf_append_slice(&path, role);
    add_header(fetch, "x-aws-ec2-metadata-token", store_text_string(&fetch->token));
    enum store_outcome outcome = ask_agent(fetch, "GET", store_text_string(&path));
    buf_deinit(&path);
    return outcome;
}

/* IMDSv2 only: a failure of the token's request never leads to a request without a token. */
static enum store_outcome from_instance(struct fetch *fetch)
{
    add_header(fetch, "x-aws-ec2-metadata-token-ttl-seconds", "21600");
    enum store_outcome outcome = ask_agent(fetch, "PUT", "/latest/api/token");
    outcome = outcome == STORE_OK ? take_token(fetch, buf_slice(&fetch->body)) : outcome;
    outcome = outcome == STORE_OK ? ask_instance(fetch, SLICE_LITERAL("")) : outcome;
    if (outcome != STORE_OK) {
        return outcome;
    }
    const char *roles = store_text_string(&fetch->body);
    outcome = ask_instance(fetch, slice_of(roles, strspn(roles, STORE_ALPHANUMERIC "+=,.@_-")));
    return outcome == STORE_OK ? take_json(fetch, false) : outcome;
}

static enum store_outcome perform(struct fetch *fetch, enum s3_step_kind kind)
{
    switch (kind) {
    case S3_FROM_KEYS:
        break;
    case S3_FROM_ROLE:
    case S3_FROM_WEB_IDENTITY:
        return from_sts(fetch, kind == S3_FROM_WEB_IDENTITY);
    case S3_FROM_PROCESS:
        return from_process(fetch);
    case S3_FROM_CONTAINER:
        return from_container(fetch);
    case S3_FROM_INSTANCE:
        return from_instance(fetch);
    }
    (void)s3_keys_assign(fetch->keys, &fetch->client->profile.source.keys);
    return STORE_OK;
}

enum store_outcome s3_role_fetch(struct s3_client *client, struct s3_keys *keys)
{
    const struct s3_source *source = &client->profile.source;
    for (uint32_t left = source->count; left > 0; left--) {
        const struct s3_step *step = &source->steps[left - 1];
        struct fetch fetch = {.client = client, .values = step->values, .keys = keys};
        enum store_outcome outcome = perform(&fetch, step->kind);
        store_text_wipe(&fetch.token);
        store_text_wipe(&fetch.headers);
        store_text_wipe(&fetch.body);
        if (outcome != STORE_OK) {
            return store_fail(client->status, outcome,
                              "cannot get credentials for %s from %s: %s; %s",
                              client->address.location, step->values[S3_STEP_ORIGIN],
                              client->status->error, REMEDIES[step->kind]);
        }
    }
    return STORE_OK;
}
