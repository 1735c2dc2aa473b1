/* unit_certificate.c -- see unit_certificate.h. Elliptic curves, whose keys are made at once. */
#include "lib/unit_certificate.h"

#include <dirent.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/unit.h"

enum { DAY_S = 24 * 60 * 60 };

void unit_certificates_path(const struct unit_certificates *certificates, const char *file,
                            char out[UNIT_PATH_BYTES])
{
    int size = snprintf(out, UNIT_PATH_BYTES, "%s/%s", certificates->directory, file);
    CU_ASSERT_TRUE_FATAL(size > 0 && size < UNIT_PATH_BYTES);
}

static FILE *open_file(const struct unit_certificates *certificates, const char *name,
                       const char *ending, const char *mode)
{
    char file[UNIT_PATH_BYTES / 2];
    char path[UNIT_PATH_BYTES];
    (void)snprintf(file, sizeof(file), "%s.%s", name, ending);
    unit_certificates_path(certificates, file, path);
    FILE *opened = fopen(path, mode);
    CU_ASSERT_PTR_NOT_NULL_FATAL(opened);
    return opened;
}

static void add_extension(X509 *certificate, int kind, const char *value)
{
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, NULL, kind, value);
    CU_ASSERT_PTR_NOT_NULL_FATAL(extension);
    CU_ASSERT_EQUAL_FATAL(X509_add_ext(certificate, extension, -1), 1);
    X509_EXTENSION_free(extension);
}

static X509 *fill(const struct unit_certificate *of, EVP_PKEY *key)
{
    static long number;
    X509 *certificate = X509_new();
    CU_ASSERT_PTR_NOT_NULL_FATAL(certificate);
    (void)X509_set_version(certificate, 2);
    (void)ASN1_INTEGER_set(X509_get_serialNumber(certificate), ++number);
    (void)X509_gmtime_adj(X509_getm_notBefore(certificate), -100L * DAY_S);
    (void)X509_gmtime_adj(X509_getm_notAfter(certificate), (long)of->days * DAY_S + DAY_S / 2);
    (void)X509_NAME_add_entry_by_txt(
        X509_get_subject_name(certificate), "CN", MBSTRING_ASC,
        (const unsigned char *)(of->twin == NULL ? of->name : of->twin), -1, -1, 0);
    (void)X509_set_pubkey(certificate, key);
    if (of->authority == NULL || of->is_authority) {
        add_extension(certificate, NID_basic_constraints, "critical,CA:TRUE");
    }
    if (of->dns_name != NULL) {
        char text[UNIT_PATH_BYTES];
        (void)snprintf(text, sizeof(text), "DNS:%s", of->dns_name);
        add_extension(certificate, NID_subject_alt_name, text);
    }
    return certificate;
}

static EVP_PKEY *read_key(const struct unit_certificates *certificates, const char *name)
{
    FILE *file = open_file(certificates, name, "key", "r");
    EVP_PKEY *key = PEM_read_PrivateKey(file, NULL, NULL, NULL);
    (void)fclose(file);
    return key;
}

static void sign(const struct unit_certificates *certificates, X509 *certificate,
                 const char *authority)
{
    FILE *file = open_file(certificates, authority, "crt", "r");
    X509 *signer = PEM_read_X509(file, NULL, NULL, NULL);
    (void)fclose(file);
    EVP_PKEY *key = read_key(certificates, authority);
    CU_ASSERT_PTR_NOT_NULL_FATAL(signer);
    (void)X509_set_issuer_name(certificate, X509_get_subject_name(signer));
    CU_ASSERT_TRUE_FATAL(X509_sign(certificate, key, EVP_sha256()) > 0);
    EVP_PKEY_free(key);
    X509_free(signer);
}

void unit_certificate_make(const struct unit_certificates *certificates,
                           const struct unit_certificate *of)
{
    EVP_PKEY *key = of->twin == NULL ? EVP_EC_gen("P-256") : read_key(certificates, of->twin);
    CU_ASSERT_PTR_NOT_NULL_FATAL(key);
    X509 *certificate = fill(of, key);
    if (of->authority == NULL) {
        (void)X509_set_issuer_name(certificate, X509_get_subject_name(certificate));
        CU_ASSERT_TRUE_FATAL(X509_sign(certificate, key, EVP_sha256()) > 0);
    } else {
        sign(certificates, certificate, of->authority);
    }
    FILE *file = open_file(certificates, of->name, "crt", "w");
    CU_ASSERT_EQUAL_FATAL(PEM_write_X509(file, certificate), 1);
    (void)fclose(file);
    file = open_file(certificates, of->name, "key", "w");
    int is_written = PEM_write_PKCS8PrivateKey(
        file, key, of->password == NULL ? NULL : EVP_aes_256_cbc(), of->password,
        of->password == NULL ? 0 : (int)strlen(of->password), NULL, NULL);
    CU_ASSERT_EQUAL_FATAL(is_written, 1);
    (void)fclose(file);
    X509_free(certificate);
    EVP_PKEY_free(key);
}

void unit_certificates_begin(struct unit_certificates *certificates)
{
    *certificates = (struct unit_certificates){"/tmp/quorum-certificates-XXXXXX"};
    CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(certificates->directory));
    unit_certificate_make(certificates, &(struct unit_certificate){.name = "ca", .days = 100});
    unit_certificate_make(
        certificates, &(struct unit_certificate){.name = "node", .authority = "ca", .days = 50});
}

void unit_certificates_end(struct unit_certificates *certificates)
{
    DIR *directory = opendir(certificates->directory);
    CU_ASSERT_PTR_NOT_NULL_FATAL(directory);
    for (const struct dirent *entry = readdir(directory); entry != NULL;
         entry = readdir(directory)) {
        char path[UNIT_PATH_BYTES];
        if (entry->d_name[0] != '.') {
            unit_certificates_path(certificates, entry->d_name, path);
            (void)unlink(path);
        }
    }
    (void)closedir(directory);
    CU_ASSERT_EQUAL(rmdir(certificates->directory), 0);
}
