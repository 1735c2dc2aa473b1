/* test_list_pack.c -- a list that is packed whenever it can be, against one that is always in
 * chunks and against a plain array; and the memory of both forms.
 */
#include <stdio.h>
#include <string.h>

#include "base/prng.h"
#include "kv/types/container_types.h"
#include "kv/types/list.h"
#include "lib/unit.h"

enum { ELEMENTS_MAX = 400, TEXT_BYTES = 5000 };

/* Integers at the limits of each width, and texts that only resemble integers. */
static const char *const words[] = {"0",
                                    "127",
                                    "128",
                                    "-1",
                                    "4095",
                                    "4096",
                                    "-4096",
                                    "-4097",
                                    "32767",
                                    "32768",
                                    "8388608",
                                    "2147483648",
                                    "9223372036854775807",
                                    "-9223372036854775808",
                                    "9223372036854775808",
                                    "-0",
                                    "007",
                                    "+1",
                                    "1.5",
                                    "",
                                    "-"};

/* The rare ones are texts at the limits of tokens, of varints and of chunks. */
static struct slice text_of(uint32_t number, char text[TEXT_BYTES])
{
    static const size_t sizes[] = {64, 65, 127, 128, 255, 256, 2000, 4043, 4044, TEXT_BYTES};
    if (number < sizeof(sizes) / sizeof(sizes[0])) {
        return slice_of(memset(text, 'a' + (int)number, sizes[number]), sizes[number]);
    }
    if (number % 2 == 0) {
        return slice_of_string(words[number / 2 % (sizeof(words) / sizeof(words[0]))]);
    }
    return slice_of(text, (size_t)snprintf(text, TEXT_BYTES, "element:%u", number));
}

struct model {
    uint32_t numbers[ELEMENTS_MAX];
    uint32_t count;
};

enum edit_kind { EDIT_PUSH_HEAD, EDIT_PUSH_TAIL, EDIT_INSERT, EDIT_SET, EDIT_REMOVE, EDIT_WALK };

struct edit {
    enum edit_kind kind;
    uint32_t index;
    uint32_t number; /* of the text, or of the elements to remove */
    bool is_backward;
};

/* Edits never empty the list. */
static struct edit choose(struct prng *prng, const struct model *model, bool grows, uint32_t rarity)
{
    struct edit edit = {.number = (uint32_t)prng_below(prng, rarity),
                        .is_backward = prng_below(prng, 2) == 0};
    uint32_t count = model->count;
    if (count == 0) {
        return edit;
    }
    edit.index = (uint32_t)prng_below(prng, count);
    if (count > 1 && (count == ELEMENTS_MAX || prng_below(prng, 10) < (grows ? 1 : 6))) {
        edit.kind = prng_below(prng, 2) == 0 ? EDIT_REMOVE : EDIT_WALK;
        edit.number = 1 + (uint32_t)prng_below(prng, count > 3 ? 3 : 1);
        uint32_t last = count - edit.number;
        uint32_t places[] = {0, last, edit.index % (last + 1)};
        edit.index = places[prng_below(prng, 3)];
    } else {
        edit.kind = (enum edit_kind)prng_below(prng, EDIT_SET + 1);
        edit.index = edit.kind == EDIT_PUSH_HEAD   ? 0
                     : edit.kind == EDIT_PUSH_TAIL ? count
                                                   : edit.index;
    }
    return edit;
}

static void edit_model(struct model *model, struct edit edit)
{
    uint32_t removed = edit.kind >= EDIT_REMOVE ? edit.number : edit.kind == EDIT_SET;
    uint32_t added = edit.kind < EDIT_REMOVE;
    uint32_t *at = model->numbers + edit.index;
    memmove(at + added, at + removed, (model->count - edit.index - removed) * sizeof(*at));
    if (added > 0) {
        *at = edit.number;
    }
    model->count += added - removed;
}

static void edit_list(struct list_value *list, struct edit edit)
{
    static char text[TEXT_BYTES];
    struct list_walk walk;
    struct slice element;
    if (edit.kind <= EDIT_PUSH_TAIL) {
        list_value_push(list, edit.kind == EDIT_PUSH_HEAD, text_of(edit.number, text));
    } else if (edit.kind == EDIT_INSERT) {
        list_value_insert(list, edit.index, text_of(edit.number, text));
    } else if (edit.kind == EDIT_SET) {
        list_value_set(list, edit.index, text_of(edit.number, text));
    } else if (edit.kind == EDIT_REMOVE) {
        list_value_remove(list, edit.index, edit.number);
    } else {
        list_walk_begin(&walk, list, edit.index + (edit.is_backward ? edit.number - 1 : 0),
                        edit.is_backward);
        for (uint32_t i = 0; i < edit.number && list_walk_next(&walk, &element); i++) {
            list_walk_remove(&walk, list);
        }
    }
}

struct subject {
    struct container *container;
    bool allows_packs;
    uint64_t cursor; /* of a compaction that continues across the changes */
    uint64_t digest;
};

/* Applies edits as one command does, then compacts a little. */
static void apply(struct subject *subject, const struct edit *edits, uint32_t count)
{
    list_allow_packs(subject->allows_packs);
    struct container *container = container_open(subject->container, 0);
    container_as_full(container)->changes = 0;
    container_as_full(container)->digest = 0;
    for (uint32_t i = 0; i < count; i++) {
        edit_list(list_value_of(container), edits[i]);
    }
    subject->digest = container_as_full(container)->digest;
    subject->container = container_relocate(container_close(container));
    subject->cursor = container_compact(subject->container, subject->cursor, &(uint32_t){1});
    list_allow_packs(true);
}

static void check_elements(const struct container *container, const struct model *model,
                           bool is_backward)
{
    static char text[TEXT_BYTES];
    struct list_walk walk;
    struct slice element;
    uint32_t equal = 0;
    list_walk_begin(&walk, list_value_of_const(container), is_backward ? model->count - 1 : 0,
                    is_backward);
    while (list_walk_next(&walk, &element) &&
           slice_equals(
               element,
               text_of(model->numbers[is_backward ? model->count - 1 - equal : equal], text))) {
        equal++;
    }
    CU_ASSERT_EQUAL_FATAL(equal, model->count);
}

static void check_row(const struct container *container, const struct model *model)
{
    static char text[TEXT_BYTES];
    struct buf expected = {0};
    struct buf row = {0};
    bytes_put_u8(&expected, VALUE_ENCODING_QUICKLIST);
    bytes_put_varint(&expected, model->count);
    size_t head_size = buf_size(&expected);
    for (uint32_t i = 0; i < model->count; i++) {
        bytes_put_slice(&expected, text_of(model->numbers[i], text));
    }
    container_encode(container, &row);
    CU_ASSERT(slice_equals(buf_slice(&row), buf_slice(&expected)));
    CU_ASSERT_EQUAL(container_text_bytes(container), buf_size(&expected) - head_size);
    buf_deinit(&expected);
    buf_deinit(&row);
}

/* Copies of both forms are equal to the model, with equal notes. */
static void check_all(const struct subject subjects[2], const struct model *model)
{
    uint64_t digests[2];
    for (int i = 0; i < 2; i++) {
        struct container *copy = container_copy(subjects[i].container, 0);
        digests[i] = container_as_full(copy)->digest;
        copy = container_close(copy);
        check_elements(subjects[i].container, model, false);
        check_elements(subjects[i].container, model, true);
        check_row(subjects[i].container, model);
        check_row(copy, model);
        container_free(copy);
    }
    CU_ASSERT_EQUAL(digests[0], digests[1]);
}

/* Returns how often the list that may be packed changed its form. */
static uint32_t run_commands(struct prng *prng, uint32_t rarity)
{
    static struct model model;
    struct subject subjects[2] = {{container_create(VALUE_TYPE_LIST, 0), true, 0, 0},
                                  {container_create(VALUE_TYPE_LIST, 0), false, 0, 0}};
    uint32_t conversions = 0;
    bool grows = true;
    model.count = 0;
    for (uint32_t command = 0; command < 1500; command++) {
        struct edit edits[4];
        uint32_t count = command % 3 == 2 ? 4 : 1;
        grows = model.count < 3 || (grows && model.count < 300);
        for (uint32_t i = 0; i < count; i++) {
            edits[i] = choose(prng, &model, grows, rarity);
            edit_model(&model, edits[i]);
        }
        bool was_pack = subjects[0].container->is_pack;
        apply(&subjects[0], edits, count);
        apply(&subjects[1], edits, count);
        CU_ASSERT_FALSE_FATAL(subjects[1].container->is_pack);
        CU_ASSERT_EQUAL_FATAL(subjects[0].digest, subjects[1].digest);
        CU_ASSERT_EQUAL_FATAL(container_data_bytes(subjects[0].container),
                              container_data_bytes(subjects[1].container));
        bool is_converted = was_pack != subjects[0].container->is_pack;
        conversions += is_converted;
        if (is_converted || command % 25 == 0) {
            check_all(subjects, &model);
        }
    }
    container_free(subjects[0].container);
    container_free(subjects[1].container);
    return conversions;
}

UNIT_TEST(list_pack, equals_chunks_across_the_limits)
{
    struct prng prng;
    prng_init(&prng, 44);
    cell_force_moves(true);
    /* With few long elements the count is the limit, and with many their bytes are. */
    for (uint32_t rarity = 100; rarity <= 100000; rarity *= 4) {
        CU_ASSERT(run_commands(&prng, rarity) >= 4);
    }
    cell_force_moves(false);
}

static struct container *push_one(struct container *container, bool at_head, struct slice element)
{
    container = container_open(container, 0);
    container_as_full(container)->changes = 0;
    list_value_push(list_value_of(container), at_head, element);
    return container_close(container);
}

UNIT_TEST(list_pack, a_short_list_is_its_header_and_tokens)
{
    struct container *container = container_create(VALUE_TYPE_LIST, 0);
    container = push_one(container, false, SLICE_LITERAL("127"));
    container = push_one(container, true, SLICE_LITERAL("1700000000"));
    container = push_one(container, false, SLICE_LITERAL("a"));
    CU_ASSERT_EQUAL(container_memory(container), 8 + 1 + 5 + 2);
    container_free(container);
}

/* Redis takes 112 bytes for a list with one node, and at least this many bytes for each element. */
UNIT_TEST(list_pack, a_list_takes_less_than_in_redis_while_it_grows_and_shrinks)
{
    static const struct {
        const char *text;
        uint64_t redis_bytes;
    } shapes[] = {{"7", 2}, {"4000", 3}, {"1700000000", 6}, {"a", 3}, {"element:10", 12}};
    for (size_t i = 0; i < 2 * sizeof(shapes) / sizeof(shapes[0]); i++) {
        struct container *container = container_create(VALUE_TYPE_LIST, 0);
        uint64_t redis_bytes = shapes[i / 2].redis_bytes;
        for (uint64_t count = 1; count <= 1000; count++) {
            container = push_one(container, i % 2 == 0, slice_of_string(shapes[i / 2].text));
            CU_ASSERT_FATAL(container_memory(container) < 112 + count * redis_bytes);
        }
        for (uint64_t count = 999; count > 0; count--) {
            container = container_open(container, 0);
            container_as_full(container)->changes = 0;
            list_value_remove(list_value_of(container), 0, 1);
            container = container_close(container);
            CU_ASSERT_FATAL(container_memory(container) < 112 + count * redis_bytes);
        }
        container_free(container);
    }
}

UNIT_TEST(list_pack, a_list_is_compact_again_after_its_long_elements_were_replaced)
{
    enum { COUNT = 900 };
    static uint8_t long_text[5000];
    struct container *container = container_create(VALUE_TYPE_LIST, 1);
    struct list_value *list = list_value_of(container);
    for (int i = 0; i < COUNT; i++) {
        list_value_push(list, false, SLICE_LITERAL("text"));
    }
    uint64_t bytes = container_memory(container);
    for (uint64_t i = 0; i < COUNT; i += 3) {
        list_value_set(list, i, slice_of(long_text, sizeof(long_text)));
    }
    for (uint64_t i = 0; i < COUNT; i += 3) {
        list_value_set(list, i, SLICE_LITERAL("text"));
    }
    CU_ASSERT(container_memory(container) < bytes / 4 * 5);
    container_free(container);
}
