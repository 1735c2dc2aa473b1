/* test_keyspace_compact.c -- the walk that moves what the keys own. The model tests and the
 * simulator also compact between their changes.
 */
#include <stdio.h>

#include "base/cell.h"
#include "kv/keyspace/keyspace_change.h"
#include "kv/keyspace/keyspace_compact.h"
#include "kv/keyspace/keyspace_internal.h"
#include "kv/types/list.h"
#include "lib/unit.h"

enum { KEYS = 6000, STEP_CELLS = 16, STEPS_MAX = 100000 };

static const uint8_t bytes[3000];

static struct slice name_of(uint32_t number)
{
    static char name[16];
    return slice_of(name, (size_t)snprintf(name, sizeof(name), "key:%u", number));
}

/* Every other key expires, at its number, and every third has a box. */
static struct keyspace *create_filled(uint32_t database, uint32_t keys)
{
    struct keyspace *keyspace = keyspace_create(1);
    for (uint32_t i = 0; i < keys; i++) {
        struct value value = value_of_bytes(slice_of(bytes, i % 3 == 0 ? sizeof(bytes) : 10));
        keyspace_set(keyspace, database, name_of(i), &value, i % 2 == 1 ? i : KEYSPACE_NEVER);
    }
    return keyspace;
}

static bool forced_step(struct keyspace *keyspace)
{
    cell_force_moves(true);
    bool has_more = keyspace_compact_step(keyspace, STEP_CELLS);
    cell_force_moves(false);
    return has_more;
}

static uint32_t finish_walk(struct keyspace *keyspace)
{
    uint32_t steps = 1;
    while (forced_step(keyspace) && steps < STEPS_MAX) {
        steps++;
    }
    CU_ASSERT(steps < STEPS_MAX);
    return steps;
}

static const struct item *find(struct keyspace *keyspace, uint32_t database, uint32_t number)
{
    return *keyspace_spot(keyspace, database, name_of(number)).link;
}

UNIT_TEST(keyspace_compact, a_walk_moves_every_item_and_box_in_small_steps)
{
    enum { DATABASE = LIMIT_DATABASES - 1 };
    static uintptr_t items[KEYS];
    static uintptr_t boxes[KEYS];
    struct keyspace *keyspace = create_filled(DATABASE, KEYS);
    for (uint32_t i = 0; i < KEYS; i++) {
        items[i] = (uintptr_t)find(keyspace, DATABASE, i);
        boxes[i] = (uintptr_t)item_box(find(keyspace, DATABASE, i));
    }
    uint64_t state_hash = keyspace_state_hash(keyspace);
    uint64_t content_hash = keyspace_content_hash(keyspace);
    CU_ASSERT(finish_walk(keyspace) >= KEYS / STEP_CELLS);
    for (uint32_t i = 0; i < KEYS; i++) {
        const struct item *item = find(keyspace, DATABASE, i);
        CU_ASSERT_FATAL((uintptr_t)item != items[i]);
        CU_ASSERT_FATAL(boxes[i] == 0 || (uintptr_t)item_box(item) != boxes[i]);
    }
    CU_ASSERT_EQUAL(keyspace_state_hash(keyspace), state_hash);
    CU_ASSERT_EQUAL(keyspace_content_hash(keyspace), content_hash);
    keyspace_set_clock(keyspace, KEYS);
    CU_ASSERT_EQUAL(keyspace_remove_due(keyspace, KEYS), KEYS / 2);
    keyspace_destroy(keyspace);
}

UNIT_TEST(keyspace_compact, a_walk_starts_a_table_again_when_it_has_shrunk)
{
    enum { KEPT = 100 };
    struct keyspace *keyspace = create_filled(0, KEYS);
    for (uint32_t i = 0; i < KEYS / STEP_CELLS / 2; i++) {
        CU_ASSERT_FATAL(forced_step(keyspace));
    }
    for (uint32_t i = KEPT; i < KEYS; i++) {
        (void)keyspace_delete(keyspace, 0, name_of(i));
    }
    while (keyspace_do_housekeeping(keyspace)) {
    }
    CU_ASSERT(finish_walk(keyspace) >= KEPT / STEP_CELLS);
    keyspace_destroy(keyspace);
}

static struct keyspace *create_with_large_list(void)
{
    struct keyspace *keyspace = keyspace_create(1);
    struct keyspace_change change;
    struct container *list =
        keyspace_change_begin(&change, keyspace, 0, SLICE_LITERAL("list"), VALUE_TYPE_LIST);
    for (uint32_t i = 0; i < KEYS; i++) {
        list_value_push(list_value_of(list), false, slice_of(bytes, 200));
    }
    (void)keyspace_change_end(&change);
    return keyspace;
}

UNIT_TEST(keyspace_compact, a_large_container_takes_many_steps_and_may_go_between_them)
{
    struct keyspace *keyspace = create_with_large_list();
    uint64_t content_hash = keyspace_content_hash(keyspace);
    CU_ASSERT(finish_walk(keyspace) > 2);
    CU_ASSERT_EQUAL(keyspace_content_hash(keyspace), content_hash);
    CU_ASSERT(forced_step(keyspace) && forced_step(keyspace));
    (void)keyspace_delete(keyspace, 0, SLICE_LITERAL("list"));
    CU_ASSERT(keyspace_has_garbage(keyspace));
    CU_ASSERT_EQUAL(finish_walk(keyspace), 1);
    keyspace_destroy(keyspace);
}
