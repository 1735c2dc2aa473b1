/* test_stream_group.c -- consumer groups: what is pending against a plain table, and how far groups
 * have read. */
#include <stdio.h>
#include <string.h>

#include "base/prng.h"
#include "kv/stream/stream_group.h"
#include "kv/types/container_types.h"
#include "lib/unit.h"
#include "unit/kv/stream/stream_moves.h"

enum { GROUPS = 3, CONSUMERS = 5, IDS = 2000, STEPS = 20000 };

struct model_pending {
    uint32_t consumer; /* from 1; 0: it is not pending */
    int64_t delivered_ms;
    uint64_t deliveries;
};

struct model_group {
    bool exists;
    bool has_consumer[CONSUMERS + 1];
    struct model_pending pending[IDS];
};

struct model {
    struct model_group groups[GROUPS];
};

static struct slice name_of(uint32_t number, char text[16])
{
    return slice_of(text, (size_t)snprintf(text, 16, "%c%u", 'z' - (int)number, number));
}

/* ---- Comparing ---- */

static void check_pending(const struct stream_pending *pending, const struct model_pending *model)
{
    char name[16];
    CU_ASSERT_TRUE_FATAL(
        slice_equals(stream_consumer_name(pending->consumer), name_of(model->consumer, name)));
    CU_ASSERT_EQUAL(pending->delivered_ms, model->delivered_ms);
    CU_ASSERT_EQUAL(pending->deliveries, model->deliveries);
}

/* consumer 0: those of the group. Returns how many there are. */
static uint64_t check_order(const struct stream_group *group, const struct model_group *model,
                            const struct stream_consumer *consumer, uint32_t number)
{
    struct stream_pending pending = {.id = STREAM_ID_MIN};
    uint64_t count = 0;
    for (uint64_t ms = 0; ms < IDS; ms++) {
        const struct model_pending *expected = &model->pending[ms];
        if (expected->consumer == 0 || (number != 0 && expected->consumer != number)) {
            continue;
        }
        bool is_there = number == 0 ? stream_pending_from(group, pending.id, &pending)
                                    : stream_consumer_pending_from(consumer, pending.id, &pending);
        CU_ASSERT_TRUE_FATAL(is_there);
        CU_ASSERT_EQUAL_FATAL(pending.id.ms, ms);
        check_pending(&pending, expected);
        (void)stream_id_step_up(&pending.id);
        count++;
    }
    CU_ASSERT_FALSE(number == 0 ? stream_pending_from(group, pending.id, &pending)
                                : stream_consumer_pending_from(consumer, pending.id, &pending));
    return count;
}

static uint64_t check_group(const struct stream_group *group, const struct model_group *model)
{
    uint64_t elements = 1;
    uint32_t consumers = 0;
    for (uint32_t number = 1; number <= CONSUMERS; number++) {
        char name[16];
        const struct stream_consumer *consumer = stream_consumer_find(group, name_of(number, name));
        CU_ASSERT_EQUAL_FATAL(consumer != NULL, model->has_consumer[number]);
        if (consumer != NULL) {
            CU_ASSERT_EQUAL(stream_consumer_pending_count(consumer),
                            check_order(group, model, consumer, number));
            consumers++;
        }
    }
    CU_ASSERT_EQUAL_FATAL(stream_consumers_count(group), consumers);
    for (uint32_t i = 1; i < consumers; i++) {
        CU_ASSERT(slice_compare(stream_consumer_name(stream_consumer_at(group, i - 1)),
                                stream_consumer_name(stream_consumer_at(group, i))) < 0);
    }
    uint64_t pending = check_order(group, model, NULL, 0);
    CU_ASSERT_EQUAL(stream_group_pending_count(group), pending);
    return elements + consumers + pending;
}

static void check_equal(const struct container *container, const struct model *model)
{
    const struct stream *stream = stream_of_const(container);
    uint64_t elements = 1;
    uint32_t groups = 0;
    for (uint32_t number = 0; number < GROUPS; number++) {
        char name[16];
        const struct stream_group *group = stream_group_find(stream, name_of(number, name));
        CU_ASSERT_EQUAL_FATAL(group != NULL, model->groups[number].exists);
        if (group != NULL) {
            elements += check_group(group, &model->groups[number]);
            groups++;
        }
    }
    CU_ASSERT_EQUAL(stream_groups_count(stream), groups);
    CU_ASSERT_EQUAL(container_count(container), elements);
}

/* ---- Random steps ---- */

static void change_pending(struct stream_group *group, struct model_group *model,
                           struct stream_consumer *consumer, uint32_t number, struct prng *prng)
{
    uint64_t ms = 1 + prng_below(prng, IDS - 1);
    struct stream_id id = {ms, 7};
    if (prng_below(prng, 3) == 0) {
        struct stream_pending found;
        bool is_there = model->pending[ms].consumer != 0;
        CU_ASSERT_EQUAL(stream_pending_find(group, id, &found), is_there);
        CU_ASSERT_EQUAL(stream_pending_remove(group, id), is_there);
        model->pending[ms].consumer = 0;
        return;
    }
    struct stream_pending pending = {.id = id,
                                     .consumer = consumer,
                                     .delivered_ms = (int64_t)prng_below(prng, 1000),
                                     .deliveries = prng_below(prng, 10)};
    stream_pending_put(group, &pending);
    model->pending[ms] = (struct model_pending){number, pending.delivered_ms, pending.deliveries};
}

static void remove_consumer(struct model_group *model, struct stream_consumer *consumer,
                            uint32_t number)
{
    stream_consumer_remove(consumer);
    model->has_consumer[number] = false;
    for (uint32_t i = 0; i < IDS; i++) {
        if (model->pending[i].consumer == number) {
            model->pending[i].consumer = 0;
        }
    }
}

static void step(struct stream *stream, struct model *model, struct prng *prng)
{
    char name[16];
    uint32_t number = (uint32_t)prng_below(prng, GROUPS);
    struct model_group *model_group = &model->groups[number];
    struct stream_group *group = stream_group_find(stream, name_of(number, name));
    if (group == NULL) {
        group = stream_group_create(stream, name_of(number, name), (struct stream_id){number, 1},
                                    STREAM_READ_UNKNOWN);
        model_group->exists = true;
    } else if (prng_below(prng, 3000) == 0) {
        stream_group_remove(group);
        *model_group = (struct model_group){.exists = false};
        return;
    }
    number = 1 + (uint32_t)prng_below(prng, CONSUMERS);
    struct stream_consumer *consumer = stream_consumer_find(group, name_of(number, name));
    if (consumer == NULL) {
        consumer = stream_consumer_create(group, name_of(number, name), 1);
        model_group->has_consumer[number] = true;
    } else if (prng_below(prng, 1000) == 0) {
        remove_consumer(model_group, consumer, number);
        return;
    }
    int64_t seen_ms = (int64_t)prng_below(prng, 1000);
    stream_consumer_set_times(consumer, seen_ms, seen_ms - seen_ms % 3); /* equal or not */
    change_pending(group, model_group, consumer, number, prng);
}

UNIT_TEST(stream_group, what_is_pending_is_as_in_a_table)
{
    static struct model model;
    uint64_t cursor = 0;
    for (uint64_t seed = 1; seed <= 5; seed++) {
        struct prng prng;
        prng_init(&prng, seed);
        memset(&model, 0, sizeof(model));
        struct container *container = container_create(VALUE_TYPE_STREAM, seed);
        for (uint32_t i = 0; i < STEPS; i++) {
            step(stream_of(container), &model, &prng);
            container = i % 150 == 0 ? move_stream(container, &cursor) : container;
            if (i % 1000 == 0) {
                check_equal(container, &model);
            }
        }
        struct container *copy = container_copy(container, 0);
        check_equal(copy, &model);
        while (!container_free_some(copy, 100)) {
        }
        container_free(container);
    }
}

/* ---- How far a group has read ---- */

static void append(struct stream *stream, uint64_t ms)
{
    struct slice texts[] = {SLICE_LITERAL("f"), SLICE_LITERAL("v")};
    stream_append(stream, (struct stream_id){ms, 0}, texts, 1, &container_limits_default);
}

static int64_t lag_of(const struct stream_group *group)
{
    uint64_t lag = 0;
    return stream_group_lag(group, false, &lag) ? (int64_t)lag : -1;
}

UNIT_TEST(stream_group, lag_is_known_unless_entries_ahead_were_deleted)
{
    struct container *container = container_create(VALUE_TYPE_STREAM, 0);
    struct stream *stream = stream_of(container);
    struct stream_group *group =
        stream_group_create(stream, SLICE_LITERAL("group"), STREAM_ID_MIN, STREAM_READ_UNKNOWN);
    CU_ASSERT_EQUAL(lag_of(group), 0);
    for (uint64_t ms = 1; ms <= 5; ms++) {
        append(stream, ms);
    }
    CU_ASSERT_EQUAL(lag_of(group), 5);
    stream_group_advance(group, (struct stream_id){1, 0}, false);
    CU_ASSERT_EQUAL(stream_group_entries_read(group), 1);
    CU_ASSERT_EQUAL(lag_of(group), 4);
    CU_ASSERT_TRUE(stream_delete(stream, (struct stream_id){3, 0}));
    CU_ASSERT_EQUAL(lag_of(group), -1);
    stream_group_advance(group, (struct stream_id){2, 0}, false);
    CU_ASSERT_EQUAL(stream_group_entries_read(group), STREAM_READ_UNKNOWN);
    stream_group_advance(group, (struct stream_id){5, 0}, false);
    CU_ASSERT_EQUAL(stream_group_entries_read(group), 5);
    CU_ASSERT_EQUAL(lag_of(group), 0);
    container_free(container);
}

/* ---- Damaged bytes ---- */

static struct container *make_small(void)
{
    struct container *container = container_create(VALUE_TYPE_STREAM, 0);
    struct stream *stream = stream_of(container);
    for (uint64_t ms = 1; ms <= 3; ms++) {
        append(stream, ms);
        stream_end_node(stream, &container_limits_default);
    }
    struct stream_group *group =
        stream_group_create(stream, SLICE_LITERAL("group"), (struct stream_id){2, 0}, 2);
    struct stream_consumer *consumer = stream_consumer_create(group, SLICE_LITERAL("a"), 5);
    for (uint64_t ms = 1; ms <= 2; ms++) {
        struct stream_pending pending = {{ms, 0}, consumer, 5, 1};
        stream_pending_put(group, &pending);
    }
    return container;
}

/* Whether bytes are refused, or are just what the stream that they make is encoded as. */
static bool is_refused_or_same(struct slice bytes, bool *is_refused)
{
    struct container *made = NULL;
    struct buf again = {0};
    *is_refused = container_decode(VALUE_TYPE_STREAM, 0, bytes, &made) != RESULT_OK;
    if (!*is_refused) {
        container_encode(made, &again);
    }
    bool is_same = *is_refused || slice_equals(buf_slice(&again), bytes);
    container_free(made);
    buf_deinit(&again);
    return is_same;
}

UNIT_TEST(stream_group, damaged_bytes_are_refused_or_mean_what_they_say)
{
    struct container *container = make_small();
    struct buf bytes = {0};
    bool is_refused = false;
    container_encode(container, &bytes);
    CU_ASSERT_TRUE(is_refused_or_same(buf_slice(&bytes), &is_refused));
    CU_ASSERT_FALSE(is_refused);
    for (size_t size = 0; size < buf_size(&bytes); size++) {
        CU_ASSERT_TRUE(is_refused_or_same(slice_of(bytes.bytes, size), &is_refused));
        CU_ASSERT_TRUE(is_refused);
    }
    uint32_t refused = 0;
    for (size_t i = 0; i < buf_size(&bytes) * 8; i++) {
        bytes.bytes[i / 8] ^= (uint8_t)(1u << (i % 8));
        CU_ASSERT_TRUE(is_refused_or_same(buf_slice(&bytes), &is_refused));
        refused += is_refused;
        bytes.bytes[i / 8] ^= (uint8_t)(1u << (i % 8));
    }
    CU_ASSERT(refused > buf_size(&bytes) * 4);
    buf_deinit(&bytes);
    container_free(container);
}
