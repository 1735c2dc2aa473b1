/* ctl_tls.c -- see ctl_tls.h.
 *
 *     hiredis <--> a pair of sockets <--> a thread with a tls_stream <--> the node
 *
 * A thread is over when the command closes its end. The program waits for it before it ends:
 * OpenSSL would be taken away from under it.
 */
#include "cli/ctl_tls.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/limits.h"
#include "base/mem.h"
#include "tls/tls_stream.h"

enum {
    SHAKE_MS = 5000, /* for each step of the handshake */
    PIECE_BYTES = 64 * 1024,
};

struct relay {
    struct relay *next; /* of the program's */
    pthread_t thread;
    struct tls_stream *tls;
    int node;        /* records */
    int local;       /* plain text */
    struct buf text; /* of the node, not taken yet */
    bool has_ended;  /* the node has said its last */
};

static struct relay *relays;
/* Several threads may connect. It guards the relays and the hosts that were warned of. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

static void destroy(struct relay *relay)
{
    tls_stream_destroy(relay->tls);
    buf_deinit(&relay->text);
    (void)close(relay->node);
    if (relay->local >= 0) {
        (void)close(relay->local);
    }
    mem_free(relay);
}

/* Sends as much of a buffer as the socket takes; false: the other side is gone. */
static bool send_some(int descriptor, struct buf *buf)
{
    struct slice bytes = buf_slice(buf);
    ssize_t sent = bytes.size == 0
                       ? 0
                       : send(descriptor, bytes.bytes, bytes.size, MSG_NOSIGNAL | MSG_DONTWAIT);
    if (sent < 0) {
        return errno == EAGAIN || errno == EINTR;
    }
    buf_consume(buf, (size_t)sent);
    return true;
}

/* Takes the text of what the stream was given. */
static void take_text(struct relay *relay)
{
    while (tls_stream_has_more(relay->tls) && !relay->has_ended) {
        ssize_t size =
            tls_stream_open(relay->tls, buf_reserve(&relay->text, PIECE_BYTES), PIECE_BYTES);
        relay->has_ended = size < 0;
        buf_commit(&relay->text, size > 0 ? (size_t)size : 0);
    }
    tls_stream_keep(relay->tls);
}

/* Gives the stream what the node has sent. */
static void receive(struct relay *relay, uint8_t records[PIECE_BYTES])
{
    ssize_t got = recv(relay->node, records, PIECE_BYTES, MSG_DONTWAIT);
    if (got < 0 && (errno == EAGAIN || errno == EINTR)) {
        return;
    }
    if (got <= 0) {
        tls_stream_end(relay->tls);
    }
    tls_stream_feed(relay->tls, slice_of(records, got > 0 ? (size_t)got : 0));
}

/* ---- The handshake ---- */

static bool wait_for(int descriptor, short events)
{
    struct pollfd one = {.fd = descriptor, .events = events};
    return poll(&one, 1, SHAKE_MS) > 0;
}

static const char *shake(struct relay *relay)
{
    uint8_t bytes[PIECE_BYTES];
    for (;;) {
        enum tls_shake step = tls_stream_shake(relay->tls);
        tls_stream_keep(relay->tls);
        struct buf *records = tls_stream_records(relay->tls);
        while (buf_size(records) > 0) {
            if (!wait_for(relay->node, POLLOUT) || !send_some(relay->node, records)) {
                return "the server closed the connection";
            }
        }
        if (step != TLS_SHAKE_GOES_ON) {
            return step == TLS_SHAKE_DONE ? NULL : tls_stream_failure(relay->tls);
        }
        if (!wait_for(relay->node, POLLIN)) {
            return "timed out waiting for a reply";
        }
        receive(relay, bytes);
    }
}

/* ---- Behind it ---- */

/* Makes records of what the command says; false: it has closed its side. */
static bool take_local(struct relay *relay)
{
    uint8_t text[PIECE_BYTES];
    ssize_t got = recv(relay->local, text, sizeof(text), MSG_DONTWAIT);
    if (got < 0 && (errno == EAGAIN || errno == EINTR)) {
        return true;
    }
    return got > 0 && tls_stream_seal(relay->tls, slice_of(text, (size_t)got));
}

/* Lets the command read the end of the connection, and drops what it still writes. A write to a
 * socket that no longer reads would end the program with SIGPIPE. */
static void discard_local(const struct relay *relay)
{
    uint8_t text[PIECE_BYTES];
    ssize_t got;
    (void)shutdown(relay->local, SHUT_WR);
    do {
        got = recv(relay->local, text, sizeof(text), 0);
    } while (got > 0 || (got < 0 && errno == EINTR));
}

static void *run(void *context)
{
    struct relay *relay = context;
    struct buf *records = tls_stream_records(relay->tls);
    uint8_t bytes[PIECE_BYTES];
    bool goes_on = true;
    tls_stream_feed(relay->tls, slice_of(NULL, 0));
    take_text(relay);
    while (goes_on) {
        /* Neither side is read from before the other has taken what there is. */
        bool has_records = buf_size(records) > 0;
        bool has_text = buf_size(&relay->text) > 0;
        struct pollfd both[] = {
            {.fd = relay->node,
             .events = (short)((has_records ? POLLOUT : 0) | (has_text ? 0 : POLLIN))},
            {.fd = relay->local,
             .events = (short)((has_text ? POLLOUT : 0) | (has_records ? 0 : POLLIN))}};
        if (poll(both, 2, -1) < 0 && errno != EINTR) {
            break;
        }
        if (!has_text && (both[0].revents & (POLLIN | POLLHUP | POLLERR)) != 0) {
            receive(relay, bytes);
            take_text(relay);
        }
        goes_on = (has_records || both[1].revents == 0 || take_local(relay)) &&
                  send_some(relay->node, records) && send_some(relay->local, &relay->text) &&
                  !(relay->has_ended && buf_size(&relay->text) == 0);
    }
    tls_stream_say_end(relay->tls);
    (void)send_some(relay->node, records);
    (void)shutdown(relay->node, SHUT_RDWR);
    discard_local(relay);
    return NULL;
}

/* Of connections that are over: who connects again and again would gather them. */
static void forget_ended(void)
{
    struct relay **link = &relays;
    while (*link != NULL) {
        struct relay *relay = *link;
        if (pthread_tryjoin_np(relay->thread, NULL) != 0) {
            link = &relay->next;
            continue;
        }
        *link = relay->next;
        destroy(relay);
    }
}

static void end_all(void)
{
    while (relays != NULL) {
        struct relay *relay = relays;
        relays = relay->next;
        (void)shutdown(relay->local, SHUT_RDWR);
        (void)pthread_join(relay->thread, NULL);
        destroy(relay);
    }
}

/* ---- The server's name ---- */

static bool has_authority(const struct ctl_tls *tls)
{
    return tls->ca_file != NULL || tls->ca_dir != NULL;
}

/* A server with a public certificate may need the name to choose it. RFC 6066 allows no address. */
static const char *name_to_send(const char *host, const struct ctl_tls *tls)
{
    struct in6_addr address;
    bool is_address =
        inet_pton(AF_INET, host, &address) == 1 || inet_pton(AF_INET6, host, &address) == 1;
    return tls->server_name != NULL || has_authority(tls) || is_address ? tls->server_name : host;
}

/* Once for each host: some commands connect again and again. */
static void warn_of_mismatch(const char *host)
{
    static char warned[4096] = " ";
    char entry[LIMIT_ADDRESS_BYTES + 2];
    (void)snprintf(entry, sizeof(entry), " %s ", host);
    if (strstr(warned, entry) == NULL) {
        size_t used = strlen(warned);
        (void)snprintf(warned + used, sizeof(warned) - used, "%s ", host);
        (void)fprintf(stderr,
                      "quorumctl: warning: the server's certificate is not valid for '%s'; connect "
                      "with a name in the certificate, or pass that name with --sni\n",
                      host);
    }
}

/* Returns NULL, or why the server is refused. */
static const char *check_name(const struct tls_stream *stream, const char *host,
                              const struct ctl_tls *tls)
{
    if (tls->is_insecure || tls_stream_is_of_host(stream, host) ||
        (tls->server_name != NULL && tls_stream_is_of_host(stream, tls->server_name))) {
        return NULL;
    }
    if (has_authority(tls) && !tls->needs_name) {
        warn_of_mismatch(host);
        return NULL;
    }
    return "the server's certificate is not valid for this host name; connect with a name in the "
           "certificate, or pass that name with --sni";
}

/* ---- The interface ---- */

static struct tls_context *make_context(const struct ctl_tls *tls, struct buf *reason)
{
    const struct tls_options options = {
        .demand = tls->is_insecure ? TLS_DEMAND_NONE : TLS_DEMAND_CERTIFICATE,
        .believes_machine = !has_authority(tls),
        .cert_file = tls->cert_file == NULL ? "" : tls->cert_file,
        .key_file = tls->key_file == NULL ? "" : tls->key_file,
        .key_pass = tls->key_pass == NULL ? "" : tls->key_pass,
        .ca_file = tls->ca_file == NULL ? "" : tls->ca_file,
        .ca_dir = tls->ca_dir == NULL ? "" : tls->ca_dir,
        .protocols = "",
        .ciphers = "",
        .ciphersuites = "",
        .dh_file = "",
    };
    return tls_context_create(&options, reason);
}

/* Starts the thread; returns the socket for plain text, or -1. */
static int start(struct relay *relay)
{
    static bool will_end_all;
    int pair[2];
    forget_ended();
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0) {
        return -1;
    }
    relay->local = pair[1];
    will_end_all = will_end_all || atexit(end_all) == 0;
    if (!will_end_all || pthread_create(&relay->thread, NULL, run, relay) != 0) {
        (void)close(pair[0]);
        return -1;
    }
    relay->next = relays;
    relays = relay;
    return pair[0];
}

int ctl_tls_begin(int descriptor, const char *host, const struct ctl_tls *tls, char *error,
                  size_t error_bytes)
{
    struct buf reason = {0};
    struct tls_context *context = make_context(tls, &reason);
    if (context == NULL) {
        (void)snprintf(error, error_bytes, "%.*s", (int)buf_size(&reason),
                       (const char *)buf_slice(&reason).bytes);
        buf_deinit(&reason);
        (void)close(descriptor);
        return -1;
    }
    struct relay *relay = mem_alloc_zeroed(1, sizeof(*relay));
    *relay = (struct relay){.tls = tls_stream_create(context, name_to_send(host, tls)),
                            .node = descriptor,
                            .local = -1};
    tls_context_destroy(context);
    const char *failure = shake(relay);
    (void)pthread_mutex_lock(&lock);
    failure = failure == NULL ? check_name(relay->tls, host, tls) : failure;
    int plain = failure == NULL ? start(relay) : -1;
    (void)pthread_mutex_unlock(&lock);
    if (plain < 0) {
        (void)snprintf(error, error_bytes, "TLS connection failed: %s",
                       failure == NULL ? strerror(errno) : failure);
        destroy(relay);
    }
    return plain;
}
