/* peer_shard.c -- see peer_shard.h. */
#include "net/peer/peer_shard.h"

#include <string.h>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/hash.h"
#include "base/level.h"
#include "base/logger.h"
#include "net/peer/peer_internal.h"
#include "wire/shard/shard_message.h"

/* One timer serves all links, so an idle link lasts up to this much longer than the limit. */
enum { SWEEP_SECONDS = 10 };

/* Room for the largest message and for the smaller ones around it. */
#define QUEUE_BYTES_MAX (LIMIT_SHARD_MESSAGE_BYTES + 32u * 1024 * 1024)

#define LINK_OF(link) LIST_MEMBER(link, struct peer_link, in_net)
#define CONN_OF(link) LIST_MEMBER(link, struct peer_conn, in_net)

/* ---- The set of links ---- */

static void close_link(struct peer_link *link)
{
    link->net->shards.links_count--;
    list_remove(&link->shard.in_bucket);
    buf_deinit(&link->shard.waiting);
    peer_link_destroy(link);
}

static void on_sweep(evutil_socket_t descriptor, short what, void *context)
{
    (void)descriptor;
    (void)what;
    struct peer_net *net = context;
    struct peer_shards *shards = &net->shards;
    loop_wake(net->loop);
    for (struct list *at = shards->links.next, *next; at != &shards->links; at = next) {
        next = at->next;
        struct peer_link *link = LINK_OF(at);
        if (net->loop->now_ms - link->shard.used_ms < PEER_SHARD_IDLE_MS) {
            break;
        }
        if (peer_link_bulk_bytes(link) == 0) {
            close_link(link);
        }
    }
    if (shards->links_count == 0) {
        (void)event_del(&shards->sweep);
    }
}

static struct peer_link *find_or_create(struct peer_net *net, const char *address)
{
    struct peer_shards *shards = &net->shards;
    struct list *bucket =
        &shards->buckets[hash_bytes(0, slice_of_string(address)) % PEER_SHARD_BUCKETS];
    for (struct list *at = bucket->next; at != bucket; at = at->next) {
        struct peer_link *link = LIST_MEMBER(at, struct peer_link, shard.in_bucket);
        if (strcmp(link->address, address) == 0) {
            return link;
        }
    }
    if (shards->links_count >= shards->count_max) {
        close_link(LINK_OF(shards->links.next));
    }
    if (shards->links_count == 0) {
        (void)event_add(&shards->sweep, &(struct timeval){SWEEP_SECONDS, 0});
    }
    struct peer_link *link = peer_link_create(net, RAFT_ID_NONE, address);
    link->is_shard = true;
    link->socket.dials_as_client = true;
    list_init(&link->shard.in_bucket);
    list_push_back(bucket, &link->shard.in_bucket);
    shards->links_count++;
    return link;
}

static void mark_used(struct peer_link *link)
{
    list_remove(&link->in_net);
    list_push_back(&link->net->shards.links, &link->in_net);
    link->shard.used_ms = link->net->loop->now_ms;
}

/* ---- Sending ---- */

static struct peer_message message_of(struct slice bytes)
{
    return (struct peer_message){.type = PEER_MESSAGE_SHARD,
                                 .from = PEER_SHARD_CALLER,
                                 .to = PEER_SHARD_ACCEPTOR,
                                 .shard = bytes};
}

static void on_own(evutil_socket_t descriptor, short what, void *context)
{
    (void)descriptor;
    (void)what;
    struct peer_net *net = context;
    loop_wake(net->loop);
    /* The receiver may send further messages, which belong to the next turn. */
    struct buf due = net->shards.own;
    net->shards.own = (struct buf){0};
    struct bytes_reader reader = bytes_reader_of(buf_slice(&due));
    while (bytes_left(&reader) > 0 && net->receiver->is_there(net)) {
        uint32_t size = bytes_get_u32(&reader);
        const struct peer_message message = message_of(bytes_get_bytes(&reader, size));
        enum result result = net->receiver->on_message(net, &message);
        ASSERT(result == RESULT_OK);
    }
    buf_deinit(&due);
}

/* A node cannot always reach the address that it announces, so these messages use no socket. */
static bool send_to_self(struct peer_shards *shards, struct slice bytes)
{
    if (buf_size(&shards->own) + sizeof(uint32_t) + bytes.size > shards->queue_bytes_max) {
        return false;
    }
    bytes_put_u32(&shards->own, (uint32_t)bytes.size);
    buf_append_slice(&shards->own, bytes);
    return true;
}

static struct peer_message message_for(const struct peer_link *link, struct slice bytes)
{
    return message_of(shard_message_for_level(bytes, link->answered_level));
}

/* Senders pace everything but published messages, unless the receiver has version 0.3.0. The
 * higher limit for paced messages only protects this node's memory. */
static bool has_room(const struct peer_link *link, const struct peer_message *message)
{
    enum { PACED_FACTOR = 4 };
    uint64_t limit = link->net->shards.queue_bytes_max;
    uint64_t bytes = buf_size(&link->shard.waiting) + peer_link_bulk_bytes(link) +
                     peer_frame_bytes_most(message);
    struct shard_message decoded;
    return bytes <= limit ||
           (bytes <= PACED_FACTOR * limit && shard_message_decode(message->shard, &decoded) &&
            decoded.type != SHARD_MESSAGE_PUBLISH &&
            (link->state != PEER_LINK_UP || link->answered_level >= LEVEL_FLOW_CONTROL));
}

static bool send_on_link(struct peer_net *net, const char *address, struct slice bytes)
{
    uint64_t now_ms = net->loop->now_ms;
    struct peer_message message = message_of(bytes);
    struct peer_link *link = find_or_create(net, address);
    struct peer_shard_link *shard = &link->shard;
    mark_used(link);
    if (!has_room(link, &message)) {
        return false;
    }
    if (link->state == PEER_LINK_UP) {
        message = message_for(link, bytes);
        peer_link_send(link, &message);
        return true;
    }
    bytes_put_slice(&shard->waiting, bytes);
    if (link->state == PEER_LINK_IDLE) {
        peer_link_dial_after(link,
                             shard->retry_ms > now_ms ? (uint32_t)(shard->retry_ms - now_ms) : 0);
    }
    return true;
}

void peer_net_send_to_shard(struct peer_net *net, const char *address, struct slice message)
{
    bool is_valid =
        message.size <= LIMIT_SHARD_MESSAGE_BYTES && strlen(address) < LIMIT_ADDRESS_BYTES;
    bool is_own = strcmp(address, net->self.raft_address) == 0;
    bool is_queued = is_valid && (is_own ? send_to_self(&net->shards, message)
                                         : send_on_link(net, address, message));
    net->stats.frames_dropped += is_queued ? 0 : 1;
}

/* A shard link carries no Raft messages, so it cannot disturb the node that it reaches. */
enum peer_twin peer_net_find_twin(struct peer_net *net, const char *address,
                                  const uint8_t cluster_id[RAFT_CLUSTER_ID_BYTES])
{
    struct peer_link *link = find_or_create(net, address);
    struct peer_hello hello;
    mark_used(link);
    if (peer_hello_decode(link->answer, &hello) != RESULT_OK) {
        return link->shard.retry_ms == 0 ? PEER_TWIN_UNKNOWN : PEER_TWIN_NONE;
    }
    bool is_twin = hello.from == net->self_id && !peer_hello_is_own(net, &hello) &&
                   peer_cluster_equals(hello.cluster_id, cluster_id);
    return is_twin ? PEER_TWIN_FOUND : PEER_TWIN_NONE;
}

void peer_shards_flush(struct peer_net *net)
{
    if (buf_size(&net->shards.own) > 0) {
        event_active(&net->shards.own_event, EV_TIMEOUT, 0);
    }
}

/* ---- Up and down ---- */

void peer_shard_on_up(struct peer_link *link)
{
    bool was_missed = link->is_outage_logged || link->shard.is_unreachable_logged;
    logger_log(was_missed ? LOGGER_NOTICE : LOGGER_VERBOSE, "shard node %s: connected to %s%s%s",
               link->address, link->answered_name, link->socket.tls != NULL ? ", with TLS" : "",
               peer_secret_describe(link));
    link->is_outage_logged = false;
    link->shard.is_unreachable_logged = false;
    link->is_plain_next = false;
    struct bytes_reader waiting = bytes_reader_of(buf_slice(&link->shard.waiting));
    while (bytes_left(&waiting) > 0) {
        const struct peer_message message = message_for(link, bytes_get_slice(&waiting));
        peer_frame_encode(&message, &link->bulk);
    }
    buf_deinit(&link->shard.waiting);
    connection_send(&link->socket);
}

/* Until the link is up again, one line reports that nothing listens, and one that the handshake
 * fails. A lost connection needs no line: if the node stays away, the next dial reports it. */
static void log_failure(struct peer_link *link, const char *reason)
{
    bool is_reached = link->socket.descriptor >= 0 && !link->socket.is_connecting;
    bool *is_logged = is_reached ? &link->is_outage_logged : &link->shard.is_unreachable_logged;
    if (link->state == PEER_LINK_UP || *is_logged) {
        logger_log(LOGGER_VERBOSE, "shard node %s: no connection: %s", link->address, reason);
        return;
    }
    *is_logged = true;
    logger_log(LOGGER_WARNING, "shard node %s %s: %s. Check that %s (retries are not logged)",
               link->address, is_reached ? "did not complete the handshake" : "cannot be reached",
               reason,
               is_reached ? "this is its Raft port, and that tls-replication and the certificates "
                            "of both nodes match"
                          : "the node is running, and that this is its Raft address");
}

void peer_shard_on_failure(struct peer_link *link, const char *reason)
{
    struct peer_net *net = link->net;
    log_failure(link, reason);
    buf_deinit(&link->shard.waiting);
    link->shard.retry_ms = net->loop->now_ms + peer_link_jitter(link, link->backoff_ms);
    uint32_t doubled_ms = 2 * link->backoff_ms;
    link->backoff_ms =
        doubled_ms < PEER_SHARD_BACKOFF_MS_MAX ? doubled_ms : PEER_SHARD_BACKOFF_MS_MAX;
}

/* ---- Accepted connections ---- */

void peer_shard_admit(struct peer_conn *conn)
{
    struct peer_shards *shards = &conn->net->shards;
    struct peer_conn *same = NULL;
    struct peer_conn *quietest = NULL;
    for (struct list *at = shards->conns.next; at != &shards->conns; at = at->next) {
        struct peer_conn *other = CONN_OF(at);
        if (other->hello.incarnation == conn->hello.incarnation) {
            same = other;
        }
        if (quietest == NULL || other->socket.active_ms < quietest->socket.active_ms) {
            quietest = other;
        }
    }
    if (same != NULL) {
        /* The caller has given it up. Its unread messages must not arrive after newer ones. */
        peer_conn_close(same);
    } else if (quietest != NULL && shards->conns_count >= shards->count_max) {
        peer_conn_close(quietest);
    }
    list_remove(&conn->in_net);
    list_push_back(&shards->conns, &conn->in_net);
    shards->conns_count++;
}

void peer_shard_note_input(struct peer_conn *conn, struct slice rest)
{
    struct peer_net *net = conn->net;
    struct slice fragments = buf_slice(&conn->reassembly.bytes);
    struct bytes_reader reader =
        bytes_reader_of(fragments.size < conn->reassembly.total ? fragments : rest);
    struct slice head = bytes_get_bytes(&reader, PEER_FRAME_HEADER_BYTES);
    struct peer_frame_header header;
    if (reader.bad || peer_frame_header_decode(head.bytes, &header) != RESULT_OK) {
        return;
    }
    if (header.type == PEER_FRAME_FRAGMENT) {
        (void)bytes_get_bytes(&reader, PEER_FRAGMENT_HEADER_BYTES + PEER_FRAME_HEADER_BYTES);
    }
    if (!reader.bad && net->receiver->is_there(net)) {
        net->receiver->on_shard_part(net, bytes_get_bytes(&reader, bytes_left(&reader)));
    }
}

/* ---- Opening and closing ---- */

void peer_shards_init(struct peer_net *net)
{
    struct peer_shards *shards = &net->shards;
    list_init(&shards->links);
    list_init(&shards->conns);
    for (uint32_t i = 0; i < PEER_SHARD_BUCKETS; i++) {
        list_init(&shards->buckets[i]);
    }
    shards->count_max = PEER_SHARD_LINKS_MAX;
    shards->queue_bytes_max =
        net->queue_bytes_max < QUEUE_BYTES_MAX ? net->queue_bytes_max : QUEUE_BYTES_MAX;
    (void)event_assign(&shards->sweep, net->loop->base, -1, EV_PERSIST, on_sweep, net);
    (void)event_assign(&shards->own_event, net->loop->base, -1, 0, on_own, net);
}

void peer_shards_deinit(struct peer_net *net)
{
    struct peer_shards *shards = &net->shards;
    while (!list_is_empty(&shards->links)) {
        close_link(LINK_OF(shards->links.next));
    }
    while (!list_is_empty(&shards->conns)) {
        peer_conn_close(CONN_OF(shards->conns.next));
    }
    (void)event_del(&shards->sweep);
    (void)event_del(&shards->own_event);
    buf_deinit(&shards->own);
}
