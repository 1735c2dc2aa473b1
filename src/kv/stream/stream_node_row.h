/* stream_node_row.h -- a node of a stream as snapshots hold it, and as the state hash sees it. For
 * the stream*.c files alone.
 *
 * All numbers are varints, and a slice is its size followed by its bytes:
 *
 *     base (ms, seq), the ID added last (ms, seq), added, listpack_size, then one slice of:
 *
 *     shared fields   their number, as many slices
 *     each entry      the size of what follows
 *                     ms minus that of the base, seq
 *                     0 and a slice for each value; or the number of pairs and two slices for each
 */
#ifndef QUORUM_KV_STREAM_STREAM_NODE_ROW_H
#define QUORUM_KV_STREAM_STREAM_NODE_ROW_H

#include "kv/stream/stream_node.h"

void stream_node_encode(const struct stream_node *node, struct buf *out);

/* Returns NULL if the bytes are malformed or the entries are not in order. */
struct stream_node *stream_node_decode(struct bytes_reader *reader);

/* Whether any bytes follow the shared fields. */
bool stream_node_row_has_entries(struct slice bytes);

/* Writes an entry that was just added to a node in the layout above, preceded by the shared fields
 * if it began the node. `start` comes from stream_scratch_begin for that entry. */
struct slice stream_node_encode_entry(const struct stream_node *node,
                                      const struct stream_new_entry *entry, bool begins_node,
                                      uint8_t *start);

#endif
