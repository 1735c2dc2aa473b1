/* test_slab.c -- memory for many small things. */
#include "base/slab.h"

#include <stdint.h>
#include <string.h>

#include "base/cell.h"
#include "base/prng.h"
#include "lib/unit.h"

enum { PIECES = 60000, BYTES = 100, STEPS_MAX = 1000 };

static uint8_t *pieces[PIECES];
static size_t sizes[PIECES];

static void make(int i, size_t size)
{
    pieces[i] = slab_alloc(size);
    sizes[i] = size;
    CU_ASSERT_EQUAL_FATAL((uintptr_t)pieces[i] % 8, 0);
    memset(pieces[i], i % 251, size);
}

static void drop(int i)
{
    size_t intact = 0;
    while (intact < sizes[i] && pieces[i][intact] == i % 251) {
        intact++;
    }
    CU_ASSERT_EQUAL_FATAL(intact, sizes[i]);
    slab_free(pieces[i], sizes[i]);
    pieces[i] = NULL;
}

/* Gives back all that it will; returns how many steps that took. */
static int trim(void)
{
    int steps = 1;
    while (slab_trim() && steps < STEPS_MAX) {
        steps++;
    }
    return steps;
}

UNIT_TEST(slab, memory_goes_back_to_the_system_in_small_steps)
{
    (void)trim();
    size_t before = slab_statistics().resident_bytes;
    for (int i = 0; i < PIECES; i++) {
        make(i, BYTES);
    }
    size_t all = slab_statistics().resident_bytes - before;
    CU_ASSERT(all >= (size_t)PIECES * BYTES - 64 * SLAB_BYTES);
    for (int i = 0; i < PIECES; i++) {
        drop((int)((int64_t)i * 7919 % PIECES)); /* a prime: each once, here and there */
    }
    int steps = trim();
    CU_ASSERT(steps >= 2 && steps < STEPS_MAX);
    CU_ASSERT(slab_statistics().resident_bytes <= before + 64 * SLAB_BYTES);
    CU_ASSERT(!slab_trim());
    slab_trim_all();
    CU_ASSERT_EQUAL(slab_statistics().resident_bytes, slab_statistics().active_bytes);
}

UNIT_TEST(slab, a_slab_that_was_given_back_serves_again)
{
    for (int round = 0; round < 4; round++) {
        size_t size = (size_t)BYTES + (size_t)round * 300;
        for (int i = 0; i < PIECES / 10; i++) {
            make(i, size);
        }
        for (int i = 0; i < PIECES / 10; i++) {
            drop(i);
        }
        (void)trim();
    }
}

UNIT_TEST(slab, pieces_of_all_sizes_stay_apart)
{
    struct prng prng;
    prng_init(&prng, 11);
    for (int step = 0; step < 4 * PIECES; step++) {
        int i = (int)prng_below(&prng, PIECES);
        if (pieces[i] != NULL) {
            drop(i);
        } else {
            size_t size_max = step % 2 == 0 ? 64 : 1024;
            make(i, 1 + prng_below(&prng, step % 64 == 1 ? SLAB_PIECE_BYTES_MAX : size_max));
        }
    }
    for (int i = 0; i < PIECES; i++) {
        if (pieces[i] != NULL) {
            drop(i);
        }
    }
}

UNIT_TEST(slab, a_place_that_became_free_is_used_before_fresh_ones)
{
    for (int i = 0; i < PIECES; i++) {
        make(i, BYTES);
    }
    size_t full = slab_statistics().resident_bytes;
    for (int i = 0; i < PIECES; i += 2) {
        drop(i);
    }
    for (int i = 0; i < PIECES; i += 2) {
        make(i, BYTES - 3); /* as large, rounded up */
    }
    CU_ASSERT(slab_statistics().resident_bytes <= full);
    for (int i = 0; i < PIECES; i++) {
        drop(i);
    }
}

UNIT_TEST(slab, size_classes_are_fine_and_never_exceed_those_of_jemalloc)
{
    size_t jemalloc = 0;
    for (size_t size = 1; size <= SLAB_PIECE_BYTES_MAX; size++) {
        if (size > jemalloc) {
            jemalloc += jemalloc < 64 ? 8 : ((size_t)1 << (63 - __builtin_clzll(jemalloc))) / 4;
        }
        size_t taken = cell_size(size);
        CU_ASSERT_FATAL(taken >= size && taken <= jemalloc && cell_size(taken) == taken);
        CU_ASSERT_FATAL(taken - size < 8 || (taken - size) * 32 < size);
        if (size == taken || size == cell_size(size - 1) + 1) {
            size_t before = slab_statistics().allocated_bytes;
            void *piece = slab_alloc(size);
            CU_ASSERT_EQUAL_FATAL(slab_statistics().allocated_bytes - before, taken);
            slab_free(piece, taken);
        }
    }
}

/* Makes count pieces, and drops nine in ten of them at random. */
static void make_sparse(int count, size_t size)
{
    struct prng prng;
    prng_init(&prng, size);
    for (int i = 0; i < count; i++) {
        make(i, size);
    }
    for (int i = 0; i < count; i++) {
        if (prng_below(&prng, 10) != 0) {
            drop(i);
        }
    }
}

/* Compacts every stride-th piece, in an order that has nothing to do with their addresses. */
static void compact(int count, int stride)
{
    for (int n = 0; n < count; n += stride) {
        int i = (int)((int64_t)n * 7919 % count);
        if (pieces[i] != NULL) {
            pieces[i] = slab_compact(pieces[i], sizes[i]);
        }
    }
}

static void drop_all(void)
{
    for (int i = 0; i < PIECES; i++) {
        if (pieces[i] != NULL) {
            drop(i);
        }
    }
}

UNIT_TEST(slab, one_pass_empties_sparse_slabs_without_taking_new_ones)
{
    static const size_t tried[] = {BYTES, 2048, 2049, 20000};
    for (size_t n = 0; n < sizeof(tried) / sizeof(tried[0]); n++) {
        int count = (int)(6000000 / tried[n]);
        make_sparse(count, tried[n]);
        struct slab_statistics before = slab_statistics();
        CU_ASSERT(before.reclaimable_bytes > 3000000);
        compact(count, 1);
        CU_ASSERT_EQUAL(slab_statistics().moved_count, before.moved_count); /* outside a pass */
        slab_begin_compaction();
        compact(count, 1);
        slab_end_compaction();
        struct slab_statistics after = slab_statistics();
        CU_ASSERT_EQUAL(after.allocated_bytes, before.allocated_bytes);
        CU_ASSERT(after.reclaimable_bytes <= before.reclaimable_bytes / 8);
        CU_ASSERT(after.reclaimed_bytes - before.reclaimed_bytes >= before.reclaimable_bytes / 2);
        CU_ASSERT(after.resident_bytes <= before.resident_bytes + before.resident_bytes / 20);
        drop_all();
    }
}

UNIT_TEST(slab, slabs_that_a_pass_has_not_emptied_are_filled_before_new_ones)
{
    for (int ends_pass = 0; ends_pass < 2; ends_pass++) {
        make_sparse(PIECES, BYTES);
        size_t active_bytes = slab_statistics().active_bytes;
        slab_begin_compaction();
        compact(PIECES, 3);
        if (ends_pass) {
            slab_end_compaction();
        }
        for (int i = 0; i < PIECES; i++) {
            if (pieces[i] == NULL) {
                make(i, BYTES);
            }
        }
        CU_ASSERT_EQUAL(slab_statistics().active_bytes, active_bytes);
        slab_end_compaction();
        drop_all();
    }
}

UNIT_TEST(slab, a_resized_cell_keeps_its_bytes_in_slabs_and_in_the_heap)
{
    static const size_t steps[] = {5, 8, 600, 3000, 32768, 32769, 90000, 40000, 32000, 9};
    static uint8_t expected[90000];
    for (size_t i = 0; i < sizeof(expected); i++) {
        expected[i] = (uint8_t)(i % 251);
    }
    size_t size = 1;
    uint8_t *cell = cell_alloc_zeroed(size);
    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); size = steps[i++]) {
        cell = cell_resize(cell, size, steps[i]);
        CU_ASSERT_EQUAL(memcmp(cell, expected, size < steps[i] ? size : steps[i]), 0);
        memcpy(cell, expected, steps[i]);
    }
    cell_free(cell, size);
}

UNIT_TEST(slab, cells_in_the_heap_that_return_their_pages_spare_their_neighbours)
{
    enum { CELLS = 2000, SIZE = 40001 };
    for (int i = 0; i < CELLS; i++) {
        pieces[i] = cell_alloc(SIZE);
        pieces[i][0] = pieces[i][SIZE - 1] = 1;
    }
    for (int remainder = 0; remainder < 3; remainder++) {
        for (int i = remainder; i < CELLS; i += 3) {
            CU_ASSERT_FATAL(pieces[i][0] == 1 && pieces[i][SIZE - 1] == 1);
            cell_free(pieces[i], SIZE);
            pieces[i] = NULL;
        }
    }
}
