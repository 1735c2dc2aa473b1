/* stream_tree.c -- the radix tree that Redis would keep the nodes of a stream in: XINFO STREAM
 * tells how large it is.
 *
 * Its keys are the IDs that nodes begin with, 16 bytes each, the highest first. Where keys part
 * there is a branch; the bytes between two branches, or between a branch and the end of a key, are
 * together one node more, if there are any.
 */
#include "kv/stream/stream_internal.h"

enum { KEY_BYTES = 16, BITS_PER_BYTE = 8 };

/* How many bytes two different keys have in common. */
static uint32_t common_bytes(struct stream_id a, struct stream_id b)
{
    uint64_t ms = a.ms ^ b.ms;
    uint32_t zeros = ms != 0 ? (uint32_t)__builtin_clzll(ms)
                             : 64 + (uint32_t)__builtin_clzll((a.seq ^ b.seq) | 1);
    return zeros / BITS_PER_BYTE;
}

/* One, and another one for bytes between a branch and what hangs from it. */
static uint64_t with_bytes_between(uint32_t branch, uint32_t below)
{
    return below > branch + 1 ? 2 : 1;
}

uint64_t stream_tree_nodes_count(const struct stream *stream)
{
    uint32_t branches[KEY_BYTES]; /* depths of those on the way to the last key */
    uint32_t branches_count = 0;
    uint64_t count = 1;
    uint32_t below = KEY_BYTES; /* depth of what hangs from the branch looked at */
    if (stream_nodes_count(stream) == 0) {
        return 1; /* the root */
    }
    for (uint32_t i = 1; i < stream_nodes_count(stream); i++) {
        uint32_t depth =
            common_bytes(stream_node_at(stream, i - 1)->base, stream_node_at(stream, i)->base);
        below = KEY_BYTES;
        while (branches_count > 0 && branches[branches_count - 1] > depth) {
            uint32_t branch = branches[--branches_count];
            count += with_bytes_between(branch, below);
            below = branch;
        }
        if (branches_count == 0 || branches[branches_count - 1] < depth) {
            branches[branches_count++] = depth;
        }
        count += with_bytes_between(depth, below);
    }
    below = KEY_BYTES;
    while (branches_count > 0) {
        uint32_t branch = branches[--branches_count];
        count += with_bytes_between(branch, below);
        below = branch;
    }
    return count + (below > 0);
}
