/* test_mem.c -- large blocks can grow without being copied. */
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "lib/unit.h"

/* The kernel can only move a block that is one mapping. */
UNIT_TEST(mem_large, a_block_is_one_mapping)
{
    const size_t size = 40 * 1024 * 1024 + 100;
    uint8_t *block = mem_alloc(size);
    FILE *maps = fopen("/proc/self/maps", "r");
    CU_ASSERT_PTR_NOT_NULL_FATAL(maps);
    bool is_whole = false;
    for (char line[1024]; fgets(line, sizeof(line), maps) != NULL;) {
        char *dash = NULL;
        const uintptr_t begin = strtoul(line, &dash, 16);
        is_whole |= begin <= (uintptr_t)block && *dash == '-' &&
                    (uintptr_t)block + size <= strtoul(dash + 1, NULL, 16);
    }
    CU_ASSERT(is_whole);
    (void)fclose(maps);
    mem_free(block);
}

UNIT_TEST(mem_large, a_growing_block_keeps_its_bytes_and_leaves_the_heap)
{
    const size_t step = (size_t)1024 * 1024;
    (void)mallopt(M_MMAP_THRESHOLD, 32 * (int)step); /* as a node does */
    uint8_t *block = memset(mem_alloc(step), 0, step);
    for (size_t i = 1; i < 8; i++) {
        block = mem_extend(block, i * step, (i + 1) * step);
        memset(block + i * step, (int)i, step);
    }
    for (size_t i = 0; i < 8; i++) {
        CU_ASSERT(block[i * step] == i && block[(i + 1) * step - 1] == i);
    }
    CU_ASSERT((uintptr_t)block > (uintptr_t)sbrk(0));
    mem_free(block);
}
