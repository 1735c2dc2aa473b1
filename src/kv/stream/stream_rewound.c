/* stream_rewound.c -- see stream_rewound.h. */
#include "kv/stream/stream_rewound.h"

#include "kv/stream/stream_internal.h"
#include "kv/stream/stream_node.h"

bool stream_node_is_rewound(const struct stream_node *node)
{
    struct stream_entry first;
    uint32_t offset = node->entries_offset;
    return stream_node_next(node, &offset, &first) && stream_id_compare(first.id, node->base) < 0;
}

bool stream_is_rewound(const struct stream *stream)
{
    return stream_nodes_count(stream) > 0 && stream_node_is_rewound(stream_node_at(stream, 0));
}
