/* stream_encode.c -- the parts of a stream as bytes: see stream_parts.h. */
#include "kv/stream/stream_cold.h"
#include "kv/stream/stream_ids.h"
#include "kv/stream/stream_node_row.h"
#include "kv/stream/stream_parts.h"

static void put_id(struct buf *out, struct stream_id id)
{
    bytes_put_varint(out, id.ms);
    bytes_put_varint(out, id.seq);
}

/* The struct that begins with a part. */
static const void *whole_of(const struct stream_part *part)
{
    return part;
}

static void put_head(const struct stream *stream, struct buf *out)
{
    put_id(out, stream->head.last_id);
    put_id(out, stream->head.max_deleted_id);
    bytes_put_varint(out, stream->head.entries_added);
    bytes_put_varint(out, stream->next_number);
}

static void put_group(const struct stream_group *group, struct buf *out)
{
    bytes_put_slice(out, slice_of(group->name, group->name_size));
    put_id(out, group->last_id);
    bytes_put_varint(out, (uint64_t)group->entries_read + 1);
}

static void put_consumer(const struct stream_consumer *consumer, struct buf *out)
{
    if (consumer->active_ms != consumer->seen_ms) {
        bytes_put_u8(out, 0); /* no group has this number */
        bytes_put_u64(out, (uint64_t)consumer->active_ms);
    }
    bytes_put_varint(out, consumer->pending.group->part.number);
    bytes_put_slice(out, slice_of(consumer->name, consumer->name_size));
    bytes_put_u64(out, (uint64_t)consumer->seen_ms);
}

static void put_pending(const struct id_chunk *chunk, struct buf *out)
{
    uint64_t ms = 0;
    bytes_put_varint(out, chunk->group->part.number);
    bytes_put_varint(out, chunk->count);
    for (uint32_t i = 0; i < chunk->count; i++) {
        const struct stream_pending *pending = id_chunk_at(&chunk->group->pending, chunk, i);
        bytes_put_varint(out, pending->id.ms - ms);
        bytes_put_varint(out, pending->id.seq);
        bytes_put_varint(out, stream_pending_owner(pending));
        bytes_put_u64(out, (uint64_t)pending->delivered_ms);
        bytes_put_varint(out, pending->deliveries);
        ms = pending->id.ms;
    }
}

static void put_node(const struct stream *stream, const struct stream_node *node, struct buf *out)
{
    if (node->is_cold) {
        node = stream_read_cold(stream, stream_part_place(&stream->nodes, node->part.number), NULL);
    }
    stream_node_encode(node, out);
}

static void put_receipt(const struct kept_receipt *kept, struct buf *out)
{
    const struct stream_receipt receipt = stream_receipt_of(kept);
    stream_receipt_encode(&receipt, out);
}

void stream_part_encode(const struct stream *stream, const struct stream_part *part,
                        struct buf *out)
{
    switch (stream_part_kind(part->number)) {
    case STREAM_PART_HEAD:
        put_head(stream, out);
        break;
    case STREAM_PART_GROUP:
        put_group(whole_of(part), out);
        break;
    case STREAM_PART_CONSUMER:
        put_consumer(whole_of(part), out);
        break;
    case STREAM_PART_NODE:
        put_node(stream, whole_of(part), out);
        break;
    case STREAM_PART_PENDING:
        put_pending(whole_of(part), out);
        break;
    case STREAM_PART_IDMP:
        stream_idmp_encode(stream_idmp(stream), out);
        break;
    case STREAM_PART_RECEIPT:
        put_receipt(whole_of(part), out);
        break;
    case STREAM_PART_KINDS:
        break;
    }
}
