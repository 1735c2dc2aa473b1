/* peer_accept.c -- the receiving end: accept, one hello within a deadline, then frames.
 *
 * Until the hello is judged nothing but its fixed size is read, and as much again from one who is
 * to prove that he knows the secret (peer_proving.h); and nothing is allocated from what a caller
 * announces after it either: the input buffer grows by what has arrived, and a frame may not be
 * larger than a fragment. The only bytes ever sent here are our own hello.
 *
 * A caller that is refused still gets that hello, so that its log can say precisely what is wrong;
 * one that does not speak the protocol gets nothing.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/logger.h"
#include "base/mem.h"
#include "base/node_id.h"
#include "net/descriptor_ranges.h"
#include "net/peer/peer_internal.h"

/* sysexits.h EX_SOFTWARE: the replica contradicts itself; it has said so. */
enum { EXIT_CONTRADICTION = 70 };

/* A connection that was heard from so recently is no leftover of a process that is gone. */
enum { LIVE_MS = 2000 };

/* After such a silence the kernel may be back at acknowledging every message at once. */
enum { SILENCE_MS = 30 };

/* One read: of heartbeats and small entries, and while large ones come. */
enum { READ_BYTES = 128 * 1024, READ_BYTES_LARGE = 512 * 1024 };

static struct peer_conn *of(struct connection *socket)
{
    return LIST_MEMBER(socket, struct peer_conn, socket);
}

void peer_conn_close(struct peer_conn *conn)
{
    struct peer_net *net = conn->net;
    if (peer_hello_is_shard(&conn->hello)) {
        net->shards.conns_count--;
    } else if (conn->is_identified) {
        net->identified_count--;
    } else {
        net->unidentified_count--;
    }
    (void)event_del(&conn->timer);
    connection_close(&conn->socket);
    list_remove(&conn->in_net);
    peer_reassembly_deinit(&conn->reassembly);
    mem_free(conn);
}

void peer_conn_leave(struct peer_conn *conn)
{
    struct timeval delay = {PEER_LEAVE_MS / 1000, PEER_LEAVE_MS % 1000 * 1000};
    if (!event_pending(&conn->timer, EV_TIMEOUT, NULL)) {
        (void)event_add(&conn->timer, &delay);
    }
}

void peer_conn_stay(struct peer_conn *conn)
{
    (void)event_del(&conn->timer);
}

/* ---- Frames ---- */

static void pass_on(struct peer_net *net, const struct peer_message *message)
{
    if (net->receiver->on_message(net, message) != RESULT_OK) {
        /* Going on, or an orderly stop with its last writes, could only make it worse. */
        logger_log(LOGGER_ERROR,
                   "stopping because this node contradicts its cluster: see the previous message");
        _Exit(EXIT_CONTRADICTION);
    }
}

void peer_conn_pay_info(struct peer_conn *conn)
{
    struct peer_net *net = conn->net;
    if (conn->owes_info && net->receiver->is_there(net) && !peer_join_is_guest(net, &conn->hello)) {
        conn->owes_info = false;
        struct peer_message message = {.type = PEER_MESSAGE_NODE_INFO,
                                       .from = conn->hello.from,
                                       .to = net->self_id,
                                       .node_info = conn->info};
        pass_on(net, &message);
    }
}

static void deliver(struct peer_conn *conn, const struct peer_message *message)
{
    struct peer_net *net = conn->net;
    if (message->type == PEER_MESSAGE_NODE_INFO) {
        /* Raft sends again what it needs; this is said only once, so it is kept until somebody is
         * there who may hear it. */
        conn->owes_info = true;
        conn->info = message->node_info;
        peer_join_call_back(net, &conn->hello, &conn->info);
        peer_conn_pay_info(conn);
    } else if (net->receiver->is_there(net)) {
        peer_conn_pay_info(conn);
        pass_on(net, message);
    }
}

/* Of a guest: what is wrong with all that is no request to be added. Logged as a refusal, once. */
static const char overstepping[] = "a message other than a request to join";

/* Returns NULL, or what is wrong with the frame. */
static const char *take_whole(struct peer_conn *conn, const struct peer_frame_header *header,
                              struct slice body)
{
    struct peer_message message;
    if (peer_frame_decode(header, body, &conn->net->scratch, &message) != RESULT_OK) {
        return "a frame with a wrong checksum or body";
    }
    if (peer_join_is_guest(conn->net, &conn->hello) && !peer_join_may_say(&conn->hello, &message)) {
        return overstepping;
    }
    deliver(conn, &message);
    return NULL;
}

/* The identities of the hello hold for every frame: one of another node's is not passed on. Nor is
 * one of our own: we hang up when we have reached ourselves. */
static bool is_from_here(const struct peer_conn *conn, const struct peer_frame_header *header)
{
    uint64_t self = peer_hello_is_shard(&conn->hello) ? PEER_SHARD_ACCEPTOR : conn->net->self_id;
    return header->from == conn->hello.from && header->to == self && header->from != header->to;
}

/* Returns NULL, or why frames of this type do not belong on the connection. */
static const char *judge_type(const struct peer_conn *conn, enum peer_frame_type type)
{
    bool is_shard = peer_hello_is_shard(&conn->hello);
    if (type == PEER_FRAME_FRAGMENT || is_shard == (type == PEER_FRAME_SHARD)) {
        return NULL;
    }
    return is_shard ? "a message for members on a link between shards"
                    : "a message for shards on a link between members";
}

static const char *take_fragment(struct peer_conn *conn, const struct peer_frame_header *header,
                                 struct slice body)
{
    struct slice whole;
    switch (peer_reassembly_add(&conn->reassembly, header, body, &whole)) {
    case PARSE_MORE:
        if (peer_hello_is_shard(&conn->hello)) {
            bool fits =
                conn->reassembly.total <= PEER_FRAME_HEADER_BYTES + LIMIT_SHARD_MESSAGE_BYTES;
            return fits ? NULL : "a message that exceeds the size limit between shards";
        }
        if (conn->net->receiver->is_there(conn->net)) {
            conn->net->receiver->on_part(conn->net, conn->reassembly.total);
        }
        return NULL;
    case PARSE_BAD:
        return "a fragment out of order or with a wrong checksum";
    case PARSE_DONE:
        break;
    }
    struct peer_frame_header inner;
    if (peer_frame_header_decode(whole.bytes, &inner) != RESULT_OK || !is_from_here(conn, &inner)) {
        return "a fragmented frame from another node";
    }
    struct slice inner_body =
        slice_of(whole.bytes + PEER_FRAME_HEADER_BYTES, whole.size - PEER_FRAME_HEADER_BYTES);
    struct peer_frame_scratch *scratch = &conn->net->scratch;
    scratch->body_memory = &conn->reassembly.bytes;
    const char *wrong = judge_type(conn, inner.type);
    wrong = wrong == NULL ? take_whole(conn, &inner, inner_body) : wrong;
    bool is_taken_over = scratch->body_memory == NULL;
    scratch->body_memory = NULL;
    if (is_taken_over || whole.size > PEER_KEEP_BYTES) {
        peer_reassembly_deinit(&conn->reassembly);
    }
    return wrong;
}

/* Returns NULL, or what is wrong with a frame of which no more than the header need be there. */
static const char *judge_header(const struct peer_conn *conn, const uint8_t *at,
                                struct peer_frame_header *header)
{
    enum result result = peer_frame_header_decode(at, header);
    if (result != RESULT_OK) {
        return result == RESULT_VERSION ? "a frame of a different protocol version"
                                        : "a malformed frame";
    }
    if (!is_from_here(conn, header)) {
        return "a frame with the wrong sender or recipient";
    }
    if (peer_join_is_guest(conn->net, &conn->hello) && !peer_join_may_send(header->type)) {
        return overstepping; /* before a byte of it is kept */
    }
    if (header->body_bytes > PEER_FRAGMENT_HEADER_BYTES + PEER_FRAGMENT_BYTES) {
        return "an oversized frame that should have been fragmented";
    }
    return judge_type(conn, header->type);
}

/* Returns how many bytes whole frames take at the front; the rest is of no use if conn->wrong is
 * set. */
static size_t take_frames(struct peer_conn *conn, struct slice input)
{
    size_t used = 0;
    while (conn->wrong == NULL && input.size - used >= PEER_FRAME_HEADER_BYTES) {
        const uint8_t *at = input.bytes + used;
        struct peer_frame_header header;
        conn->wrong = judge_header(conn, at, &header);
        size_t size = PEER_FRAME_HEADER_BYTES + (size_t)header.body_bytes;
        if (conn->wrong != NULL || input.size - used < size) {
            break;
        }
        struct slice body = slice_of(at + PEER_FRAME_HEADER_BYTES, header.body_bytes);
        conn->wrong = header.type == PEER_FRAME_FRAGMENT ? take_fragment(conn, &header, body)
                                                         : take_whole(conn, &header, body);
        used += size;
    }
    return used;
}

/* ---- Hello ---- */

/* Returns whether all of it went out; a fresh socket always has room for it. */
static bool answer(struct peer_conn *conn, enum peer_verdict verdict, uint64_t caller)
{
    const struct peer_net *net = conn->net;
    uint8_t words[2 * PEER_HELLO_BYTES]; /* our proof, if the caller has given his, and the hello */
    uint8_t *hello = words + PEER_HELLO_BYTES;
    peer_hello_make_answer(net, verdict, caller, hello);
    if (conn->proving.secret == 0) {
        return connection_greet(&conn->socket, slice_of(hello, PEER_HELLO_BYTES));
    }
    peer_proving_prove(&conn->proving, &net->secrets, hello, words);
    return connection_greet(&conn->socket, slice_of(words, sizeof(words)));
}

static struct peer_conn *find_identified(const struct peer_net *net, uint64_t id)
{
    for (struct list *link = net->conns.next; link != &net->conns; link = link->next) {
        struct peer_conn *conn = LIST_MEMBER(link, struct peer_conn, in_net);
        if (conn->is_identified && conn->hello.from == id) {
            return conn;
        }
    }
    return NULL;
}

static void refuse(struct peer_conn *conn, enum peer_verdict verdict,
                   const struct peer_hello *hello, const struct buf *names)
{
    struct peer_refusal refusal = {.verdict = verdict,
                                   .address = conn->address,
                                   .is_accepted = true,
                                   .is_shard = peer_hello_is_shard(hello),
                                   .hello = hello,
                                   .detail = (const char *)buf_slice(names).bytes};
    peer_refusal_log(conn->net, &refusal);
    if (verdict != PEER_NOT_A_PEER) {
        (void)answer(conn, verdict, hello->from);
    }
    struct peer_link *link = peer_net_find(conn->net, hello->from);
    if (verdict == PEER_UNNAMED && link != NULL) {
        peer_link_nudge(link); /* That is what it waits for. */
    }
    peer_conn_close(conn);
}

/* Whether another start of "the same" node still uses the connection. */
static bool is_of_another(const struct peer_conn *older, const struct peer_hello *hello)
{
    return older->hello.incarnation != hello->incarnation &&
           older->net->loop->now_ms - older->socket.active_ms < LIVE_MS &&
           !connection_is_hung_up(&older->socket);
}

/* The newer connection is the one its peer uses: it dials only after it gave up the older one. But
 * if that is still in use by another start of "the same" node, two processes share an id. */
static void replace(struct peer_conn *older, struct peer_conn *newer,
                    const struct peer_hello *hello)
{
    struct peer_net *net = newer->net;
    if (is_of_another(older, hello)) {
        struct peer_refusal duplicate = {.verdict = PEER_DUPLICATE_OF_LIVE,
                                         .address = newer->address,
                                         .is_accepted = true,
                                         .hello = hello};
        peer_refusal_log(net, &duplicate);
    }
    peer_conn_close(older);
}

/* Judges the connection of a caller whose words are right. */
static enum peer_verdict judge_tls(const struct peer_conn *conn, const struct peer_hello *hello,
                                   struct buf *names)
{
    const struct peer_net *net = conn->net;
    const struct peer_link *link = peer_net_find(net, hello->from);
    if (conn->socket.tls == NULL) {
        return net->tls.is_demanded ? PEER_PLAIN : PEER_ACCEPTED;
    }
    const char *address = link == NULL ? conn->address : link->address;
    uint64_t node = peer_hello_is_shard(hello) ? node_id_of_name(hello->name) : hello->from;
    return peer_tls_is_of(net, &conn->socket, node, address, names) ? PEER_ACCEPTED : PEER_MISNAMED;
}

/* Judges a whole hello, also by what is connected already. */
static enum peer_verdict judge(const struct peer_conn *conn, struct peer_hello *hello,
                               struct buf *names)
{
    const struct peer_net *net = conn->net;
    enum peer_verdict verdict = peer_hello_judge_caller(net, conn->greeting.bytes, hello);
    verdict = peer_secret_judge(net, &conn->proving, verdict);
    verdict = verdict == PEER_ACCEPTED ? judge_tls(conn, hello, names) : verdict;
    if (peer_hello_is_shard(hello)) {
        return verdict;
    }
    const struct peer_conn *older = find_identified(net, hello->from);
    bool has_room = net->identified_count < PEER_IDENTIFIED_MAX &&
                    (!peer_join_is_guest(net, hello) || peer_join_has_room(net));
    if (verdict == PEER_ACCEPTED && older == NULL && !has_room) {
        return PEER_TOO_MANY;
    }
    /* Of two that share an id, the one without a cluster is the one that should not be there. */
    bool is_newcomer = verdict == PEER_UNNAMED ||
                       (verdict == PEER_ACCEPTED && !peer_cluster_is_named(hello->cluster_id));
    return is_newcomer && older != NULL && is_of_another(older, hello) ? PEER_NEWCOMER_OF_LIVE
                                                                       : verdict;
}

/* The caller of a shard link has passed all checks. The connection may be gone afterwards. */
static void identify_shard(struct peer_conn *conn, const struct peer_hello *hello)
{
    if (!connection_move(&conn->socket, DESCRIPTOR_RANGE_CLIENTS)) {
        refuse(conn, PEER_NO_DESCRIPTOR, hello, &(struct buf){0});
        return;
    }
    if (!answer(conn, PEER_ACCEPTED, hello->from)) {
        peer_conn_close(conn);
        return;
    }
    (void)event_del(&conn->timer);
    conn->hello = *hello;
    conn->is_identified = true;
    conn->net->unidentified_count--;
    peer_shard_admit(conn);
}

/* A whole hello is here. The connection may be gone afterwards. */
static void identify(struct peer_conn *conn)
{
    struct peer_net *net = conn->net;
    struct peer_hello hello;
    struct buf names = {0};
    enum peer_verdict verdict = judge(conn, &hello, &names);
    if (verdict != PEER_ACCEPTED) {
        refuse(conn, verdict, &hello, &names);
        buf_deinit(&names);
        return;
    }
    /* Dials that a stopped process finds in its backlog when it goes on: their dialler has long
     * given them up, they must not replace the one that lives. */
    if (connection_is_hung_up(&conn->socket)) {
        peer_conn_close(conn);
        return;
    }
    if (peer_hello_is_shard(&hello)) {
        identify_shard(conn, &hello);
        return;
    }
    peer_cluster_adopt(net, &hello);
    if (!answer(conn, PEER_ACCEPTED, hello.from)) {
        peer_conn_close(conn);
        return;
    }
    struct peer_conn *older = find_identified(net, hello.from);
    if (older != NULL) {
        replace(older, conn, &hello);
    }
    (void)event_del(&conn->timer);
    conn->hello = hello;
    conn->is_identified = true;
    net->unidentified_count--;
    net->identified_count++;
    struct peer_link *link = peer_net_find(net, hello.from);
    if (link != NULL) {
        peer_link_nudge(link);
    }
    if (link != NULL && conn->socket.tls != NULL) {
        peer_link_secure(link);
    }
    if (link != NULL && conn->proving.secret != 0) {
        peer_secret_renew(link);
    }
}

/* As many bytes as a hello has are here: it is one, or the answer to what we asked behind it. The
 * connection may be gone afterwards. */
static void hear(struct peer_conn *conn)
{
    const struct peer_net *net = conn->net;
    uint8_t *heard = conn->greeting.bytes;
    if (peer_secret_is_asked(conn)) {
        uint8_t challenge[PEER_HELLO_BYTES];
        peer_proving_challenge(&conn->proving, net->self_id, heard, challenge);
        conn->greeting.count = 0;
        if (!connection_greet(&conn->socket, slice_of(challenge, sizeof(challenge)))) {
            peer_conn_close(conn);
        }
        return;
    }
    if (conn->proving.step == PEER_PROVING_CHALLENGED) {
        if (!peer_proving_judge(&conn->proving, &net->secrets, heard)) {
            const struct peer_hello unknown = {.from = RAFT_ID_NONE};
            refuse(conn, PEER_NOT_A_PEER, &unknown, &(struct buf){0});
            return;
        }
        memcpy(heard, peer_proving_hello(&conn->proving), PEER_HELLO_BYTES);
    }
    identify(conn);
}

/* ---- Bytes ---- */

static void log_wrong(const struct peer_conn *conn, const char *wrong)
{
    if (wrong == overstepping) {
        struct peer_refusal refusal = {.verdict = PEER_OVERSTEPS,
                                       .address = conn->address,
                                       .is_accepted = true,
                                       .hello = &conn->hello};
        peer_refusal_log(conn->net, &refusal);
        return;
    }
    logger_log(LOGGER_WARNING,
               "peer %s (id %" PRIu64
               ") sent %s; closing its connection, and the peer will reconnect",
               conn->address, conn->hello.from, wrong);
}

static size_t room(struct connection *socket)
{
    const struct peer_conn *conn = of(socket);
    if (!conn->is_identified) {
        return peer_greeting_room(&conn->greeting);
    }
    if (conn->net->loop->now_ms - socket->active_ms >= SILENCE_MS) {
        peer_socket_delay_acks(socket->descriptor);
    }
    return socket->is_streaming ? READ_BYTES_LARGE : READ_BYTES;
}

static size_t take(struct connection *socket, struct slice bytes)
{
    struct peer_conn *conn = of(socket);
    if (!conn->is_identified) {
        return peer_greeting_take(&conn->greeting, bytes);
    }
    size_t used = take_frames(conn, bytes);
    if (conn->wrong == NULL && peer_hello_is_shard(&conn->hello)) {
        peer_shard_note_input(conn, slice_of(bytes.bytes + used, bytes.size - used));
    }
    return used;
}

static void on_read(struct connection *socket)
{
    struct peer_conn *conn = of(socket);
    if (socket->has_ended) {
        logger_log(LOGGER_VERBOSE, "peer %s closed its connection", conn->address);
        peer_conn_close(conn);
    } else if (conn->wrong != NULL) {
        log_wrong(conn, conn->wrong);
        peer_conn_close(conn);
    } else if (!conn->is_identified && !peer_tls_answer(conn) &&
               peer_greeting_room(&conn->greeting) == 0) {
        hear(conn);
    }
}

static void on_sent(struct connection *socket)
{
    (void)socket;
}

static void on_broken(struct connection *socket, int error)
{
    struct peer_conn *conn = of(socket);
    const char *failure = connection_tls_failure(socket);
    if (failure != NULL && !conn->is_identified) {
        const struct peer_hello unknown = {.from = RAFT_ID_NONE};
        struct peer_refusal refusal = {.verdict = PEER_NO_TLS,
                                       .address = conn->address,
                                       .is_accepted = true,
                                       .hello = &unknown,
                                       .detail = failure};
        peer_refusal_log(conn->net, &refusal);
    }
    logger_log(LOGGER_VERBOSE, "peer %s: connection lost: %s", conn->address, strerror(error));
    peer_conn_close(conn);
}

static const struct connection_protocol CONN_PROTOCOL = {
    .lane = TRANSPORT_PEERS,
    .kept_bytes = PEER_KEEP_BYTES,
    .room = room,
    .take = take,
    .on_read = on_read,
    .on_sent = on_sent,
    .on_broken = on_broken,
};

static void on_timer(evutil_socket_t descriptor, short what, void *context)
{
    (void)descriptor;
    (void)what;
    struct peer_conn *conn = context;
    loop_wake(conn->net->loop);
    logger_log(LOGGER_VERBOSE,
               conn->is_identified ? "%s is no longer a peer; closing its connection"
                                   : "%s connected, but did not send its hello message in time",
               conn->address);
    peer_conn_close(conn);
}

/* Makes room: the oldest has had the most time to say hello. */
static void close_oldest_unidentified(struct peer_net *net)
{
    for (struct list *link = net->conns.next; link != &net->conns; link = link->next) {
        struct peer_conn *conn = LIST_MEMBER(link, struct peer_conn, in_net);
        if (!conn->is_identified) {
            peer_conn_close(conn);
            return;
        }
    }
}

void peer_conn_on_accept(int descriptor, const struct sockaddr *address, socklen_t address_bytes,
                         void *context)
{
    (void)address_bytes;
    struct peer_net *net = context;
    loop_wake(net->loop);
    /* All nodes of all shards may call at once, and must not displace a member that calls. */
    bool is_sharded = net->shards.conns_count + net->shards.links_count > 0;
    uint32_t unidentified_max = PEER_UNIDENTIFIED_MAX + (is_sharded ? net->shards.count_max : 0);
    if (net->unidentified_count >= unidentified_max) {
        close_oldest_unidentified(net);
    }
    while (!descriptor_ranges_move(DESCRIPTOR_RANGE_PEERS, &descriptor)) {
        if (net->unidentified_count == 0) {
            (void)close(descriptor);
            return;
        }
        close_oldest_unidentified(net);
    }
    struct peer_conn *conn = mem_alloc_zeroed(1, sizeof(*conn));
    conn->net = net;
    listener_format_address(address, conn->address);
    connection_init(&conn->socket, net->loop, &CONN_PROTOCOL, &conn->output, &net->traffic);
    connection_open(&conn->socket, descriptor);
    peer_socket_tune_accepted(&conn->socket);
    list_init(&conn->in_net);
    list_push_back(&net->conns, &conn->in_net);
    net->unidentified_count++;
    (void)event_assign(&conn->timer, net->loop->base, -1, 0, on_timer, conn);
    struct timeval deadline = {PEER_HELLO_MS / 1000, PEER_HELLO_MS % 1000 * 1000};
    (void)event_add(&conn->timer, &deadline);
    connection_want_input(&conn->socket, true);
}
