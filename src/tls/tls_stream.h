/* tls_stream.h -- TLS between a program's bytes and those of a connection, without a socket:
 * records go in and text comes out, text goes in and records come out. Whoever has the socket moves
 * them.
 *
 * A stream is used in rounds:
 *
 *     tls_stream_feed        what has come
 *     tls_stream_shake       until the handshake is over; then
 *     tls_stream_open        as often as it has some
 *     tls_stream_keep        what is left of what was fed is copied
 *
 * Each of them, and tls_stream_seal, may leave something in tls_stream_records that is to be sent.
 */
#ifndef QUORUM_TLS_TLS_STREAM_H
#define QUORUM_TLS_TLS_STREAM_H

#include <stdbool.h>
#include <sys/types.h>

#include "base/buf.h"
#include "tls/tls_context.h"

struct tls_stream;

/* Whether the first bytes of a connection begin a TLS handshake. */
bool tls_stream_is_handshake(struct slice first);

/* server_name: whom we call, for a server with several certificates; NULL: no matter. */
struct tls_stream *tls_stream_create(const struct tls_context *context, const char *server_name);

/* NULL is allowed. */
void tls_stream_destroy(struct tls_stream *stream);

/* Bytes have come; they are borrowed until tls_stream_keep. None: goes on with what was kept. */
void tls_stream_feed(struct tls_stream *stream, struct slice records);
void tls_stream_keep(struct tls_stream *stream);

/* No further bytes will come. */
void tls_stream_end(struct tls_stream *stream);

enum tls_shake {
    TLS_SHAKE_GOES_ON,
    TLS_SHAKE_DONE,
    TLS_SHAKE_FAILED, /* see tls_stream_failure */
};
enum tls_shake tls_stream_shake(struct tls_stream *stream);

/* Whether the handshake is over. */
bool tls_stream_is_up(const struct tls_stream *stream);

enum { TLS_OPEN_ENDED = -1, TLS_OPEN_FAILED = -2 };

/* Writes up to size bytes of text to out and returns how many, 0 when more records are needed.
 * TLS_OPEN_ENDED: the other side has said its last; we may still speak. */
ssize_t tls_stream_open(struct tls_stream *stream, void *out, size_t size);

/* Whether another call of tls_stream_open may have something, without further records. */
bool tls_stream_has_more(const struct tls_stream *stream);

/* Makes records of a text; false: see tls_stream_failure. */
bool tls_stream_seal(struct tls_stream *stream, struct slice text);

/* Says that this was our last text. */
void tls_stream_say_end(struct tls_stream *stream);

/* What is to be sent; whoever has sent some consumes it. */
struct buf *tls_stream_records(struct tls_stream *stream);

/* Why it failed: half a sentence for the log. */
const char *tls_stream_failure(const struct tls_stream *stream);

/* Whether it failed because the client does not speak TLS at all, so that it can be told in plain
 * text. */
bool tls_stream_is_plain(const struct tls_stream *stream);

/* Whether the other side has presented a certificate, which was then verified. */
bool tls_stream_has_certificate(const struct tls_stream *stream);

/* Appends each name that the other side's certificate has, with a NUL behind it. */
void tls_stream_list_names(const struct tls_stream *stream, struct buf *out);

enum tls_name_field { TLS_NAME_NONE, TLS_NAME_COMMON, TLS_NAME_URI };

/* Appends that certificate's first common name in UTF-8, or all its URIs, each with a NUL. */
void tls_stream_list_field(const struct tls_stream *stream, enum tls_name_field field,
                           struct buf *out);

/* Whether that certificate and the context's own have a name in common in the field. */
bool tls_stream_shares_name(const struct tls_stream *stream, enum tls_name_field field,
                            const struct tls_context *context);

/* Whether that certificate is one of a host, which is a name or an IP address. */
bool tls_stream_is_of_host(const struct tls_stream *stream, const char *host);

/* The version in use, such as "TLSv1.3". */
const char *tls_stream_version(const struct tls_stream *stream);

#endif
