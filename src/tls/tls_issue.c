/* tls_issue.c -- see tls_issue.h. */
#include "tls/tls_issue.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>

#include "base/limits.h"
#include "tls/tls_pem.h"

#define LOCAL_NAMES "localhost,127.0.0.1"

enum { SERIAL_BITS = 127 };

static bool take_text(BIO *written, bool is_written, struct buf *out)
{
    char *bytes = NULL;
    if (is_written) {
        const long size = BIO_get_mem_data(written, &bytes);
        buf_append(out, bytes, (size_t)size);
    }
    BIO_free(written);
    return is_written;
}

bool tls_issue_key(struct buf *out)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    BIO *text = BIO_new(BIO_s_mem());
    const bool is_written =
        key != NULL && PEM_write_bio_PrivateKey(text, key, NULL, NULL, 0, NULL, NULL) == 1;
    EVP_PKEY_free(key);
    return take_text(text, is_written, out);
}

static BIO *open_text(struct slice text)
{
    struct buf blocks = {0};
    BIO *source = BIO_new(BIO_s_mem());
    if (tls_pem_normalize(text, &blocks) == 0) {
        (void)BIO_write(source, buf_slice(&blocks).bytes, (int)buf_size(&blocks));
    }
    buf_deinit(&blocks);
    return source;
}

static EVP_PKEY *read_key(struct slice text)
{
    char no_password[] = ""; /* or OpenSSL would ask for one */
    BIO *source = open_text(text);
    EVP_PKEY *key = PEM_read_bio_PrivateKey(source, NULL, NULL, no_password);
    BIO_free(source);
    return key;
}

static X509 *read_certificate(struct slice text)
{
    BIO *source = open_text(text);
    X509 *certificate = PEM_read_bio_X509(source, NULL, NULL, NULL);
    BIO_free(source);
    return certificate;
}

static bool extend(X509 *certificate, X509 *issuer, int kind, const char *value)
{
    X509V3_CTX context;
    X509V3_set_ctx(&context, issuer, certificate, NULL, NULL, 0);
    X509_EXTENSION *extension = X509V3_EXT_nconf_nid(NULL, &context, kind, value);
    const bool is_added = extension != NULL && X509_add_ext(certificate, extension, -1) == 1;
    X509_EXTENSION_free(extension);
    return is_added;
}

static void copy_host(struct slice host, char out[LIMIT_ADDRESS_BYTES])
{
    (void)snprintf(out, LIMIT_ADDRESS_BYTES, "%.*s", (int)host.size, (const char *)host.bytes);
}

/* Adds or removes the hosts of a list. */
static bool edit_names(GENERAL_NAMES *names, const char *list, bool adds)
{
    for (struct slice rest = slice_of_string(list); rest.size > 0;) {
        char host[LIMIT_ADDRESS_BYTES];
        copy_host(slice_take_item(&rest), host);
        struct in6_addr address;
        const bool is_address =
            inet_pton(AF_INET, host, &address) == 1 || inet_pton(AF_INET6, host, &address) == 1;
        GENERAL_NAME *name =
            a2i_GENERAL_NAME(NULL, NULL, NULL, is_address ? GEN_IPADD : GEN_DNS, host, 0);
        bool is_known = false;
        for (int i = sk_GENERAL_NAME_num(names); i-- > 0;) {
            const bool is_same = GENERAL_NAME_cmp(sk_GENERAL_NAME_value(names, i), name) == 0;
            is_known |= is_same;
            GENERAL_NAME_free(is_same && !adds ? sk_GENERAL_NAME_delete(names, i) : NULL);
        }
        if (is_known || !adds) {
            GENERAL_NAME_free(name);
        } else if (name == NULL || sk_GENERAL_NAME_push(names, name) <= 0) {
            return false;
        }
    }
    return true;
}

static bool set_names(X509 *certificate, const struct tls_request *request)
{
    X509 *former = request->former.size == 0 ? NULL : read_certificate(request->former);
    GENERAL_NAMES *names =
        former == NULL ? NULL : X509_get_ext_d2i(former, NID_subject_alt_name, NULL, NULL);
    names = names != NULL ? names : GENERAL_NAMES_new();
    const bool is_set =
        (!request->omits_localhost || edit_names(names, LOCAL_NAMES, false)) &&
        edit_names(names, request->host, true) &&
        (request->omits_localhost || edit_names(names, LOCAL_NAMES, true)) &&
        X509_add1_ext_i2d(certificate, NID_subject_alt_name, names, 0, X509V3_ADD_DEFAULT) == 1;
    GENERAL_NAMES_free(names);
    X509_free(former);
    return is_set;
}

static bool set_usage(X509 *certificate, X509 *issuer, const struct tls_request *request)
{
    if (request->host == NULL) {
        return extend(certificate, issuer, NID_basic_constraints, "critical,CA:TRUE,pathlen:0") &&
               extend(certificate, issuer, NID_key_usage, "critical,keyCertSign,cRLSign");
    }
    return extend(certificate, issuer, NID_basic_constraints, "critical,CA:FALSE") &&
           extend(certificate, issuer, NID_key_usage, "critical,digitalSignature") &&
           extend(certificate, issuer, NID_ext_key_usage, "serverAuth,clientAuth") &&
           (issuer == NULL ||
            extend(certificate, issuer, NID_authority_key_identifier, "keyid,issuer")) &&
           set_names(certificate, request);
}

static bool describe(X509 *certificate, X509 *issuer, const struct tls_request *request)
{
    BIGNUM *serial = BN_new();
    const bool is_described =
        X509_set_version(certificate, X509_VERSION_3) == 1 && serial != NULL &&
        BN_rand(serial, SERIAL_BITS, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) == 1 &&
        BN_to_ASN1_INTEGER(serial, X509_get_serialNumber(certificate)) != NULL &&
        (request->name == NULL ||
         X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate), "CN", MBSTRING_ASC,
                                    (const unsigned char *)request->name, -1, -1, 0) == 1) &&
        X509_set_issuer_name(certificate, X509_get_subject_name(issuer)) == 1 &&
        X509_time_adj_ex(X509_getm_notBefore(certificate), -1, 0, NULL) != NULL &&
        X509_time_adj_ex(X509_getm_notAfter(certificate), (int)request->days, 0, NULL) != NULL;
    BN_free(serial);
    return is_described && extend(certificate, issuer, NID_subject_key_identifier, "hash") &&
           set_usage(certificate, issuer, request);
}

bool tls_issue_certificate(const struct tls_request *request, struct buf *out)
{
    const bool is_ca = request->host == NULL;
    X509 *certificate = X509_new();
    X509 *ca = is_ca ? NULL : read_certificate(request->ca_certificate);
    X509 *issuer = is_ca ? certificate : ca;
    EVP_PKEY *key = read_key(request->key);
    EVP_PKEY *signer = read_key(is_ca ? request->key : request->ca_key);
    BIO *text = BIO_new(BIO_s_mem());
    const bool is_written =
        certificate != NULL && issuer != NULL && key != NULL && signer != NULL &&
        X509_set_pubkey(certificate, key) == 1 && X509_check_private_key(issuer, signer) == 1 &&
        describe(certificate, issuer, request) && X509_sign(certificate, signer, NULL) > 0 &&
        PEM_write_bio_X509(text, certificate) == 1;
    X509_free(certificate);
    X509_free(ca);
    EVP_PKEY_free(key);
    EVP_PKEY_free(signer);
    return take_text(text, is_written, out);
}

bool tls_issue_matches(struct slice certificate, struct slice key, const char *host)
{
    X509 *read = read_certificate(certificate);
    EVP_PKEY *private_key = read_key(key);
    bool matches =
        read != NULL && private_key != NULL && X509_check_private_key(read, private_key) == 1;
    for (struct slice rest = slice_of_string(host); matches && rest.size > 0;) {
        char name[LIMIT_ADDRESS_BYTES];
        copy_host(slice_take_item(&rest), name);
        matches =
            X509_check_ip_asc(read, name, 0) == 1 || X509_check_host(read, name, 0, 0, NULL) == 1;
    }
    X509_free(read);
    EVP_PKEY_free(private_key);
    return matches;
}

bool tls_issue_request(const struct tls_request *request, struct buf *out)
{
    X509 *model = X509_new();
    X509_REQ *signing = X509_REQ_new();
    EVP_PKEY *key = read_key(request->key);
    BIO *text = BIO_new(BIO_s_mem());
    const bool is_written =
        model != NULL && signing != NULL && key != NULL && set_usage(model, NULL, request) &&
        X509_NAME_add_entry_by_txt(X509_REQ_get_subject_name(signing), "CN", MBSTRING_ASC,
                                   (const unsigned char *)request->name, -1, -1, 0) == 1 &&
        X509_REQ_set_pubkey(signing, key) == 1 &&
        X509_REQ_add_extensions(signing, X509_get0_extensions(model)) == 1 &&
        X509_REQ_sign(signing, key, NULL) > 0 && PEM_write_bio_X509_REQ(text, signing) == 1;
    X509_free(model);
    X509_REQ_free(signing);
    EVP_PKEY_free(key);
    return take_text(text, is_written, out);
}

/* ---- Chains ---- */

/* The list is empty if the text is damaged. Many CAs hand out a single certificate as DER. */
static STACK_OF(X509) * read_list(struct slice text)
{
    STACK_OF(X509) *list = sk_X509_new_null();
    BIO *source = open_text(text);
    const uint8_t *at = text.bytes;
    X509 *next = text.size == 0 ? NULL : d2i_X509(NULL, &at, (long)text.size);
    for (; next != NULL || (next = PEM_read_bio_X509_AUX(source, NULL, NULL, NULL)) != NULL;
         next = NULL) {
        (void)X509_add_cert(list, next, X509_ADD_FLAG_UP_REF | X509_ADD_FLAG_NO_DUP);
        X509_free(next);
    }
    while (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE && sk_X509_num(list) > 0) {
        X509_free(sk_X509_pop(list));
    }
    ERR_clear_error();
    BIO_free(source);
    return list;
}

static bool write_list(STACK_OF(X509) * list, int count, struct buf *out)
{
    BIO *text = BIO_new(BIO_s_mem());
    bool is_written = true;
    for (int i = 0; i < count && is_written; i++) {
        is_written = PEM_write_bio_X509(text, sk_X509_value(list, i)) == 1;
    }
    buf_clear(out);
    return take_text(text, is_written, out);
}

/* Returns the first certificate that has issued none of the others. */
static X509 *find_lowest(STACK_OF(X509) * list)
{
    for (int i = 0; i < sk_X509_num(list); i++) {
        bool has_issued = false;
        for (int other = 0; other < sk_X509_num(list); other++) {
            has_issued |= other != i && X509_check_issued(sk_X509_value(list, i),
                                                          sk_X509_value(list, other)) == X509_V_OK;
        }
        if (!has_issued) {
            return sk_X509_value(list, i);
        }
    }
    return NULL;
}

static int ignore_own_signature(int is_valid, X509_STORE_CTX *check)
{
    return is_valid || (X509_STORE_CTX_get_error(check) == X509_V_ERR_CERT_SIGNATURE_FAILURE &&
                        X509_STORE_CTX_get_error_depth(check) == 0);
}

enum chain_check { CHAIN_STRICT, CHAIN_AT_ANY_TIME, CHAIN_OF_SAMPLE };

/* Replaces the text by its verified chain. purpose is 0 for a CA, whose chain includes the root. */
static const char *verify_chain(struct buf *text, struct slice authority, int purpose,
                                enum chain_check kind)
{
    STACK_OF(X509) *list = read_list(buf_slice(text));
    STACK_OF(X509) *trusted = read_list(authority);
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    X509 *lowest = find_lowest(list);
    const char *problem = "it has no certificate in PEM form, or a damaged one";
    if (lowest != NULL && purpose == 0 && X509_check_ca(lowest) == 0) {
        problem = "it has a certificate that is not a CA's";
    } else if (lowest != NULL && check != NULL &&
               X509_STORE_CTX_init(check, NULL, lowest, list) == 1 &&
               X509_STORE_CTX_set_purpose(check, purpose) == 1) {
        X509_STORE_CTX_set0_trusted_stack(check, trusted);
        X509_STORE_CTX_set_flags(check, kind == CHAIN_AT_ANY_TIME ? X509_V_FLAG_NO_CHECK_TIME : 0);
        if (kind == CHAIN_OF_SAMPLE) {
            X509_STORE_CTX_set_verify_cb(check, ignore_own_signature);
        }
        const bool is_valid = X509_verify_cert(check) == 1;
        STACK_OF(X509) *chain = X509_STORE_CTX_get0_chain(check);
        problem = is_valid && write_list(chain, sk_X509_num(chain) - (purpose != 0), text)
                      ? NULL
                      : X509_verify_cert_error_string(X509_STORE_CTX_get_error(check));
    }
    X509_STORE_CTX_free(check);
    sk_X509_pop_free(list, X509_free);
    sk_X509_pop_free(trusted, X509_free);
    return problem;
}

static const char *verify_node(struct buf *certificate, struct slice authority,
                               enum chain_check kind)
{
    const char *problem = verify_chain(certificate, authority, X509_PURPOSE_SSL_SERVER, kind);
    return problem != NULL ? problem
                           : verify_chain(certificate, authority, X509_PURPOSE_SSL_CLIENT, kind);
}

const char *tls_issue_complete(struct buf *certificate, struct slice authority, bool checks_time)
{
    return verify_node(certificate, authority, checks_time ? CHAIN_STRICT : CHAIN_AT_ANY_TIME);
}

/* OpenSSL finds the sample's issuer only if it is signed with a key of the CA's type. The sample
 * has no subject, because the CA may choose one. */
const char *tls_issue_try_authority(struct slice authority, const char *hosts)
{
    const struct tls_request request = {.host = hosts, .days = 1, .omits_localhost = true};
    X509 *ca = read_certificate(authority);
    X509 *sample = X509_new();
    EVP_PKEY_CTX *generator = EVP_PKEY_CTX_new(X509_get0_pubkey(ca), NULL);
    EVP_PKEY *key = NULL;
    BIO *written = BIO_new(BIO_s_mem());
    struct buf text = {0};
    const bool is_written =
        sample != NULL && generator != NULL && EVP_PKEY_keygen_init(generator) == 1 &&
        EVP_PKEY_keygen(generator, &key) == 1 && X509_set_pubkey(sample, key) == 1 &&
        describe(sample, ca, &request) && X509_sign(sample, key, NULL) > 0 &&
        PEM_write_bio_X509(written, sample) == 1;
    const char *problem = take_text(written, is_written, &text)
                              ? verify_node(&text, authority, CHAIN_OF_SAMPLE)
                              : "its type of key is not supported";
    X509_free(ca);
    X509_free(sample);
    EVP_PKEY_CTX_free(generator);
    EVP_PKEY_free(key);
    buf_deinit(&text);
    return problem;
}

const char *tls_issue_order_authority(struct buf *chain)
{
    return verify_chain(chain, buf_slice(chain), 0, CHAIN_STRICT);
}

bool tls_issue_edit_roots(struct buf *roots, struct slice removed, struct slice chain)
{
    STACK_OF(X509) *kept = read_list(buf_slice(roots));
    STACK_OF(X509) *dropped = read_list(removed);
    STACK_OF(X509) *added = read_list(chain);
    const bool is_whole = (buf_size(roots) == 0 || sk_X509_num(kept) > 0) &&
                          (removed.size == 0 || sk_X509_num(dropped) > 0);
    for (int i = 0; i < sk_X509_num(dropped); i++) {
        for (int at = sk_X509_num(kept); at-- > 0;) {
            X509_free(X509_cmp(sk_X509_value(kept, at), sk_X509_value(dropped, i)) == 0
                          ? sk_X509_delete(kept, at)
                          : NULL);
        }
    }
    while (sk_X509_num(added) > 0 && X509_self_signed(sk_X509_value(added, 0), 0) != 1) {
        X509_free(sk_X509_shift(added));
    }
    const bool is_written = is_whole && sk_X509_num(added) > 0 &&
                            X509_add_cert(kept, sk_X509_value(added, 0),
                                          X509_ADD_FLAG_UP_REF | X509_ADD_FLAG_NO_DUP) == 1 &&
                            write_list(kept, sk_X509_num(kept), roots);
    sk_X509_pop_free(kept, X509_free);
    sk_X509_pop_free(dropped, X509_free);
    sk_X509_pop_free(added, X509_free);
    return is_written;
}
