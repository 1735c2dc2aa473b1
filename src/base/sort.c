/* sort.c -- see sort.h. */
#include "base/sort.h"

#include <stdint.h>
#include <string.h>

#include "base/mem.h"

struct sorter {
    size_t item_bytes;
    int (*compare)(const void *a, const void *b); /* NULL: compare_with applies */
    int (*compare_with)(const void *a, const void *b, void *context);
    void *context;
    uint8_t *merged;
};

/* A copy of a constant size needs no call. */
static inline void copy_item(uint8_t *to, const uint8_t *from, size_t size)
{
    if (size == sizeof(uint32_t)) {
        memcpy(to, from, sizeof(uint32_t));
    } else if (size == sizeof(uint64_t)) {
        memcpy(to, from, sizeof(uint64_t));
    } else {
        memcpy(to, from, size);
    }
}

static void sort_range(const struct sorter *sorter, uint8_t *items, size_t count)
{
    if (count < 2) {
        return;
    }
    const size_t size = sorter->item_bytes;
    uint8_t *middle = items + count / 2 * size;
    sort_range(sorter, items, count / 2);
    sort_range(sorter, middle, count - count / 2);
    const uint8_t *left = items;
    const uint8_t *right = middle;
    size_t done = 0;
    for (; left < middle && right < items + count * size; done += size) {
        const int order = sorter->compare != NULL
                              ? sorter->compare(left, right)
                              : sorter->compare_with(left, right, sorter->context);
        copy_item(sorter->merged + done, order <= 0 ? left : right, size);
        left += order <= 0 ? size : 0;
        right += order <= 0 ? 0 : size;
    }
    /* The remaining items of the right half are already in position. */
    memmove(items + done, left, (size_t)(middle - left));
    memcpy(items, sorter->merged, done);
}

static void sort_all(struct sorter sorter, void *items, size_t count)
{
    uint8_t small[1024];
    const size_t size = count * sorter.item_bytes;
    uint8_t *large = size > sizeof(small) ? mem_alloc(size) : NULL;
    sorter.merged = large != NULL ? large : small;
    sort_range(&sorter, items, count);
    mem_free(large);
}

void sort_stable(void *items, size_t count, size_t item_bytes,
                 int (*compare)(const void *a, const void *b))
{
    sort_all((struct sorter){.item_bytes = item_bytes, .compare = compare}, items, count);
}

void sort_stable_with(void *items, size_t count, size_t item_bytes,
                      int (*compare)(const void *a, const void *b, void *context), void *context)
{
    sort_all((struct sorter){.item_bytes = item_bytes, .compare_with = compare, .context = context},
             items, count);
}
