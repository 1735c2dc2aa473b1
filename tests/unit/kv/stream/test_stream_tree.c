/* test_stream_tree.c -- the size of Redis's radix tree, against a count from the keys. */
#include "base/prng.h"
#include "kv/stream/stream_internal.h"
#include "kv/types/container_types.h"
#include "lib/unit_text.h"

static const struct slice PAIR[] = {{(const uint8_t *)"f", 1}, {(const uint8_t *)"v", 1}};

static uint8_t key_byte(const struct stream *stream, uint32_t position, uint32_t depth)
{
    struct stream_id id = stream_node_at(stream, position)->base;
    return (uint8_t)((depth < 8 ? id.ms : id.seq) >> (56 - depth % 8 * 8));
}

/* A branch and the end of a key are one node each, and so is a run of bytes between them. */
static uint64_t count_tree(const struct stream *stream)
{
    uint32_t count = stream_nodes_count(stream);
    uint64_t nodes = count == 0 ? 1 : count;
    for (uint32_t depth = 0; depth < STREAM_ID_BYTES; depth++) {
        for (uint32_t first = 0, end = 0; first < count; first = end) {
            bool follows_branch = depth == 0;
            bool is_branch = false;
            for (end = first; end < count; end++) {
                uint32_t common = 0;
                while (common < depth &&
                       key_byte(stream, end, common) == key_byte(stream, first, common)) {
                    common++;
                }
                if (common < depth) {
                    follows_branch |= common + 1 == depth;
                    break;
                }
                is_branch |= key_byte(stream, end, depth) != key_byte(stream, first, depth);
            }
            uint32_t common = 0;
            while (first > 0 &&
                   key_byte(stream, first - 1, common) == key_byte(stream, first, common)) {
                common++;
            }
            nodes += is_branch || follows_branch || (first > 0 && common + 1 == depth);
        }
    }
    return nodes;
}

UNIT_TEST(stream_tree, the_count_follows_additions_and_removals)
{
    struct container_limits limits = container_limits_default;
    limits.stream_entries_max = 1;
    for (uint64_t seed = 1; seed <= 40; seed++) {
        struct prng prng;
        prng_init(&prng, seed);
        struct container *container = container_create(VALUE_TYPE_STREAM, 1);
        struct stream *stream = stream_of(container);
        struct stream_id id = {0, 0};
        for (uint32_t step = 0; step < 200; step++) {
            uint32_t count = stream_nodes_count(stream);
            if (count > 0 && prng_below(&prng, 100) < (step < 100 ? 25u : 75u)) {
                uint32_t position = step % 2 == 0 ? 0 : (uint32_t)prng_below(&prng, count);
                CU_ASSERT(stream_delete(stream, stream_node_at(stream, position)->base));
            } else {
                uint64_t gap = UINT64_C(1) << prng_below(&prng, seed + 10);
                *(prng_below(&prng, 2) == 0 ? &id.ms : &id.seq) += gap;
                stream_append(stream, id, PAIR, 1, &limits);
            }
            CU_ASSERT_EQUAL_FATAL(stream_tree_nodes_count(stream), count_tree(stream));
        }
        container_free(container);
    }
}
