/* connection.h -- one TCP connection of any protocol: its socket, its buffers, its turn.
 *
 * What the bytes mean, who is let in and how long he may stay is the protocol's, which embeds a
 * struct connection and hands in a table of functions.
 *
 * Bytes in: what one read brings is shown to the protocol, which says how much of it is used up.
 * The rest is kept and shown again with more behind it. Clients that send little are read together;
 * who sends much, alone. An idle connection holds no buffer.
 *
 * Bytes out: the protocol appends to its output and calls connection_send. The bytes leave with
 * those of all others when the turn ends (transport_flush); what the socket does not take follows
 * when it does. A protocol that has more to send than it wants to have in memory twice, such as log
 * entries and large values, puts it into the output bit by bit, as refill asks for it. Without TLS
 * it may also leave bytes where they are, and have them sent from there behind the output (rest).
 * Until they are gone, it appends nothing.
 *
 * TLS stands between these buffers and the socket (connection_secure): no protocol sees anything of
 * it. It may have to write before the protocol gets a byte, and to read before one leaves: that is
 * why a protocol never touches the events of the socket but says what it wants
 * (connection_want_input, connection_send). on_connected comes when the handshake is over.
 */
#ifndef QUORUM_NET_CONNECTION_H
#define QUORUM_NET_CONNECTION_H

#include <event2/event_struct.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

#include "base/buf.h"
#include "base/list.h"
#include "base/slice.h"
#include "net/descriptor_ranges.h"
#include "net/loop.h"
#include "net/transport.h"
#include "tls/tls_context.h"

struct connection;
struct tls_stream;

/* Everything is called inside a turn, but for on_sent, on_broken and refill of peers, whose flush
 * follows its end. Only the functions that say so may close the connection. */
struct connection_protocol {
    enum transport_lane lane;
    size_t kept_bytes; /* of memory, by an empty buffer */
    size_t
        turn_bytes_max; /* sent in one turn, before others have theirs; one send may go over it */

    /* Before each read: how many bytes it may bring, at least 1. */
    size_t (*room)(struct connection *connection);
    /* Returns how many of the bytes are used up. */
    size_t (*take)(struct connection *connection, struct slice bytes);
    /* Behind take, and when the other side has sent its last byte (has_ended). May close. */
    void (*on_read)(struct connection *connection);
    /* Before each send: appends to the output, if there is room in it and more to come. Or NULL. */
    void (*refill)(struct connection *connection);
    /* The socket has taken as much of the output as it does for now. May close. */
    void (*on_sent)(struct connection *connection);
    /* connection_connect was successful, and so was the handshake if there is one. NULL: no matter.
     * May close. */
    void (*on_connected)(struct connection *connection);
    /* The other side is gone, or was not reached (is_connecting), with this errno. Has to close. */
    void (*on_broken)(struct connection *connection, int error);
    /* Whether more output follows at once. An empty output buffer then keeps its memory until
     * connection_trim, because fresh pages cost more than filling them. May be NULL. */
    bool (*has_more)(struct connection *connection);
    /* Whether to read the rest of the input, and discard the output, after a reset. May be NULL. */
    bool (*outlives_reset)(struct connection *connection);
};

/* Of all connections of a protocol. */
struct connection_traffic {
    uint64_t input_bytes;
    uint64_t output_bytes;
};

enum intake_state {
    INTAKE_NONE,
    INTAKE_SHORT, /* needs no turn, but its memory counts */
    INTAKE_QUEUED,
    INTAKE_ADMITTED,
    INTAKE_PAUSED,
    INTAKE_STATES_COUNT
};

/* The current request of one connection (connection_intake.c). */
struct intake_entry {
    struct list link;
    enum intake_state state;
    uint64_t size; /* expected when it is complete */
    uint64_t held_bytes;
    uint64_t recent_bytes; /* received lately; each review halves it */
    uint64_t charge;
    uint64_t begun_ms;
    uint64_t progress_ms;
    uint32_t slow_reviews; /* consecutive reviews at which it was not about to finish */
    bool is_no_evict;      /* The connection is never closed for memory. The protocol sets this. */
};

/* The protocol reads the first part, and writes none of it; of the others only rest and
 * dials_as_client. */
struct connection {
    int descriptor; /* -1: closed */
    bool is_connecting;
    bool has_ended;    /* the other side has sent its last byte */
    bool is_full;      /* the socket takes no bytes for now, or others have their turn */
    bool is_streaming; /* the last read got all it asked for: there is more where that came from */
    struct buf input;  /* not used up */
    uint64_t opened_ms;
    uint64_t active_ms; /* when bytes were moved last, of either direction */
    uint64_t received_bytes;
    uint64_t sent_bytes;
    struct intake_entry intake;
    uint64_t slowed_until_ms; /* see intake_note_slowed */

    struct transport *transport;
    const struct connection_protocol *protocol;
    struct connection_traffic *traffic;
    struct buf *output;
    struct slice rest; /* follows the output; see above */
    struct event read_event;
    struct event write_event;
    struct list read_link;  /* of those that are read together */
    struct list write_link; /* of those that are sent for together */
    uint32_t batch_slot;    /* in the system call under way, from 1; 0: none */
    bool dials_as_client; /* connection_connect uses the clients' descriptors, whatever the lane */
    bool is_reading;      /* read_event is pending */
    bool reads_much;      /* the last read was too large for one shared with others */
    uint64_t read_round;
    uint64_t write_round; /* turn_share_admits's */
    uint64_t turn_us;
    size_t turn_bytes; /* sent in the turn that began then */

    struct tls_stream *tls; /* NULL: plain */
    struct list tls_link;   /* of those whose text is to be had without a further read */
    size_t sealed_bytes;    /* of the output: made into records, of which some are still unsent */
    bool wants_input;       /* the protocol does; a handshake is read in any case */
    bool is_cut;            /* the socket has no further bytes */
};

/* What a closed connection is like. output belongs to the protocol and stays where it is. */
void connection_init(struct connection *connection, struct loop *loop,
                     const struct connection_protocol *protocol, struct buf *output,
                     struct connection_traffic *traffic);

/* Takes over a connected socket, which is non-blocking. It is read from when that is wanted. */
void connection_open(struct connection *connection, int descriptor);

/* Begins to connect; on_connected or on_broken follow. Returns an errno, or 0. */
int connection_connect(struct connection *connection, const struct sockaddr *address,
                       socklen_t address_bytes);

/* Moves the descriptor of an open connection into a higher range. False: that range is full, and
 * the connection is unchanged. */
MUST_CHECK bool connection_move(struct connection *connection, enum descriptor_range range);

/* Has a connection that was just opened, or begins to connect, speak TLS. first: bytes that have
 * come already, or none. May close, by way of on_broken. */
void connection_secure(struct connection *connection, const struct tls_context *context,
                       struct slice first);

/* Whether its handshake is still to be finished; nothing is sent or shown before. */
bool connection_is_shaking(const struct connection *connection);
/* Whether the other side has presented a certificate from a trusted CA. */
bool connection_has_certificate(const struct connection *connection);

/* Whether that has lasted for so long that the connection is to be closed. */
bool connection_shakes_too_long(const struct connection *connection);

/* In on_broken: why TLS has failed, half a sentence; NULL: something else has. */
const char *connection_tls_failure(const struct connection *connection);

/* The same: if that is because the other side spoke in plain text, tells it so, in plain text. */
void connection_tell_plain(struct connection *connection, struct slice text);

/* Closes at once, if it is open; the output is left as it is. The connection can be opened anew. */
void connection_close(struct connection *connection);

/* Our last byte has been sent; what the other side still sends is read. */
void connection_shut(struct connection *connection);

/* Forgets what has arrived and was not read: closing a socket with unread bytes resets it, and the
 * other side may lose the last of what was sent to it (RFC 9112, section 9.6). */
void connection_drop_input(struct connection *connection);

/* Whether the other side has closed or reset the connection, even if unread bytes remain. */
bool connection_is_hung_up(const struct connection *connection);

/* Whether to read on. */
void connection_want_input(struct connection *connection, bool is_wanted);

/* Whether the connection may read more of a request of this expected size, of which held_bytes have
 * arrived. If not, its protocol must stop reading until intake_turn admits the request. The size is
 * 0 if no request is arriving. */
bool intake_admits(struct connection *connection, uint64_t held_bytes, uint64_t size);

/* Notes that a write of this connection waits for its window. For a while, the requests of other
 * connections may pass its own, because they are probably reads or for another shard. */
void intake_note_slowed(struct connection *connection);

/* Ends the connection's request, if it has one. */
void intake_end(struct connection *connection);

/* Shortens a read of this many bytes if the budget may not cover it. */
size_t intake_limit_read(const struct connection *connection, size_t bytes);

/* Whether other connections have announced enough bytes that requests may have to queue. */
bool intake_is_crowded(const struct connection *connection);

/* Shows the protocol again what was kept. */
void connection_take_kept(struct connection *connection);

/* Frees the memory that large messages have left behind; to be called now and then. */
void connection_trim(struct connection *connection);

/* There is something in the output, or to be had by refill; on_sent follows, also if there is not.
 */
void connection_send(struct connection *connection);

/* Sends a few bytes at once, on a socket that has sent next to nothing and so has room for them.
 * Returns whether it had. */
bool connection_greet(struct connection *connection, struct slice bytes);

/* Has the kernel ask an idle other side whether it is there, and break the connection after three
 * questions without an answer. */
void connection_keep_alive(const struct connection *connection, int idle_seconds,
                           int interval_seconds);

/* Makes the socket count as full as soon as a little waits in it unsent; the kernel would otherwise
 * accept megabytes for a client that does not read. Bytes in flight are not limited, so a distant
 * client that reads keeps its throughput. For output that can be produced later at no cost. */
void connection_limit_unsent(const struct connection *connection);

/* Of what was sent, bytes that the other machine has not taken yet. */
uint64_t connection_untaken_bytes(const struct connection *connection);

#endif
