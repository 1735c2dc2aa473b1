/* test_key_queue.c -- the order of entries with the same name, and the count of bytes. */
#include "base/mem.h"
#include "command/search/key_queue.h"
#include "lib/unit.h"

enum { NAMES = 500, VERSIONS = 4 };

UNIT_TEST(key_queue, finds_the_remaining_entries_of_a_name_newest_first)
{
    struct key_queue queue = {.names.seed = 1};
    for (uint32_t i = 0; i < NAMES * VERSIONS; i++) {
        key_queue_push(&queue, slice_of(&(uint32_t){i % NAMES}, sizeof(uint32_t)))->number = i;
    }
    for (uint32_t i = 0; i < NAMES * VERSIONS; i++) {
        struct queued_key *first = key_queue_pop(&queue);
        CU_ASSERT_EQUAL(first->number, i);
        const struct queued_key *key = key_queue_find(&queue, queued_key_name(first));
        for (uint32_t number = (VERSIONS - 1) * NAMES + i % NAMES; number > i; number -= NAMES) {
            CU_ASSERT_TRUE(key != NULL && key->number == number);
            key = key == NULL ? NULL : key->older;
        }
        CU_ASSERT_PTR_NULL(key);
        mem_free(first);
    }
    key_queue_deinit(&queue);
    CU_ASSERT_EQUAL(queue.bytes, 0);
}
