/* test_arena.c -- memory that goes back to what it was. */
#include <stdint.h>
#include <string.h>

#include "lib/unit.h"
#include "script/arena.h"

enum { BYTES_MAX = 1024 * 1024 };

static void *take(struct arena *arena, size_t size)
{
    return arena_reallocate(arena, NULL, 0, size);
}

UNIT_TEST(script_arena, gives_the_same_addresses)
{
    struct arena *a = arena_create(BYTES_MAX);
    struct arena *b = arena_create(BYTES_MAX);
    for (size_t i = 1; i < 2000; i += 7) {
        uint8_t *in_a = take(a, i);
        uint8_t *in_b = take(b, i);
        CU_ASSERT_EQUAL((uint32_t)(uintptr_t)in_a, (uint32_t)(uintptr_t)in_b);
        memset(in_a, 0xaa, i);
        if (i % 3 == 0) {
            CU_ASSERT_PTR_NULL(arena_reallocate(a, in_a, i, 0));
            CU_ASSERT_PTR_NULL(arena_reallocate(b, in_b, i, 0));
        }
    }
    CU_ASSERT_EQUAL(arena_used_bytes(a), arena_used_bytes(b));
    arena_destroy(a);
    arena_destroy(b);
}

UNIT_TEST(script_arena, goes_back_to_an_image)
{
    struct arena *arena = arena_create(BYTES_MAX);
    char *text = take(arena, 100000);
    memcpy(text, "first", 6);
    struct arena_image *base = arena_save(arena);
    char *more = take(arena, 5000);
    memcpy(more, "second", 7);
    struct arena_image *image = arena_save(arena);

    memcpy(text, "other", 6);
    memcpy(more, "others", 7);
    (void)take(arena, 100000);
    arena_restore(arena, image);
    CU_ASSERT_STRING_EQUAL(text, "first");
    CU_ASSERT_STRING_EQUAL(more, "second");
    size_t used = arena_used_bytes(arena);
    arena_restore(arena, base);
    CU_ASSERT_STRING_EQUAL(text, "first");
    CU_ASSERT(arena_used_bytes(arena) < used);
    CU_ASSERT_PTR_EQUAL(take(arena, 5000), more);
    arena_image_destroy(image);
    arena_image_destroy(base);
    arena_destroy(arena);
}

/* Blocks of many sizes, of which every second one is free. */
UNIT_TEST(script_arena, leaves_free_blocks_out_of_an_image)
{
    enum { COUNT = 120, STEP_BYTES = 37 };
    struct arena *arena = arena_create(BYTES_MAX);
    uint8_t *blocks[COUNT];
    for (size_t i = 0; i < COUNT; i++) {
        blocks[i] = memset(take(arena, 1 + i * STEP_BYTES), (int)i, 1 + i * STEP_BYTES);
    }
    struct arena_image *whole = arena_save(arena);
    for (size_t i = 0; i < COUNT; i += 2) {
        (void)arena_reallocate(arena, blocks[i], 1 + i * STEP_BYTES, 0);
    }
    struct arena_image *image = arena_save(arena);
    CU_ASSERT(arena_image_bytes(image) < arena_image_bytes(whole) * 2 / 3);
    void *next = take(arena, 1);
    memset(blocks[0], 0xff, (size_t)((uint8_t *)next - blocks[0]));
    arena_restore(arena, image);
    for (size_t i = 1; i < COUNT; i += 2) {
        CU_ASSERT_EQUAL(blocks[i][0], i);
        CU_ASSERT_EQUAL(memcmp(blocks[i], blocks[i] + 1, i * STEP_BYTES), 0);
    }
    CU_ASSERT_PTR_EQUAL(take(arena, 1), next); /* the first run is as all later ones */
    arena_image_destroy(image);
    arena_image_destroy(whole);
    arena_destroy(arena);
}

UNIT_TEST(script_arena, refuses_beyond_its_limit)
{
    struct arena *arena = arena_create(BYTES_MAX);
    void *large = take(arena, BYTES_MAX / 2);
    CU_ASSERT_PTR_NOT_NULL(large);
    CU_ASSERT_PTR_NULL(take(arena, BYTES_MAX / 2 + 1));
    CU_ASSERT_PTR_NULL(arena_reallocate(arena, large, BYTES_MAX / 2, BYTES_MAX * 2));
    /* It shrinks all the same, and makes room. */
    large = arena_reallocate(arena, large, BYTES_MAX / 2, 100);
    CU_ASSERT_PTR_NOT_NULL(large);
    CU_ASSERT_PTR_NOT_NULL(take(arena, BYTES_MAX / 2 + 1));
    arena_destroy(arena);
}
