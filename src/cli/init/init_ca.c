/* init_ca.c -- see init_ca.h. */
#include "cli/init/init_ca.h"

#include <stdio.h>

#include "cli/init/init_files.h"
#include "tls/tls_issue.h"

#define CA_KEY "secrets/ca.key"
#define NEXT_KEY "secrets/ca-next.key"

enum { CA_DAYS = 20 * 365, CERTIFICATE_DAYS = 730, CA_NAME_BYTES = 4 };

struct authority {
    struct buf chain; /* from the CA that signs to its root */
    struct buf key;   /* empty: somebody else signs */
};

static void authority_deinit(struct authority *authority)
{
    buf_deinit(&authority->chain);
    buf_deinit(&authority->key);
}

/* The name is unique, so that a client can trust the CAs of several deployments. */
static bool make_authority(struct authority *out)
{
    struct buf name = {0};
    buf_append_format(&name, "Quorum CA ");
    bool is_made = init_files_put_random(CA_NAME_BYTES, &name) &&
                   (buf_size(&out->key) > 0 || tls_issue_key(&out->key));
    buf_append_byte(&name, '\0');
    const struct tls_request request = {
        .name = (const char *)buf_slice(&name).bytes, .days = CA_DAYS, .key = buf_slice(&out->key)};
    is_made =
        is_made && (tls_issue_certificate(&request, &out->chain) ||
                    init_files_fail("cannot create a CA; delete " CA_KEY " if it is damaged"));
    buf_deinit(&name);
    return is_made;
}

static bool save_authority(const char *directory, const struct authority *authority,
                           const char *name, const char *key_name)
{
    return (buf_size(&authority->key) > 0
                ? init_files_write(directory, key_name, buf_slice(&authority->key))
                : init_files_remove(directory, key_name)) &&
           init_files_write(directory, name, buf_slice(&authority->chain));
}

bool init_ca_create(const char *directory)
{
    struct authority first = {0};
    const bool is_there =
        init_files_exist(directory, INIT_CA_TRUSTED) ||
        (init_files_read_optional(directory, CA_KEY, &first.key) && make_authority(&first) &&
         save_authority(directory, &first, INIT_CA_TRUSTED, CA_KEY));
    authority_deinit(&first);
    return is_there;
}

/* ---- The machines' certificates ---- */

enum renewal { RENEWS_NONE, RENEWS_CERTIFICATES, RENEWS_KEYS };

struct signing {
    const char *directory;
    enum renewal renewal;
    struct authority signer;
    bool is_first_ca; /* its chain is ca.crt, which the operator may have replaced */
    bool is_trial;    /* no signing requests are written */
    struct buf trusted;
    uint32_t unsigned_count;
};

struct credential {
    struct buf key;
    struct buf certificate;
};

static const char *request_name(const char *host, const char *ending, char out[PATH_MAX])
{
    (void)snprintf(out, PATH_MAX, "requests/%s.%s", host, ending);
    return out;
}

static bool check_permitted(const char *host, const char *problem)
{
    return problem == NULL ||
           init_files_fail("the CA cannot certify %s: %s. It must permit serverAuth, clientAuth "
                           "and the names of the machines and the load balancer; choose another "
                           "with 'quorumctl init change-ca'",
                           host, problem);
}

/* A company's CA may have name constraints that exclude localhost. */
static bool sign_here(const struct signing *signing, struct tls_request request,
                      struct credential *out)
{
    const char *problem = NULL;
    if (buf_size(&out->key) == 0 && !tls_issue_key(&out->key)) {
        return init_files_fail("cannot create a key");
    }
    request.key = buf_slice(&out->key);
    for (int tries = 0; tries == 0 || (tries == 1 && problem != NULL); tries++) {
        request.omits_localhost = tries == 1;
        buf_clear(&out->certificate);
        if (!tls_issue_certificate(&request, &out->certificate)) {
            return init_files_fail(
                "cannot issue a certificate for %s: a key is damaged or encrypted, or " CA_KEY
                " does not belong to the CA; restore them from your copy of the directory",
                request.name);
        }
        problem = signing->is_first_ca
                      ? NULL
                      : tls_issue_complete(&out->certificate, request.ca_certificate, true);
    }
    return check_permitted(request.name, problem);
}

/* Reads the signed certificate from requests/. If there is none, this leaves a signing request
 * there, and out has no certificate. */
static bool sign_elsewhere(struct signing *signing, const char *host, struct tls_request request,
                           struct credential *out)
{
    const char *directory = signing->directory;
    char name[PATH_MAX];
    struct buf text = {0};
    buf_clear(&out->key);
    bool is_done = init_files_create(directory, request_name(host, "key", name), tls_issue_key) &&
                   init_files_read(directory, name, &out->key);
    request.key = buf_slice(&out->key);
    request.omits_localhost = true;
    is_done =
        is_done &&
        (tls_issue_request(&request, &text) ||
         init_files_fail("%s/%s is damaged; delete it", directory, name)) &&
        init_files_write(directory, request_name(host, "csr", name), buf_slice(&text)) &&
        init_files_read_optional(directory, request_name(host, "crt", name), &out->certificate);
    buf_deinit(&text);
    if (!is_done || buf_size(&out->certificate) == 0) {
        signing->unsigned_count++;
        return is_done;
    }
    const char *problem = tls_issue_complete(&out->certificate, request.ca_certificate, true);
    if (problem == NULL &&
        !tls_issue_matches(buf_slice(&out->certificate), request.key, request.host)) {
        problem = "it has another key than the request, or lacks one of its names";
    }
    return problem == NULL || init_files_fail("%s/%s: %s. Have the deployment's CA sign %s.csr "
                                              "with its alternative names, for both "
                                              "serverAuth and clientAuth",
                                              directory, name, problem, host);
}

/* The files may come from another machine's folder, or from the time of an earlier CA. out has no
 * certificate if the present one stays. */
static bool certify(struct signing *signing, const struct init_machine *machine,
                    const char *aliases, struct credential *out)
{
    char folder[PATH_MAX];
    char hosts[INIT_HOST_BYTES + INIT_BALANCER_BYTES];
    struct buf former = {0};
    (void)snprintf(hosts, sizeof(hosts), "%s,%s", machine->host, aliases);
    bool is_done =
        init_files_read_optional(init_files_folder(signing->directory, machine->host, folder),
                                 "node.key", &out->key) &&
        init_files_read_optional(folder, "node.crt", &former);
    if (!tls_issue_matches(buf_slice(&former), buf_slice(&out->key), machine->host)) {
        buf_clear(&former);
    }
    const bool stays = signing->renewal == RENEWS_NONE &&
                       tls_issue_matches(buf_slice(&former), buf_slice(&out->key), hosts) &&
                       (signing->is_first_ca ||
                        tls_issue_complete(&former, buf_slice(&signing->trusted), false) == NULL);
    const struct tls_request request = {.name = machine->id,
                                        .host = hosts,
                                        .former = buf_slice(&former),
                                        .days = CERTIFICATE_DAYS,
                                        .ca_certificate = buf_slice(&signing->signer.chain),
                                        .ca_key = buf_slice(&signing->signer.key)};
    if (signing->renewal == RENEWS_KEYS) {
        buf_clear(&out->key);
    }
    if (is_done && !stays) {
        is_done = request.ca_key.size > 0 ? sign_here(signing, request, out)
                  : signing->is_trial
                      ? check_permitted(request.name,
                                        tls_issue_try_authority(request.ca_certificate, hosts))
                  : signing->is_first_ca
                      ? init_files_fail("%s needs a certificate, but %s/" CA_KEY
                                        " is missing. Restore it from your copy of "
                                        "the directory, or run 'quorumctl init change-ca'",
                                        machine->host, signing->directory)
                      : sign_elsewhere(signing, machine->host, request, out);
    }
    buf_deinit(&former);
    return is_done;
}

static bool save_credential(const char *directory, const char *host,
                            const struct credential *credential)
{
    char path[PATH_MAX];
    return init_files_write(init_files_folder(directory, host, path), "node.key",
                            buf_slice(&credential->key)) &&
           init_files_write(path, "node.crt", buf_slice(&credential->certificate)) &&
           init_files_remove(directory, request_name(host, "crt", path)) &&
           init_files_remove(directory, request_name(host, "csr", path)) &&
           init_files_remove(directory, request_name(host, "key", path));
}

/* No machine's folder changes before all certificates exist. */
static bool certify_all(struct signing *signing, const struct init_plan *plan, const char *name,
                        const char *key_name)
{
    const char *directory = signing->directory;
    struct credential issued[INIT_MACHINES_MAX] = {0};
    bool is_done = init_files_read(directory, INIT_CA_TRUSTED, &signing->trusted) &&
                   init_files_read(directory, name, &signing->signer.chain) &&
                   init_files_read_optional(directory, key_name, &signing->signer.key);
    for (uint32_t i = 0; i < plan->machines_count && is_done; i++) {
        is_done = certify(signing, &plan->machines[i], plan->balancer, &issued[i]);
    }
    if (is_done && signing->unsigned_count > 0) {
        is_done = init_files_fail("the deployment does not have its CA's key. Have the CA sign "
                                  "each %s/requests/HOST.csr, save the "
                                  "certificate beside it as HOST.crt, and run this command again "
                                  "(missing: %u). If nobody has the key, run "
                                  "'quorumctl init change-ca'",
                                  directory, signing->unsigned_count);
    }
    for (uint32_t i = 0; i < plan->machines_count; i++) {
        is_done = is_done && (buf_size(&issued[i].certificate) == 0 ||
                              save_credential(directory, plan->machines[i].host, &issued[i]));
        buf_deinit(&issued[i].key);
        buf_deinit(&issued[i].certificate);
    }
    buf_deinit(&signing->trusted);
    return is_done;
}

bool init_ca_certify(const char *directory, const struct init_plan *plan, bool renews)
{
    struct signing signing = {.directory = directory,
                              .renewal = renews ? RENEWS_CERTIFICATES : RENEWS_NONE,
                              .is_first_ca = !init_files_exist(directory, INIT_CA_ISSUER)};
    const bool is_done =
        certify_all(&signing, plan, signing.is_first_ca ? INIT_CA_TRUSTED : INIT_CA_ISSUER, CA_KEY);
    authority_deinit(&signing.signer);
    return is_done;
}

/* ---- Changing the CA ---- */

/* Removes certificates from a file, and adds the root of a chain. */
static bool edit_roots(const char *directory, const char *name, struct slice removed,
                       struct slice chain)
{
    struct buf roots = {0};
    const bool is_done = init_files_read_optional(directory, name, &roots) &&
                         (tls_issue_edit_roots(&roots, removed, chain) ||
                          init_files_fail("cannot change %s/%s, because a file ca*.crt is damaged; "
                                          "restore it from a machine's folder",
                                          directory, name)) &&
                         init_files_write(directory, name, buf_slice(&roots));
    buf_deinit(&roots);
    return is_done;
}

static bool read_authority(const char *chain_path, const char *key_path, struct authority *out)
{
    if (!init_files_read_argument(chain_path, &out->chain) ||
        (key_path != NULL && !init_files_read_argument(key_path, &out->key))) {
        return false;
    }
    const char *problem = tls_issue_order_authority(&out->chain);
    if (problem != NULL) {
        return init_files_fail("%s: %s. The file needs the certificates of the CA that signs, of "
                               "its intermediates and of its root",
                               chain_path, problem);
    }
    return key_path == NULL ||
           tls_issue_matches(buf_slice(&out->chain), buf_slice(&out->key), "") ||
           init_files_fail("%s is not the key of the last CA in the chain of %s, or it is "
                           "encrypted; 'openssl pkey' decrypts a key",
                           key_path, chain_path);
}

/* Rehearses the switch, so that an unsuitable CA is refused before anybody trusts it. */
static bool try_authority(const char *directory, const struct init_plan *plan,
                          const struct authority *next)
{
    struct signing trial = {
        .directory = directory, .renewal = RENEWS_KEYS, .signer = *next, .is_trial = true};
    bool is_suitable = true;
    for (uint32_t i = 0; i < plan->machines_count && is_suitable; i++) {
        struct credential unused = {0};
        is_suitable = certify(&trial, &plan->machines[i], plan->balancer, &unused);
        buf_deinit(&unused.key);
        buf_deinit(&unused.certificate);
    }
    return is_suitable;
}

bool init_ca_add(const char *directory, const struct init_plan *plan, const char *chain_path,
                 const char *key_path)
{
    if (chain_path == NULL && init_files_exist(directory, INIT_CA_NEXT) &&
        init_files_exist(directory, NEXT_KEY)) {
        (void)printf("Note: the CA in " INIT_CA_NEXT
                     " stays the next one. To replace it, delete that file.\n");
        return true;
    }
    const struct slice none = SLICE_LITERAL("");
    struct authority next = {0};
    struct buf trusted = {0};
    const bool is_done = (chain_path == NULL ? make_authority(&next)
                                             : read_authority(chain_path, key_path, &next)) &&
                         try_authority(directory, plan, &next) &&
                         init_files_read(directory, INIT_CA_TRUSTED, &trusted) &&
                         (init_files_exist(directory, INIT_CA_HISTORY) ||
                          edit_roots(directory, INIT_CA_HISTORY, none, buf_slice(&trusted))) &&
                         edit_roots(directory, INIT_CA_HISTORY, none, buf_slice(&next.chain)) &&
                         edit_roots(directory, INIT_CA_TRUSTED, none, buf_slice(&next.chain)) &&
                         save_authority(directory, &next, INIT_CA_NEXT, NEXT_KEY);
    authority_deinit(&next);
    buf_deinit(&trusted);
    return is_done;
}

bool init_ca_switch(const char *directory, const struct init_plan *plan)
{
    struct signing signing = {.directory = directory, .renewal = RENEWS_KEYS};
    const bool is_done = certify_all(&signing, plan, INIT_CA_NEXT, NEXT_KEY) &&
                         save_authority(directory, &signing.signer, INIT_CA_ISSUER, CA_KEY) &&
                         init_files_remove(directory, INIT_CA_NEXT) &&
                         init_files_remove(directory, NEXT_KEY);
    authority_deinit(&signing.signer);
    return is_done;
}

bool init_ca_finish(const char *directory)
{
    struct buf history = {0};
    struct buf issuer = {0};
    const bool is_done =
        init_files_read(directory, INIT_CA_HISTORY, &history) &&
        init_files_read(directory, INIT_CA_ISSUER, &issuer) &&
        edit_roots(directory, INIT_CA_TRUSTED, buf_slice(&history), buf_slice(&issuer));
    buf_deinit(&history);
    buf_deinit(&issuer);
    return is_done;
}
