/* test_dict.c -- the hash table: finding while it grows and shrinks, and what SCAN promises. */
#include <stdio.h>
#include <string.h>

#include "base/cell.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/prng.h"
#include "kv/keyspace/dict.h"
#include "lib/unit.h"

enum { KEYS_MAX = 20000 };

struct fixture {
    struct dict dict;
    struct garbage garbage;
};

static void set_up(struct fixture *fixture)
{
    memset(fixture, 0, sizeof(*fixture));
    dict_init(&fixture->dict, 42, &fixture->garbage);
}

static void tear_down(struct fixture *fixture)
{
    dict_clear(&fixture->dict);
    garbage_deinit(&fixture->garbage);
}

static struct slice key_of(uint32_t number, char text[16])
{
    int size = snprintf(text, 16, "key:%u", number);
    return slice_of(text, (size_t)size);
}

static struct item **find(struct fixture *fixture, uint32_t number)
{
    char text[16];
    struct slice key = key_of(number, text);
    return dict_find(&fixture->dict, key, dict_hash(&fixture->dict, key));
}

static void insert(struct fixture *fixture, uint32_t number)
{
    char text[16];
    struct slice key = key_of(number, text);
    struct value value = value_of_integer(number);
    dict_insert(&fixture->dict, item_create(key, &value, false), dict_hash(&fixture->dict, key));
}

static void remove_key(struct fixture *fixture, uint32_t number)
{
    struct item **link = find(fixture, number);
    item_free(dict_remove(&fixture->dict, link, dict_hash(&fixture->dict, item_key(*link))));
}

UNIT_TEST(dict, finds_every_key_at_every_size)
{
    struct fixture fixture;
    set_up(&fixture);
    uint32_t wrong = 0;
    for (uint32_t i = 0; i < KEYS_MAX; i++) {
        insert(&fixture, i);
        wrong += find(&fixture, i) == NULL;
        wrong += find(&fixture, i / 2) == NULL; /* one from before, wherever it moved */
        wrong += find(&fixture, i + 1) != NULL;
    }
    CU_ASSERT_EQUAL(fixture.dict.count, KEYS_MAX);
    for (uint32_t i = 0; i < KEYS_MAX; i++) {
        remove_key(&fixture, i);
        wrong += find(&fixture, i) != NULL;
        wrong += i + 1 < KEYS_MAX && find(&fixture, i + (KEYS_MAX - i) / 2) == NULL;
    }
    CU_ASSERT_EQUAL(wrong, 0);
    CU_ASSERT_EQUAL(fixture.dict.count, 0);
    CU_ASSERT(dict_memory(&fixture.dict) < 64 * 1024);
    tear_down(&fixture);
}

UNIT_TEST(dict, takes_under_14_bytes_for_a_key_at_every_size)
{
    struct fixture fixture;
    set_up(&fixture);
    uint32_t too_large = 0;
    for (uint32_t i = 1; i <= KEYS_MAX; i++) {
        insert(&fixture, i);
        too_large += i > 2000 && !dict_is_resizing(&fixture.dict) &&
                     dict_memory(&fixture.dict) >= UINT64_C(14) * i;
    }
    CU_ASSERT_EQUAL(too_large, 0);
    tear_down(&fixture);
}

/* All items share one bucket, whose overflow grows and shrinks through every length. */
UNIT_TEST(dict, a_bucket_keeps_its_items_with_their_tags)
{
    enum { ITEMS = 30 };
    static uint64_t memory[ITEMS];
    struct bucket_table table = bucket_table_create(1);
    struct bucket *first = bucket_of_hash(&table, 0);
    for (uint32_t i = 0; i < ITEMS; i++) {
        bucket_add(&table, i, (struct item *)&memory[i]);
    }
    for (uint32_t left = ITEMS; left > 0; left--) {
        cell_force_moves(true);
        bucket_compact(first);
        cell_force_moves(false);
        for (uint32_t i = 0; i < ITEMS; i++) {
            uint32_t found = 0;
            for (struct bucket *bucket = first; bucket != NULL; bucket = bucket_overflow(bucket)) {
                for (uint64_t matches = bucket_match(bucket, (uint8_t)i, UINT8_MAX); matches != 0;
                     found++) {
                    CU_ASSERT_PTR_EQUAL(*bucket_take_match(bucket, &matches), &memory[i]);
                }
            }
            CU_ASSERT_EQUAL(found, memory[i] == 0);
        }
        CU_ASSERT_PTR_NULL(bucket_link(first, left));
        *(uint64_t *)bucket_remove(&table, 0, bucket_link(first, 41 % left)) = 1;
    }
    CU_ASSERT_EQUAL(table.overflow_bytes, 0);
    mem_free(table.memory);
}

/* Nodes of all versions must agree on the cells. */
static void check_cell(struct item *item, void *context)
{
    const uint64_t *mask_and_cell = context;
    CU_ASSERT_EQUAL(hash_bytes(42, item_key(item)) & mask_and_cell[0], mask_and_cell[1]);
}

UNIT_TEST(dict, a_cell_has_the_keys_whose_hash_ends_in_its_number)
{
    struct fixture fixture;
    set_up(&fixture);
    for (uint32_t i = 0; i < 400; i++) {
        insert(&fixture, i);
        const uint64_t cells = dict_cells_count(&fixture.dict);
        for (uint64_t cell = 0; cell < cells; cell++) {
            dict_visit_cell(&fixture.dict, cell, check_cell, (uint64_t[]){cells - 1, cell});
        }
    }
    tear_down(&fixture);
}

UNIT_TEST(dict, steps_finish_a_resize)
{
    struct fixture fixture;
    set_up(&fixture);
    uint32_t number = 0;
    while (!dict_is_resizing(&fixture.dict) || number < 5000) {
        insert(&fixture, number++);
    }
    uint32_t steps = 0;
    for (; dict_is_resizing(&fixture.dict) && steps < 10000; steps++) {
        dict_step(&fixture.dict, 16);
    }
    CU_ASSERT(steps > 1);
    CU_ASSERT_FALSE(dict_is_resizing(&fixture.dict));
    uint32_t missing = 0;
    for (uint32_t i = 0; i < number; i++) {
        missing += find(&fixture, i) == NULL;
    }
    CU_ASSERT_EQUAL(missing, 0);
    tear_down(&fixture);
}

UNIT_TEST(dict, steps_alone_shrink_a_table_that_is_much_too_large)
{
    struct fixture fixture;
    set_up(&fixture);
    for (uint32_t i = 0; i < KEYS_MAX; i++) {
        insert(&fixture, i);
    }
    for (uint32_t i = 10; i < KEYS_MAX; i++) {
        remove_key(&fixture, i);
    }
    for (uint32_t steps = 0; dict_is_resizing(&fixture.dict) && steps < 10000; steps++) {
        dict_step(&fixture.dict, 1024);
    }
    CU_ASSERT_FALSE(dict_is_resizing(&fixture.dict));
    CU_ASSERT(dict_buckets_count(&fixture.dict) <= 8);
    CU_ASSERT_PTR_NOT_NULL(find(&fixture, 9));
    tear_down(&fixture);
}

static uint8_t seen[2 * KEYS_MAX];
static uint32_t visits;

static void see(struct item *item, void *context)
{
    (void)context;
    struct value value = item_value(item);
    seen[value.integer] = 1;
    visits++;
}

static uint32_t count_unseen(uint32_t first, uint32_t end)
{
    uint32_t unseen = 0;
    for (uint32_t i = first; i < end; i++) {
        unseen += seen[i] == 0;
    }
    return unseen;
}

UNIT_TEST(dict, a_scan_of_a_table_at_rest_visits_each_key_once)
{
    struct fixture fixture;
    set_up(&fixture);
    memset(seen, 0, sizeof(seen));
    visits = 0;
    for (uint32_t i = 0; i < 1000; i++) {
        insert(&fixture, i);
    }
    dict_step(&fixture.dict, UINT32_MAX / 16);
    CU_ASSERT_FALSE(dict_is_resizing(&fixture.dict));
    uint64_t cursor = 0;
    do {
        cursor = dict_scan(&fixture.dict, cursor, see, NULL);
    } while (cursor != 0);
    CU_ASSERT_EQUAL(visits, 1000);
    CU_ASSERT_EQUAL(count_unseen(0, 1000), 0);
    tear_down(&fixture);
}

/* Between two steps of the scan, insert or remove so many keys that come and go. */
static void scan_while_changing(uint32_t stable, uint32_t inserts, uint32_t removals)
{
    struct fixture fixture;
    set_up(&fixture);
    memset(seen, 0, sizeof(seen));
    uint32_t first = stable;
    uint32_t end = stable;
    for (uint32_t i = 0; i < stable; i++) {
        insert(&fixture, i);
    }
    for (; removals > inserts && end < KEYS_MAX; end++) {
        insert(&fixture, end);
    }
    uint64_t cursor = 0;
    uint32_t steps = 0;
    do {
        cursor = dict_scan(&fixture.dict, cursor, see, NULL);
        for (uint32_t i = 0; i < inserts && end < 2 * KEYS_MAX; i++) {
            insert(&fixture, end++);
        }
        for (uint32_t i = 0; i < removals && first < end; i++) {
            remove_key(&fixture, first++);
        }
        steps++;
    } while (cursor != 0 && steps < 1000000);
    CU_ASSERT_EQUAL(cursor, 0);
    CU_ASSERT_EQUAL(count_unseen(0, stable), 0);
    tear_down(&fixture);
}

UNIT_TEST(dict, a_scan_misses_no_stable_key_while_the_table_grows)
{
    scan_while_changing(10, 50, 0);
    scan_while_changing(300, 7, 0);
    scan_while_changing(1000, 3, 1);
}

UNIT_TEST(dict, a_scan_misses_no_stable_key_while_the_table_shrinks)
{
    scan_while_changing(10, 0, 40);
    scan_while_changing(300, 0, 7);
    scan_while_changing(1000, 1, 3);
}

UNIT_TEST(dict, a_cursor_goes_on_in_a_table_of_another_size)
{
    /* The same keys and seed, but one table is larger: it held more keys once. */
    struct fixture small;
    struct fixture large;
    set_up(&small);
    set_up(&large);
    memset(seen, 0, sizeof(seen));
    for (uint32_t i = 0; i < 500; i++) {
        insert(&small, i);
        insert(&large, i);
    }
    for (uint32_t i = 500; i < 3000; i++) {
        insert(&large, i);
    }
    CU_ASSERT(dict_memory(&large.dict) > dict_memory(&small.dict));
    uint64_t cursor = 0;
    uint32_t turn = 0;
    do {
        struct fixture *fixture = turn++ % 3 == 0 ? &small : &large;
        cursor = dict_scan(&fixture->dict, cursor, see, NULL);
    } while (cursor != 0 && turn < 100000);
    CU_ASSERT_EQUAL(cursor, 0);
    CU_ASSERT_EQUAL(count_unseen(0, 500), 0);
    tear_down(&small);
    tear_down(&large);
}

UNIT_TEST(dict, any_cursor_at_all_ends)
{
    struct fixture fixture;
    set_up(&fixture);
    struct prng prng;
    prng_init(&prng, 3);
    for (uint32_t i = 0; i < 100; i++) {
        insert(&fixture, i);
    }
    for (int i = 0; i < 1000; i++) {
        uint64_t cursor = prng_next(&prng);
        uint32_t steps = 0;
        while (cursor != 0 && steps < 300) {
            cursor = dict_scan(&fixture.dict, cursor, see, NULL);
            steps++;
        }
        CU_ASSERT(steps < 300);
    }
    tear_down(&fixture);
}

struct cell_hash {
    uint32_t items;
    uint32_t sum;
};

static void add_to_cell_hash(struct item *item, void *context)
{
    struct cell_hash *hash = context;
    hash->items++;
    hash->sum += (uint32_t)item_value(item).integer;
}

/* Whether two dicts have the same cells, which together hold each item once. */
static bool have_equal_cells(const struct dict *a, const struct dict *b)
{
    uint64_t cells = dict_cells_count(a);
    uint64_t items = 0;
    bool are_equal = dict_cells_count(b) == cells;
    for (uint64_t i = 0; i < cells; i++) {
        struct cell_hash left = {0, 0};
        struct cell_hash right = {0, 0};
        dict_visit_cell(a, i, add_to_cell_hash, &left);
        dict_visit_cell(b, i, add_to_cell_hash, &right);
        are_equal = are_equal && left.items == right.items && left.sum == right.sum;
        items += left.items;
    }
    return are_equal && items == a->count;
}

UNIT_TEST(dict, cells_are_the_same_in_tables_of_other_sizes)
{
    struct fixture small;
    struct fixture large;
    set_up(&small);
    set_up(&large);
    for (uint32_t i = 0; i < KEYS_MAX; i++) {
        insert(&large, i);
    }
    /* One grows from nothing, the other shrinks: both are resized now and then. */
    uint32_t resizing = 0;
    uint32_t different = 0;
    for (uint32_t i = 0; i < KEYS_MAX / 16; i++) {
        insert(&small, i);
    }
    for (uint32_t i = KEYS_MAX; i-- > 1;) {
        remove_key(&large, i);
        if (i < KEYS_MAX / 16) {
            remove_key(&small, i);
        }
        if (i <= KEYS_MAX / 16 && i % 8 == 0) {
            resizing += dict_is_resizing(&large.dict) != dict_is_resizing(&small.dict);
            different += !have_equal_cells(&small.dict, &large.dict);
        }
    }
    CU_ASSERT(resizing > 0);
    CU_ASSERT_EQUAL(different, 0);
    CU_ASSERT_EQUAL(small.dict.count, 1);
    tear_down(&small);
    tear_down(&large);
}
