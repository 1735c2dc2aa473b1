/* test_sort.c -- the stable sort. */
#include "base/hash.h"
#include "base/sort.h"
#include "lib/unit.h"

enum { ITEMS_MAX = 300, WIDTH_MAX = 3 };

/* A number has a key, which is compared, and its original position. */
static int compare_keys(const void *a, const void *b)
{
    return *(const int *)a / ITEMS_MAX - *(const int *)b / ITEMS_MAX;
}

static int number_at(size_t position)
{
    return (int)(hash_mix(1, position) % 7 * ITEMS_MAX + position);
}

UNIT_TEST(sort, equal_items_of_any_size_keep_their_order)
{
    int numbers[ITEMS_MAX * WIDTH_MAX];
    for (size_t count = 0; count <= ITEMS_MAX; count++) {
        const size_t width = 1 + count % WIDTH_MAX;
        for (size_t i = 0; i < count * width; i++) {
            numbers[i] = number_at(i / width);
        }
        sort_stable(numbers, count, width * sizeof(int), compare_keys);
        for (size_t i = 1; i < count * width; i++) {
            CU_ASSERT_FATAL(numbers[i] == number_at((size_t)numbers[i] % ITEMS_MAX));
            CU_ASSERT_FATAL(i % width == 0 ? numbers[i - 1] < numbers[i]
                                           : numbers[i - 1] == numbers[i]);
        }
    }
}
