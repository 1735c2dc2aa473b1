/* peer_dial.c -- how a link comes up, and what happens when it does not: the states in
 * peer_internal.h, one function an arrow.
 *
 * One timer serves them all: when to dial (WAITING), or when to give the step up (the others).
 * The name is resolved anew at every dial, because a peer that was moved has a new address.
 */
#include <errno.h>
#include <inttypes.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/logger.h"
#include "base/mem.h"
#include "net/peer/peer_internal.h"
#include "tls/tls_stream.h"

static void on_timer(evutil_socket_t descriptor, short what, void *context);

static const struct connection_protocol LINK_PROTOCOL;

static struct peer_link *of(struct connection *socket)
{
    return LIST_MEMBER(socket, struct peer_link, socket);
}

static void set_timer(struct peer_link *link, uint32_t delay_ms)
{
    struct timeval delay = {(time_t)(delay_ms / 1000), (suseconds_t)(delay_ms % 1000) * 1000};
    (void)event_add(&link->timer, &delay);
}

static void copy_address(char *out, const char *address)
{
    /* A longer one was refused by configuration; cut, it is merely not found. */
    size_t bytes = strnlen(address, LIMIT_ADDRESS_BYTES - 1);
    memcpy(out, address, bytes);
    out[bytes] = '\0';
}

/* The address that is being dialled, or is connected to. */
static const char *address_of(const struct peer_link *link)
{
    return link->is_told_next ? link->told_address : link->address;
}

static void take_turns(struct peer_link *link)
{
    link->is_told_next = !link->is_told_next && link->told_address[0] != '\0' &&
                         strcmp(link->told_address, link->address) != 0;
}

struct peer_link *peer_link_create(struct peer_net *net, uint64_t id, const char *address)
{
    struct peer_link *link = mem_alloc_zeroed(1, sizeof(*link));
    link->net = net;
    link->id = id;
    copy_address(link->address, address);
    link->backoff_ms = net->backoff_ms_min;
    connection_init(&link->socket, net->loop, &LINK_PROTOCOL, &link->output, &net->traffic);
    list_init(&link->in_net);
    list_init(&link->payloads);
    list_push_back(&net->links, &link->in_net);
    (void)event_assign(&link->timer, net->loop->base, -1, 0, on_timer, link);
    link->state = PEER_LINK_WAITING;
    set_timer(link, 0);
    return link;
}

/* Back to IDLE: no descriptor, no lookup, no timer, nothing queued. */
static void disconnect(struct peer_link *link)
{
    peer_lookup_cancel(link->lookup);
    link->lookup = NULL;
    (void)event_del(&link->timer);
    connection_close(&link->socket);
    peer_link_clear(link);
    link->greeting.count = 0;
    link->state = PEER_LINK_IDLE;
}

void peer_link_destroy(struct peer_link *link)
{
    disconnect(link);
    list_remove(&link->in_net);
    mem_free(link);
}

/* ---- Down ---- */

uint32_t peer_link_jitter(struct peer_link *link, uint32_t delay_ms)
{
    return delay_ms / 2 + (uint32_t)prng_below(&link->net->prng, delay_ms / 2 + 1);
}

void peer_link_dial_after(struct peer_link *link, uint32_t delay_ms)
{
    link->state = PEER_LINK_WAITING;
    set_timer(link, delay_ms);
}

/* A link that was up is missed at once. One that never came up, as while the nodes of a cluster
 * start one after the other, is worth a line only when its back-off has run up to the end. */
static void log_failure(struct peer_link *link, bool was_up, const char *reason)
{
    /* Who joins has one address, and somebody who waits for it. */
    bool is_awaited = link->net->is_joining && link->id == RAFT_ID_NONE;
    bool is_long =
        (link->backoff_ms >= link->net->backoff_ms_max || is_awaited) && !link->is_outage_logged;
    enum logger_level level = was_up || is_long ? LOGGER_NOTICE : LOGGER_VERBOSE;
    link->is_outage_logged = link->is_outage_logged || is_long;
    logger_log(level, "peer %s: %s: %s; reconnecting", address_of(link),
               was_up ? "connection lost" : "no connection", reason);
}

static void owe_unreachable(struct peer_link *link)
{
    link->owes_unreachable = true;
    link->owes_connected = false;
    peer_net_report_soon(link->net);
}

void peer_link_fail(struct peer_link *link, const char *reason)
{
    const struct peer_net *net = link->net;
    bool was_up = link->state == PEER_LINK_UP;
    if (was_up && net->loop->now_ms - link->up_since_ms >= PEER_STABLE_MS) {
        link->backoff_ms = net->backoff_ms_min;
    }
    if (link->is_leaving) {
        disconnect(link);
        set_timer(link, 0); /* Destroyed then: who called us may not have expected that. */
        return;
    }
    link->is_plain_next = false;
    if (link->is_shard) {
        peer_shard_on_failure(link, reason);
        disconnect(link);
        return;
    }
    log_failure(link, was_up, reason);
    if (was_up) {
        owe_unreachable(link);
    }
    disconnect(link);
    const bool was_hint = link->is_hinted && link->is_told_next && link->address[0] != '\0';
    take_turns(link);
    if (was_hint) { /* during a back-off, the next hint would take the listed address's turn */
        peer_link_dial_after(link, 0);
        return;
    }
    peer_link_dial_after(link, peer_link_jitter(link, link->backoff_ms));
    link->backoff_ms =
        link->backoff_ms > net->backoff_ms_max / 2 ? net->backoff_ms_max : link->backoff_ms * 2;
}

void peer_link_set_address(struct peer_link *link, const char *address)
{
    /* The list may say at last what the node has told before. */
    bool is_there = link->state == PEER_LINK_UP && strcmp(address_of(link), address) == 0;
    if (!is_there) {
        peer_link_fail(link, "its address has changed");
        set_timer(link, 0);
    }
    copy_address(link->address, address);
    link->is_told_next = false;
    link->backoff_ms = link->net->backoff_ms_min;
}

void peer_link_tell_address(struct peer_link *link, const char *address)
{
    copy_address(link->told_address, address);
    link->is_told_next = link->is_told_next && address[0] != '\0';
    peer_link_nudge(link);
}

void peer_link_redial(struct peer_link *link)
{
    switch (link->state) {
    case PEER_LINK_IDLE: /* ourselves */
    case PEER_LINK_RESOLVING:
    case PEER_LINK_CONNECTING: /* no hello has been said */
        return;
    case PEER_LINK_UP:
        owe_unreachable(link);
        break;
    case PEER_LINK_WAITING:
    case PEER_LINK_GREETING:
        break;
    }
    disconnect(link);
    link->backoff_ms = link->net->backoff_ms_min;
    link->state = PEER_LINK_WAITING;
    set_timer(link, 0);
}

void peer_link_leave(struct peer_link *link)
{
    if (link->state != PEER_LINK_UP || link->id == RAFT_ID_NONE) {
        peer_link_destroy(link);
    } else if (!link->is_leaving) {
        link->is_leaving = true;
        set_timer(link, PEER_LEAVE_MS);
    }
}

void peer_link_stay(struct peer_link *link)
{
    if (!link->is_leaving) {
        return;
    }
    link->is_leaving = false;
    (void)event_del(&link->timer);
    if (link->state != PEER_LINK_UP) {
        link->state = PEER_LINK_WAITING;
        set_timer(link, 0);
    }
}

void peer_link_nudge(struct peer_link *link)
{
    struct timeval due;
    struct timeval now;
    if (link->state != PEER_LINK_WAITING || !event_pending(&link->timer, EV_TIMEOUT, &due)) {
        return;
    }
    (void)evutil_gettimeofday(&now, NULL);
    uint32_t delay_ms = peer_link_jitter(link, link->net->backoff_ms_min);
    int64_t left_ms =
        (due.tv_sec - now.tv_sec) * INT64_C(1000) + (due.tv_usec - now.tv_usec) / 1000;
    if (left_ms > (int64_t)delay_ms) {
        set_timer(link, delay_ms);
    }
}

/* Before the link was up, TLS has failed: dials at once without, where that is allowed. Returns
 * false where it is not, or there was none. */
static bool dial_plain(struct peer_link *link, const char *why)
{
    if (link->socket.tls == NULL || link->net->tls.is_demanded) {
        return false;
    }
    (void)snprintf(link->tls_failure, sizeof(link->tls_failure), "%s", why);
    disconnect(link);
    link->is_plain_next = true;
    link->state = PEER_LINK_WAITING;
    set_timer(link, 0);
    return true;
}

void peer_link_secure(struct peer_link *link)
{
    if (link->state == PEER_LINK_UP && link->socket.tls == NULL && link->net->tls.dial != NULL &&
        !link->is_leaving) {
        peer_link_redial(link);
    }
}

/* ---- Up ---- */

/* Dials the next address of the name, or fails with the reason the last one gave. */
static void connect_next(struct peer_link *link, const char *reason)
{
    connection_close(&link->socket);
    while (link->addresses_next < link->addresses_count) {
        const struct sockaddr_storage *address = &link->addresses[link->addresses_next];
        link->addresses_next++;
        socklen_t bytes = address->ss_family == AF_INET6 ? sizeof(struct sockaddr_in6)
                                                         : sizeof(struct sockaddr_in);
        int error = connection_connect(&link->socket, (const struct sockaddr *)address, bytes);
        if (error != 0) {
            reason = strerror(error);
            continue;
        }
        link->state = PEER_LINK_CONNECTING;
        /* The TLS handshake is part of this step, and takes up to two more round trips. */
        set_timer(link, peer_tls_is_for(link) ? 3 * PEER_CONNECT_MS : PEER_CONNECT_MS);
        if (peer_tls_is_for(link)) {
            connection_secure(&link->socket, link->net->tls.dial, slice_of(NULL, 0));
        }
        return;
    }
    peer_link_fail(link, reason);
}

static void on_resolved(const struct sockaddr_storage *addresses, uint32_t count, const char *error,
                        void *context)
{
    struct peer_link *link = context;
    loop_wake(link->net->loop);
    ASSERT(link->state == PEER_LINK_RESOLVING);
    link->lookup = NULL;
    if (count == 0) {
        peer_link_fail(link, error);
        return;
    }
    memcpy(link->addresses, addresses, count * sizeof(addresses[0]));
    link->addresses_count = count;
    link->addresses_next = 0;
    connect_next(link, "no address");
}

static void dial(struct peer_link *link)
{
    link->is_told_next |= link->address[0] == '\0' && link->told_address[0] != '\0';
    link->state = PEER_LINK_RESOLVING;
    set_timer(link, PEER_RESOLVE_MS);
    struct peer_lookup *lookup =
        peer_resolve(link->net->resolver, address_of(link), on_resolved, link);
    if (lookup != NULL) {
        link->lookup = lookup;
    }
}

static void on_timer(evutil_socket_t descriptor, short what, void *context)
{
    (void)descriptor;
    (void)what;
    struct peer_link *link = context;
    loop_wake(link->net->loop);
    if (link->is_leaving) {
        peer_link_destroy(link);
        return;
    }
    switch (link->state) {
    case PEER_LINK_WAITING:
        dial(link);
        break;
    case PEER_LINK_RESOLVING:
        peer_link_fail(link, "its name was not resolved in time");
        break;
    case PEER_LINK_CONNECTING:
        if (link->socket.is_connecting || !dial_plain(link, "the handshake timed out")) {
            connect_next(link, "it did not answer in time");
        }
        break;
    case PEER_LINK_GREETING:
        peer_link_fail(link,
                       "it accepted the connection, but did not send its hello message in time");
        break;
    case PEER_LINK_IDLE:
    case PEER_LINK_UP:
        break;
    }
}

/* Our hello, and nothing behind it before an answer is here: an acceptor that refuses closes, and
 * unread bytes would turn that into a reset that could overtake its answer. */
static void on_connected(struct connection *socket)
{
    struct peer_link *link = of(socket);
    if (peer_socket_is_own_echo(socket->descriptor)) {
        connect_next(link, "nothing is listening at that address");
        return;
    }
    peer_socket_tune_dialled(socket);
    uint8_t hello[PEER_HELLO_BYTES];
    if (link->is_shard) {
        peer_hello_make_shard(link->net, link->address, hello);
    } else {
        peer_hello_make(link->net, link->id, hello);
    }
    peer_proving_call(&link->proving, hello);
    if (!connection_greet(socket, slice_of(hello, sizeof(hello)))) {
        connect_next(link, "the hello message could not be sent");
        return;
    }
    link->state = PEER_LINK_GREETING;
    connection_want_input(socket, true);
    set_timer(link, PEER_HELLO_MS);
}

void peer_link_introduce(struct peer_link *link)
{
    struct peer_message message = {.type = PEER_MESSAGE_NODE_INFO,
                                   .from = link->net->self_id,
                                   .to = link->answered_id,
                                   .node_info = link->net->self};
    message.node_info.told_more = true;
    message.node_info.wall_ms = link->net->loop->wall_ms;
    peer_link_send(link, &message);
}

static void come_up(struct peer_link *link)
{
    (void)event_del(&link->timer);
    link->state = PEER_LINK_UP;
    link->up_since_ms = link->net->loop->now_ms;
    if (link->is_shard) {
        peer_shard_on_up(link);
        return;
    }
    link->is_outage_logged = false;
    link->owes_connected = true;
    const struct tls_stream *tls = link->socket.tls;
    logger_log(LOGGER_NOTICE, "peer %s: connected to node %s (id %" PRIu64 ")%s%s%s",
               address_of(link), link->answered_name, link->answered_id,
               tls != NULL           ? ", with "
               : link->is_plain_next ? ", without TLS: "
                                     : "",
               tls != NULL           ? tls_stream_version(tls)
               : link->is_plain_next ? link->tls_failure
                                     : "",
               peer_secret_describe(link));
    link->is_plain_next = false;
    peer_link_introduce(link);
    peer_net_report_soon(link->net);
}

/* The answer to our hello is here. */
static void greet(struct peer_link *link)
{
    struct peer_net *net = link->net;
    struct peer_hello hello;
    const uint8_t *heard = link->greeting.bytes;
    enum peer_verdict verdict = link->is_shard
                                    ? peer_hello_judge_shard_answer(net, heard, &hello)
                                    : peer_hello_judge_answer(net, heard, link->id, &hello);
    verdict = peer_secret_judge(net, &link->proving, verdict);
    if (!net->is_secret_demanded || link->proving.secret != 0) {
        memcpy(link->answer, link->greeting.bytes, sizeof(link->answer));
    }
    /* Whoever looks for the peers' ids learns them also from those of a cluster that has a name
     * already, to which it gets access only when they dial it. */
    bool is_found = verdict == PEER_NAMED && link->id == RAFT_ID_NONE;
    if (verdict == PEER_ACCEPTED || is_found) {
        link->answered_id = hello.from;
        link->answered_level = peer_hello_level(&hello);
        link->agreed_level = peer_hello_agreed_level(&hello);
        peer_hello_plain_name(&hello, link->answered_name);
    }
    struct buf names = {0};
    if (verdict == PEER_ACCEPTED &&
        !peer_tls_is_of(net, &link->socket, hello.from, address_of(link), &names)) {
        verdict = PEER_MISNAMED;
        if (dial_plain(link, "its certificate does not match its name")) {
            buf_deinit(&names);
            return;
        }
    }
    if (verdict != PEER_ACCEPTED) {
        struct peer_refusal refusal = {.verdict = verdict,
                                       .address = address_of(link),
                                       .is_shard = link->is_shard,
                                       .expected_id = link->id,
                                       .hello = &hello,
                                       .detail = (const char *)buf_slice(&names).bytes};
        /* Where a node says it is, unlike our list, there may be anybody. */
        if (!link->is_told_next || verdict == PEER_DISOWNS_US) {
            peer_refusal_log(net, &refusal);
        }
        buf_deinit(&names);
        link->is_outage_logged = true; /* That line says more than a further one would. */
        peer_link_fail(link, "refused");
        return;
    }
    /* Our own address, or that of a node that we are linked with by its id: now known, and one link
     * is enough. */
    bool is_second = link->id == RAFT_ID_NONE && peer_net_find(net, hello.from) != NULL;
    if (!link->is_shard && (hello.from == net->self_id || is_second)) {
        disconnect(link);
        return;
    }
    come_up(link);
}

/* As many bytes as a hello has are here: it is one, or the node first wants to know, or tells, that
 * there is a secret that we share. */
static void hear(struct peer_link *link)
{
    uint8_t answer[PEER_HELLO_BYTES];
    switch (peer_proving_hear(&link->proving, &link->net->secrets, link->greeting.bytes, answer)) {
    case PEER_HEARD_HELLO:
        greet(link);
        return;
    case PEER_HEARD_CHALLENGE:
        link->greeting.count = 0;
        if (!connection_greet(&link->socket, slice_of(answer, sizeof(answer)))) {
            peer_link_fail(link, "the cluster-secret proof could not be sent");
        }
        return;
    case PEER_HEARD_PROOF:
        link->greeting.count = 0;
        return;
    case PEER_HEARD_NONSENSE:
        peer_link_fail(link, "unexpected challenge or proof in the cluster-secret handshake");
        return;
    }
}

/* No node of ours is there. That is said at once: what answers may never say as much as a hello. */
static void refuse_stranger(struct peer_link *link)
{
    char bytes[16] = "";
    size_t heard = link->greeting.count;
    memcpy(bytes, link->greeting.bytes, heard < sizeof(bytes) ? heard : sizeof(bytes) - 1);
    struct peer_hello hello = {.from = RAFT_ID_NONE};
    struct peer_refusal refusal = {.verdict = PEER_NOT_A_PEER,
                                   .address = address_of(link),
                                   .is_shard = link->is_shard,
                                   .expected_id = link->id,
                                   .hello = &hello,
                                   .bytes = (const uint8_t *)bytes};
    peer_refusal_log(link->net, &refusal);
    link->is_outage_logged = true;
    peer_link_fail(link, "refused");
}

static size_t room(struct connection *socket)
{
    const struct peer_link *link = of(socket);
    return link->state == PEER_LINK_GREETING ? peer_greeting_room(&link->greeting) : 1;
}

static size_t take(struct connection *socket, struct slice bytes)
{
    struct peer_link *link = of(socket);
    return link->state == PEER_LINK_GREETING ? peer_greeting_take(&link->greeting, bytes)
                                             : bytes.size;
}

static void on_read(struct connection *socket)
{
    struct peer_link *link = of(socket);
    if (socket->has_ended) {
        const char *why = "it closed the connection";
        if (link->state != PEER_LINK_GREETING || !dial_plain(link, why)) {
            peer_link_fail(link, why);
        }
    } else if (link->state != PEER_LINK_GREETING) {
        peer_link_fail(link, "it sent unexpected bytes after its hello message");
    } else if (!peer_hello_may_begin(link->greeting.bytes, link->greeting.count) &&
               !peer_proof_may_begin(link->greeting.bytes, link->greeting.count)) {
        refuse_stranger(link);
    } else if (peer_greeting_room(&link->greeting) == 0) {
        hear(link);
    }
}

static void on_broken(struct connection *socket, int error)
{
    struct peer_link *link = of(socket);
    const char *failure = connection_tls_failure(socket);
    char why[PEER_TLS_FAILURE_BYTES];
    (void)snprintf(why, sizeof(why), "%s", failure == NULL ? strerror(error) : failure);
    if (socket->is_connecting) {
        connect_next(link, why);
    } else if (link->state == PEER_LINK_UP || !dial_plain(link, why)) {
        peer_link_fail(link, why);
    }
}

static const struct connection_protocol LINK_PROTOCOL = {
    .lane = TRANSPORT_PEERS,
    .kept_bytes = PEER_KEEP_BYTES,
    .turn_bytes_max = PEER_FLUSH_BYTES,
    .room = room,
    .take = take,
    .on_read = on_read,
    .refill = peer_link_refill,
    .on_sent = peer_link_on_sent,
    .on_connected = on_connected,
    .on_broken = on_broken,
};
