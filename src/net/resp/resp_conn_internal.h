/* resp_conn_internal.h -- the inside of a Redis client's connection, and what its files share:
 * resp_conn.c (life), resp_input.c (bytes in), resp_output.c (bytes out). Private to them.
 */
#ifndef QUORUM_NET_RESP_RESP_CONN_INTERNAL_H
#define QUORUM_NET_RESP_RESP_CONN_INTERNAL_H

#include "client/executor.h"
#include "client/session.h"
#include "net/resp/resp_conn.h"
#include "wire/resp_parser.h"

enum hold { HOLD_NONE, HOLD_STALLED, HOLD_UNANSWERED, HOLD_OUTPUT };

struct resp_conn {
    struct connection socket;
    struct resp_common *common;
    struct list link;
    struct session *session;
    struct resp_parser *parser;
    enum hold hold;
    bool is_finished; /* no byte of the client is executed any more */
    bool has_certificate;
    bool is_stranger;   /* has not sent the password yet */
    bool is_hostile;    /* to be closed at once */
    bool is_unchecked;  /* see resp_origin */
    bool is_denied;     /* by protected mode: to be closed at once */
    bool is_left;       /* another process has the client: to be closed in a later turn */
    bool is_leaving;    /* see resp_conn_check_leaving */
    bool has_had_feed;  /* has run QUORUM CHANGES, so its socket holds little unsent output */
    bool may_be_tls;    /* its first byte will show whether it uses TLS */
    bool is_read_ahead; /* it has stopped reading its replies, perhaps until it has sent all */
    char early_type;    /* the first byte of the next reply, if it was sent ahead; otherwise 0 */
    uint64_t early_at;  /* socket.sent_bytes before that byte */
    uint64_t ended_ms;
    uint64_t stranger_since_ms;  /* 0: is none */
    uint64_t soft_over_since_ms; /* 0: output is under the soft limit */
    char address[];
};

static inline struct resp_conn *resp_conn_of(struct connection *connection)
{
    return LIST_MEMBER(connection, struct resp_conn, socket);
}

static inline struct executor *resp_conn_executor(const struct resp_conn *conn)
{
    return executor_of(conn->common->loop->replica);
}

static inline uint64_t resp_conn_now_ms(const struct resp_conn *conn)
{
    return conn->common->loop->now_ms;
}

static inline size_t resp_conn_unsent_bytes(const struct resp_conn *conn)
{
    return buf_size(session_output(conn->session));
}

/* Closes with a warning; returns false, for "does not live". */
bool resp_conn_close_with(struct resp_conn *conn, const char *reason);

/* Nothing is owed to the client and nothing it sent waits to be executed. One that waits for an
 * element is owed nothing if it goes. */
bool resp_conn_is_settled(const struct resp_conn *conn);

/* ---- resp_input.c: what struct connection_protocol says of them ---- */

size_t resp_input_room(struct connection *connection);
size_t resp_input_take(struct connection *connection, struct slice bytes);
void resp_input_on_read(struct connection *connection);

/* The executor may take the command that it did not take: if there is another reason to hold it
 * back by now, the hold is for that one. */
void resp_input_end_stall(struct resp_conn *conn);

/* Whether a hold has ended, so that what it kept back is to be executed. */
bool resp_input_may_go_on(const struct resp_conn *conn);

/* Executes what a hold kept back; answers whether the connection lives. */
bool resp_input_go_on(struct resp_conn *conn);

/* Begins to read ahead for a held client that takes no replies. Many libraries send a whole
 * pipeline before they read, so both sides would otherwise wait for ever. */
void resp_input_tick(struct resp_conn *conn);
/* Updates is_stranger. Returns whether the client has yet to log in. */
bool resp_input_review_login(struct resp_conn *conn);

/* Reads, or does not, as the connection's state wants it. */
void resp_input_update(struct resp_conn *conn);

/* Tells the session how large the connection's buffers are. */
void resp_input_note_buffers(struct resp_conn *conn);

/* ---- resp_probe.c ---- */

/* For a client that has sent its last byte. False: it is gone. */
bool resp_probe_tick(struct resp_conn *conn);

/* Before each send: takes the byte that was sent ahead out of its reply. */
void resp_probe_refill(struct connection *connection);

/* ---- resp_output.c ---- */

void resp_output_on_sent(struct connection *connection);

/* Holds the output to its limits; answers whether the connection lives. */
bool resp_output_survives_limits(struct resp_conn *conn);

/* Whether there is nothing left to do for a client that asked to be closed, sent its last byte, or
 * is here while the server drains. */
bool resp_output_is_over(const struct resp_conn *conn);

/* Closes such a connection. */
void resp_output_close(struct resp_conn *conn);

#endif
