/* test_dense_compact.c -- a hash, set or sorted set whose cells keep moving between its changes
 * stays equal to one whose cells never move. */
#include <stdio.h>

#include "base/prng.h"
#include "kv/types/container_types.h"
#include "kv/types/hash_table.h"
#include "kv/types/set.h"
#include "kv/types/sorted_set.h"
#include "lib/unit.h"

enum { NAMES = 2500, BUDGET = 20 };

/* There are few scores and times, so that members decide most of the order. */
static struct container *change(struct container *container, uint32_t name, uint32_t number,
                                bool adds)
{
    const struct container_limits *limits = &container_limits_default;
    char text[16];
    struct slice member = slice_of(text, (size_t)snprintf(text, sizeof(text), "m%u", name));
    container = container_open(container, 1);
    adds = adds || container_count(container) <= 1;
    if (container->type == VALUE_TYPE_SET) {
        (void)(adds ? set_add(set_of(container), member, limits)
                    : set_remove(set_of(container), member));
    } else if (container->type == VALUE_TYPE_ZSET) {
        (void)(adds ? sorted_set_put(sorted_set_of(container), member, number, limits)
                    : sorted_set_remove(sorted_set_of(container), member));
    } else if (adds) {
        (void)hash_table_set(hash_table_of(container), member, member, limits);
        hash_table_set_time(hash_table_of(container), member, number == 0 ? FIELD_NEVER : number);
    } else {
        (void)hash_table_remove(hash_table_of(container), member, true);
    }
    return container_close(container);
}

static void check_order(struct container *const containers[2], bool is_backward)
{
    struct sorted_walk walks[2];
    uint64_t count = container_count(containers[0]);
    for (int i = 0; i < 2; i++) {
        sorted_walk_begin(&walks[i], sorted_set_of_const(containers[i]),
                          is_backward ? count - 1 : 0, is_backward);
    }
    for (; count > 0; count--) {
        CU_ASSERT_FATAL(
            slice_equals(sorted_walk_next(&walks[0])->member, sorted_walk_next(&walks[1])->member));
    }
}

static void check_equal(struct container *const containers[2])
{
    struct buf rows[2] = {{0}};
    container_encode(containers[0], &rows[0]);
    container_encode(containers[1], &rows[1]);
    CU_ASSERT(slice_equals(buf_slice(&rows[0]), buf_slice(&rows[1])));
    CU_ASSERT_EQUAL(container_memory(containers[0]), container_memory(containers[1]));
    if (containers[0]->type == VALUE_TYPE_ZSET) {
        check_order(containers, false);
        check_order(containers, true);
    }
    buf_deinit(&rows[0]);
    buf_deinit(&rows[1]);
}

/* Grows a container past its pack, and removes nearly all names again. Returns the number of
 * complete passes of compaction. */
static uint32_t compare(enum value_type type)
{
    struct container *containers[2] = {container_create(type, 1), container_create(type, 1)};
    struct prng prng;
    uint64_t cursor = 0;
    uint32_t passes = 0;
    prng_init(&prng, type);
    for (uint32_t step = 0; step < 3 * NAMES - 10; step++) {
        bool adds = step < 2 * NAMES;
        uint32_t name = adds ? (uint32_t)prng_below(&prng, NAMES) : step % NAMES;
        uint32_t number = (uint32_t)prng_below(&prng, 5);
        containers[0] = change(containers[0], name, number, adds);
        containers[1] = container_relocate(change(containers[1], name, number, adds));
        cursor = container_compact(containers[1], cursor, &(uint32_t){BUDGET});
        passes += cursor == 0 && container_count(containers[1]) > NAMES / 2;
        if (step % 251 == 0) {
            check_equal(containers);
        }
    }
    check_equal(containers);
    container_free(containers[0]);
    container_free(containers[1]);
    return passes;
}

UNIT_TEST(dense_compact, changes_nothing_but_addresses)
{
    cell_force_moves(true);
    for (enum value_type type = VALUE_TYPE_HASH; type <= VALUE_TYPE_ZSET; type++) {
        /* A pass that saw every element takes a step for each BUDGET of them. */
        uint32_t passes = compare(type);
        CU_ASSERT(passes > 10 && passes < 2 * NAMES / (NAMES / 2 / BUDGET));
    }
    cell_force_moves(false);
}
