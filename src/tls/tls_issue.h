/* tls_issue.h -- makes the keys and certificates of a private CA. All texts are PEM. */
#ifndef QUORUM_TLS_TLS_ISSUE_H
#define QUORUM_TLS_TLS_ISSUE_H

#include <stdint.h>

#include "base/buf.h"
#include "base/result.h"

/* Appends a new private key on the curve P-256. */
MUST_CHECK bool tls_issue_key(struct buf *out);

struct tls_request {
    const char *name; /* the common name, of up to 64 characters */
    /* Names or IP addresses, separated by commas. The certificate is valid for them and for
     * localhost, as a server and as a client. NULL: it is the CA's own certificate. */
    const char *host;
    struct slice former; /* a certificate whose alternative names stay valid, or empty */
    bool omits_localhost;
    uint32_t days;
    struct slice key;
    struct slice ca_certificate; /* only with host, like ca_key */
    struct slice ca_key;
};

/* Appends the certificate. It is valid from yesterday on, in case another machine's clock is
 * behind. False: a text is damaged, or the CA's key does not belong to its certificate. */
MUST_CHECK bool tls_issue_certificate(const struct tls_request *request, struct buf *out);

/* Whether a certificate is that of the key, and names all hosts of a list with commas. */
bool tls_issue_matches(struct slice certificate, struct slice key, const char *host);

/* Appends a certificate signing request (PKCS #10) with the names and usages of a host. */
MUST_CHECK bool tls_issue_request(const struct tls_request *request, struct buf *out);

/* Verifies a node's certificate against a CA's chain, as a server and as a client, and rewrites the
 * text as that certificate and its intermediates. Returns NULL, or what is wrong. */
const char *tls_issue_complete(struct buf *certificate, struct slice authority, bool checks_time);

/* Checks, without the CA's key, that its sorted chain permits a node's certificate for a list of
 * hosts. Returns NULL, or what is wrong. */
const char *tls_issue_try_authority(struct slice authority, const char *hosts);

/* Verifies a CA's chain, and sorts it so that the root is last. Returns NULL, or what is wrong. */
const char *tls_issue_order_authority(struct buf *chain);

/* Removes the certificates of removed from roots, and adds the first root of chain. False: a text
 * is damaged. */
MUST_CHECK bool tls_issue_edit_roots(struct buf *roots, struct slice removed, struct slice chain);

#endif
