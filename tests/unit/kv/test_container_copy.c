/* test_container_copy.c -- a copy is noted and ordered as one that went through its bytes: the
 * state hash tells, and nodes of earlier versions copy that way. */
#include <stdio.h>

#include "kv/block/blocks.h"
#include "kv/types/container_types.h"
#include "kv/types/hash_table.h"
#include "kv/types/list.h"
#include "kv/types/set.h"
#include "kv/types/sorted_set.h"
#include "lib/unit.h"

enum { ELEMENTS = 3000, HASH_SEED = 5 };

static void add(struct container *container, uint32_t number)
{
    char text[16];
    struct slice member = slice_of(text, (size_t)snprintf(text, sizeof(text), "m%u", number));
    if (container->type == VALUE_TYPE_LIST) {
        list_value_push(list_value_of(container), number % 3 == 0, member);
    } else if (container->type == VALUE_TYPE_HASH) {
        (void)hash_table_set(hash_table_of(container), member, member, &container_limits_default);
    } else if (container->type == VALUE_TYPE_SET) {
        (void)set_add(set_of(container), member, &container_limits_default);
    } else if (container->type == VALUE_TYPE_ZSET) {
        (void)sorted_set_put(sorted_set_of(container), member, number * 7 % ELEMENTS,
                             &container_limits_default);
    } else {
        blocks_put(container, number * 7 % (2 * ELEMENTS), member);
    }
}

static void expect_same(const struct container *copy, const struct container *decoded)
{
    struct buf bytes = {0};
    struct buf expected = {0};
    container_encode(copy, &bytes);
    container_encode(decoded, &expected);
    CU_ASSERT(slice_equals(buf_slice(&bytes), buf_slice(&expected)));
    CU_ASSERT_EQUAL(container_as_full_const(copy)->digest,
                    container_as_full_const(decoded)->digest);
    CU_ASSERT_EQUAL(container_as_full_const(copy)->changes,
                    container_as_full_const(decoded)->changes);
    CU_ASSERT_EQUAL(container_count(copy), container_count(decoded));
    buf_deinit(&bytes);
    buf_deinit(&expected);
}

UNIT_TEST(container_copy, is_as_one_through_its_bytes)
{
    static const enum value_type types[] = {VALUE_TYPE_LIST, VALUE_TYPE_HASH, VALUE_TYPE_SET,
                                            VALUE_TYPE_ZSET, VALUE_TYPE_JSON};
    for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++) {
        struct container *container = container_create(types[i], HASH_SEED);
        for (uint32_t number = 0; number < ELEMENTS; number++) {
            add(container, number);
        }
        struct buf bytes = {0};
        struct container *decoded = NULL;
        container_encode(container, &bytes);
        CU_ASSERT_EQUAL_FATAL(container_decode(types[i], HASH_SEED, buf_slice(&bytes), &decoded),
                              RESULT_OK);
        struct container *copy = container_copy(container, HASH_SEED);
        expect_same(copy, decoded);
        add(copy, ELEMENTS); /* it goes on as any other */
        add(decoded, ELEMENTS);
        expect_same(copy, decoded);
        buf_deinit(&bytes);
        container_free(container);
        container_free(decoded);
        container_free(copy);
    }
}
