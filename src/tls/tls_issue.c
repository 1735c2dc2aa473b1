/* tls_issue.c -- see tls_issue.h. */
#include "tls/tls_issue.h"

#include <arpa/inet.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>

#include "base/limits.h"
#include "tls/tls_pem.h"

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

/* Removes the first host from a list with commas. False: the list is empty. */
static bool take_host(const char **list, char out[LIMIT_ADDRESS_BYTES])
{
    const size_t size = strcspn(*list, ",");
    (void)snprintf(out, LIMIT_ADDRESS_BYTES, "%.*s", (int)size, *list);
    *list += size + ((*list)[size] == ',');
    return size > 0;
}

static bool add_names(GENERAL_NAMES *names, const char *list)
{
    for (char host[LIMIT_ADDRESS_BYTES]; take_host(&list, host);) {
        struct in6_addr address;
        const bool is_address =
            inet_pton(AF_INET, host, &address) == 1 || inet_pton(AF_INET6, host, &address) == 1;
        GENERAL_NAME *name =
            a2i_GENERAL_NAME(NULL, NULL, NULL, is_address ? GEN_IPADD : GEN_DNS, host, 0);
        bool is_known = false;
        for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
            is_known |= GENERAL_NAME_cmp(sk_GENERAL_NAME_value(names, i), name) == 0;
        }
        if (is_known) {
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
        add_names(names, request->host) && add_names(names, "localhost,127.0.0.1") &&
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
           extend(certificate, issuer, NID_authority_key_identifier, "keyid") &&
           set_names(certificate, request);
}

static bool describe(X509 *certificate, X509 *issuer, const struct tls_request *request)
{
    BIGNUM *serial = BN_new();
    const bool is_described =
        X509_set_version(certificate, X509_VERSION_3) == 1 && serial != NULL &&
        BN_rand(serial, SERIAL_BITS, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) == 1 &&
        BN_to_ASN1_INTEGER(serial, X509_get_serialNumber(certificate)) != NULL &&
        X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate), "CN", MBSTRING_ASC,
                                   (const unsigned char *)request->name, -1, -1, 0) == 1 &&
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
    const bool is_written = certificate != NULL && issuer != NULL && key != NULL &&
                            signer != NULL && X509_set_pubkey(certificate, key) == 1 &&
                            X509_check_private_key(issuer, signer) == 1 &&
                            describe(certificate, issuer, request) &&
                            X509_sign(certificate, signer, EVP_sha256()) > 0 &&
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
    for (char name[LIMIT_ADDRESS_BYTES]; matches && take_host(&host, name);) {
        matches =
            X509_check_ip_asc(read, name, 0) == 1 || X509_check_host(read, name, 0, 0, NULL) == 1;
    }
    X509_free(read);
    EVP_PKEY_free(private_key);
    return matches;
}
