/* tls_context.h -- what the TLS connections of one kind have in common: certificate, key, whom to
 * believe, protocols and ciphers. Made from files and checked as a whole, so that a mistake shows
 * before a client meets it.
 *
 * A connection that has begun (tls_stream.h) goes on with what it began with: the context may be
 * freed, and another take its place.
 */
#ifndef QUORUM_TLS_TLS_CONTEXT_H
#define QUORUM_TLS_TLS_CONTEXT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"

struct tls_context;

/* Whether the other side has to show a certificate that one of ours has signed; in the order of
 * tls-auth-clients. */
enum tls_demand {
    TLS_DEMAND_NONE,
    TLS_DEMAND_CERTIFICATE,
    TLS_DEMAND_VALID_IF_ANY, /* it may show none */
};

/* Named as the options of redis.conf (conf/quorum.conf). An empty text: not given. */
struct tls_options {
    bool is_server; /* these connections are accepted, not dialled */
    enum tls_demand demand;
    bool believes_machine; /* the authorities that this machine knows */
    const char *cert_file;
    const char *key_file;
    const char *key_pass;
    const char *ca_file;
    const char *ca_dir;
    const char *protocols;
    const char *ciphers;      /* of TLS 1.2 */
    const char *ciphersuites; /* of TLS 1.3 */
    const char *dh_file;
    bool prefers_own_ciphers;
    bool keeps_sessions;
    uint64_t sessions_max; /* 0: no limit */
    uint64_t session_seconds;
};

/* NULL with a reason, which names the file, what is wrong with it, and what to do. The options are
 * borrowed for the call. */
struct tls_context *tls_context_create(const struct tls_options *options, struct buf *reason);

/* NULL is allowed. */
void tls_context_destroy(struct tls_context *context);

enum { TLS_TEXT_BYTES = 512 };

/* The first certificate to expire among those that connections need: the context's own, its chain,
 * and the CAs. An expired cross-signature or CA that no connection needs does not count. */
struct tls_expiry {
    int64_t at_s;              /* Unix time; INT64_MAX: there is no certificate */
    char what[TLS_TEXT_BYTES]; /* for messages, such as "the CA certificate '/CN=ca'" */
};
const struct tls_expiry *tls_context_expiry(const struct tls_context *context);

/* The Unix time from which the context's own certificate is valid; 0: it has none. */
int64_t tls_context_begins_s(const struct tls_context *context);

/* Whether the key usage of the context's certificate allows its role: serverAuth or clientAuth. */
bool tls_context_has_usage(const struct tls_context *context);

/* Verifies the context's certificate as a peer with the same CAs would. Returns NULL, or OpenSSL's
 * reason for refusing it. The context must have a certificate. */
const char *tls_context_verify_own(const struct tls_context *context);

/* Whether that certificate is valid for a host name or IP address, or has it as its common name. */
bool tls_context_has_name(const struct tls_context *context, const char *name);

#endif
