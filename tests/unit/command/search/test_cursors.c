/* test_cursors.c -- the owners, the idle time and the limits of cursors. */
#include "command/search/cursors.h"

#include "base/mem.h"
#include "lib/unit.h"

#define OWNER(index, user) ((struct cursor_owner){SLICE_LITERAL(index), SLICE_LITERAL(user)})

/* Returns the ID, or 0. */
static uint64_t add(struct cursors *cursors, struct cursor_owner owner, size_t bytes,
                    uint64_t now_ms)
{
    struct search_error error = {0};
    struct cursor cursor = {.idle_ms = 100};
    (void)buf_reserve(&cursor.rows, bytes);
    buf_commit(&cursor.rows, bytes);
    const bool is_added = cursors_add(cursors, &cursor, owner, now_ms, &error);
    CU_ASSERT(is_added || unit_begins(error.text, "Too many cursors"));
    buf_deinit(&cursor.rows);
    return is_added ? cursor.id : 0;
}

UNIT_TEST(cursors, belong_to_a_user_and_an_index)
{
    struct cursors *cursors = cursors_create(1);
    const uint64_t first = add(cursors, OWNER("a", "ann"), 1, 0);
    const uint64_t second = add(cursors, OWNER("b", "ann"), 1, 0);
    CU_ASSERT_PTR_NULL(cursors_use(cursors, first, OWNER("a", "bob"), 0));
    CU_ASSERT_PTR_NULL(cursors_use(cursors, first, OWNER("b", "ann"), 0));
    CU_ASSERT_PTR_NOT_NULL(cursors_use(cursors, first, OWNER("a", "ann"), 0));
    CU_ASSERT_EQUAL(cursors_figures(cursors, SLICE_LITERAL("a")).of_index, 1);
    cursors_drop_index(cursors, SLICE_LITERAL("a"));
    CU_ASSERT_PTR_NULL(cursors_use(cursors, first, OWNER("a", "ann"), 0));
    CU_ASSERT_PTR_NOT_NULL(cursors_use(cursors, second, OWNER("b", "ann"), 0));
    cursors_destroy(cursors);
}

UNIT_TEST(cursors, expire_when_idle)
{
    struct cursors *cursors = cursors_create(1);
    const uint64_t id = add(cursors, OWNER("a", ""), 1, 0);
    CU_ASSERT_EQUAL(cursors_expire(cursors, 50), 100);
    CU_ASSERT_PTR_NOT_NULL(cursors_use(cursors, id, OWNER("a", ""), 99));
    CU_ASSERT_EQUAL(cursors_expire(cursors, 100), 199);
    CU_ASSERT_PTR_NULL(cursors_use(cursors, id, OWNER("a", ""), 199));
    CU_ASSERT_EQUAL(cursors_expire(cursors, 199), UINT64_MAX);
    CU_ASSERT_EQUAL(cursors_figures(cursors, SLICE_LITERAL("")).bytes, 0);
    cursors_destroy(cursors);
}

UNIT_TEST(cursors, are_bounded_in_number_and_bytes)
{
    struct cursors *cursors = cursors_create(1);
    for (uint32_t i = 0; i <= CURSORS_MAX; i++) {
        CU_ASSERT_EQUAL(add(cursors, OWNER("a", ""), 1, 0) != 0, i < CURSORS_MAX);
    }
    CU_ASSERT_NOT_EQUAL(add(cursors, OWNER("a", ""), CURSORS_BYTES_MAX / 2, 100), 0);
    CU_ASSERT_EQUAL(add(cursors, OWNER("a", ""), CURSORS_BYTES_MAX / 2, 100), 0);
    cursors_destroy(cursors);
}

#define MB ((size_t)1 << 20)

/* The node has 12 MB, which only its cursors use. */
static uint64_t measure_free_bytes(void *cursors)
{
    return 12 * MB - cursors_figures(cursors, SLICE_LITERAL("")).bytes;
}

UNIT_TEST(cursors, take_free_memory_and_give_way_largest_first)
{
    struct cursors *cursors = cursors_create(1);
    cursors_set_gauge(cursors, (struct memory_gauge){measure_free_bytes, cursors, 2 * MB});
    const uint64_t small = add(cursors, OWNER("a", ""), MB, 0);
    const uint64_t medium = add(cursors, OWNER("a", ""), 3 * MB, 0);
    const uint64_t large = add(cursors, OWNER("a", ""), 5 * MB + MB / 2, 0);
    CU_ASSERT(medium != 0 && add(cursors, OWNER("a", ""), 1, 0) == 0);
    CU_ASSERT_PTR_NOT_NULL(cursors_use(cursors, large, OWNER("a", ""), 0));
    cursors_give_way(cursors, 2 * MB);
    CU_ASSERT(cursors_find(cursors, medium) == NULL && cursors_find(cursors, large) != NULL);
    cursors_end_use(cursors);
    cursors_give_way(cursors, 3 * MB);
    CU_ASSERT(cursors_find(cursors, large) == NULL && cursors_find(cursors, small) != NULL);
    cursors_destroy(cursors);
}
