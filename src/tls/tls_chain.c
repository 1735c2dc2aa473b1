/* tls_chain.c -- what a context's certificate chain is good for, and until when. */
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <time.h>

#include "tls/tls_internal.h"

enum {
    /* Bounds the search in certificates that sign each other. */
    DEPTH_MAX = 6,
    /* More CAs than this are a public bundle, in which some unused CA is always about to expire. */
    AUTHORITIES_WATCHED_MAX = 16,
};

static int64_t end_of(const X509 *certificate)
{
    struct tm end;
    return certificate != NULL && ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &end) == 1
               ? (int64_t)timegm(&end)
               : INT64_MAX;
}

/* NULL stands for a certificate that never expires. */
static X509 *earlier(X509 *a, X509 *b)
{
    return end_of(b) < end_of(a) ? b : a;
}

/* ---- Expiry ---- */

struct search {
    STACK_OF(X509) * chain;
    STACK_OF(X509) * authorities;
    int64_t now_s;
};

static bool is_authority(const struct search *search, const X509 *certificate)
{
    for (int i = 0; i < sk_X509_num(search->authorities); i++) {
        if (sk_X509_value(search->authorities, i) == certificate) {
            return true;
        }
    }
    return false;
}

/* Returns the certificate that expires first on the longest-lived path from this one to a root.
 * A verifier needs only one valid path, so an expired alternative does not count. */
static X509 *limit_of_path(const struct search *search, X509 *certificate, int depth)
{
    STACK_OF(X509) *const lists[] = {search->authorities, search->chain};
    bool is_root = (X509_get_extension_flags(certificate) & EXFLAG_SS) != 0;
    bool has_issuer = false;
    X509 *best = NULL;
    for (int list = 0; list < 2 && !is_root && depth < DEPTH_MAX; list++) {
        for (int i = 0; i < sk_X509_num(lists[list]); i++) {
            X509 *issuer = sk_X509_value(lists[list], i);
            if (issuer != certificate && X509_check_issued(issuer, certificate) == X509_V_OK) {
                X509 *limit = limit_of_path(search, issuer, depth + 1);
                best = !has_issuer || end_of(limit) > end_of(best) ? limit : best;
                has_issuer = true;
            }
        }
    }
    /* Public CAs append their root, signed by an older root. Clients know the root itself. */
    bool is_old_cross_signature = depth >= 2 && !is_root && !has_issuer &&
                                  end_of(certificate) <= search->now_s &&
                                  !is_authority(search, certificate);
    return is_old_cross_signature ? NULL : earlier(certificate, best);
}

static bool is_superseded(STACK_OF(X509) * authorities, const X509 *authority)
{
    for (int i = 0; i < sk_X509_num(authorities); i++) {
        const X509 *other = sk_X509_value(authorities, i);
        if (X509_subject_name_cmp(other, authority) == 0 && end_of(other) > end_of(authority)) {
            return true;
        }
    }
    return false;
}

/* Clients may have any of the CAs: returns the next to expire or, if all have expired, the last. */
static X509 *limit_of_authorities(const struct search *search)
{
    int count = sk_X509_num(search->authorities);
    X509 *next = NULL;
    X509 *last = NULL;
    for (int i = 0; i < count && count <= AUTHORITIES_WATCHED_MAX; i++) {
        X509 *authority = sk_X509_value(search->authorities, i);
        last = last == NULL || end_of(authority) > end_of(last) ? authority : last;
        if (end_of(authority) > search->now_s && !is_superseded(search->authorities, authority)) {
            next = earlier(next, authority);
        }
    }
    return next != NULL ? next : last;
}

void tls_chain_find_expiry(SSL_CTX *ssl, const struct tls_options *options,
                           STACK_OF(X509) * authorities, struct tls_expiry *out)
{
    struct search search = {.authorities = authorities, .now_s = (int64_t)time(NULL)};
    X509 *own = SSL_CTX_get0_certificate(ssl);
    (void)SSL_CTX_get0_chain_certs(ssl, &search.chain);
    X509 *first =
        earlier(own == NULL ? NULL : limit_of_path(&search, own, 0), limit_of_authorities(&search));
    *out = (struct tls_expiry){.at_s = end_of(first)};
    if (first == NULL) {
        return;
    }
    char subject[TLS_TEXT_BYTES / 4];
    (void)X509_NAME_oneline(X509_get_subject_name(first), subject, sizeof(subject));
    if (is_authority(&search, first)) {
        (void)snprintf(out->what, sizeof(out->what), "the CA certificate '%s'", subject);
    } else {
        (void)snprintf(out->what, sizeof(out->what), "the %scertificate '%s' in '%s'",
                       first == own ? "" : "intermediate ", subject, options->cert_file);
    }
    ERR_clear_error();
}

const struct tls_expiry *tls_context_expiry(const struct tls_context *context)
{
    return &context->expiry;
}

int64_t tls_context_begins_s(const struct tls_context *context)
{
    const X509 *own = SSL_CTX_get0_certificate(context->ssl);
    struct tm begin;
    return own != NULL && ASN1_TIME_to_tm(X509_get0_notBefore(own), &begin) == 1
               ? (int64_t)timegm(&begin)
               : 0;
}

/* ---- Use ---- */

static int purpose_of(const struct tls_context *context)
{
    return context->is_server ? X509_PURPOSE_SSL_SERVER : X509_PURPOSE_SSL_CLIENT;
}

bool tls_context_has_usage(const struct tls_context *context)
{
    X509 *own = SSL_CTX_get0_certificate(context->ssl);
    return own == NULL || X509_check_purpose(own, purpose_of(context), 0) == 1;
}

const char *tls_context_verify_own(const struct tls_context *context)
{
    STACK_OF(X509) *chain = NULL;
    (void)SSL_CTX_get0_chain_certs(context->ssl, &chain);
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    const char *failure = NULL;
    if (check != NULL &&
        X509_STORE_CTX_init(check, SSL_CTX_get_cert_store(context->ssl),
                            SSL_CTX_get0_certificate(context->ssl), chain) == 1 &&
        X509_STORE_CTX_set_purpose(check, purpose_of(context)) == 1 &&
        X509_verify_cert(check) != 1) {
        failure = X509_verify_cert_error_string(X509_STORE_CTX_get_error(check));
    }
    X509_STORE_CTX_free(check);
    ERR_clear_error();
    return failure;
}

bool tls_context_has_name(const struct tls_context *context, const char *name)
{
    X509 *own = SSL_CTX_get0_certificate(context->ssl);
    return X509_check_host(own, name, 0, X509_CHECK_FLAG_ALWAYS_CHECK_SUBJECT, NULL) == 1 ||
           X509_check_ip_asc(own, name, 0) == 1;
}
