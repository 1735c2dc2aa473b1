/* stream_tree.c -- the radix tree that Redis would keep the nodes of a stream in: XINFO STREAM
 * tells how large it is.
 *
 * Its keys are the IDs that nodes begin with, 16 bytes each, the highest first. Where keys part
 * there is a branch; the bytes between two branches, or between a branch and the end of a key, are
 * together one node more, if there are any.
 *
 * The tally of the list of nodes is the size of the tree without the first key. That key may be out
 * of order (stream_rewound.h), so it is added on request.
 */
#include "base/min_max.h"
#include "kv/stream/stream_internal.h"

enum { KEY_BYTES = 16, BITS_PER_BYTE = 8 };

/* The depth of what has no branch above it. */
enum { NO_BRANCH = -1 };

/* How many bytes the keys of two nodes have in common. */
static int common_bytes(const struct stream *stream, uint32_t one, uint32_t other)
{
    struct stream_id a = stream_node_at(stream, one)->base;
    struct stream_id b = stream_node_at(stream, other)->base;
    uint64_t ms = a.ms ^ b.ms;
    int zeros = ms != 0 ? __builtin_clzll(ms) : 64 + __builtin_clzll((a.seq ^ b.seq) | 1);
    return zeros / BITS_PER_BYTE;
}

/* One, and another one for bytes between a branch and what hangs from it. */
static uint32_t with_bytes_between(int branch, int below)
{
    return below > branch + 1 ? 2 : 1;
}

/* The farthest node from one to a limit, in either direction, that shares depth bytes with it. */
static uint32_t find_farthest(const struct stream *stream, uint32_t from, uint32_t limit, int depth)
{
    uint32_t found = from;
    while (found != limit) {
        bool is_up = limit > found;
        uint32_t middle = is_up ? limit - (limit - found) / 2 : limit + (found - limit) / 2;
        if (common_bytes(stream, from, middle) >= depth) {
            found = middle;
        } else {
            limit = is_up ? middle - 1 : middle + 1;
        }
    }
    return found;
}

/* What the key of a node adds to the tree of the other nodes from first on. */
static uint32_t count_added(const struct stream *stream, uint32_t first, uint32_t position)
{
    uint32_t last = stream_nodes_count(stream) - 1;
    int before = position > first ? common_bytes(stream, position - 1, position) : NO_BRANCH;
    int after = position < last ? common_bytes(stream, position, position + 1) : NO_BRANCH;
    int depth = before > after ? before : after;
    uint32_t leaf = with_bytes_between(depth, KEY_BYTES);
    if (depth == NO_BRANCH) {
        return leaf;
    }
    /* The keys below the branch that this one hangs from. */
    uint32_t low = before == depth ? find_farthest(stream, position - 1, first, depth) : position;
    uint32_t high = after == depth ? find_farthest(stream, position + 1, last, depth) : position;
    uint32_t low_other = low + (low == position);
    uint32_t high_other = high - (high == position);
    int below = low_other == high_other ? KEY_BYTES : common_bytes(stream, low_other, high_other);
    if (below == depth) {
        return leaf; /* the other keys need that branch too */
    }
    int left = low > first ? common_bytes(stream, low - 1, low) : NO_BRANCH;
    int right = high < last ? common_bytes(stream, high, high + 1) : NO_BRANCH;
    int above = left > right ? left : right;
    return leaf + with_bytes_between(above, depth) + with_bytes_between(depth, below) -
           with_bytes_between(above, below);
}

void stream_tree_note(struct stream *stream, uint32_t position, bool is_added)
{
    if (pointer_list_has_block(&stream->nodes)) {
        uint32_t count = count_added(stream, 1, max_u32(position, 1));
        pointer_list_block(&stream->nodes)->tally += is_added ? count : -count;
    }
}

uint64_t stream_tree_nodes_count(const struct stream *stream)
{
    if (stream_nodes_count(stream) == 0) {
        return 1; /* the root */
    }
    bool has_more = pointer_list_has_block(&stream->nodes);
    return (has_more ? pointer_list_block(&stream->nodes)->tally : 0) + count_added(stream, 0, 0);
}
