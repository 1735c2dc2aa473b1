/* connection_internal.h -- how a connection is read from and written to; between connection.c,
 * connection_tls.c and transport.c, which does it for many at once. */
#ifndef QUORUM_NET_CONNECTION_INTERNAL_H
#define QUORUM_NET_CONNECTION_INTERNAL_H

#include "net/connection.h"
#include "net/socket_batch.h"

enum {
    /* Those who send little are read together, each into a part of the scratch buffer. */
    CONNECTION_SHARED_READ_BYTES = 2048,
    CONNECTION_SCRATCH_BYTES = 256 * 1024,
    /* Records of TLS lie in the first half of it, and their text in the second. */
    CONNECTION_RECORDS_BYTES = CONNECTION_SCRATCH_BYTES / 2,
};

_Static_assert(SOCKET_BATCH_MAX *CONNECTION_SHARED_READ_BYTES <= CONNECTION_RECORDS_BYTES,
               "the second half is free while they are read together");

struct intake {
    struct list short_requests; /* the longest silent first */
    struct list queued;
    struct list admitted;
    struct list paused; /* oldest first */
    uint32_t counts[INTAKE_STATES_COUNT];
    uint32_t recent_pauses;
    uint64_t charges[INTAKE_STATES_COUNT]; /* the sum for the requests in each state */
    uint64_t expected_bytes;               /* the sum of all requests' sizes */
    const struct intake_entry *largest; /* of the admitted requests at the last review, or NULL */
    const struct intake_entry *favored; /* admitted ahead of the queue, or NULL */
    uint64_t favors_from_ms;            /* No request is favored before this time. */
    uint64_t favors_until_ms;
    uint64_t reviewed_ms;
    uint64_t warn_at_ms;
    uint64_t held_bytes;
    uint64_t measured_bytes; /* held_bytes when the free memory was last measured */
    uint64_t lacking_bytes;  /* how far the free memory was below the reserve */
    uint64_t free_bytes;     /* of the process, when it was last measured */
    bool awaits_memory;      /* Paused senders that may not be closed leave too little free. */
};

struct transport {
    struct loop *loop;
    struct socket_batch *batch; /* NULL: none */
    uint8_t *scratch;           /* where bytes land that need not be kept */
    struct list readers;        /* to be read from behind the callbacks of this turn, */
    struct event readers_event; /* which is when this comes */
    bool awaits_peers;          /* transport_await_peers */
    bool has_heard_peer;        /* in this turn */
    bool has_put_off_readers;   /* in the last one that had any */
    struct list openers;        /* with TLS: more text to be had, without a further read */
    struct list writers[TRANSPORT_LANES_COUNT];
    struct intake intake;
    /* In the system call under way, or whose protocols are told of it; NULL: closed meanwhile. */
    struct connection *batched[SOCKET_BATCH_MAX];
};

/* Reads for the connection alone. It may be gone afterwards. */
void connection_read_alone(struct connection *connection);

/* A read is done, into the scratch buffer, which has what was kept in front of it, or into input if
 * more than a little was kept. The connection may be gone afterwards. */
void connection_received(struct connection *connection, const struct socket_transfer *transfer);

/* Frees the spare capacity of the input, by copying it. */
void connection_fit_input(struct connection *connection);

/* Fills the output; returns what is to be sent, which may be nothing. */
struct socket_transfer connection_sending(struct connection *connection);

/* That has been done. The connection may be gone afterwards. */
void connection_sent(struct connection *connection, const struct socket_transfer *transfer);

/* ---- Shared by connection.c and connection_tls.c ---- */

/* Where the next bytes for the protocol go: behind what was kept of a begun message. That is in
 * input if it is much or there is room, else in scratch. */
struct socket_transfer connection_place(struct connection *connection, uint8_t *scratch,
                                        size_t scratch_bytes);

/* Shows the protocol bytes that are there, or with none that the other side has ended. The
 * connection may be gone afterwards. */
void connection_show(struct connection *connection, const struct socket_transfer *transfer);

/* Begins or stops to watch the socket for bytes. */
void connection_watch(struct connection *connection, bool is_wanted);

void connection_note_sent(struct connection *connection, size_t sent);

/* ---- connection_tls.c: the same as for plain connections, with records between ---- */

/* More has come, or with no bytes the end. The connection may be gone afterwards. */
void connection_tls_received(struct connection *connection, struct slice records);

/* The text that is there without a further read. The connection may be gone afterwards. */
void connection_tls_open(struct connection *connection);

void connection_tls_want_input(struct connection *connection, bool is_wanted);

/* The socket is connected. The connection may be gone afterwards. */
void connection_tls_begin(struct connection *connection);

struct socket_transfer connection_tls_sending(struct connection *connection);
void connection_tls_sent(struct connection *connection, size_t sent);
/* Whether the socket is to be asked for room. */
bool connection_tls_has_unsent(const struct connection *connection);

/* Frees the memory of records that have been sent. */
void connection_tls_trim(struct connection *connection);

bool connection_tls_greet(struct connection *connection, struct slice bytes);

/* Tells the other side that this was all, if the socket takes it at once. */
void connection_tls_say_end(struct connection *connection);
void connection_tls_close(struct connection *connection);

/* Admits queued requests while the budget allows, and closes stuck senders that block them. Call it
 * at the end of each turn. */
void intake_turn(struct transport *transport);

#endif
