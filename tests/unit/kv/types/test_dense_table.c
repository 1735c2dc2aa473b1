/* test_dense_table.c -- the table behind hashes and sets, against a plain array of the same. */
#include <stdio.h>
#include <string.h>

#include "base/cell.h"
#include "base/prng.h"
#include "kv/types/dense_table.h"
#include "kv/types/elements.h"
#include "lib/unit.h"

enum { NAMES = 2000 };

/* What must be there: names in the dense order, with the number of each one's value. */
struct model {
    uint32_t names[NAMES];
    uint32_t values[NAMES];
    uint32_t count;
};

static struct slice name_of(uint32_t number, char text[16])
{
    return slice_of(text, (size_t)snprintf(text, 16, "m%u", number));
}

enum { VALUE_BYTES = 270 };

/* Values of several sizes: empty, short, and on either side of DENSE_ENTRY_LONG_BYTES. */
static struct slice value_of(uint32_t number, char text[VALUE_BYTES])
{
    memset(text, 'a' + (int)(number % 26), VALUE_BYTES);
    return slice_of(text, number % 20 + (number % 7 == 0 ? 245 : 0));
}

static uint32_t model_find(const struct model *model, uint32_t name)
{
    for (uint32_t i = 0; i < model->count; i++) {
        if (model->names[i] == name) {
            return i;
        }
    }
    return DENSE_TABLE_NOWHERE;
}

static void check_equal(const struct dense_table *table, const struct model *model)
{
    char name[16];
    char value[VALUE_BYTES];
    CU_ASSERT_EQUAL_FATAL(table->count, model->count);
    for (uint32_t i = 0; i < model->count; i++) {
        struct slice member = name_of(model->names[i], name);
        CU_ASSERT_FATAL(slice_equals(dense_entry_member(dense_table_at(table, i)), member));
        CU_ASSERT_FATAL(slice_equals(dense_entry_value(dense_table_at(table, i)),
                                     value_of(model->values[i], value)));
        CU_ASSERT_EQUAL_FATAL(dense_table_find(table, member), i);
    }
}

static void remove_one(struct dense_table *table, struct model *model, uint32_t position,
                       bool keeps_order)
{
    model->count--;
    if (keeps_order) {
        dense_table_remove_in_order(table, position);
        size_t bytes = (model->count - position) * sizeof(model->names[0]);
        memmove(&model->names[position], &model->names[position + 1], bytes);
        memmove(&model->values[position], &model->values[position + 1], bytes);
    } else {
        dense_table_remove(table, position);
        model->names[position] = model->names[model->count];
        model->values[position] = model->values[model->count];
    }
}

static void change(struct dense_table *table, struct model *model, struct prng *prng, bool grows)
{
    char name[16];
    char value[VALUE_BYTES];
    uint32_t number = (uint32_t)prng_below(prng, NAMES);
    uint32_t fresh = (uint32_t)prng_below(prng, 1000);
    uint32_t position = model_find(model, number);
    CU_ASSERT_EQUAL_FATAL(dense_table_find(table, name_of(number, name)), position);
    if (position == DENSE_TABLE_NOWHERE && (grows || prng_below(prng, 4) == 0)) {
        dense_table_add(table, name_of(number, name), value_of(fresh, value));
        model->names[model->count] = number;
        model->values[model->count++] = fresh;
    } else if (position != DENSE_TABLE_NOWHERE && (!grows || prng_below(prng, 4) == 0)) {
        remove_one(table, model, position, prng_below(prng, 4) == 0);
    } else if (position != DENSE_TABLE_NOWHERE) {
        dense_table_set_value(table, position, value_of(fresh, value));
        model->values[position] = fresh;
    }
}

/* A table lies behind its container. */
struct owned {
    struct full_container owner;
    struct dense_table table;
};

UNIT_TEST(dense_table, equals_a_plain_array_while_it_grows_and_shrinks)
{
    static struct model model;
    struct owned owned = {.owner.count = 0};
    struct prng prng;
    prng_init(&prng, 7);
    dense_table_init(&owned.table, 99, &owned.owner);
    memset(&model, 0, sizeof(model));
    uint64_t cursor = 0;
    cell_force_moves(true);
    for (int phase = 0; phase < 6; phase++) {
        for (int i = 0; i < 6000; i++) {
            change(&owned.table, &model, &prng, phase % 2 == 0);
            cursor = dense_table_compact(&owned.table, cursor, &(uint32_t){3}, NULL, NULL);
            if (i % 500 == 0) {
                check_equal(&owned.table, &model);
            }
        }
    }
    cell_force_moves(false);
    while (model.count > 0) {
        dense_table_remove(&owned.table, 0);
        model.names[0] = model.names[--model.count];
        model.values[0] = model.values[model.count];
    }
    check_equal(&owned.table, &model);
    CU_ASSERT_TRUE(dense_table_free_some(&owned.table, 1));
    CU_ASSERT_EQUAL(owned.table.bytes, 0);
}

static void count_move(void *context, const struct dense_entry *old,
                       const struct dense_entry *entry)
{
    *(uint32_t *)context += old != entry;
}

UNIT_TEST(dense_table, compaction_moves_every_cell_within_its_budget)
{
    enum { COUNT = 3000, BUDGET = 7 };
    static uint8_t long_member[DENSE_ENTRY_LONG_BYTES];
    struct owned owned = {.owner = {.count = 0}};
    struct dense_table *table = &owned.table;
    char name[16];
    dense_table_init(table, 1, &owned.owner);
    dense_table_add(table, slice_of(long_member, sizeof(long_member)), SLICE_LITERAL("value"));
    for (uint32_t i = 1; i < COUNT; i++) {
        dense_table_add(table, name_of(i, name), slice_of(NULL, 0));
    }
    const void *last_segment = dense_index_segment(&table->index, UINT32_MAX);
    const void *last_page = table->entries.pages[COUNT / PAGED_ARRAY_PAGE_ITEMS];
    uint32_t moved = 0;
    uint64_t cursor = 0;
    cell_force_moves(true);
    do {
        uint32_t before = moved;
        cursor = dense_table_compact(table, cursor, &(uint32_t){BUDGET}, count_move, &moved);
        CU_ASSERT_FATAL(moved - before <= BUDGET);
    } while (cursor != 0);
    cell_force_moves(false);
    CU_ASSERT_EQUAL(moved, COUNT);
    CU_ASSERT(dense_index_segment(&table->index, UINT32_MAX) != last_segment);
    CU_ASSERT(table->entries.pages[COUNT / PAGED_ARRAY_PAGE_ITEMS] != last_page);
    CU_ASSERT_EQUAL(dense_table_find(table, slice_of(long_member, sizeof(long_member))), 0);
    CU_ASSERT(slice_equals(dense_entry_value(dense_table_at(table, 0)), SLICE_LITERAL("value")));
    for (uint32_t i = 1; i < COUNT; i++) {
        CU_ASSERT_EQUAL_FATAL(dense_table_find(table, name_of(i, name)), i);
    }
    CU_ASSERT_TRUE(dense_table_free_some(table, UINT32_MAX));
    CU_ASSERT_EQUAL(owned.owner.text_bytes, 0);
}

/* Redis takes 32 bytes for an entry, 8 for such a member, and 8 for each bucket of its table. */
UNIT_TEST(dense_table, short_members_take_less_than_in_redis_at_every_count)
{
    struct owned owned = {.owner = {.count = 0}};
    char name[16];
    uint64_t buckets = 4;
    dense_table_init(&owned.table, 1, &owned.owner);
    for (uint64_t count = 1; count <= 20000; count++) {
        dense_table_add(&owned.table, name_of((uint32_t)count + 10000, name), slice_of(NULL, 0));
        buckets *= count > buckets ? 2 : 1;
        CU_ASSERT_FATAL(owned.table.bytes < count * (32 + 8) + buckets * 8);
    }
    CU_ASSERT_TRUE(dense_table_free_some(&owned.table, UINT32_MAX));
}

UNIT_TEST(dense_table, is_freed_in_steps)
{
    struct owned owned = {.owner.count = 0};
    char name[16];
    dense_table_init(&owned.table, 1, &owned.owner);
    for (uint32_t i = 0; i < 100; i++) {
        dense_table_add(&owned.table, name_of(i, name), slice_of(NULL, 0));
    }
    CU_ASSERT_FALSE(dense_table_free_some(&owned.table, 60));
    CU_ASSERT_EQUAL(owned.table.count, 40);
    CU_ASSERT_TRUE(dense_table_free_some(&owned.table, 60));
    CU_ASSERT_EQUAL(owned.table.bytes, 0);
}

/* One that is there all the time is met, whatever else comes and goes between the calls. */
UNIT_TEST(dense_table, a_walk_meets_all_that_stay)
{
    struct prng prng;
    prng_init(&prng, 3);
    for (int round = 0; round < 200; round++) {
        struct owned owned = {.owner.count = 0};
        bool met[50] = {false};
        char name[16];
        dense_table_init(&owned.table, 1, &owned.owner);
        for (uint32_t i = 0; i < 200; i++) {
            dense_table_add(&owned.table, name_of(i, name), slice_of(NULL, 0));
        }
        uint64_t cursor = 0;
        do {
            uint64_t end = 0;
            owned.owner.count = owned.table.count;
            cursor = elements_scan(&owned.owner.head, cursor, 7, &end);
            for (uint64_t i = cursor; i < end; i++) {
                unsigned number = 0;
                struct slice member = dense_entry_member(dense_table_at(&owned.table, i));
                memcpy(name, member.bytes, member.size);
                name[member.size] = '\0';
                CU_ASSERT_EQUAL_FATAL(sscanf(name, "m%u", &number), 1);
                if (number < 50) {
                    met[number] = true;
                }
            }
            for (int i = 0; i < 3; i++) {
                uint32_t number = 50 + (uint32_t)prng_below(&prng, 300);
                uint32_t position = dense_table_find(&owned.table, name_of(number, name));
                if (position != DENSE_TABLE_NOWHERE) {
                    dense_table_remove(&owned.table, position);
                } else {
                    dense_table_add(&owned.table, name_of(number, name), slice_of(NULL, 0));
                }
            }
        } while (cursor != 0);
        for (int i = 0; i < 50; i++) {
            CU_ASSERT_TRUE_FATAL(met[i]);
        }
        (void)dense_table_free_some(&owned.table, UINT32_MAX);
    }
}
