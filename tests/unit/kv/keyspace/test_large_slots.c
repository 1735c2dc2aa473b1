/* test_large_slots.c -- when a large container gets a new slot for its parts. */
#include "base/mem.h"
#include "kv/container_parts.h"
#include "kv/keyspace/keyspace_change.h"
#include "kv/types/list.h"
#include "lib/unit.h"

/* Makes the list this many megabytes long, and returns its slot. */
static uint32_t resize_list(struct keyspace *keyspace, uint64_t megabytes)
{
    enum { MEGABYTE = 1 << 20 };
    uint8_t *element = mem_alloc_zeroed(1, MEGABYTE);
    struct keyspace_change change;
    struct container *list =
        keyspace_change_begin(&change, keyspace, 0, SLICE_LITERAL("list"), VALUE_TYPE_LIST);
    while (container_count(list) < megabytes) {
        list_value_push(list_value_of(list), false, slice_of(element, MEGABYTE));
    }
    if (container_count(list) > megabytes) {
        list_value_remove(list_value_of(list), 0, container_count(list) - megabytes);
    }
    CU_ASSERT(keyspace_change_end(&change));
    mem_free(element);
    return container_parts_of(list)->slot;
}

UNIT_TEST(large_slots, a_load_never_meets_the_rows_of_a_much_larger_version)
{
    struct keyspace *keyspace = keyspace_create(1);
    const uint32_t first = resize_list(keyspace, 6);
    CU_ASSERT_EQUAL(resize_list(keyspace, 2), first);
    CU_ASSERT_EQUAL(resize_list(keyspace, 9), first);
    CU_ASSERT_EQUAL(resize_list(keyspace, 5), first);
    const uint32_t second = resize_list(keyspace, 3);
    CU_ASSERT_NOT_EQUAL(second, first);
    CU_ASSERT_EQUAL(resize_list(keyspace, 2), second);
    keyspace_destroy(keyspace);
}
