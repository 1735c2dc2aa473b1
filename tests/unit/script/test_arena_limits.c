/* test_arena_limits.c -- an arena at its limits. Every node has to refuse the same block. */
#include <string.h>

#include "lib/unit.h"
#include "script/arena.h"

enum { KIB = 1024, MIB = 1024 * 1024 };

/* Takes blocks of one size until one is refused, and returns their number. */
static size_t fill(struct arena *arena, size_t size)
{
    size_t count = 0;
    while (arena_reallocate(arena, NULL, 0, size) != NULL) {
        count++;
    }
    return count;
}

UNIT_TEST(arena_limits, the_last_byte_can_be_used_with_blocks_of_any_size)
{
    enum { BYTES_MAX = 64 * KIB };
    static const size_t sizes[] = {16, 512, KIB, BYTES_MAX};
    for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
        struct arena *arena = arena_create(BYTES_MAX);
        CU_ASSERT_PTR_NULL(arena_reallocate(arena, NULL, 0, BYTES_MAX + 1));
        CU_ASSERT_EQUAL(fill(arena, sizes[i]), BYTES_MAX / sizes[i]);
        CU_ASSERT_EQUAL(arena_used_bytes(arena), BYTES_MAX);
        CU_ASSERT_PTR_NULL(arena_reallocate(arena, NULL, 0, 1));
        arena_destroy(arena);
    }
}

UNIT_TEST(arena_limits, a_block_of_a_full_arena_can_shrink_but_not_grow)
{
    struct arena *arena = arena_create(KIB);
    char *block = arena_reallocate(arena, NULL, 0, KIB);
    CU_ASSERT_PTR_NOT_NULL_FATAL(block);
    memcpy(block, "kept", 5);
    CU_ASSERT_PTR_NULL(arena_reallocate(arena, block, KIB, KIB + 1));
    block = arena_reallocate(arena, block, KIB, 5);
    CU_ASSERT_PTR_NOT_NULL_FATAL(block);
    CU_ASSERT_STRING_EQUAL(block, "kept");
    arena_destroy(arena);
}

/* One arena is new. The other has already mapped more than the limit for an earlier script. */
UNIT_TEST(arena_limits, the_limit_on_growth_does_not_depend_on_earlier_scripts)
{
    static const size_t sizes[] = {512, 4 * KIB};
    for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
        size_t counts[2];
        for (size_t is_used = 0; is_used < 2; is_used++) {
            struct arena *arena = arena_create(8 * MIB);
            struct arena_image *image = arena_save(arena);
            if (is_used) {
                CU_ASSERT_PTR_NOT_NULL(arena_reallocate(arena, NULL, 0, MIB));
                arena_restore(arena, image);
            }
            arena_limit_growth(arena, MIB / 2);
            counts[is_used] = fill(arena, sizes[i]);
            arena_limit_growth(arena, 0);
            CU_ASSERT_EQUAL(counts[is_used] + fill(arena, sizes[i]), 8 * MIB / sizes[i]);
            arena_image_destroy(image);
            arena_destroy(arena);
        }
        CU_ASSERT_EQUAL(counts[0], counts[1]);
        /* Memory is taken from the system in whole megabytes. */
        CU_ASSERT(counts[0] * sizes[i] >= MIB / 2 && counts[0] * sizes[i] <= MIB);
    }
}
