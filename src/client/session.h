/* session.h -- one client of this node, whatever it speaks: RESP connection or HTTP request.
 *
 * A session keeps its requests in order: they are answered one after the other into its output
 * buffer, whichever of them waits for the log, for a read round or for nothing. The network side
 * opens a session, hands it commands through executor_execute, writes out what gathers in its
 * output, and closes it.
 */
#ifndef QUORUM_CLIENT_SESSION_H
#define QUORUM_CLIENT_SESSION_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/result.h"
#include "base/slice.h"
#include "wire/reply.h"

struct executor;
struct session;

enum session_kind {
    SESSION_RESP,     /* a connection; counted against maxclients, listed by CLIENT LIST */
    SESSION_SENTINEL, /* the same on the Sentinel port: sentinel.h */
    SESSION_HTTP,     /* one HTTP request; replies are RESP3 for the HTTP side to translate */
};

struct session_options {
    enum session_kind kind;
    void *owner;               /* the network's own connection; session_owner gives it back */
    const char *address;       /* "host:port" of the client, copied */
    const char *local_address; /* "host:port" of our end, copied */
    int descriptor;            /* only shown by CLIENT LIST */
    struct slice user;         /* who was seen to be it (HTTP); empty: as "default", or nobody */
    bool is_local_reader;      /* starts with READONLY in force */
    bool has_tls;
    bool has_certificate;
    bool is_unix;          /* it has come through a Unix socket, and both addresses are "path:0" */
    bool stays_on_shard;   /* the session starts with CLIENT ROUTING SHARD set */
    bool is_on_plain_port; /* cluster-enabled does not apply to it */
    struct slice retry_id; /* its write has number 1 under this id (HTTP); empty: none */
    uint64_t least_index;  /* reads show this entry of the log at least; 0: any */
    /* A bit for each shard that SCAN omits. Only for a session that runs no other command. */
    uint64_t skipped_shards;
};

/* Opens a session; closed with session_close. */
struct session *session_open(struct executor *executor, const struct session_options *options);

/* The client turns out to use TLS. Only before its first command. */
void session_note_tls(struct session *session);
/* The client has presented a valid certificate. Only the first call counts. */
void session_note_certificate(struct session *session);

/* The client is gone: unanswered requests go on without it, nothing more is written for it, and
 * the owner is not called for again. The pointer is void afterwards. */
void session_close(struct session *session);

void *session_owner(const struct session *session);
enum session_kind session_kind(const struct session *session);

/* The replies not sent yet. The network consumes from the front; nobody else does. */
struct buf *session_output(struct session *session);

/* Replies are made as the client takes them: from hold_bytes unsent ones on, reads wait. Replies
 * that cannot wait end at bytes_max (0: nowhere): what is there then is no whole reply, and the
 * client is to be closed. Without a call there is neither bound. */
void session_set_output_bounds(struct session *session, uint64_t hold_bytes, uint64_t bytes_max);
bool session_is_cut(const struct session *session);

/* The client has taken all that there was. If replies wait for that, the session is touched, and
 * session_refill makes them, as far as there is room. */
void session_note_taken(struct session *session);
void session_refill(struct session *session);

/* When the client has taken all that there was: if the next that it is owed is what the debugger of
 * a script says (SCRIPT DEBUG), hands the connection to a process in which that runs. True: it is
 * the client's only partner now. The connection is to be closed here, without a word. */
bool session_debug(struct session *session);

/* Requests taken and not answered; whether these are as many as one client may have now. */
uint32_t session_unanswered(const struct session *session);
bool session_is_busy(const struct session *session);

/* After a stalled command: whether it is a write that has just begun to wait for cold values. The
 * caller then passes the commands that follow it to session_look_ahead, until that returns false.
 */
bool session_wants_look_ahead(struct session *session);
bool session_look_ahead(struct session *session, const struct slice *arguments,
                        uint32_t arguments_count);

/* Whether its last request waits for an element (BLPOP and the like) that may never come. If the
 * client goes now, nothing is popped for it. */
bool session_is_blocked(const struct session *session);

/* If its next output is the reply to a query that is under way: the first byte of that reply unless
 * the query fails. Otherwise 0. */
char session_expected_type(struct session *session);

/* The entry of the log that made the newest write that was answered, or the last one that the
 * newest read saw; 0: neither was answered. */
uint64_t session_answered_index(const struct session *session);

/* Whether a command waits, untaken, for what may take long or never come (WAIT, CLIENT PAUSE, a
 * slow query). */
bool session_is_put_off(const struct session *session);

/* Whether its next write, direct or forwarded, waits for its turn (backpressure.h). */
bool session_awaits_turn(const struct session *session);
/* Whether backpressure has ever held one of its direct writes, or now holds any client's write. */
bool session_may_be_slowed(const struct session *session);

/* Whether it is subscribed to channels: it has output limits of its own. */
bool session_is_subscriber(const struct session *session);

/* Whether it replicates this node's data (SYNC), with limits of its own: for the bytes that it is
 * still to be sent, besides its output. */
bool session_is_replica(const struct session *session);
uint64_t session_owed_bytes(const struct session *session);

/* Close the connection once the output is written (QUIT, CLIENT KILL of oneself, a fatal error). */
bool session_is_closing(const struct session *session);

/* Close the connection now (CLIENT KILL by another, or maxmemory-clients). */
bool session_is_killed(const struct session *session);

/* Whether that is for maxmemory-clients. */
bool session_is_evicted(const struct session *session);

/* Whether AUTH is still needed: the network then keeps the narrow limits for strangers. */
bool session_needs_auth(const struct session *session);

/* How many wrong passwords it has sent. */
uint32_t session_wrong_passwords(const struct session *session);

/* Whether the client is there to be told what others do (MONITOR, SUBSCRIBE, SYNC): it may be
 * silent for ever. */
bool session_is_listener(const struct session *session);

/* The network reports the sizes that CLIENT LIST shows, whenever it has read from a connection or
 * written to it: what the client takes is then counted anew. */
void session_note_input(struct session *session, uint64_t buffered_bytes, uint64_t capacity_bytes);
/* Sets the full size of a partly received command, before session_note_input. When clients must be
 * closed for memory, this one ranks as at least that large. */
void session_note_announced(struct session *session, uint64_t bytes);

/* Whether CLIENT NO-EVICT forbids closing it for memory. */
bool session_is_no_evict(const struct session *session);

/* The most input for which the node has memory. */
uint64_t session_input_bytes_max(const struct session *session);

/* Whether the node has memory for the input that was last reported. */
bool session_input_fits(const struct session *session);

/* A command of so many bytes is coming in: it may take long to execute. */
void session_note_large(struct session *session, uint64_t command_bytes);

/* Whether the client is on this machine's loopback. */
bool session_is_local(const struct session *session);

#endif
