/* test_term_tree.c -- the tree against an array, through several pages and back to none. */
#include <stdio.h>

#include "base/prng.h"
#include "lib/unit.h"
#include "search/terms/term_tree.h"

enum { KEYS = 6000, NUMBERS = 3, TEXT_BYTES = 128 };

static int sizes[KEYS]; /* of the values; -1: the key is absent */
static uint8_t filler[TERM_VALUE_BYTES_MAX];

/* Keys ascend. Many share their first eight bytes, and some are long. */
static struct term_key key_of(uint32_t i, char text[TEXT_BYTES])
{
    const uint32_t name = i / NUMBERS;
    const int size =
        snprintf(text, TEXT_BYTES, "%02u%s%02u%*s", name / 100, name / 100 % 2 == 0 ? "" : "shared",
                 name % 100, name % 7 == 0 ? 70 : (int)(name % 5), "");
    return (struct term_key){slice_of(text, (size_t)size), i % NUMBERS * 100000};
}

static bool is_at(const struct term_cursor *cursor, uint32_t i)
{
    char text[TEXT_BYTES];
    const struct term_key key = key_of(i, text);
    return term_cursor_has_text(cursor, key.text) && cursor->key.number == key.number &&
           slice_equals(cursor->value, slice_of(filler, (size_t)sizes[i]));
}

static bool holds_all(struct term_cursor cursor)
{
    struct term_cursor floor = cursor;
    uint32_t last = KEYS;
    term_cursor_seek(&cursor, SLICE_LITERAL(""));
    for (uint32_t i = 0; i < KEYS; i++) {
        char text[TEXT_BYTES];
        if (sizes[i] >= 0) {
            if (!is_at(&cursor, i)) {
                return false;
            }
            term_cursor_next(&cursor);
            last = i;
        }
        floor.position = (struct term_position){0};
        if (term_cursor_floor(&floor, key_of(i, text)) ? last == KEYS || !is_at(&floor, last)
                                                       : last != KEYS) {
            return false;
        }
    }
    return !term_cursor_has_entry(&cursor);
}

static void change(struct term_tree *tree, struct term_cursor *cursor, uint32_t i, int size)
{
    char text[TEXT_BYTES];
    const struct term_key key = key_of(i, text);
    if (sizes[i] >= 0) {
        CU_ASSERT(term_cursor_floor(cursor, key));
    }
    if (size < 0 && sizes[i] >= 0) {
        term_tree_remove(tree, cursor);
    } else if (size >= 0 && sizes[i] >= 0) {
        term_tree_replace(tree, cursor, key.number, slice_of(filler, (size_t)size));
        term_tree_compact(tree, cursor);
    } else if (size >= 0) {
        term_tree_insert(tree, cursor, key, slice_of(filler, (size_t)size));
    }
    sizes[i] = size;
    CU_ASSERT(size < 0 || is_at(cursor, i));
}

UNIT_TEST(term_tree, agrees_with_an_array)
{
    struct search_memory memory = {0};
    struct search_work work = {0};
    struct term_tree tree = {.memory = &memory};
    struct term_cursor cursor = term_cursor_of(&tree, &work);
    struct prng prng;
    prng_init(&prng, 1);
    memset(sizes, -1, sizeof(sizes));
    for (size_t i = 0; i < sizeof(filler); i++) {
        filler[i] = (uint8_t)prng_next(&prng);
    }
    for (uint64_t removals = 1; removals < 10; removals += 4) {
        for (int i = 0; i < 2 * KEYS; i++) {
            const uint64_t limit = prng_below(&prng, 4) == 0 ? TERM_VALUE_BYTES_MAX + 1 : 20;
            const int size = prng_below(&prng, 10) < removals ? -1 : (int)prng_below(&prng, limit);
            change(&tree, &cursor, (uint32_t)prng_below(&prng, KEYS), size);
        }
        CU_ASSERT(holds_all(cursor) && tree.pages_count > 3);
    }
    for (uint32_t i = 0; i < KEYS; i++) {
        change(&tree, &cursor, (i + KEYS / 2) % KEYS, -1);
        CU_ASSERT(i % 2000 != 0 || holds_all(cursor));
    }
    CU_ASSERT(holds_all(cursor) && tree.pages_count == 0);
    term_tree_deinit(&tree, &work);
    CU_ASSERT_EQUAL(memory.bytes, 0);
}
