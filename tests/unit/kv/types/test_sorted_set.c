/* test_sorted_set.c -- sorted sets, against a plain sorted array of the same. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/prng.h"
#include "kv/types/container_types.h"
#include "kv/types/sorted_set.h"
#include "lib/unit.h"

enum { MEMBERS_MAX = 1500 };

struct pair {
    char member[16];
    double score;
};

struct model {
    struct pair pairs[MEMBERS_MAX]; /* by score, then member */
    uint64_t count;
};

static int compare(const void *a, const void *b)
{
    const struct pair *left = a;
    const struct pair *right = b;
    if (left->score != right->score) {
        return left->score < right->score ? -1 : 1;
    }
    return strcmp(left->member, right->member);
}

static struct pair *model_find(struct model *model, const char *member)
{
    for (uint64_t i = 0; i < model->count; i++) {
        if (strcmp(model->pairs[i].member, member) == 0) {
            return &model->pairs[i];
        }
    }
    return NULL;
}

static uint64_t model_below(const struct model *model, double score, bool is_past)
{
    uint64_t below = 0;
    for (uint64_t i = 0; i < model->count; i++) {
        below += model->pairs[i].score < score || (is_past && model->pairs[i].score == score);
    }
    return below;
}

static bool is_pair(const struct element *element, struct slice member, double score)
{
    return element != NULL && slice_equals(element->member, member) && element->score == score;
}

static void check_equal(const struct container *container, struct model *model)
{
    const struct sorted_set *set = sorted_set_of_const(container);
    struct sorted_walk up;
    struct sorted_walk down;
    struct element element;
    sorted_walk_begin(&up, set, 0, false);
    sorted_walk_begin(&down, set, container_count(container) - 1, true);
    qsort(model->pairs, model->count, sizeof(model->pairs[0]), compare);
    CU_ASSERT_EQUAL_FATAL(container_count(container), model->count);
    for (uint64_t i = 0; i < model->count; i++) {
        struct slice member = slice_of_string(model->pairs[i].member);
        uint64_t rank = 0;
        double score = 0;
        uint64_t opposite = model->count - 1 - i;
        CU_ASSERT_TRUE_FATAL(is_pair(sorted_walk_next(&up), member, model->pairs[i].score));
        CU_ASSERT_TRUE_FATAL(is_pair(sorted_walk_next(&down),
                                     slice_of_string(model->pairs[opposite].member),
                                     model->pairs[opposite].score));
        CU_ASSERT_TRUE_FATAL(
            is_pair(sorted_set_at(set, i, &element), member, model->pairs[i].score));
        CU_ASSERT_TRUE_FATAL(sorted_set_rank(set, member, &rank));
        CU_ASSERT_EQUAL_FATAL(rank, i);
        CU_ASSERT_TRUE_FATAL(sorted_set_score(set, member, &score));
        CU_ASSERT_TRUE_FATAL(score == model->pairs[i].score);
    }
    CU_ASSERT_PTR_NULL_FATAL(sorted_walk_next(&up));
    CU_ASSERT_PTR_NULL_FATAL(sorted_walk_next(&down));
    sorted_walk_begin(&up, set, model->count, false);
    CU_ASSERT_PTR_NULL_FATAL(sorted_walk_next(&up));
    for (int i = -1; i <= 20; i++) {
        double score = i;
        CU_ASSERT_EQUAL_FATAL(sorted_set_below_score(set, score, false),
                              model_below(model, score, false));
        CU_ASSERT_EQUAL_FATAL(sorted_set_below_score(set, score, true),
                              model_below(model, score, true));
    }
}

static void change(struct container *container, struct model *model, struct prng *prng, bool grows)
{
    char member[16];
    (void)snprintf(member, sizeof(member), "m%u", (unsigned)prng_below(prng, MEMBERS_MAX));
    double score = (double)prng_below(prng, 20);
    struct sorted_set *set = sorted_set_of(container);
    struct pair *pair = model_find(model, member);
    if (prng_below(prng, 4) == 0 ? grows : !grows) {
        CU_ASSERT_EQUAL_FATAL(sorted_set_remove(set, slice_of_string(member)), pair != NULL);
        if (pair != NULL) {
            *pair = model->pairs[--model->count];
        }
        return;
    }
    CU_ASSERT_EQUAL_FATAL(
        sorted_set_put(set, slice_of_string(member), score, &container_limits_default),
        pair == NULL);
    if (pair == NULL) {
        pair = &model->pairs[model->count++];
        memcpy(pair->member, member, sizeof(member));
    }
    pair->score = score;
}

UNIT_TEST(sorted_set, equals_a_plain_sorted_array_while_it_grows_and_shrinks)
{
    static struct model model;
    struct container *container = container_create(VALUE_TYPE_ZSET, 17);
    struct prng prng;
    prng_init(&prng, 4);
    model.count = 0;
    for (int phase = 0; phase < 4; phase++) {
        for (int i = 0; i < 3000; i++) {
            change(container, &model, &prng, phase % 2 == 0);
            if (i % 500 == 0) {
                check_equal(container, &model);
            }
        }
        check_equal(container, &model);
    }
    struct container *copy = container_copy(container, 99);
    check_equal(copy, &model);
    container_free(copy);
    container_free(container);
}

/* Member i has the score i; those from first on are there. */
static void check_ascending(const struct sorted_set *set, uint32_t first, uint32_t end)
{
    uint32_t rank = 0;
    struct sorted_walk walk;
    struct element at;
    sorted_walk_begin(&walk, set, 0, false);
    for (const struct element *element; (element = sorted_walk_next(&walk)) != NULL;) {
        CU_ASSERT_TRUE_FATAL(element->score == first + rank);
        CU_ASSERT_EQUAL_FATAL(sorted_set_below_score(set, first + rank, false), rank);
        CU_ASSERT_TRUE_FATAL(
            is_pair(sorted_set_at(set, rank, &at), element->member, element->score));
        rank++;
    }
    CU_ASSERT_EQUAL_FATAL(rank, end - first);
}

UNIT_TEST(sorted_set, orders_many_that_come_in_order_or_against_it)
{
    enum { COUNT = 20000 };
    for (int is_descending = 0; is_descending < 2; is_descending++) {
        struct container *container = container_create(VALUE_TYPE_ZSET, 5);
        struct sorted_set *set = sorted_set_of(container);
        for (uint32_t i = 0; i < COUNT; i++) {
            uint32_t number = is_descending ? COUNT - 1 - i : i;
            (void)sorted_set_put(set, slice_of(&number, sizeof(number)), number,
                                 &container_limits_default);
        }
        check_ascending(set, 0, COUNT);
        for (uint32_t i = 0; i < COUNT; i++) {
            CU_ASSERT_TRUE_FATAL(sorted_set_remove(set, slice_of(&i, sizeof(i))));
            if (i % (COUNT / 8) == 0) {
                check_ascending(set, i + 1, COUNT);
            }
        }
        check_ascending(set, COUNT, COUNT);
        container_free(container);
    }
}

/* One byte each, in ascending or descending order of them; a score is the member's number by
 * divisor. */
static struct container *create_bytes(bool is_descending, uint32_t divisor)
{
    struct container *container = container_create(VALUE_TYPE_ZSET, 5);
    for (uint32_t i = 0; i < 256; i++) {
        uint8_t member = (uint8_t)(is_descending ? 255 - i : i);
        uint32_t score = member / divisor;
        (void)sorted_set_put(sorted_set_of(container), slice_of(&member, 1), score,
                             &container_limits_default);
    }
    return container;
}

UNIT_TEST(sorted_set, cuts_by_member_where_members_ascend_with_their_scores)
{
    for (uint32_t divisor = 1; divisor <= 256; divisor *= 4) {
        struct container *container = create_bytes(divisor == 4, divisor);
        for (uint32_t i = 0; i < 256; i++) {
            uint8_t member = (uint8_t)i;
            struct sorted_set *set = sorted_set_of(container);
            CU_ASSERT_EQUAL(sorted_set_below_member(set, slice_of(&member, 1), false), i);
            CU_ASSERT_EQUAL(sorted_set_below_member(set, slice_of(&member, 1), true), i + 1);
        }
        container_free(container);
    }
}

/* What ZREMRANGEBYLEX removes then is nobody's promise, but must be the same on every node. */
UNIT_TEST(sorted_set, cuts_by_member_do_not_depend_on_the_history)
{
    struct container *containers[] = {create_bytes(false, 1), create_bytes(true, 1)};
    for (uint32_t i = 0; i < 2; i++) {
        for (uint32_t j = 0; j < 256; j++) {
            uint8_t member = (uint8_t)(i == 0 ? j : 255 - j);
            (void)sorted_set_put(sorted_set_of(containers[i]), slice_of(&member, 1), member * 7 % 5,
                                 &container_limits_default);
        }
    }
    for (uint32_t i = 0; i < 256; i++) {
        uint8_t member = (uint8_t)i;
        CU_ASSERT_EQUAL(
            sorted_set_below_member(sorted_set_of(containers[0]), slice_of(&member, 1), true),
            sorted_set_below_member(sorted_set_of(containers[1]), slice_of(&member, 1), true));
    }
    container_free(containers[0]);
    container_free(containers[1]);
}

/* Random picks go by the dense order, and the state hash by the digest: both are the same on every
 * node, however it removes a range. */
static void check_same_state(const struct container *a, const struct container *b)
{
    struct element of_a;
    struct element of_b;
    CU_ASSERT_EQUAL_FATAL(container_as_full_const(a)->digest, container_as_full_const(b)->digest);
    CU_ASSERT_EQUAL_FATAL(container_as_full_const(a)->changes, container_as_full_const(b)->changes);
    CU_ASSERT_EQUAL_FATAL(container_count(a), container_count(b));
    for (uint64_t i = 0; i < container_count(a); i++) {
        CU_ASSERT_TRUE_FATAL(
            slice_equals(elements_at(a, i, &of_a)->member, elements_at(b, i, &of_b)->member));
    }
}

static void remove_one_by_one(struct sorted_set *set, uint64_t first, uint64_t number)
{
    for (; number > 0; number--) {
        struct element element;
        (void)sorted_set_remove(set, sorted_set_at(set, first, &element)->member);
    }
}

UNIT_TEST(sorted_set, a_range_goes_as_its_elements_would_one_by_one)
{
    static struct model model;
    struct prng prng;
    prng_init(&prng, 8);
    for (int round = 0; round < 60; round++) {
        struct container *container = container_create(VALUE_TYPE_ZSET, 3);
        model.count = 0;
        for (int i = 0; i < 20 + 60 * round; i++) {
            change(container, &model, &prng, true);
        }
        struct container *other = container_copy(container, 4);
        container_as_full(container)->digest = container_as_full_const(other)->digest;
        container_as_full(container)->changes = container_as_full_const(other)->changes;
        while (container_count(container) > 0) {
            uint64_t first = prng_below(&prng, container_count(container));
            uint64_t number = 1 + prng_below(&prng, container_count(container) - first);
            qsort(model.pairs, model.count, sizeof(model.pairs[0]), compare);
            sorted_set_remove_ranks(sorted_set_of(container), first, number);
            remove_one_by_one(sorted_set_of(other), first, number);
            model.count -= number;
            memmove(&model.pairs[first], &model.pairs[first + number],
                    (model.count - first) * sizeof(model.pairs[0]));
            check_equal(container, &model);
            check_same_state(container, other);
        }
        container_free(container);
        container_free(other);
    }
}

UNIT_TEST(sorted_set, all_are_noted_as_if_they_went_one_by_one)
{
    struct container *container = create_bytes(true, 4);
    struct container *other = create_bytes(true, 4);
    sorted_set_note_removal_of_all(sorted_set_of(container));
    remove_one_by_one(sorted_set_of(other), 0, 256);
    CU_ASSERT_EQUAL(container_as_full_const(container)->digest,
                    container_as_full_const(other)->digest);
    CU_ASSERT_EQUAL(container_as_full_const(container)->changes,
                    container_as_full_const(other)->changes);
    container_free(container);
    container_free(other);
}

UNIT_TEST(sorted_set, is_freed_in_steps)
{
    struct container *container = container_create(VALUE_TYPE_ZSET, 1);
    for (uint32_t i = 0; i < 1000; i++) {
        char member[16];
        int size = snprintf(member, sizeof(member), "m%u", i);
        (void)sorted_set_put(sorted_set_of(container), slice_of(member, (size_t)size), i,
                             &container_limits_default);
    }
    uint64_t bytes = container_memory(container);
    CU_ASSERT_FALSE(container_free_some(container, 400));
    CU_ASSERT(container_memory(container) < bytes);
    uint32_t steps = 1;
    while (!container_free_some(container, 400)) {
        steps++;
    }
    CU_ASSERT(steps >= 4);
}

UNIT_TEST(sorted_set, a_score_that_is_no_number_is_corrupt)
{
    static const uint8_t bytes[] = {
        VALUE_ENCODING_LISTPACK, 1, 1, 'a', 0, 0, 0, 0, 0, 0, 0xf8, 0x7f};
    struct container *container = NULL;
    CU_ASSERT_EQUAL(
        container_decode(VALUE_TYPE_ZSET, 1, slice_of(bytes, sizeof(bytes)), &container),
        RESULT_CORRUPT);
}
