/* test_mem.c -- large blocks can grow without being copied. */
#include <stdio.h>
#include <stdlib.h>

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
