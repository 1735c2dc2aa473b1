/* peer_tls.c -- which links between nodes have TLS, and whose certificate is whose.
 *
 * There is one port: a connection that begins as a handshake of TLS does goes on in TLS. A hello of
 * ours begins otherwise.
 */
#include <string.h>

#include "base/address.h"
#include "base/glob.h"
#include "base/logger.h"
#include "base/mem.h"
#include "base/node_id.h"
#include "net/peer/peer_internal.h"
#include "tls/tls_stream.h"

/* ---- Which links ---- */

bool peer_tls_is_for(const struct peer_link *link)
{
    const struct peer_net_tls *tls = &link->net->tls;
    return tls->dial != NULL && (tls->is_demanded || !link->is_plain_next);
}

bool peer_tls_answer(struct peer_conn *conn)
{
    struct peer_greeting greeting = conn->greeting;
    const struct tls_context *context = conn->net->tls.accept;
    bool is_first = conn->socket.tls == NULL && conn->proving.step == PEER_PROVING_NOT;
    if (!is_first || !tls_stream_is_handshake(slice_of(greeting.bytes, greeting.count))) {
        return false;
    }
    if (context == NULL) {
        logger_log(LOGGER_VERBOSE, "peer %s uses TLS, but tls-replication is 'no' on this node",
                   conn->address);
        peer_conn_close(conn);
        return true;
    }
    conn->greeting.count = 0;
    connection_secure(&conn->socket, context, slice_of(greeting.bytes, greeting.count));
    return true;
}

static void secure_all(struct list *links, struct list *conns, bool closes_plain)
{
    for (struct list *at = links->next; at != links; at = at->next) {
        peer_link_secure(LIST_MEMBER(at, struct peer_link, in_net));
    }
    for (struct list *at = conns->next, *next; at != conns; at = next) {
        next = at->next;
        struct peer_conn *conn = LIST_MEMBER(at, struct peer_conn, in_net);
        if (closes_plain && conn->is_identified && conn->socket.tls == NULL) {
            peer_conn_close(conn); /* its node dials anew */
        }
    }
}

void peer_net_set_tls(struct peer_net *net, const struct peer_net_tls *tls)
{
    bool is_new = net->tls.accept == NULL && tls->accept != NULL;
    mem_free((void *)(uintptr_t)net->tls.names);
    net->tls = *tls;
    net->tls.names = mem_copy_string(tls->names);
    secure_all(&net->links, &net->conns, tls->is_demanded);
    /* A member tries TLS again when this node calls it with TLS. The caller of a shard link may
     * never be called, so only a closed connection makes it try. */
    secure_all(&net->shards.links, &net->shards.conns, tls->is_demanded || is_new);
}

/* ---- Whose certificate ---- */

/* Whether one of the patterns, which have blanks between, fits. */
static bool is_allowed(const char *patterns, const char *name)
{
    for (const char *at = patterns; *(at += strspn(at, " ")) != '\0';) {
        size_t size = strcspn(at, " ");
        if (glob_matches(slice_of(at, size), slice_of_string(name), true)) {
            return true;
        }
        at += size;
    }
    return false;
}

static bool is_host(const struct tls_stream *tls, const char *address)
{
    struct address split;
    return address_split(address, &split) && tls_stream_is_of_host(tls, split.host);
}

/* They come from outside, and go into a line of the log. */
static void make_readable(struct buf *names)
{
    for (size_t i = names->head; i + 1 < names->tail; i++) {
        bool is_end = names->bytes[i] == '\0';
        bool is_plain = names->bytes[i] >= ' ' && names->bytes[i] < 0x7f;
        names->bytes[i] = is_end ? ' ' : is_plain ? names->bytes[i] : '?';
    }
}

bool peer_tls_is_of(const struct peer_net *net, const struct connection *socket, uint64_t node,
                    const char *address, struct buf *names)
{
    if (socket->tls == NULL || is_host(socket->tls, address)) {
        return true;
    }
    tls_stream_list_names(socket->tls, names);
    struct slice all = buf_slice(names);
    for (size_t at = 0; all.bytes != NULL && at < all.size;) {
        const char *name = (const char *)all.bytes + at;
        if (node_id_of_name(name) == node || is_allowed(net->tls.names, name)) {
            buf_deinit(names);
            return true;
        }
        at += strlen(name) + 1;
    }
    if (all.size == 0) {
        buf_append_byte(names, '\0');
    }
    make_readable(names);
    return false;
}

bool peer_net_accepts_certificate(const struct peer_net *net, const struct connection *socket,
                                  uint64_t node, const char *address)
{
    struct buf names = {0};
    const bool is_accepted = peer_tls_is_of(net, socket, node, address, &names);
    buf_deinit(&names);
    return is_accepted;
}
