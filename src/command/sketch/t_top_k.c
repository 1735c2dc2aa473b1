/* t_top_k.c -- the commands of top-k sketches, TOPK.*. */
#include "base/mem.h"
#include "base/pause.h"
#include "base/sort.h"
#include "command/command_handlers.h"
#include "command/rdb/effects.h"
#include "command/sketch/sketch_support.h"
#include "command/sketch/top_k.h"

enum { DEFAULT_WIDTH = 8, DEFAULT_DEPTH = 7, INCREMENT_MAX = 100000 };
#define DEFAULT_DECAY 0.9

/* RedisBloom's text has these spaces. */
#define INCREMENT_ERROR                                                                            \
    "TopK: increment must be an integer greater or equal to 0                            and "     \
    "smaller or equal to 100,000"

/* Replies to a command about an open sketch. */
typedef void action(struct command_context *context, struct top_k *top);

static void run(struct command_context *context, action *act)
{
    const size_t begin = buf_size(context->reply->out);
    const struct container *container =
        sketch_find(context, 1, VALUE_TYPE_TOP_K, "TopK: key does not exist");
    struct top_k top;
    if (container == NULL ||
        !sketch_require_intact(context, top_k_open(&top, context, container))) {
        return;
    }
    act(context, &top);
    if (top.is_damaged) {
        buf_truncate(context->reply->out, begin);
        (void)sketch_require_intact(context, false);
    }
    top_k_close(&top);
}

/* ---- Creating ---- */

static bool read_dimension(struct command_context *context, uint32_t argument, const char *error,
                           uint32_t *out)
{
    uint64_t value = 0;
    const bool is_valid = sketch_parse_range(context->arguments[argument], 1, UINT32_MAX, &value);
    *out = (uint32_t)value;
    return sketch_require(context, is_valid, error);
}

static bool read_options(struct command_context *context, struct top_k_shape *shape)
{
    return read_dimension(context, 3, "TopK: invalid width", &shape->width) &&
           read_dimension(context, 4, "TopK: invalid depth", &shape->depth) &&
           sketch_require(context,
                          number_parse_double(context->arguments[5], &shape->decay) &&
                              shape->decay > 0 && shape->decay <= 1,
                          "TopK: invalid decay value. must be '<= 1' & '> 0'");
}

void handle_topk_reserve(struct command_context *context)
{
    const uint32_t count = context->arguments_count;
    struct top_k_shape shape = {0, DEFAULT_WIDTH, DEFAULT_DEPTH, DEFAULT_DECAY};
    if (sketch_require_count(context, count == 3 || count == 6) &&
        sketch_require(context, command_find(context, 1) == NULL, "TopK: key already exists") &&
        read_dimension(context, 2, "TopK: invalid k", &shape.k) &&
        (count == 3 || read_options(context, &shape)) &&
        sketch_require(context, top_k_bytes(&shape) > 0,
                       "ERR Insufficient memory to create topk data structure") &&
        sketch_may_grow(context, top_k_bytes(&shape))) {
        struct keyspace_change change;
        struct container *container = command_change_begin(context, 1, VALUE_TYPE_TOP_K, &change);
        top_k_create(&shape, container);
        sketch_tell_verbatim(context, container);
        sketch_end_change(context, &change, container);
        reply_ok(context->reply);
    }
}

/* ---- Counting ---- */

/* An item takes one argument, or two with its increment. */
static void add_items(struct command_context *context, struct top_k *top, uint32_t step)
{
    reply_array(context->reply, (context->arguments_count - 2) / step);
    for (uint32_t i = 2; i < context->arguments_count && !top_k_has_failed(top); i += step) {
        uint64_t increment = 1;
        if (step == 2) {
            (void)number_parse_uint64(context->arguments[i + 1], &increment);
        }
        const struct top_k_entry expelled =
            top_k_add(top, context->arguments[i], (uint32_t)increment);
        if (expelled.has_item) {
            reply_bulk(context->reply, expelled.item);
        } else {
            reply_null(context->reply);
        }
    }
    if (top_k_prepare_store(top)) {
        struct keyspace_change change;
        struct container *container = command_change_begin(context, 1, VALUE_TYPE_TOP_K, &change);
        top_k_store(top, container);
        sketch_tell_verbatim(context, container);
        if (top->has_used_randomness && container_as_full(container)->changes > 0) {
            blocks_tell_command(container, EFFECTS_INEXACT, NULL, 0);
        }
        sketch_end_change(context, &change, container);
    }
}

static void add(struct command_context *context, struct top_k *top)
{
    add_items(context, top, 1);
}

void handle_topk_add(struct command_context *context)
{
    run(context, add);
}

static void increase(struct command_context *context, struct top_k *top)
{
    for (uint32_t i = 3; i < context->arguments_count; i += 2) {
        uint64_t increment;
        if (!sketch_parse_range(context->arguments[i], 0, INCREMENT_MAX, &increment)) {
            reply_array(context->reply, 1); /* clients expect this error in an array */
            reply_error(context->reply, INCREMENT_ERROR);
            return;
        }
    }
    add_items(context, top, 2);
}

void handle_topk_incrby(struct command_context *context)
{
    if (sketch_require_count(context, context->arguments_count % 2 == 0)) {
        run(context, increase);
    }
}

/* ---- Reading ---- */

static void reply_for_items(struct command_context *context, struct top_k *top)
{
    reply_array(context->reply, context->arguments_count - 2);
    for (uint32_t i = 2; i < context->arguments_count && !top_k_has_failed(top); i++) {
        if (context->command->id == COMMAND_TOPK_QUERY) {
            reply_boolean(context->reply, top_k_has(top, context->arguments[i]));
        } else {
            reply_integer(context->reply, top_k_estimate(top, context->arguments[i]));
        }
    }
}

void handle_topk_query(struct command_context *context)
{
    run(context, reply_for_items);
}

void handle_topk_count(struct command_context *context)
{
    run(context, reply_for_items);
}

static int compare_keys(const void *left, const void *right)
{
    const uint64_t a = *(const uint64_t *)left;
    const uint64_t b = *(const uint64_t *)right;
    pause_after(PAUSE_NUMBER_BYTES);
    return (a > b) - (a < b);
}

/* Lists by descending count, and equal counts in the order of the heap. */
static void list(struct command_context *context, struct top_k *top)
{
    const bool has_counts = context->arguments_count == 3;
    if (!command_may_allocate(context, top->shape.k * sizeof(uint64_t))) {
        return;
    }
    uint64_t *keys = mem_alloc(top->shape.k * sizeof(uint64_t));
    uint32_t listed = 0;
    for (uint32_t i = 0; i < top->shape.k && command_spend(context, 1); i++) {
        const uint32_t count = top_k_count_at(top, i);
        if (count > 0) {
            keys[listed++] = (uint64_t)(UINT32_MAX - count) << 32 | i;
        }
    }
    if (command_spend(context, sketch_sort_steps(listed))) {
        sort_stable(keys, listed, sizeof(*keys), compare_keys);
    }
    reply_array(context->reply, (uint64_t)listed * (has_counts ? 2 : 1));
    for (uint32_t i = 0; i < listed && !top_k_has_failed(top); i++) {
        const struct top_k_entry entry = top_k_entry_at(top, (uint32_t)keys[i]);
        reply_bulk(context->reply, entry.item);
        if (has_counts) {
            reply_integer(context->reply, entry.count);
        }
    }
    mem_free(keys);
}

void handle_topk_list(struct command_context *context)
{
    const uint32_t count = context->arguments_count;
    if (sketch_require_count(context, count <= 3) &&
        sketch_require(context, count == 2 || slice_is_word(context->arguments[2], "withcount"),
                       "WITHCOUNT keyword expected")) {
        run(context, list);
    }
}

static void describe(struct command_context *context, struct top_k *top)
{
    reply_map(context->reply, 4);
    sketch_reply_field(context->reply, "k", top->shape.k);
    sketch_reply_field(context->reply, "width", top->shape.width);
    sketch_reply_field(context->reply, "depth", top->shape.depth);
    reply_status(context->reply, "decay");
    reply_shortest_double(context->reply, top->shape.decay);
}

void handle_topk_info(struct command_context *context)
{
    run(context, describe);
}
