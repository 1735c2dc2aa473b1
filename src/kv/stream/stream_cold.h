/* stream_cold.h -- the nodes of a large stream that are only on disk (kv/cold_parts.h). For the
 * stream*.c files alone.
 *
 * A stub has the header and the tail of its node. In place of fields and entries it has the IDs of
 * the first and the last entry, and the size of the node's cell. So searches, lengths and the
 * removal of whole nodes need no load.
 */
#ifndef QUORUM_KV_STREAM_STREAM_COLD_H
#define QUORUM_KV_STREAM_STREAM_COLD_H

#include "kv/part_cache.h"
#include "kv/stream/stream_node.h"

extern const struct cold_operations stream_cold;

static inline struct part_facts stream_node_facts(const struct stream_node *node)
{
    return (struct part_facts){.number = node->part.number,
                               .modified_index = node->part.modified_index,
                               .bytes = node->is_cold     ? stream_stub_node_bytes(node)
                                        : node->live == 0 ? 0
                                                          : stream_node_memory(node),
                               .is_cold = node->is_cold};
}

/* Call it with -1 before a node changes or leaves the stream, and with 1 afterwards. */
static inline void stream_count_node(struct stream *stream, const struct stream_node *node,
                                     int sign)
{
    stream->container.bytes += stream_node_memory(node) * (uint64_t)(int64_t)sign;
    if (stream->container.parts != NULL) {
        cold_parts_count(&stream->container.parts->cold, stream_node_facts(node), sign);
    }
}

/* The slow path of stream_read_node. */
const struct stream_node *stream_read_cold(const struct stream *stream, uint32_t position,
                                           struct part_reader *reader);

/* Returns the node at a position with its entries, as part_cache_read does. reader may be NULL. */
static inline const struct stream_node *
stream_read_node(const struct stream *stream, uint32_t position, struct part_reader *reader)
{
    const struct stream_node *node = stream_node_at(stream, position);
    return node->is_cold ? stream_read_cold(stream, position, reader) : node;
}

/* Returns the node at a position, after loading it into the stream if it was cold. */
struct stream_node *stream_warm_node(struct stream *stream, uint32_t position);

/* Returns the node that a stub stands for, from its row. NULL: the row is not that of the stub. */
struct stream_node *stream_decode_stub(const struct stream_node *stub, struct slice row);

#endif
