/* peer_link.c -- the sending end of a link: what goes out, in which order, in which pieces.
 *
 * DESIGN
 *   peer_link_send --> output                   while output is short: one copy, encoding
 *                 \--> urgent --\
 *                  \-> bulk -----> output       refill, as the socket takes bytes
 *
 * output is what the socket gets next and holds about PEER_OUTPUT_BYTES at most, so an urgent frame
 * never waits behind more than that and one fragment. Refilling takes all urgent frames first, then
 * bulk frames or, of one over PEER_FRAGMENT_BYTES, its next fragments. Frames of one kind never
 * pass each other, and a frame in fragments is finished before the next bulk frame begins.
 *
 * A large payload is in no queue: the socket takes it from the memory that it shares with the log,
 * behind the head of its frame in output. It is copied only where it has to be cut or encrypted,
 * and then when its turn comes.
 */
#include "base/assert.h"
#include "base/bytes.h"
#include "base/level.h"
#include "base/mem.h"
#include "net/peer/peer_internal.h"

/* The first frame of a queue, which holds all of it but its last payload_bytes. */
static struct slice first_frame(const struct buf *queue, size_t payload_bytes)
{
    struct slice all = buf_slice(queue);
    ASSERT(all.size >= PEER_FRAME_HEADER_BYTES);
    size_t size = PEER_FRAME_HEADER_BYTES + (size_t)bytes_read_u32(all.bytes);
    ASSERT(payload_bytes < size);
    size -= payload_bytes;
    ASSERT(size <= all.size);
    return slice_of(all.bytes, size);
}

/* ---- Payloads that are not copied ---- */

static void add_payload(struct peer_link *link, struct blob *blob)
{
    struct peer_payload *payload = mem_alloc(sizeof(*payload));
    payload->frame_at = link->bulk_taken + buf_size(&link->bulk);
    payload->payload = blob_retain(blob);
    list_init(&payload->in_link);
    list_push_back(&link->payloads, &payload->in_link);
    link->payload_bytes += blob->size;
}

static void drop_payload(struct peer_link *link)
{
    struct peer_payload *payload =
        LIST_MEMBER(list_pop_front(&link->payloads), struct peer_payload, in_link);
    link->payload_bytes -= payload->payload->size;
    blob_release(payload->payload);
    mem_free(payload);
}

/* What the first bulk frame ends in, if that is not in bulk itself; else nothing. */
static struct slice first_payload(const struct peer_link *link)
{
    if (list_is_empty(&link->payloads)) {
        return slice_of(NULL, 0);
    }
    const struct peer_payload *payload =
        LIST_MEMBER(link->payloads.next, struct peer_payload, in_link);
    return payload->frame_at == link->bulk_taken ? blob_slice(payload->payload) : slice_of(NULL, 0);
}

/* ---- From the queues to the socket ---- */

static void drop_bulk_frame(struct peer_link *link, const struct peer_frame_pieces *frame)
{
    if (frame->payload.size > 0) {
        drop_payload(link);
    }
    link->bulk_taken += frame->head.size;
    buf_consume(&link->bulk, frame->head.size);
}

/* Has a payload sent behind the output, which is its frame's head. */
static void send_payload(struct peer_link *link, struct slice payload)
{
    if (payload.size == 0) {
        return;
    }
    if (link->socket.tls != NULL) {
        buf_append_slice(&link->output, payload);
        return;
    }
    const struct peer_payload *first =
        LIST_MEMBER(link->payloads.next, struct peer_payload, in_link);
    link->payload_sent = blob_retain(first->payload);
    link->socket.rest = payload;
}

/* The socket has taken all of it, or will take no more. */
static void forget_payload(struct peer_link *link)
{
    blob_release(link->payload_sent);
    link->payload_sent = NULL;
}

static void take_bulk(struct peer_link *link)
{
    struct peer_frame_pieces frame = {.payload = first_payload(link)};
    frame.head = first_frame(&link->bulk, frame.payload.size);
    size_t size = peer_frame_pieces_bytes(&frame);
    if (size <= PEER_FRAME_HEADER_BYTES + PEER_FRAGMENT_BYTES) {
        buf_append_slice(&link->output, frame.head);
        send_payload(link, frame.payload);
        drop_bulk_frame(link, &frame);
    } else {
        link->bulk_offset =
            peer_frame_fragment(&frame, link->bulk_stream, link->bulk_offset, &link->output);
        if (link->bulk_offset == size) {
            drop_bulk_frame(link, &frame);
            link->bulk_offset = 0;
            link->bulk_stream++;
        }
    }
    if (buf_size(&link->bulk) == 0) {
        buf_clear_and_shrink(&link->bulk, PEER_KEEP_BYTES);
    }
}

void peer_link_refill(struct connection *socket)
{
    struct peer_link *link = LIST_MEMBER(socket, struct peer_link, socket);
    if (socket->rest.size > 0) {
        return;
    }
    if (buf_size(&link->urgent) > 0 && buf_size(&link->output) < PEER_OUTPUT_BYTES) {
        buf_append_slice(&link->output, buf_slice(&link->urgent));
        buf_clear_and_shrink(&link->urgent, PEER_KEEP_BYTES);
    }
    while (buf_size(&link->bulk) > 0 && buf_size(&link->output) < PEER_OUTPUT_BYTES &&
           socket->rest.size == 0) {
        take_bulk(link);
    }
}

static void drop(struct peer_link *link)
{
    link->net->stats.frames_dropped++;
    link->stats.frames_dropped++;
    link->owes_unreachable = true;
    peer_net_report_soon(link->net);
}

uint64_t peer_link_bulk_bytes(const struct peer_link *link)
{
    return buf_size(&link->bulk) + link->payload_bytes + buf_size(&link->output) +
           link->socket.rest.size;
}

void peer_link_send(struct peer_link *link, const struct peer_message *message)
{
    ASSERT(link->state == PEER_LINK_UP);
    if (link->answered_level < peer_frame_level(message)) {
        return; /* To a node that does not know it, the frame would be a damaged one. */
    }
    uint64_t bytes = peer_frame_bytes_most(message);
    bool bulk = !peer_frame_is_urgent(message);
    struct buf *queue = bulk ? &link->bulk : &link->urgent;
    uint64_t queued = peer_link_bulk_bytes(link);
    /* Bulk waiting in line is no reason to drop a heartbeat: each kind has its own bound. That of
     * a shard link is in peer_shard.c. */
    if (bulk ? !link->is_shard && queued + bytes > link->net->queue_bytes_max
             : buf_size(&link->urgent) + bytes > PEER_URGENT_BYTES_MAX) {
        drop(link);
        return;
    }
    if (buf_size(queue) == 0 && bytes <= PEER_FRAGMENT_BYTES &&
        buf_size(&link->output) < PEER_OUTPUT_BYTES && link->socket.rest.size == 0) {
        queue = &link->output;
    }
    connection_send(&link->socket);
    struct blob *payload = peer_frame_large_payload(message);
    if (payload != NULL) {
        add_payload(link, payload);
        peer_frame_encode_head(message, &link->bulk);
        return;
    }
    size_t before = buf_size(queue);
    (void)buf_reserve(queue, bytes); /* once: growing step by step would copy a large entry again */
    if (message->type == PEER_MESSAGE_NODE_INFO) {
        struct peer_message stamped = *message;
        stamped.node_info.told_more =
            message->node_info.told_more && link->answered_level != LEVEL_FIRST;
        peer_frame_encode(&stamped, queue);
    } else {
        peer_frame_encode(message, queue);
    }
    ASSERT(buf_size(queue) - before <= bytes);
}

void peer_link_on_sent(struct connection *socket)
{
    struct peer_link *link = LIST_MEMBER(socket, struct peer_link, socket);
    link->stats.sent_bytes = socket->sent_bytes;
    if (socket->rest.size == 0) {
        forget_payload(link);
    }
    if (buf_size(&link->urgent) + buf_size(&link->bulk) > 0) {
        connection_send(socket);
    }
}

void peer_link_clear(struct peer_link *link)
{
    buf_deinit(&link->output);
    buf_deinit(&link->urgent);
    buf_deinit(&link->bulk);
    forget_payload(link);
    while (!list_is_empty(&link->payloads)) {
        drop_payload(link);
    }
    link->bulk_offset = 0;
    link->bulk_stream++;
}
