/* stream_rewound.c -- see stream_rewound.h. */
#include "kv/stream/stream_rewound.h"

#include "kv/stream/stream_internal.h"
#include "kv/stream/stream_node.h"

bool stream_node_is_rewound(const struct stream_node *node)
{
    return node->live > 0 && stream_id_compare(stream_node_first_id(node), node->base) < 0;
}

bool stream_is_rewound(const struct stream *stream)
{
    return stream_nodes_count(stream) > 0 && stream_node_is_rewound(stream_node_at(stream, 0));
}
