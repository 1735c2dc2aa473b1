/* tls_stream.c -- see tls_stream.h. OpenSSL reads and writes by functions of ours, which move bytes
 * between its buffers and the stream's. Source: SSL_read(3), BIO_meth_new(3). */
#include "tls/tls_stream.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "tls/tls_internal.h"

enum {
    HANDSHAKE_RECORD = 0x16, /* how every handshake begins (RFC 8446, section 5.1) */
    FAILURE_BYTES = 160,
};

struct tls_stream {
    SSL *ssl;
    struct slice input; /* not read yet; borrowed, or all of kept */
    struct buf kept;
    struct buf records;
    bool is_server;
    bool has_begun; /* the first byte has been looked at */
    bool is_up;
    bool is_plain;
    bool is_cut;  /* no further bytes will come */
    bool is_over; /* our last text was said, or an error makes it so */
    bool has_more;
    char failure[FAILURE_BYTES];
};

/* ---- OpenSSL's side ---- */

static int on_read(BIO *bio, char *out, int size)
{
    struct tls_stream *stream = BIO_get_data(bio);
    struct slice *input = &stream->input;
    size_t count = input->size < (size_t)size ? input->size : (size_t)size;
    BIO_clear_retry_flags(bio);
    if (count == 0) {
        BIO_set_retry_read(bio);
        return -1;
    }
    memcpy(out, input->bytes, count);
    *input = slice_of(input->bytes + count, input->size - count);
    return (int)count;
}

static int on_write(BIO *bio, const char *bytes, int size)
{
    struct tls_stream *stream = BIO_get_data(bio);
    BIO_clear_retry_flags(bio);
    buf_append(&stream->records, bytes, (size_t)size);
    return size;
}

static long on_control(BIO *bio, int command, long number, void *pointer)
{
    (void)bio;
    (void)number;
    (void)pointer;
    return command == BIO_CTRL_FLUSH; /* nothing is held back */
}

static BIO_METHOD *method;

static void make_method(void)
{
    method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "buffers of a connection");
    ASSERT(method != NULL);
    (void)BIO_meth_set_read(method, on_read);
    (void)BIO_meth_set_write(method, on_write);
    (void)BIO_meth_set_ctrl(method, on_control);
}

/* ---- Life ---- */

struct tls_stream *tls_stream_create(const struct tls_context *context, const char *server_name)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)pthread_once(&once, make_method);
    struct tls_stream *stream = mem_alloc_zeroed(1, sizeof(*stream));
    BIO *bio = BIO_new(method);
    stream->ssl = SSL_new(context->ssl);
    stream->is_server = context->is_server;
    ASSERT(bio != NULL);
    ASSERT(stream->ssl != NULL);
    BIO_set_data(bio, stream);
    BIO_set_init(bio, 1);
    SSL_set_bio(stream->ssl, bio, bio);
    if (stream->is_server) {
        SSL_set_accept_state(stream->ssl);
    } else {
        SSL_set_connect_state(stream->ssl);
    }
    if (server_name != NULL) {
        (void)SSL_set_tlsext_host_name(stream->ssl, (void *)(uintptr_t)server_name);
    }
    return stream;
}

void tls_stream_destroy(struct tls_stream *stream)
{
    if (stream != NULL) {
        SSL_free(stream->ssl);
        buf_deinit(&stream->kept);
        buf_deinit(&stream->records);
        mem_free(stream);
    }
}

/* ---- Records in ---- */

void tls_stream_feed(struct tls_stream *stream, struct slice records)
{
    stream->has_more = stream->has_more || records.size > 0;
    if (buf_size(&stream->kept) == 0) {
        stream->input = records;
    } else {
        buf_append_slice(&stream->kept, records);
        stream->input = buf_slice(&stream->kept);
    }
}

void tls_stream_keep(struct tls_stream *stream)
{
    size_t kept = buf_size(&stream->kept);
    if (kept == 0) {
        buf_append_slice(&stream->kept, stream->input);
    } else {
        buf_consume(&stream->kept, kept - stream->input.size);
    }
    if (buf_size(&stream->kept) == 0) {
        buf_clear_and_shrink(&stream->kept, 0);
    }
    stream->input = slice_of(NULL, 0);
}

void tls_stream_end(struct tls_stream *stream)
{
    stream->is_cut = true;
    stream->has_more = true;
}

/* ---- What OpenSSL says ---- */

static void fail(struct tls_stream *stream, const char *why)
{
    stream->is_over = true;
    (void)snprintf(stream->failure, sizeof(stream->failure), "%s", why);
}

/* Notes why a call failed, and returns true; false: it only needs more records. */
static bool has_failed(struct tls_stream *stream, int result)
{
    int error = SSL_get_error(stream->ssl, result);
    if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE) {
        return false;
    }
    long verified = SSL_get_verify_result(stream->ssl);
    const char *why = ERR_reason_error_string(ERR_peek_error());
    if (verified != X509_V_OK) {
        char text[FAILURE_BYTES];
        (void)snprintf(text, sizeof(text), "its certificate is refused: %s",
                       X509_verify_cert_error_string(verified));
        fail(stream, text);
    } else {
        fail(stream, why == NULL ? "it closed the connection" : why);
    }
    ERR_clear_error();
    return true;
}

bool tls_stream_is_handshake(struct slice first)
{
    return first.size > 0 && first.bytes[0] == HANDSHAKE_RECORD;
}

static bool is_begun_in_plain(struct tls_stream *stream)
{
    if (!stream->has_begun && stream->input.size > 0) {
        stream->has_begun = true;
        stream->is_plain = stream->is_server && !tls_stream_is_handshake(stream->input);
    }
    return stream->is_plain;
}

enum tls_shake tls_stream_shake(struct tls_stream *stream)
{
    if (is_begun_in_plain(stream)) {
        fail(stream, "it does not speak TLS");
        return TLS_SHAKE_FAILED;
    }
    ERR_clear_error();
    int result = SSL_do_handshake(stream->ssl);
    if (result == 1) {
        stream->is_up = true;
        stream->has_more = true; /* a text may have come behind the last message */
        return TLS_SHAKE_DONE;
    }
    if (has_failed(stream, result)) {
        return TLS_SHAKE_FAILED;
    }
    if (stream->is_cut) {
        fail(stream, "it closed the connection");
        return TLS_SHAKE_FAILED;
    }
    return TLS_SHAKE_GOES_ON;
}

bool tls_stream_is_up(const struct tls_stream *stream)
{
    return stream->is_up;
}

/* ---- Text out ---- */

/* Reads on until there is no more, and notes why. */
static size_t open_all(struct tls_stream *stream, uint8_t *out, size_t size)
{
    size_t count = 0;
    stream->has_more = true;
    ERR_clear_error();
    while (count < size) {
        size_t got = 0;
        int result = SSL_read_ex(stream->ssl, out + count, size - count, &got);
        if (result != 1) {
            stream->has_more = false;
            if (SSL_get_error(stream->ssl, result) == SSL_ERROR_ZERO_RETURN) {
                stream->is_cut = true;
            } else {
                (void)has_failed(stream, result);
            }
            return count;
        }
        count += got;
    }
    return count;
}

ssize_t tls_stream_open(struct tls_stream *stream, void *out, size_t size)
{
    bool has_failed_before = stream->failure[0] != '\0';
    size_t count = has_failed_before ? 0 : open_all(stream, out, size);
    bool is_end = stream->is_cut || stream->failure[0] != '\0';
    if (count > 0) {
        stream->has_more = stream->has_more || is_end; /* the end is told by a call of its own */
        return (ssize_t)count;
    }
    if (is_end) {
        stream->has_more = false;
        return stream->failure[0] != '\0' ? TLS_OPEN_FAILED : TLS_OPEN_ENDED;
    }
    return 0;
}

bool tls_stream_has_more(const struct tls_stream *stream)
{
    return stream->has_more;
}

/* ---- Text in ---- */

bool tls_stream_seal(struct tls_stream *stream, struct slice text)
{
    size_t written = 0;
    ERR_clear_error();
    int result = SSL_write_ex(stream->ssl, text.bytes, text.size, &written);
    if (result != 1) {
        (void)has_failed(stream, result);
        return false;
    }
    ASSERT(written == text.size);
    return true;
}

void tls_stream_say_end(struct tls_stream *stream)
{
    if (stream->is_up && !stream->is_over) {
        ERR_clear_error();
        (void)SSL_shutdown(stream->ssl);
        ERR_clear_error();
        stream->is_over = true;
    }
}

struct buf *tls_stream_records(struct tls_stream *stream)
{
    return &stream->records;
}

const char *tls_stream_failure(const struct tls_stream *stream)
{
    return stream->failure;
}

bool tls_stream_is_plain(const struct tls_stream *stream)
{
    return stream->is_plain;
}

/* ---- Who the other side is ---- */

/* One with a NUL inside was made to be misread. */
static void add_name(const ASN1_STRING *name, struct buf *out)
{
    unsigned char *text = NULL;
    const int size = ASN1_STRING_to_UTF8(&text, name);
    if (size > 0 && memchr(text, '\0', (size_t)size) == NULL) {
        buf_append(out, text, (size_t)size);
        buf_append_byte(out, '\0');
    }
    OPENSSL_free(text);
}

static void add_alternative_names(const X509 *certificate, int type, struct buf *out)
{
    GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    for (int i = 0; names != NULL && i < sk_GENERAL_NAME_num(names); i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
        if (name->type == type) {
            add_name(name->d.ia5, out);
        }
    }
    GENERAL_NAMES_free(names);
}

bool tls_stream_has_certificate(const struct tls_stream *stream)
{
    return tls_stream_is_up(stream) && SSL_get0_peer_certificate(stream->ssl) != NULL;
}

void tls_stream_list_names(const struct tls_stream *stream, struct buf *out)
{
    const X509 *certificate = SSL_get0_peer_certificate(stream->ssl);
    if (certificate == NULL) {
        return;
    }
    const X509_NAME *subject = X509_get_subject_name(certificate);
    for (int i = -1; (i = X509_NAME_get_index_by_NID(subject, NID_commonName, i)) >= 0;) {
        add_name(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, i)), out);
    }
    add_alternative_names(certificate, GEN_DNS, out);
}

static void add_field(const X509 *certificate, enum tls_name_field field, struct buf *out)
{
    if (certificate != NULL && field == TLS_NAME_URI) {
        add_alternative_names(certificate, GEN_URI, out);
    } else if (certificate != NULL && field == TLS_NAME_COMMON) {
        const X509_NAME *subject = X509_get_subject_name(certificate);
        const int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
        if (at >= 0) {
            add_name(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)), out);
        }
    }
}

void tls_stream_list_field(const struct tls_stream *stream, enum tls_name_field field,
                           struct buf *out)
{
    add_field(SSL_get0_peer_certificate(stream->ssl), field, out);
}

bool tls_stream_shares_name(const struct tls_stream *stream, enum tls_name_field field,
                            const struct tls_context *context)
{
    struct buf names = {0};
    add_field(SSL_CTX_get0_certificate(context->ssl), field, &names);
    const size_t own_size = buf_size(&names);
    tls_stream_list_field(stream, field, &names);
    const char *text = (const char *)buf_slice(&names).bytes;
    bool is_shared = false;
    for (size_t own = 0; own < own_size; own += strlen(text + own) + 1) {
        for (size_t at = own_size; at < buf_size(&names); at += strlen(text + at) + 1) {
            is_shared |= strcmp(text + own, text + at) == 0;
        }
    }
    buf_deinit(&names);
    return is_shared;
}

bool tls_stream_is_of_host(const struct tls_stream *stream, const char *host)
{
    X509 *certificate = SSL_get0_peer_certificate(stream->ssl);
    return certificate != NULL && host[0] != '\0' &&
           (X509_check_host(certificate, host, 0, 0, NULL) == 1 ||
            X509_check_ip_asc(certificate, host, 0) == 1);
}

const char *tls_stream_version(const struct tls_stream *stream)
{
    return SSL_get_version(stream->ssl);
}
