/* server_tls.h -- certificates and keys from the options to the parts that use them: at the start,
 * when CONFIG SET or a reload names them, and when their files change. It also warns once a day
 * before they expire. */
#ifndef QUORUM_SERVER_SERVER_TLS_H
#define QUORUM_SERVER_SERVER_TLS_H

#include <stdint.h>

#include "base/buf.h"
#include "server/config/config.h"
#include "tls/tls_context.h"

struct server;

/* Each NULL: nobody needs it. */
struct server_tls {
    struct tls_context *clients; /* of Redis and HTTP */
    struct tls_context *peers;   /* that dial this node */
    struct tls_context *dialled; /* peers that this node dials */
    struct tls_context *targets; /* of MIGRATE */
    uint64_t warned_ms;          /* that one ends soon; 0: never */
    /* Stamps of the files: before they were read, at the last tick, and when last refused. */
    uint64_t read_stamp, seen_stamp, refused_stamp;
    uint64_t retry_ms; /* when refused files are read again */
};

/* Reads the files that next names. False with a reason, and nothing is to be freed. */
bool server_tls_read(const struct config *next, struct server_tls *out, struct buf *reason);
/* Reads the files for a start, and logs errors and warnings. */
bool server_tls_open(const struct config *config, struct server_tls *out);
void server_tls_free(struct server_tls *tls);

/* Logs a warning if other nodes are likely to refuse this node's certificates. */
void server_tls_warn_of_links(const struct config *config, const struct server_tls *tls);

/* Logs a warning if a certificate has expired or will expire soon. */
void server_tls_warn_of_expiry(const struct server_tls *tls, int64_t now_s);

/* Whether fresh may replace the certificates in use. A certificate that has expired or is not valid
 * yet, or whose key usage breaks the links between nodes, never replaces one that works. False with
 * a reason. */
bool server_tls_is_better(const struct server *server, const struct config *next,
                          const struct server_tls *fresh, struct buf *reason);

/* Connections begin with server->tls from now on: those with clients, with
 * peers, and with targets of MIGRATE. */
void server_tls_begin_clients(struct server *server);
void server_tls_begin_peers(struct server *server, const struct config *config);
void server_tls_begin_targets(struct server *server);

/* The same with these, in place of those before. */
void server_tls_take(struct server *server, const struct config *next,
                     const struct server_tls *fresh);

/* Runs once a second. Reloads changed files once they are the same at two ticks, so that a key may
 * be written after its certificate. Files that cannot be used change nothing, and are logged once.
 */
void server_tls_tick(struct server *server);

/* When the first of the certificates ends, in Unix seconds; 0: there is none. */
int64_t server_tls_expires_s(const struct server *server);

/* When the last of the node's own certificates becomes valid, in Unix seconds; 0: there is none. */
int64_t server_tls_begins_s(const struct server_tls *tls);

/* Whether the files have changed, and the node has refused to load them as they are now. */
bool server_tls_has_refused_files(const struct server_tls *tls);

#endif
