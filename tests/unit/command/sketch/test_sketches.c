/* test_sketches.c -- count-min sketches, top-k and t-digests against exact counts and quantiles. */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/hash.h"
#include "base/level.h"
#include "command/sketch/count_min.h"
#include "command/sketch/t_digest_cache.h"
#include "command/sketch/t_digest_estimate.h"
#include "command/sketch/top_k.h"
#include "kv/keyspace/keyspace_change.h"
#include "lib/unit.h"
#include "unit/command/command_lab.h"

enum { ITEMS = 1000, EVENTS = 10000 };

static struct prng prng;
static const struct command_context context = {.prng = &prng};

static struct container *begin(enum value_type type)
{
    prng_init(&prng, 1);
    return keyspace_create_container(command_lab_open(LEVEL_MODULE_TYPES), type);
}

static void end(struct container *container)
{
    while (!container_free_some(container, UINT32_MAX)) {
    }
    command_lab_close();
}

static double draw_fraction(void)
{
    return (double)(prng_next(&prng) >> 11) * 0x1p-53;
}

/* Item n has a probability of about 1 / n. */
static uint32_t draw_item(void)
{
    return (uint32_t)pow(ITEMS, draw_fraction());
}

/* Items have different lengths, and contain NUL. */
static struct slice text_of(uint32_t item)
{
    static uint8_t bytes[100];
    bytes_set_u32(bytes, item);
    return slice_of(bytes, 4 + item % 90);
}

UNIT_TEST(sketches, count_min_overestimates_within_its_bound)
{
    struct container *container = begin(VALUE_TYPE_CMS);
    struct count_min sketch = {.width = 400, .depth = 7}; /* an error of 0.005 in 1 % of cases */
    struct sketch_draft draft = {.context = &context, .container = container};
    uint32_t exact[ITEMS] = {0};
    count_min_store(&sketch, container);
    for (uint32_t i = 1; i <= EVENTS; i++) {
        const uint32_t item = draw_item();
        exact[item]++;
        (void)count_min_add(&sketch, &draft, text_of(item), 1);
        if (i % 100 == 0) {
            sketch_draft_apply(&draft, container);
        }
    }
    uint32_t too_low = 0;
    uint32_t too_high = 0;
    for (uint32_t item = 0; item < ITEMS; item++) {
        const uint32_t estimate = count_min_add(&sketch, &draft, text_of(item), 0);
        too_low += estimate < exact[item];
        too_high += estimate > exact[item] + EVENTS / 200;
    }
    CU_ASSERT_EQUAL(too_low, 0);
    CU_ASSERT(too_high <= ITEMS / 100);
    end(container);
}

static void open_top(struct top_k *top, struct top_k_shape shape, struct container *container)
{
    top_k_create(&shape, container);
    CU_ASSERT_FATAL(top_k_open(top, &context, container));
}

static void store_top(struct top_k *top, struct container *container)
{
    CU_ASSERT_FATAL(top_k_prepare_store(top));
    top_k_store(top, container);
    top_k_close(top);
    CU_ASSERT_FATAL(top_k_open(top, &context, container));
}

UNIT_TEST(sketches, top_k_finds_the_frequent_items_and_never_overestimates)
{
    struct container *container = begin(VALUE_TYPE_TOP_K);
    struct top_k top;
    uint32_t exact[ITEMS] = {0};
    open_top(&top, (struct top_k_shape){20, 100, 4, 0.9}, container);
    for (uint32_t i = 1; i <= EVENTS; i++) {
        const uint32_t item = draw_item();
        exact[item]++;
        (void)top_k_add(&top, text_of(item), 1);
        if (i % 10 == 0) {
            store_top(&top, container);
        }
    }
    for (uint32_t item = 0; item < ITEMS; item++) {
        const uint32_t estimate = top_k_estimate(&top, text_of(item));
        CU_ASSERT(estimate <= exact[item]);
        if (item >= 1 && item <= 10) {
            CU_ASSERT(top_k_has(&top, text_of(item)) && estimate >= exact[item] * 0.95);
        }
    }
    top_k_close(&top);
    end(container);
}

/* Each new item has the highest count, so it expels the oldest one. */
UNIT_TEST(sketches, top_k_keeps_its_texts_and_reclaims_those_that_it_expels)
{
    enum { K = 50 };
    struct container *container = begin(VALUE_TYPE_TOP_K);
    const struct top_k_shape shape = {K, 20000, 3, 0.5};
    struct top_k top;
    uint32_t rewrites = 0;
    open_top(&top, shape, container);
    for (uint32_t item = 1; item < ITEMS; item++) {
        const struct top_k_entry expelled = top_k_add(&top, text_of(item), item);
        CU_ASSERT_EQUAL(expelled.has_item, item > K);
        CU_ASSERT(item <= K || slice_equals(expelled.item, text_of(item - K)));
        const uint64_t size = block_array_size(container);
        store_top(&top, container);
        rewrites += block_array_size(container) < size;
        CU_ASSERT(block_array_size(container) <= top_k_bytes(&shape) + (uint64_t)K * 220);
    }
    CU_ASSERT(rewrites > 0 && rewrites < ITEMS / K);
    for (uint32_t item = 1; item < ITEMS; item++) {
        CU_ASSERT_EQUAL(top_k_has(&top, text_of(item)), item >= ITEMS - K);
    }
    top_k_close(&top);
    end(container);
}

static int compare_doubles(const void *left, const void *right)
{
    const double a = *(const double *)left;
    const double b = *(const double *)right;
    return (a > b) - (a < b);
}

static double draw_value(uint32_t distribution, uint32_t i)
{
    const double values[] = {draw_fraction(), -log(1 - draw_fraction()), i,
                             /* rising and then falling, which defeats a middle pivot */
                             i < EVENTS / 2 ? i : EVENTS - i + 0.5};
    return values[distribution];
}

static void check_digest(uint32_t distribution, uint32_t compression)
{
    static double exact[EVENTS];
    struct container *container = begin(VALUE_TYPE_T_DIGEST);
    struct t_digest digest = {.context = &context, .compression = compression};
    for (uint32_t i = 0; i < EVENTS; i++) {
        exact[i] = draw_value(distribution, i);
        CU_ASSERT_FATAL(t_digest_add(&digest, (struct centroid){exact[i], 1}));
        if (i % 50 == 0) {
            t_digest_store(&digest, container);
            t_digest_close(&digest);
            CU_ASSERT_FATAL(t_digest_open(&digest, &context, container));
        }
    }
    CU_ASSERT_FATAL(t_digest_compress(&digest));
    qsort(exact, EVENTS, sizeof(*exact), compare_doubles);
    static const uint32_t ranks[] = {10, 100, 1000, 5000, 9000, 9900, 9989};
    for (size_t i = 0; i < sizeof(ranks) / sizeof(*ranks); i++) {
        const double fraction = (double)ranks[i] / EVENTS;
        /* The error in ranks shrinks toward both ends. */
        const uint32_t error = 3 + (uint32_t)(fraction * (1 - fraction) * EVENTS * 8 / compression);
        const double value = t_digest_quantile(&digest, fraction);
        CU_ASSERT(value >= exact[ranks[i] - error] && value <= exact[ranks[i] + error]);
        CU_ASSERT(fabs(t_digest_cdf(&digest, exact[ranks[i]]) * EVENTS - ranks[i]) <= error);
    }
    double sum = 0;
    for (uint32_t i = EVENTS / 10; i < EVENTS * 9 / 10; i++) {
        sum += exact[i];
    }
    CU_ASSERT(fabs(t_digest_trimmed_mean(&digest, 0.1, 0.9) / (sum / (EVENTS * 0.8)) - 1) < 0.01);
    t_digest_close(&digest);
    end(container);
}

UNIT_TEST(sketches, t_digest_estimates_quantiles)
{
    for (uint32_t distribution = 0; distribution < 4; distribution++) {
        check_digest(distribution, 100);
    }
    check_digest(3, 2000);
}

UNIT_TEST(sketches, reads_of_a_t_digest_change_nothing)
{
    const struct keyspace *keyspace = command_lab_open(LEVEL_MODULE_TYPES);
    (void)command_lab_run("TDIGEST.CREATE t COMPRESSION 1");
    (void)command_lab_run("TDIGEST.ADD t 5 4 3 2 1 6 7 8");
    const uint64_t hash = keyspace_content_hash(keyspace);
    (void)command_lab_run("TDIGEST.QUANTILE t 0.5");
    (void)command_lab_run("TDIGEST.TRIMMED_MEAN t 0 1");
    (void)command_lab_run("DUMP t");
    (void)command_lab_run("TDIGEST.MERGE other 1 t");
    (void)command_lab_run("DEL other");
    CU_ASSERT_EQUAL(keyspace_content_hash(keyspace), hash);
    command_lab_close();
}

/* Compresses a stored digest, and returns a hash of the result and of its price. */
static uint64_t summarize(const struct container *container, bool (*compress)(struct t_digest *))
{
    struct meter meter = {.look_at = UINT64_MAX};
    const struct command_context metered = {.meter = &meter};
    struct t_digest digest;
    CU_ASSERT_FATAL(t_digest_open(&digest, &metered, container) && compress(&digest));
    const uint64_t hash =
        hash_bytes(meter.steps + digest.merged + digest.compressions,
                   slice_of(digest.centroids, digest.count * sizeof(struct centroid)));
    t_digest_close(&digest);
    return hash;
}

static bool is_cached(const struct container *container)
{
    static struct centroid centroids[EVENTS];
    struct t_digest digest;
    CU_ASSERT_FATAL(t_digest_open(&digest, &context, container));
    digest.centroids = centroids;
    return t_digest_cache_get(&digest);
}

/* Digests of a size differ only in the middle, so they compete for one slot. */
static void store_digest(struct container *container, uint32_t count, double middle)
{
    struct t_digest digest = {.context = &context, .compression = EVENTS};
    for (uint32_t i = 0; i < count; i++) {
        CU_ASSERT_FATAL(
            t_digest_add(&digest, (struct centroid){i == count / 2 ? middle : i * 37 % count, 1}));
    }
    t_digest_store(&digest, container);
    t_digest_close(&digest);
}

UNIT_TEST(sketches, a_t_digest_is_sorted_once_with_the_same_result_and_price)
{
    struct container *container = begin(VALUE_TYPE_T_DIGEST);
    for (uint32_t i = 0; i < 6; i++) {
        store_digest(container, i < 3 ? 40 : 2000, 1.5 + i);
        const uint64_t expected = summarize(container, t_digest_compress);
        CU_ASSERT_FALSE(is_cached(container));
        CU_ASSERT_EQUAL(summarize(container, t_digest_compress_stored), expected);
        CU_ASSERT(is_cached(container));
        CU_ASSERT_EQUAL(summarize(container, t_digest_compress_stored), expected);
    }
    end(container);
}

UNIT_TEST(sketches, the_cache_of_t_digests_forgets_what_it_overwrites)
{
    static struct centroid filler[64 * 1024];
    struct container *container = begin(VALUE_TYPE_T_DIGEST);
    store_digest(container, 50, 0.5);
    const uint64_t expected = summarize(container, t_digest_compress_stored);
    store_digest(container, 51, 0.5);
    for (uint32_t i = 0; i < 17; i++) {
        t_digest_cache_put(
            &(struct t_digest){.container = container, .centroids = filler, .count = 64 * 1024});
    }
    store_digest(container, 50, 0.5);
    CU_ASSERT_FALSE(is_cached(container));
    CU_ASSERT_EQUAL(summarize(container, t_digest_compress_stored), expected);
    end(container);
}
