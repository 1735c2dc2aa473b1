/* tls_internal.h -- what the files of src/tls share. */
#ifndef QUORUM_TLS_TLS_INTERNAL_H
#define QUORUM_TLS_TLS_INTERNAL_H

#include <openssl/ssl.h>

#include "tls/tls_context.h"

struct tls_context {
    SSL_CTX *ssl;
    bool is_server;
    struct tls_expiry expiry;
};

/* ---- tls_files.c: each puts into ssl what a file in PEM form has; false with a reason ---- */

bool tls_files_use_certificate(SSL_CTX *ssl, const char *path, struct buf *reason);
/* Behind the certificate, which it has to belong to. */
bool tls_files_use_key(SSL_CTX *ssl, const struct tls_options *options, struct buf *reason);
/* Also appends the CA certificates to out, which is empty. */
bool tls_files_use_authorities(SSL_CTX *ssl, const struct tls_options *options,
                               STACK_OF(X509) * out, struct buf *reason);
bool tls_files_use_dh(SSL_CTX *ssl, const char *path, struct buf *reason);

/* ---- tls_chain.c ---- */

void tls_chain_find_expiry(SSL_CTX *ssl, const struct tls_options *options,
                           STACK_OF(X509) * authorities, struct tls_expiry *out);

#endif
