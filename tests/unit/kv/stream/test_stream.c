/* test_stream.c -- the entries of streams, against a plain array of the same. */
#include <stdio.h>
#include <string.h>

#include "base/prng.h"
#include "kv/stream/stream_group.h"
#include "kv/types/container_types.h"
#include "lib/unit.h"
#include "unit/kv/stream/stream_moves.h"

enum { ENTRIES_MAX = 4000, TEXT_BYTES = 6000, PAIRS_MAX = 3, STEPS = 4000 };

struct model_entry {
    struct stream_id id;
    uint32_t number; /* tells the texts */
};

struct model {
    struct model_entry entries[ENTRIES_MAX];
    uint64_t count;
    struct stream_head head;
};

/* ---- Texts ---- */

struct texts {
    char bytes[PAIRS_MAX * 2][TEXT_BYTES];
    struct slice slices[PAIRS_MAX * 2];
    uint32_t pairs_count;
};

/* Mostly the same fields; a value can be nothing, or more than a node holds. */
static void make_texts(uint32_t number, struct texts *out)
{
    out->pairs_count = number % 7 == 0 ? 1 + number % PAIRS_MAX : 2;
    for (uint32_t i = 0; i < out->pairs_count * 2; i++) {
        uint32_t other = number % 11 == 0 ? number % 5 : 0;
        int size = i % 2 == 0 ? snprintf(out->bytes[i], TEXT_BYTES, "field%u", i + other)
                              : snprintf(out->bytes[i], TEXT_BYTES, "%u", number * i);
        size_t bytes = (size_t)size;
        if (number % 97 == 0 && i == 1) {
            memset(out->bytes[i], 'v', TEXT_BYTES);
            bytes = TEXT_BYTES;
        } else if (number % 13 == 0 && i == 1) {
            bytes = 0;
        }
        out->slices[i] = slice_of(out->bytes[i], bytes);
    }
}

static void check_entry(struct stream_entry *entry, const struct model_entry *model)
{
    static struct texts texts;
    struct slice field;
    struct slice value;
    make_texts(model->number, &texts);
    CU_ASSERT_EQUAL_FATAL(stream_id_compare(entry->id, model->id), 0);
    CU_ASSERT_EQUAL_FATAL(entry->pairs_count, texts.pairs_count);
    for (uint32_t i = 0; i < texts.pairs_count; i++) {
        CU_ASSERT_TRUE_FATAL(stream_entry_next(entry, &field, &value));
        CU_ASSERT_TRUE_FATAL(slice_equals(field, texts.slices[(size_t)i * 2]));
        CU_ASSERT_TRUE_FATAL(slice_equals(value, texts.slices[(size_t)i * 2 + 1]));
    }
    CU_ASSERT_FALSE_FATAL(stream_entry_next(entry, &field, &value));
}

/* ---- Comparing ---- */

static void check_range(const struct stream *stream, const struct model *model,
                        struct stream_id first, struct stream_id last, bool is_backward)
{
    struct stream_walk walk;
    struct stream_entry entry;
    stream_walk_begin(&walk, stream, first, last, is_backward);
    for (uint64_t i = 0; i < model->count; i++) {
        const struct model_entry *expected =
            &model->entries[is_backward ? model->count - 1 - i : i];
        if (stream_id_compare(expected->id, first) >= 0 &&
            stream_id_compare(expected->id, last) <= 0) {
            CU_ASSERT_TRUE_FATAL(stream_walk_next(&walk, &entry));
            check_entry(&entry, expected);
        }
    }
    CU_ASSERT_FALSE_FATAL(stream_walk_next(&walk, &entry));
    CU_ASSERT_FALSE_FATAL(stream_walk_next(&walk, &entry));
}

static void check_equal(const struct container *container, const struct model *model)
{
    const struct stream *stream = stream_of_const(container);
    const struct stream_head *head = stream_head(stream);
    struct stream_id first = model->count == 0 ? STREAM_ID_MIN : model->entries[0].id;
    CU_ASSERT_EQUAL_FATAL(head->length, model->count);
    CU_ASSERT_EQUAL_FATAL(container_count(container),
                          model->count + stream_nodes_count(stream) + 1);
    CU_ASSERT_EQUAL(stream_id_compare(head->last_id, model->head.last_id), 0);
    CU_ASSERT_EQUAL(stream_id_compare(head->max_deleted_id, model->head.max_deleted_id), 0);
    CU_ASSERT_EQUAL(head->entries_added, model->head.entries_added);
    CU_ASSERT_EQUAL(stream_id_compare(stream_first_id(stream), first), 0);
    check_range(stream, model, STREAM_ID_MIN, STREAM_ID_MAX, false);
    check_range(stream, model, STREAM_ID_MIN, STREAM_ID_MAX, true);
}

/* ---- Random steps ---- */

static void model_remove(struct model *model, uint64_t index, uint64_t count)
{
    memmove(&model->entries[index], &model->entries[index + count],
            (model->count - index - count) * sizeof(model->entries[0]));
    model->count -= count;
}

/* An ID near those that are or were there. */
static struct stream_id draw_id(const struct model *model, struct prng *prng)
{
    if (model->count > 0 && prng_below(prng, 4) != 0) {
        return model->entries[prng_below(prng, model->count)].id;
    }
    return (struct stream_id){prng_below(prng, model->head.last_id.ms + 2), prng_below(prng, 3)};
}

static void append(struct stream *stream, struct model *model, struct prng *prng)
{
    static struct texts texts;
    struct stream_id id = model->head.last_id;
    if (prng_below(prng, 3) == 0) {
        (void)stream_id_step_up(&id);
    } else {
        id = (struct stream_id){id.ms + 1 + prng_below(prng, 300), prng_below(prng, 3)};
    }
    uint32_t number = (uint32_t)prng_below(prng, 10000);
    make_texts(number, &texts);
    stream_append(stream, id, texts.slices, texts.pairs_count, &container_limits_default);
    model->entries[model->count++] = (struct model_entry){id, number};
    model->head.last_id = id;
    model->head.entries_added++;
}

static void delete_one(struct stream *stream, struct model *model, struct prng *prng)
{
    struct stream_id id = draw_id(model, prng);
    uint64_t index = 0;
    while (index < model->count && stream_id_compare(model->entries[index].id, id) != 0) {
        index++;
    }
    bool is_there = index < model->count;
    CU_ASSERT_EQUAL(stream_find(stream, id, NULL), is_there);
    CU_ASSERT_EQUAL(stream_delete(stream, id), is_there);
    if (is_there) {
        model_remove(model, index, 1);
        if (stream_id_compare(id, model->head.max_deleted_id) > 0) {
            model->head.max_deleted_id = id;
        }
    }
}

static void trim(struct stream *stream, struct model *model, struct prng *prng)
{
    struct stream_trim trim = {.is_by_id = prng_below(prng, 2) == 0,
                               .is_about = prng_below(prng, 2) == 0,
                               .length_max = prng_below(prng, model->count + 10),
                               .id_min = draw_id(model, prng)};
    trim.removed_max = trim.is_about ? prng_below(prng, 3) * 150 : 0;
    uint64_t excess = 0;
    while (excess < model->count &&
           (trim.is_by_id ? stream_id_compare(model->entries[excess].id, trim.id_min) < 0
                          : model->count - excess > trim.length_max)) {
        excess++;
    }
    uint64_t nodes = stream_nodes_count(stream);
    uint64_t removed = stream_trim(stream, &trim);
    CU_ASSERT(trim.is_about ? removed <= excess : removed == excess);
    CU_ASSERT(trim.removed_max == 0 || removed <= trim.removed_max);
    if (trim.is_about && trim.removed_max == 0) {
        CU_ASSERT(excess - removed <= container_limits_default.stream_entries_max);
        CU_ASSERT(removed == 0 || stream_nodes_count(stream) < nodes);
    }
    model_remove(model, 0, removed);
}

static void set_head(struct stream *stream, struct model *model, struct prng *prng)
{
    struct stream_head head = model->head;
    head.last_id.ms += prng_below(prng, 5);
    head.max_deleted_id = draw_id(model, prng);
    head.entries_added += prng_below(prng, 10);
    stream_set_head(stream, &head);
    model->head = head;
}

static void step(struct container *container, struct model *model, struct prng *prng, bool grows)
{
    struct stream *stream = stream_of(container);
    uint64_t what = prng_below(prng, 1000);
    if (model->count < ENTRIES_MAX && what < (grows ? 900 : 500)) {
        append(stream, model, prng);
    } else if (what < 985) {
        delete_one(stream, model, prng);
    } else if (what < 990) {
        set_head(stream, model, prng);
    } else if (!grows || what > 997) {
        trim(stream, model, prng);
    }
}

UNIT_TEST(stream, is_as_an_array_of_entries)
{
    static struct model model;
    uint64_t cursor = 0;
    for (uint64_t seed = 1; seed <= 10; seed++) {
        struct prng prng;
        prng_init(&prng, seed);
        model = (struct model){.count = 0};
        struct container *container = container_create(VALUE_TYPE_STREAM, seed);
        step(container, &model, &prng, true);
        for (uint32_t i = 0; i < STEPS; i++) {
            step(container, &model, &prng, seed % 3 != 0);
            container = i % 23 == 0 ? move_stream(container, &cursor) : container;
            if (i % 200 == 0 && container_count(container) > 0) {
                check_equal(container, &model);
            }
            struct stream_id first = draw_id(&model, &prng);
            struct stream_id last = draw_id(&model, &prng);
            if (i % 20 == 0) {
                check_range(stream_of(container), &model, first, last, i % 40 == 0);
            }
        }
        struct container *copy = container_copy(container, 0);
        check_equal(copy, &model);
        CU_ASSERT_EQUAL(stream_nodes_count(stream_of(copy)),
                        stream_nodes_count(stream_of(container)));
        container_free(copy);
        container_free(container);
    }
}

/* ---- Nodes ---- */

static void append_numbered(struct container *container, uint64_t from, uint64_t to)
{
    struct slice texts[] = {SLICE_LITERAL("field"), SLICE_LITERAL("value")};
    for (uint64_t i = from; i < to; i++) {
        stream_append(stream_of(container), (struct stream_id){i, 0}, texts, 1,
                      &container_limits_default);
    }
}

UNIT_TEST(stream, trims_about_by_whole_nodes)
{
    struct container *container = container_create(VALUE_TYPE_STREAM, 0);
    struct stream *stream = stream_of(container);
    append_numbered(container, 1, 1001);
    CU_ASSERT_EQUAL(stream_nodes_count(stream), 10);
    struct stream_trim trim = {.is_about = true, .length_max = 555};
    CU_ASSERT_EQUAL(stream_trim(stream, &trim), 400);
    trim = (struct stream_trim){.is_about = true, .is_by_id = true, .id_min = {601, 0}};
    CU_ASSERT_EQUAL(stream_trim(stream, &trim), 200);
    trim = (struct stream_trim){.is_about = true, .length_max = 0, .removed_max = 250};
    CU_ASSERT_EQUAL(stream_trim(stream, &trim), 200);
    CU_ASSERT_EQUAL(stream_head(stream)->length, 200);
    trim = (struct stream_trim){.length_max = 0};
    CU_ASSERT_EQUAL(stream_trim(stream, &trim), 200);
    CU_ASSERT_EQUAL(container_count(container), 1); /* the stream stays */
    container_free(container);
}

UNIT_TEST(stream, deleted_entries_count_for_their_node)
{
    struct container *container = container_create(VALUE_TYPE_STREAM, 0);
    struct stream *stream = stream_of(container);
    append_numbered(container, 1, 100);
    for (uint64_t i = 2; i < 100; i++) {
        CU_ASSERT_TRUE(stream_delete(stream, (struct stream_id){i, 0}));
    }
    append_numbered(container, 100, 102);
    CU_ASSERT_EQUAL(stream_nodes_count(stream), 2);
    CU_ASSERT_EQUAL(stream_head(stream)->length, 3);
    container_free(container);
}

UNIT_TEST(stream, takes_little_more_memory_than_its_values)
{
    struct container *container = container_create(VALUE_TYPE_STREAM, 0);
    append_numbered(container, 1, 100001);
    CU_ASSERT(container_memory(container) <
              100000 * 16); /* size, ID, five letters with their size */
    container_free(container);
}
