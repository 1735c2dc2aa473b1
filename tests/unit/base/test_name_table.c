/* test_name_table.c -- names in spaces, and removal by a condition. test_tracking_table.c compares
 * a growing and shrinking table with a model. */
#include "base/name_table.h"
#include "lib/unit.h"

enum { ENTRIES = 2048, SPACES = 16 };

static struct {
    struct name_entry entry;
    uint32_t name;
} rows[ENTRIES];

static struct name_key key_of(const struct name_table *table, uint32_t row, uint32_t *name)
{
    *name = row / SPACES;
    return name_table_key(table, row % SPACES, slice_of(name, sizeof(*name)));
}

static bool is_multiple(struct slice name, const void *divisor)
{
    uint32_t number;
    memcpy(&number, name.bytes, sizeof(number));
    return number % *(const uint32_t *)divisor == 0;
}

UNIT_TEST(name_table, keeps_spaces_apart_and_shrinks_after_removals)
{
    struct name_table table = {.seed = 1};
    uint32_t name;
    for (uint32_t i = 0; i < ENTRIES; i++) {
        CU_ASSERT_PTR_NULL(name_table_find(&table, key_of(&table, i, &name)));
        name_table_add(&table, &rows[i].entry, key_of(&table, i, &name));
    }
    uint32_t removed = 0;
    for (const struct name_entry *entry =
             name_table_remove_where(&table, is_multiple, &(uint32_t){2});
         entry != NULL; entry = entry->next) {
        removed++;
    }
    CU_ASSERT_EQUAL(removed, ENTRIES / 2);
    for (uint32_t i = 0; i < ENTRIES; i++) {
        const struct name_entry *found = name_table_find(&table, key_of(&table, i, &name));
        CU_ASSERT_TRUE(found == (name % 2 == 0 ? NULL : &rows[i].entry));
    }
    (void)name_table_remove_where(&table, is_multiple, &(uint32_t){1});
    CU_ASSERT_PTR_NULL(name_table_any(&table));
    CU_ASSERT_TRUE(table.buckets_count <= 4);
    name_table_deinit(&table);
}
