/* test_page_size.c -- memory is handled in whole pages, also where they have 16 or 64 KB. */
#include <stdint.h>
#include <string.h>
#include <unistd.h>

#include "base/fiber.h"
#include "base/mem.h"
#include "base/slab.h"
#include "lib/unit.h"

enum { KB = 1024, RESERVED_BYTES = 256 * KB };

static volatile size_t pretended_bytes; /* 0: the machine's page size */

/* Replaces the C library's function in this program. */
int getpagesize(void)
{
    return pretended_bytes != 0 ? (int)pretended_bytes : (int)sysconf(_SC_PAGESIZE);
}

static void with_large_pages(void (*check)(size_t page_bytes))
{
    for (size_t bytes = (size_t)16 * KB; bytes <= (size_t)64 * KB; bytes *= 4) {
        if (bytes >= (size_t)sysconf(_SC_PAGESIZE)) {
            pretended_bytes = bytes;
            check(bytes);
            pretended_bytes = 0;
        }
    }
}

static void check_discard(size_t page_bytes)
{
    uint8_t *memory = memset(mem_reserve(RESERVED_BYTES), 1, RESERVED_BYTES);
    mem_discard(memory + 1, 4 * page_bytes - 2);
    size_t wrong = 0;
    for (size_t i = 0; i < RESERVED_BYTES; i++) {
        wrong += memory[i] != (i < page_bytes || i >= 3 * page_bytes);
    }
    CU_ASSERT_EQUAL(wrong, 0);
    mem_unmap(memory, RESERVED_BYTES);
}

UNIT_TEST(page_size, discard_frees_exactly_the_whole_pages_of_a_range)
{
    with_large_pages(check_discard);
}

static void note_frame(void *context)
{
    *(uintptr_t *)context = (uintptr_t)__builtin_frame_address(0);
}

static void check_guard(size_t page_bytes)
{
    uintptr_t frame = 0;
    int ends[2];
    struct fiber *fiber = fiber_create(RESERVED_BYTES);
    CU_ASSERT_FALSE(fiber_run(fiber, note_frame, &frame));
    const uint8_t *bottom = (const uint8_t *)(frame - frame % RESERVED_BYTES);
    CU_ASSERT_EQUAL_FATAL(pipe(ends), 0);
    /* The kernel reports an inaccessible byte with an error instead of a signal. */
    CU_ASSERT_EQUAL(write(ends[1], bottom + page_bytes - 1, 1), -1);
    CU_ASSERT_EQUAL(write(ends[1], bottom + page_bytes, 1), 1);
    (void)close(ends[0]);
    (void)close(ends[1]);
    fiber_destroy(fiber);
}

UNIT_TEST(page_size, the_guard_of_a_stack_is_one_page)
{
    with_large_pages(check_guard);
}

static void check_slabs(size_t page_bytes)
{
    for (size_t size = KB; size <= SLAB_PIECE_BYTES_MAX; size += KB) {
        void *piece = slab_alloc(size);
        CU_ASSERT_EQUAL(slab_statistics().active_bytes % page_bytes, 0);
        slab_free(piece, size);
    }
}

UNIT_TEST(page_size, slabs_are_counted_in_whole_pages)
{
    with_large_pages(check_slabs);
}
