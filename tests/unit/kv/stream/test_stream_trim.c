/* test_stream_trim.c -- trimming with regard to consumer groups, against a walk over all entries.
 */
#include "base/mem.h"
#include "base/prng.h"
#include "kv/stream/stream_group.h"
#include "kv/types/container_types.h"
#include "lib/unit.h"
#include "unit/kv/stream/stream_moves.h"

enum { STEPS = 20000, ENTRIES_MAX = 300, NODE_ENTRIES = 7, TIMES = 50 };

#define CONSUMER SLICE_LITERAL("c")

static void append(struct stream *stream)
{
    struct container_limits limits = container_limits_default;
    struct slice texts[] = {SLICE_LITERAL("f"), SLICE_LITERAL("v")};
    struct stream_id id = stream_head(stream)->last_id;
    limits.stream_entries_max = NODE_ENTRIES;
    id.ms++;
    stream_append(stream, id, texts, 1, &limits);
}

/* A consumer reads the next entry; half of them are acknowledged at once. */
static void read_one(struct stream *stream, struct stream_group *group, struct prng *prng)
{
    struct stream_entry entry;
    struct stream_walk walk;
    struct stream_id first = stream_group_last_id(group);
    (void)stream_id_step_up(&first);
    stream_walk_begin(&walk, stream, first, STREAM_ID_MAX, false);
    if (!stream_walk_next(&walk, &entry)) {
        return;
    }
    stream_group_advance(group, entry.id, true);
    struct stream_consumer *consumer = stream_consumer_find(group, CONSUMER);
    if (prng_below(prng, 2) == 0) {
        struct stream_pending pending = {
            entry.id, consumer == NULL ? stream_consumer_create(group, CONSUMER, 1) : consumer,
            (int64_t)prng_below(prng, TIMES), 1};
        stream_pending_put(group, &pending);
    }
}

static void acknowledge(struct stream_group *group, struct prng *prng)
{
    struct stream_pending pending;
    struct stream_id from = {prng_below(prng, stream_group_last_id(group).ms + 1), 0};
    if (stream_pending_from(group, from, &pending)) {
        (void)stream_pending_remove(group, pending.id);
    }
}

static struct stream_id last_id_there(const struct stream *stream)
{
    struct stream_entry entry;
    struct stream_walk walk;
    stream_walk_begin(&walk, stream, STREAM_ID_MIN, STREAM_ID_MAX, true);
    return stream_walk_next(&walk, &entry) ? entry.id : (struct stream_id){1, 0};
}

static void step(struct stream *stream, struct prng *prng)
{
    struct slice name = prng_below(prng, 2) == 0 ? SLICE_LITERAL("a") : SLICE_LITERAL("b");
    struct stream_group *group = stream_group_find(stream, name);
    uint64_t what = prng_below(prng, 1000);
    if (group == NULL) {
        (void)stream_group_create(stream, name, STREAM_ID_MIN, 0);
    } else if (what < 300) {
        if (stream_head(stream)->length < ENTRIES_MAX) {
            append(stream);
        }
    } else if (what < 700) {
        read_one(stream, group, prng);
    } else if (what < 990) {
        acknowledge(group, prng);
    } else if (what < 994) {
        (void)stream_delete(stream, stream_head(stream)->last_id);
    } else if (what < 996) {
        struct stream_head head = *stream_head(stream);
        head.last_id = last_id_there(stream); /* IDs that were deleted come again */
        stream_set_head(stream, &head);
    } else if (what < 998 && stream_consumer_find(group, CONSUMER) != NULL) {
        stream_consumer_remove(stream_consumer_find(group, CONSUMER));
    } else if (what == 999) {
        stream_group_remove(group);
    }
}

static struct stream_trim draw_trim(const struct stream *stream, struct prng *prng)
{
    const struct stream_head *head = stream_head(stream);
    bool is_about = prng_below(prng, 3) == 0;
    return (struct stream_trim){.references = STREAM_REFERENCES_DECIDE,
                                .is_by_id = prng_below(prng, 2) == 0,
                                .is_about = is_about,
                                .length_max = prng_below(prng, head->length + 1),
                                .id_min = {prng_below(prng, head->last_id.ms + 2), 0},
                                .removed_max = is_about ? prng_below(prng, 20) : 0};
}

/* Notes which entries are to go: all that may, unless it is about. Returns how many there were. */
static uint32_t foretell(const struct stream *stream, const struct stream_trim *trim,
                         struct stream_id *ids, bool *goes)
{
    struct stream_entry entry;
    struct stream_walk walk;
    uint32_t count = 0;
    uint64_t left = stream_head(stream)->length;
    stream_walk_begin(&walk, stream, STREAM_ID_MIN, STREAM_ID_MAX, false);
    while (stream_walk_next(&walk, &entry)) {
        bool is_wanted = trim->is_by_id ? stream_id_compare(entry.id, trim->id_min) < 0
                                        : left > trim->length_max;
        ids[count] = entry.id;
        goes[count] = is_wanted && !stream_is_referred_to(stream, entry.id);
        left -= goes[count++];
    }
    return count;
}

static void check_trim(struct stream *stream, const struct stream_trim *trim)
{
    static struct stream_id ids[ENTRIES_MAX];
    static bool goes[ENTRIES_MAX];
    uint32_t count = foretell(stream, trim, ids, goes);
    uint64_t removed = stream_trim(stream, trim);
    CU_ASSERT_EQUAL(stream_head(stream)->length, count - removed);
    for (uint32_t i = 0; i < count; i++) {
        bool is_there = stream_find(stream, ids[i], NULL);
        CU_ASSERT_TRUE(trim->is_about ? is_there || goes[i] : is_there != goes[i]);
    }
}

/* What was looked at before is not in a copy. */
static void check_as_copy(struct container *container, const struct stream_trim *trim)
{
    struct buf bytes = {0};
    struct buf copy_bytes = {0};
    struct container *copy = container_copy(container, 0);
    check_trim(stream_of(container), trim);
    (void)stream_trim(stream_of(copy), trim);
    container_encode(container, &bytes);
    container_encode(copy, &copy_bytes);
    CU_ASSERT_TRUE_FATAL(slice_equals(buf_slice(&bytes), buf_slice(&copy_bytes)));
    buf_deinit(&bytes);
    buf_deinit(&copy_bytes);
    container_free(copy);
}

static void check_random_trims(uint32_t seeds)
{
    uint64_t cursor = 0;
    for (uint64_t seed = 1; seed <= seeds; seed++) {
        struct prng prng;
        prng_init(&prng, seed);
        struct container *container = container_create(VALUE_TYPE_STREAM, seed);
        append(stream_of(container));
        for (uint32_t i = 0; i < STEPS; i++) {
            step(stream_of(container), &prng);
            if (i % 10 == 0) {
                struct stream_trim trim = draw_trim(stream_of(container), &prng);
                check_as_copy(container, &trim);
                container = move_stream(container, &cursor);
            }
        }
        container_free(container);
    }
}

UNIT_TEST(stream_trim, takes_what_no_group_refers_to_with_one_seed)
{
    check_random_trims(1);
}

UNIT_TEST_LARGE(stream_trim, takes_what_no_group_refers_to)
{
    check_random_trims(5);
}

/* ---- What is idle ---- */

/* How many entries would stand before a pending one: a walk over all. */
static uint64_t count_before(const struct stream *stream, const struct stream_group *group,
                             const struct stream_pending *idle)
{
    struct stream_pending pending = {.id = STREAM_ID_MIN};
    uint64_t count = 0;
    while (stream_pending_from(group, pending.id, &pending)) {
        bool is_before = pending.delivered_ms < idle->delivered_ms ||
                         (pending.delivered_ms == idle->delivered_ms &&
                          stream_id_compare(pending.id, idle->id) < 0);
        count += is_before && stream_find(stream, pending.id, NULL);
        (void)stream_id_step_up(&pending.id);
    }
    return count;
}

static void check_idle(const struct stream *stream, const struct stream_group *group,
                       struct prng *prng)
{
    struct stream_pending *idle = NULL;
    struct stream_pending end = {.id = STREAM_ID_MIN,
                                 .delivered_ms = (int64_t)prng_below(prng, TIMES + 1)};
    uint64_t count_max = prng_below(prng, 5);
    uint64_t expected = count_before(stream, group, &end);
    uint64_t count = stream_pending_list_idle(group, end.delivered_ms, count_max, &idle);
    CU_ASSERT_EQUAL_FATAL(count, count_max > 0 && count_max < expected ? count_max : expected);
    for (uint64_t i = 0; i < count; i++) {
        CU_ASSERT_TRUE(stream_find(stream, idle[i].id, NULL));
        CU_ASSERT_EQUAL(count_before(stream, group, &idle[i]), i);
    }
    mem_free(idle);
}

UNIT_TEST(stream_trim, lists_what_has_been_pending_for_longest)
{
    for (uint64_t seed = 1; seed <= 5; seed++) {
        struct prng prng;
        prng_init(&prng, seed);
        struct container *container = container_create(VALUE_TYPE_STREAM, seed);
        struct stream *stream = stream_of(container);
        append(stream);
        for (uint32_t i = 0; i < STEPS; i++) {
            step(stream, &prng);
            if (i % 10 == 0 && stream_groups_count(stream) > 0) {
                check_idle(stream, stream_group_at(stream, 0), &prng);
            }
        }
        container_free(container);
    }
}

/* ---- DELREF ---- */

UNIT_TEST(stream_trim, ends_what_is_pending_for_entries_that_went)
{
    struct container *container = container_create(VALUE_TYPE_STREAM, 0);
    struct stream *stream = stream_of(container);
    struct stream_group *group = stream_group_create(stream, SLICE_LITERAL("a"), STREAM_ID_MIN, 0);
    struct stream_consumer *consumer = stream_consumer_create(group, CONSUMER, 1);
    for (uint64_t ms = 1; ms <= 20; ms++) {
        append(stream);
        struct stream_pending pending = {{ms, 0}, consumer, 1, 1};
        stream_pending_put(group, &pending);
    }
    struct stream_trim trim = {
        .references = STREAM_REFERENCES_GO, .is_about = true, .length_max = 10};
    CU_ASSERT_EQUAL(stream_trim(stream, &trim), NODE_ENTRIES);
    CU_ASSERT_EQUAL(stream_group_pending_count(group), 20 - NODE_ENTRIES);
    trim = (struct stream_trim){.references = STREAM_REFERENCES_GO};
    CU_ASSERT_EQUAL(stream_trim(stream, &trim), 20 - NODE_ENTRIES);
    CU_ASSERT_EQUAL(stream_consumer_pending_count(consumer), 0);
    CU_ASSERT_EQUAL(container_count(container), 3);
    container_free(container);
}
