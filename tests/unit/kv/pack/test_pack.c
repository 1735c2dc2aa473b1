/* test_pack.c -- a hash, set or sorted set that uses packs behaves like one that never does.
 * Both get the same random changes while they grow past the limits of a pack and shrink again. */
#include <inttypes.h>
#include <math.h>
#include <stdio.h>

#include "base/prng.h"
#include "kv/container_parts.h"
#include "kv/pack/hash_pack.h"
#include "kv/types/container_types.h"
#include "kv/types/dense_packing.h"
#include "kv/types/hash_table.h"
#include "kv/types/set.h"
#include "kv/types/sorted_set.h"
#include "kv/types/type_table.h"
#include "lib/unit.h"

enum { TEXT_BYTES = 400, FULL_CHECK_STEPS = 53 };

/* What the members and values of a run look like. */
enum texts { SMALL_INTEGERS, ALL_INTEGERS, WORDS, MIXED, WIDEST_COMPACT, SOME_LONG };

struct run {
    enum value_type type;
    enum texts texts;
    uint32_t peak; /* elements to grow to */
    struct container_limits limits;
    bool has_times;
    bool is_frugal;
    struct prng prng;
    struct container *packed;
    struct container *plain;
    uint32_t conversions; /* of packed, in either direction */
};

static int64_t random_integer(struct prng *prng)
{
    uint32_t bits = (uint32_t)prng_below(prng, 64);
    uint64_t near_power = ((uint64_t)1 << bits) + prng_below(prng, 3) - 1;
    uint64_t magnitude = prng_below(prng, 2) == 0 ? near_power : prng_next(prng) >> (63 - bits);
    return (int64_t)(prng_below(prng, 2) == 0 ? magnitude : 0 - magnitude);
}

static struct slice random_text(struct run *run, char text[TEXT_BYTES])
{
    static const char *const odd[] = {"",   "-0",  "+1",  "007", "-",  "9223372036854775808",
                                      " 1", "1.0", "1e3", "0",   "-1", "-9223372036854775809"};
    struct prng *prng = &run->prng;
    unsigned number = (unsigned)prng_below(prng, 4 * run->peak);
    enum texts texts = run->texts == MIXED ? (enum texts)prng_below(prng, MIXED + 1) : run->texts;
    int width = texts == WIDEST_COMPACT ? 63 : texts == SOME_LONG ? (int)prng_below(prng, 112) : 0;
    if (texts == SOME_LONG && prng_below(prng, run->is_frugal ? 40 : 4 * run->peak) == 0) {
        width = 120 + (int)prng_below(prng, 200);
    }
    if (texts == MIXED) {
        return slice_of_string(odd[prng_below(prng, sizeof(odd) / sizeof(odd[0]))]);
    }
    int size = texts == SMALL_INTEGERS ? snprintf(text, TEXT_BYTES, "%u", number)
               : texts == ALL_INTEGERS
                   ? snprintf(text, TEXT_BYTES, "%" PRId64, random_integer(prng))
                   : snprintf(text, TEXT_BYTES, "w%0*u", width, number);
    return slice_of(text, (size_t)size);
}

static double random_score(struct prng *prng)
{
    static const double odd[] = {INFINITY, -INFINITY, -0.0, 0x1p53, 0x1p63, -0x1p63, 5e-324, 0.1};
    switch (prng_below(prng, 4)) {
    case 0:
        return odd[prng_below(prng, sizeof(odd) / sizeof(odd[0]))];
    case 1:
        return (double)random_integer(prng);
    case 2:
        return (double)random_integer(prng) / 8;
    default:
        return (double)prng_below(prng, 4);
    }
}

struct change {
    bool adds;
    struct slice member;
    struct slice value;
    double score;
    uint64_t choice;
    uint64_t position;
};

static bool change_hash(const struct run *run, struct hash_table *hash, const struct change *change)
{
    if (!change->adds) {
        return hash_table_remove(hash, change->member, change->choice % 4 != 0);
    }
    bool is_new = hash_table_set(hash, change->member, change->value, &run->limits);
    if (run->has_times && change->choice % 16 == 0) {
        hash_table_set_time(hash, change->member, 1 + (int64_t)change->choice);
    }
    return is_new;
}

static bool apply(const struct run *run, struct container *container, const struct change *change)
{
    bool is_by_place = !change->adds && change->choice % 3 == 0;
    uint64_t after = container_count(container) - change->position;
    if (run->type == VALUE_TYPE_HASH) {
        return change_hash(run, hash_table_of(container), change);
    }
    if (run->type == VALUE_TYPE_SET && is_by_place) {
        set_remove_at(set_of(container), (uint32_t)change->position);
    } else if (run->type == VALUE_TYPE_SET) {
        return change->adds ? set_add(set_of(container), change->member, &run->limits)
                            : set_remove(set_of(container), change->member);
    } else if (is_by_place) {
        sorted_set_remove_ranks(sorted_set_of(container), change->position, after > 3 ? 3 : 1);
    } else {
        struct sorted_set *set = sorted_set_of(container);
        return change->adds ? sorted_set_put(set, change->member, change->score, &run->limits)
                            : sorted_set_remove(set, change->member);
    }
    return true;
}

static bool are_same(const struct element *a, const struct element *b)
{
    return a == NULL || b == NULL ? a == b
                                  : slice_equals(a->member, b->member) &&
                                        slice_equals(a->value, b->value) && a->score == b->score;
}

static void check_ranks(const struct sorted_set *packed, const struct sorted_set *plain,
                        uint64_t rank)
{
    struct element a;
    struct element b;
    uint64_t found = 0;
    CU_ASSERT_TRUE_FATAL(are_same(sorted_set_at(packed, rank, &a), sorted_set_at(plain, rank, &b)));
    CU_ASSERT_TRUE_FATAL(sorted_set_rank(packed, b.member, &found) && found == rank);
    bool flag = rank % 2 == 0;
    CU_ASSERT_EQUAL_FATAL(sorted_set_below_score(packed, b.score, flag),
                          sorted_set_below_score(plain, b.score, flag));
    CU_ASSERT_EQUAL_FATAL(sorted_set_below_member(packed, b.member, flag),
                          sorted_set_below_member(plain, b.member, flag));
    struct sorted_walk walks[2];
    sorted_walk_begin(&walks[0], packed, rank, flag);
    sorted_walk_begin(&walks[1], plain, rank, flag);
    for (int i = 0; i < 3; i++) {
        CU_ASSERT_TRUE_FATAL(are_same(sorted_walk_next(&walks[0]), sorted_walk_next(&walks[1])));
    }
}

static void check_position(const struct run *run, uint64_t position)
{
    struct element a;
    struct element b;
    struct element_walk walk;
    (void)elements_at(run->plain, position, &b);
    CU_ASSERT_TRUE_FATAL(are_same(elements_at(run->packed, position, &a), &b));
    CU_ASSERT_TRUE_FATAL(are_same(elements_find(run->packed, b.member, &a), &b));
    element_walk_begin(&walk, run->packed, position);
    CU_ASSERT_TRUE_FATAL(are_same(element_walk_next(&walk), &b));
    if (run->plain->encoding == VALUE_ENCODING_INTSET && position % 4 == 0) {
        static int64_t integers[2][DENSE_PACK_COUNT_MAX + 1];
        elements_get_integers(run->packed, integers[0]);
        elements_get_integers(run->plain, integers[1]);
        CU_ASSERT_EQUAL_FATAL(integers[0][position], integers[1][position]);
    } else if (run->type == VALUE_TYPE_ZSET) {
        check_ranks(sorted_set_of_const(run->packed), sorted_set_of_const(run->plain), position);
    }
}

static void check_row(const struct container *container, struct slice expected)
{
    struct buf row = {0};
    container_encode(container, &row);
    CU_ASSERT_TRUE_FATAL(slice_equals(buf_slice(&row), expected));
    buf_deinit(&row);
}

/* The row of a snapshot is the same, also that of a copy and of what the row restores. */
static void check_rows(const struct run *run)
{
    struct buf row = {0};
    struct container *others[2] = {container_copy(run->packed, 3), NULL};
    container_encode(run->plain, &row);
    check_row(run->packed, buf_slice(&row));
    CU_ASSERT_EQUAL_FATAL(container_decode(run->type, 4, buf_slice(&row), &others[1]), RESULT_OK);
    CU_ASSERT_EQUAL_FATAL(container_as_full(others[0])->digest,
                          container_as_full(others[1])->digest);
    for (int i = 0; i < 2; i++) {
        others[i] = container_close(others[i]);
        check_row(others[i], buf_slice(&row));
        CU_ASSERT_EQUAL_FATAL(container_data_bytes(others[i]), container_data_bytes(run->plain));
        container_free(others[i]);
    }
    buf_deinit(&row);
}

static void check_padding(const struct run *run)
{
    const struct container_pack *pack = dense_container_pack(run->packed);
    if (pack == NULL || run->type != VALUE_TYPE_HASH) {
        return;
    }
    uint32_t padding = 0;
    for (struct pack_place at = {0, 0}; at.index < pack_count(pack); at = pack_next(pack, at)) {
        padding += element_padding(pack_token(pack, at));
    }
    CU_ASSERT_EQUAL_FATAL(pack->head.pack_padding, padding);
    CU_ASSERT_TRUE_FATAL(padding <= pack->size / HASH_PACK_PADDING_DIVISOR);
}

static struct container *begin_change(struct container *container)
{
    container = container_open(container, 1);
    container_as_full(container)->digest = 0;
    container_as_full(container)->outgrew_pack = false;
    return container;
}

static void step(struct run *run, bool grows)
{
    char texts[2][TEXT_BYTES];
    struct element there;
    uint64_t count = container_count(run->plain);
    struct change change = {
        .adds = count < 5 || (count < run->peak && prng_below(&run->prng, 8) < (grows ? 7 : 2)),
        .member = random_text(run, texts[0]),
        .value = random_text(run, texts[1]),
        .score = random_score(&run->prng),
        .choice = prng_below(&run->prng, 1000),
        .position = count == 0 ? 0 : prng_below(&run->prng, count)};
    if (count > 0 && prng_below(&run->prng, 8) < (change.adds ? 2 : 7)) {
        struct slice member = elements_at(run->plain, change.position, &there)->member;
        change.member = slice_of(memmove(texts[0], member.bytes, member.size), member.size);
    }
    bool had_pack = dense_container_pack(run->packed) != NULL;
    run->packed = begin_change(run->packed);
    container_as_full(run->packed)->is_frugal = run->is_frugal;
    bool result = apply(run, run->packed, &change);
    dense_container_allow_packs(false);
    bool expected = apply(run, begin_change(run->plain), &change);
    dense_container_allow_packs(true);
    CU_ASSERT_EQUAL_FATAL(result, expected);
    CU_ASSERT_PTR_NULL_FATAL(dense_container_pack(run->plain));
    CU_ASSERT_EQUAL_FATAL(container_as_full(run->packed)->digest,
                          container_as_full(run->plain)->digest);
    CU_ASSERT_EQUAL_FATAL(container_as_full(run->packed)->outgrew_pack,
                          container_as_full(run->plain)->outgrew_pack);
    if (had_pack && run->is_frugal && dense_container_pack(run->packed) == NULL) {
        CU_ASSERT_TRUE_FATAL(container_as_full(run->packed)->outgrew_pack);
    }
    run->packed = container_relocate(container_close(run->packed));
    check_padding(run);
    run->conversions += had_pack != (dense_container_pack(run->packed) != NULL);
    CU_ASSERT_EQUAL_FATAL(run->packed->encoding, run->plain->encoding);
    CU_ASSERT_EQUAL_FATAL(container_count(run->packed), container_count(run->plain));
    CU_ASSERT_EQUAL_FATAL(container_data_bytes(run->packed), container_data_bytes(run->plain));
    check_position(run, prng_below(&run->prng, container_count(run->plain)));
}

/* Grows to the peak and shrinks again; returns how often the form changed. */
static uint32_t compare(struct run run)
{
    uint64_t steps = 0;
    prng_init(&run.prng, run.peak * 100 + run.texts * 10 + run.type);
    run.packed = container_create(run.type, 1);
    run.plain = container_create(run.type, 2);
    cell_force_moves(true);
    for (int grows = 1; grows >= 0; grows--) {
        while (grows ? container_count(run.plain) < run.peak : container_count(run.plain) > 5) {
            step(&run, grows);
            if (++steps % (FULL_CHECK_STEPS * (1 + run.peak / 200)) == 0) {
                check_rows(&run);
            }
        }
        check_rows(&run);
    }
    cell_force_moves(false);
    container_free(run.packed);
    container_free(run.plain);
    return run.conversions;
}

static uint32_t compare_by_default(enum value_type type, enum texts texts, uint32_t peak)
{
    return compare((struct run){
        .type = type, .texts = texts, .peak = peak, .limits = container_limits_default});
}

UNIT_TEST(pack, hashes_are_the_same_in_both_forms)
{
    CU_ASSERT_EQUAL(compare_by_default(VALUE_TYPE_HASH, MIXED, 520), 2);
    CU_ASSERT_EQUAL(compare_by_default(VALUE_TYPE_HASH, ALL_INTEGERS, 100), 0);
    CU_ASSERT_EQUAL(compare_by_default(VALUE_TYPE_HASH, SOME_LONG, 140), 2);
}

UNIT_TEST(pack, hashes_with_times_are_the_same_in_both_forms)
{
    CU_ASSERT_EQUAL(compare((struct run){.type = VALUE_TYPE_HASH,
                                         .texts = MIXED,
                                         .peak = 520,
                                         .limits = container_limits_default,
                                         .has_times = true}),
                    2);
}

UNIT_TEST(pack, a_hash_leaves_its_pack_before_that_has_64_kilobytes)
{
    CU_ASSERT_EQUAL(compare_by_default(VALUE_TYPE_HASH, WIDEST_COMPACT, 510), 2);
}

static const struct container_pack *set_field(struct container *hash, int field, const char *value)
{
    char name[TEXT_BYTES];
    int size = snprintf(name, sizeof(name), "field%d", field);
    (void)hash_table_set(hash_table_of(hash), slice_of(name, (size_t)size), slice_of_string(value),
                         &container_limits_default);
    return dense_container_pack(hash);
}

UNIT_TEST(pack, a_value_of_a_long_hash_grows_into_the_bytes_that_later_ones_gave_up)
{
    struct container *hash = container_create(VALUE_TYPE_HASH, 1);
    struct element element;
    uint32_t size = 0;
    for (int i = 0; i < 200; i++) {
        size = set_field(hash, i, "value")->size;
    }
    (void)set_field(hash, 12, "val");
    CU_ASSERT_EQUAL(set_field(hash, 15, "7")->size, size);
    const struct container_pack *pack = set_field(hash, 10, "value-long");
    CU_ASSERT_EQUAL(pack->size, size);
    CU_ASSERT_EQUAL(pack->head.pack_padding, 2);
    CU_ASSERT_EQUAL(set_field(hash, 11, "value-long")->size, size + 3);
    CU_ASSERT(slice_equals(elements_at(hash, 10, &element)->value, SLICE_LITERAL("value-long")));
    CU_ASSERT(slice_equals(elements_at(hash, 11, &element)->member, SLICE_LITERAL("field11")));
    CU_ASSERT(slice_equals(elements_at(hash, 12, &element)->value, SLICE_LITERAL("val")));
    CU_ASSERT(slice_equals(elements_at(hash, 15, &element)->value, SLICE_LITERAL("7")));
    container_free(hash);
}

UNIT_TEST(pack, a_long_element_ends_the_pack_of_a_frugal_container_too)
{
    struct run run = {
        .texts = SOME_LONG, .peak = 140, .limits = container_limits_default, .is_frugal = true};
    for (run.type = VALUE_TYPE_HASH; run.type <= VALUE_TYPE_ZSET; run.type++) {
        CU_ASSERT(compare(run) > 0);
    }
}

UNIT_TEST(pack, sets_are_the_same_in_both_forms)
{
    CU_ASSERT_EQUAL(compare_by_default(VALUE_TYPE_SET, SMALL_INTEGERS, 520), 2);
    CU_ASSERT_EQUAL(compare_by_default(VALUE_TYPE_SET, ALL_INTEGERS, 500), 0);
    CU_ASSERT_EQUAL(compare_by_default(VALUE_TYPE_SET, MIXED, 140), 2);
    CU_ASSERT_EQUAL(compare_by_default(VALUE_TYPE_SET, SOME_LONG, 140), 2);
    for (uint32_t peak = 6; peak < 30; peak++) { /* other ways from narrow integers to text */
        CU_ASSERT_EQUAL(compare_by_default(VALUE_TYPE_SET, MIXED, peak), 0);
        CU_ASSERT_EQUAL(compare_by_default(VALUE_TYPE_SET, ALL_INTEGERS, peak), 0);
    }
}

UNIT_TEST(pack, sorted_sets_are_the_same_in_both_forms)
{
    CU_ASSERT_EQUAL(compare_by_default(VALUE_TYPE_ZSET, MIXED, 140), 2);
    CU_ASSERT_EQUAL(compare_by_default(VALUE_TYPE_ZSET, ALL_INTEGERS, 128), 0);
    CU_ASSERT_EQUAL(compare_by_default(VALUE_TYPE_ZSET, SOME_LONG, 140), 2);
}

UNIT_TEST(pack, raised_limits_keep_a_pack_up_to_its_own_limit)
{
    struct run run = {.texts = SMALL_INTEGERS, .limits = container_limits_default};
    run.limits.hash_fields_max = run.limits.zset_members_max = run.limits.set_integers_max = 5000;
    for (run.type = VALUE_TYPE_HASH; run.type <= VALUE_TYPE_ZSET; run.type++) {
        run.peak = run.type == VALUE_TYPE_ZSET ? 192 : 768;
        CU_ASSERT_EQUAL(compare(run), 0);
        run.peak++;
        CU_ASSERT_EQUAL(compare(run), 2);
    }
}

UNIT_TEST(pack, a_frugal_container_keeps_its_pack_until_that_is_full)
{
    struct run run = {.texts = MIXED, .limits = container_limits_default, .is_frugal = true};
    for (run.type = VALUE_TYPE_HASH; run.type <= VALUE_TYPE_ZSET; run.type++) {
        run.peak = (uint32_t)dense_pack_count_max(run.type);
        CU_ASSERT_EQUAL(compare(run), 0);
        run.peak++;
        CU_ASSERT_EQUAL(compare(run), 2);
    }
}

UNIT_TEST(pack, a_set_that_was_restored_in_parts_is_packed_when_it_has_shrunk)
{
    struct snapshot_window window = {0};
    struct container_parts_shared shared = {.window = &window};
    struct container *set = container_create(VALUE_TYPE_SET, 1);
    struct container_parts *parts = container_parts_create(&shared, 1, 0, container_as_full(set),
                                                           &container_types[VALUE_TYPE_SET]);
    for (uint8_t i = 0; i < 200; i++) {
        (void)set_add(set_of(set), slice_of(&i, 1), &container_limits_default);
    }
    (void)container_parts_release(parts);
    while (container_count(set) > 50) {
        set_remove_at(set_of(set), 0);
    }
    set = container_close(set);
    CU_ASSERT_TRUE(set->is_pack);
    container_free(set);
}

static uint64_t memory_of_set(const char *format, int first, int count)
{
    struct container *set = container_create(VALUE_TYPE_SET, 1);
    for (int i = first; i < first + count; i++) {
        char text[TEXT_BYTES];
        int size = snprintf(text, sizeof(text), "%s%d", format, i);
        (void)set_add(set_of(set), slice_of(text, (size_t)size), &container_limits_default);
    }
    set = container_close(set);
    uint64_t bytes = container_memory(set);
    container_free(set);
    return bytes;
}

UNIT_TEST(pack, a_set_takes_its_header_and_the_bytes_that_its_members_need)
{
    CU_ASSERT_EQUAL(memory_of_set("", 200, 56), 8 + 56);
    CU_ASSERT_EQUAL(memory_of_set("", 32740, 24), 8 + 24 * 2);
    CU_ASSERT_EQUAL(memory_of_set("", 32750, 24), 8 + 24 * 3);
    CU_ASSERT_EQUAL(memory_of_set("word", 10, 5), 8 + 5 * (6 + 2));
}
