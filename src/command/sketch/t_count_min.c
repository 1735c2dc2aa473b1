/* t_count_min.c -- the commands of count-min sketches, CMS.*. */
#include <math.h>

#include "base/elementary.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "command/command_handlers.h"
#include "command/sketch/count_min.h"
#include "command/sketch/sketch_support.h"

enum { FIRST_SOURCE = 3 };

/* Returns NULL after replying with an error. */
static const struct container *find(struct command_context *context, uint32_t argument,
                                    struct count_min *out)
{
    const struct container *container =
        sketch_find(context, argument, VALUE_TYPE_CMS, "CMS: key does not exist");
    return container != NULL && sketch_require_intact(context, count_min_open(container, out))
               ? container
               : NULL;
}

/* ---- Creating ---- */

static bool is_absent(struct command_context *context)
{
    return sketch_require(context, command_find(context, 1) == NULL, "CMS: key already exists");
}

static void create(struct command_context *context, uint64_t width, uint64_t depth)
{
    const struct count_min sketch = {.width = width, .depth = depth};
    const uint64_t bytes = count_min_bytes(&sketch);
    if (sketch_require(context, width > 0 && depth > 0 && width <= INT64_MAX / depth,
                       "CMS: invalid init arguments") &&
        sketch_require(context, bytes > 0, "CMS: Insufficient memory to create the key") &&
        sketch_may_grow(context, bytes)) {
        struct keyspace_change change;
        struct container *container = command_change_begin(context, 1, VALUE_TYPE_CMS, &change);
        count_min_store(&sketch, container);
        sketch_tell_verbatim(context, container);
        sketch_end_change(context, &change, container);
        reply_ok(context->reply);
    }
}

void handle_cms_initbydim(struct command_context *context)
{
    uint64_t width = 0;
    uint64_t depth = 0;
    if (is_absent(context) &&
        sketch_require(context, sketch_parse_range(context->arguments[2], 1, INT64_MAX, &width),
                       "CMS: invalid width") &&
        sketch_require(context, sketch_parse_range(context->arguments[3], 1, INT64_MAX, &depth),
                       "CMS: invalid depth")) {
        create(context, width, depth);
    }
}

static bool parse_fraction(struct slice text, double *out)
{
    return number_parse_double(text, out) && *out > 0 && *out < 1;
}

/* Rounds up; 0 if the result is not a positive 64-bit integer. */
static uint64_t to_dimension(double value)
{
    return value > 0 && value < 0x1p63 ? (uint64_t)ceil(value) : 0;
}

void handle_cms_initbyprob(struct command_context *context)
{
    double error = 0;
    double probability = 0;
    if (is_absent(context) &&
        sketch_require(context, parse_fraction(context->arguments[2], &error),
                       "CMS: invalid overestimation value") &&
        sketch_require(context, parse_fraction(context->arguments[3], &probability),
                       "CMS: invalid prob value")) {
        /* RedisBloom computes the depth in single precision, which shows near powers of 2. */
        const float depth =
            (float)elementary_log10((float)probability) / (float)elementary_log10(0.5);
        create(context, to_dimension(2 / error), to_dimension(depth));
    }
}

/* ---- Counting ---- */

static bool check_increments(struct command_context *context)
{
    for (uint32_t i = 3; i < context->arguments_count; i += 2) {
        int64_t increment = 0;
        if (!sketch_require(context, number_parse_int64(context->arguments[i], &increment),
                            "CMS: Cannot parse number") ||
            !sketch_require(context, increment >= 0, "CMS: Number cannot be negative")) {
            return false;
        }
    }
    return true;
}

void handle_cms_incrby(struct command_context *context)
{
    struct count_min sketch;
    struct sketch_draft draft = {.context = context};
    if (!sketch_require_count(context, context->arguments_count % 2 == 0) ||
        (draft.container = find(context, 1, &sketch)) == NULL || !check_increments(context)) {
        return;
    }
    reply_array(context->reply, context->arguments_count / 2 - 1);
    for (uint32_t i = 2; i < context->arguments_count && !command_is_stopped(context); i += 2) {
        uint64_t increment = 0;
        (void)number_parse_uint64(context->arguments[i + 1], &increment);
        const uint32_t count = count_min_add(&sketch, &draft, context->arguments[i], increment);
        if (sketch_require(context, count < UINT32_MAX, "CMS: INCRBY overflow")) {
            reply_integer(context->reply, count);
        }
    }
    if (!command_is_stopped(context)) {
        struct keyspace_change change;
        struct container *container = command_change_begin(context, 1, VALUE_TYPE_CMS, &change);
        sketch_draft_apply(&draft, container);
        count_min_store(&sketch, container);
        sketch_tell_verbatim(context, container);
        sketch_end_change(context, &change, container);
    }
    sketch_draft_deinit(&draft);
}

void handle_cms_query(struct command_context *context)
{
    struct count_min sketch;
    struct sketch_draft draft = {.context = context, .container = find(context, 1, &sketch)};
    if (draft.container == NULL) {
        return;
    }
    reply_array(context->reply, context->arguments_count - 2);
    for (uint32_t i = 2; i < context->arguments_count && !command_is_stopped(context); i++) {
        reply_integer(context->reply, count_min_add(&sketch, &draft, context->arguments[i], 0));
    }
}

void handle_cms_info(struct command_context *context)
{
    struct count_min sketch;
    if (find(context, 1, &sketch) != NULL) {
        reply_map(context->reply, 3);
        sketch_reply_field(context->reply, "width", sketch.width);
        sketch_reply_field(context->reply, "depth", sketch.depth);
        sketch_reply_field(context->reply, "count", sketch.total);
    }
}

/* ---- Merging ---- */

struct source {
    const struct container *container;
    int64_t total;
    int64_t weight;
};

/* Returns the number of sources, or 0 after replying with an error. */
static uint32_t count_sources(struct command_context *context)
{
    const uint32_t rest = context->arguments_count - FIRST_SOURCE;
    int64_t count = 0;
    if (!sketch_require(context, number_parse_int64(context->arguments[2], &count),
                        "CMS: invalid numkeys") ||
        !sketch_require(context, count > 0, "CMS: Number of keys must be positive")) {
        return 0;
    }
    if (count == rest || (rest % 2 == 1 && count == rest / 2 &&
                          slice_is_word(context->arguments[FIRST_SOURCE + count], "weights"))) {
        return (uint32_t)count;
    }
    bool has_weights = false;
    for (uint32_t i = FIRST_SOURCE; i < context->arguments_count; i++) {
        has_weights |= slice_is_word(context->arguments[i], "weights");
    }
    reply_error(context->reply,
                has_weights ? "CMS: wrong number of keys/weights" : "CMS: wrong number of keys");
    return 0;
}

static bool find_sources(struct command_context *context, const struct count_min *target,
                         struct source *sources, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        const uint32_t weight_at = FIRST_SOURCE + count + 1 + i;
        struct count_min sketch;
        sources[i].weight = 1;
        if (!sketch_require(
                context,
                weight_at >= context->arguments_count ||
                    number_parse_int64(context->arguments[weight_at], &sources[i].weight),
                "CMS: invalid weight value") ||
            (sources[i].container = find(context, FIRST_SOURCE + i, &sketch)) == NULL ||
            !sketch_require(context, sketch.width == target->width && sketch.depth == target->depth,
                            "CMS: width/depth is not equal")) {
            return false;
        }
        sources[i].total = (int64_t)sketch.total;
    }
    return true;
}

static bool add_product(int64_t *sum, int64_t value, int64_t weight)
{
    int64_t product;
    return !__builtin_mul_overflow(value, weight, &product) &&
           !__builtin_add_overflow(*sum, product, sum);
}

/* Appends the weighted sums of the next counters, at most a block of them. Weights may be negative,
 * but a sum may not. False: a sum is out of range, or the command is stopped. */
static bool sum_counters(const struct command_context *context, const struct source *sources,
                         uint32_t count, struct buf *out)
{
    const uint64_t offset = COUNT_MIN_HEADER_BYTES + buf_size(out);
    const size_t size =
        min_u64(BLOCK_ARRAY_BLOCK_BYTES, block_array_size(sources[0].container) - offset);
    const size_t counters = size / SKETCH_WORD_BYTES;
    int64_t sums[BLOCK_ARRAY_BLOCK_BYTES / SKETCH_WORD_BYTES] = {0};
    uint8_t *bytes = buf_reserve(out, size);
    bool is_valid = true;
    for (uint32_t source = 0; source < count; source++) {
        if (!command_spend(context, METER_LOOKUP_STEPS + counters)) {
            return false;
        }
        block_array_read(sources[source].container, offset, bytes, size);
        for (size_t i = 0; i < counters; i++) {
            is_valid &= add_product(&sums[i], bytes_read_u32(bytes + i * SKETCH_WORD_BYTES),
                                    sources[source].weight);
        }
    }
    for (size_t i = 0; i < counters; i++) {
        is_valid &= sums[i] >= 0 && sums[i] <= UINT32_MAX;
        bytes_set_u32(bytes + i * SKETCH_WORD_BYTES, (uint32_t)sums[i]);
    }
    buf_commit(out, size);
    return is_valid;
}

static void merge(struct command_context *context, struct count_min *target,
                  const struct source *sources, uint32_t count)
{
    const uint64_t size = count_min_bytes(target) - COUNT_MIN_HEADER_BYTES;
    struct buf counters = {0};
    int64_t total = 0;
    bool is_valid = true;
    if (!command_may_allocate(context, size) || !command_spend(context, size / SKETCH_WORD_BYTES)) {
        return;
    }
    (void)buf_reserve_sparingly(&counters, size);
    for (uint32_t i = 0; i < count; i++) {
        is_valid &= add_product(&total, sources[i].total, sources[i].weight);
    }
    while (is_valid && buf_size(&counters) < size) {
        is_valid = sum_counters(context, sources, count, &counters);
    }
    if (sketch_require(context, is_valid && total >= 0, "CMS: MERGE overflow")) {
        struct keyspace_change change;
        struct container *container = command_change_begin(context, 1, VALUE_TYPE_CMS, &change);
        target->total = (uint64_t)total;
        count_min_store(target, container);
        block_array_write(container, COUNT_MIN_HEADER_BYTES, buf_slice(&counters));
        sketch_end_change(context, &change, container);
        reply_ok(context->reply);
    }
    buf_deinit(&counters);
}

void handle_cms_merge(struct command_context *context)
{
    struct count_min target;
    const uint32_t count = find(context, 1, &target) == NULL ? 0 : count_sources(context);
    if (count > 0) {
        struct source *sources = mem_alloc_zeroed(count, sizeof(*sources));
        if (find_sources(context, &target, sources, count)) {
            merge(context, &target, sources, count);
        }
        mem_free(sources);
    }
}
