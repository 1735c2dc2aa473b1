/* t_list_move.c -- elements from one list to another, and from the first of several that has some:
 * LMOVE, LMOVEM, RPOPLPUSH, LMPOP, their blocking forms, BLPOP and BRPOP.
 */
#include "base/buf.h"
#include "base/bytes.h"
#include "base/min_max.h"
#include "command/collection/list_support.h"
#include "command/command_handlers.h"
#include "command/command_wait.h"
#include "command/list_move.h"

/* The part of the source that moves. */
struct moved_range {
    const struct list_value *list;
    uint64_t first;
    uint64_t count;
};

static void begin_moved(struct list_walk *walk, const struct moved_range *range, bool is_backward)
{
    list_walk_begin(walk, range->list, range->first + (is_backward ? range->count - 1 : 0),
                    is_backward);
}

/* Copies the elements in the order of their pushes, and replies with them in their order in the
 * destination. False: a budget has stopped the command. */
static bool copy_moved(struct command_context *context, const struct list_move *move,
                       const struct moved_range *range, struct buf *copies)
{
    enum { ELEMENT_STEPS = 20 };
    const bool is_one = range->count == 1;
    struct list_walk walk;
    struct slice element = {NULL, 0};
    begin_moved(&walk, range, move->is_reversed != move->to_head);
    for (uint64_t i = 0; i < range->count && list_walk_next(&walk, &element); i++) {
        if (!is_one && (!command_spend(context, ELEMENT_STEPS) ||
                        !command_may_allocate(context, buf_size(copies) + element.size))) {
            return false;
        }
        bytes_put_slice(copies, element);
        command_charge(context, element.size / (METER_BYTES_A_STEP / 4)); /* copied and hashed */
    }
    if (move->has_array) {
        reply_array(context->reply, range->count);
    }
    if (is_one) {
        reply_bulk(context->reply, element);
        return true;
    }
    begin_moved(&walk, range, move->is_reversed);
    for (uint64_t i = 0; i < range->count && list_walk_next(&walk, &element); i++) {
        reply_bulk(context->reply, element);
    }
    return true;
}

/* The elements are pushed before they are removed, which is the order of Redis's events. So a list
 * that is both source and destination never runs empty, and keeps its expiry. */
void handle_lmove(struct command_context *context)
{
    const struct list_value *target = NULL;
    struct moved_range range = {NULL, 0, 0};
    struct list_move move;
    if (!command_read_move(context, &move)) {
        return;
    }
    if (!command_find_list(context, 1, &range.list)) {
        context->miss = COMMAND_MISS_WRONG_TYPE;
        return;
    }
    const uint64_t length = command_list_count(range.list);
    if (length < move.count_min) {
        context->miss = COMMAND_MISS_EMPTY;
        list_move_reply_nothing(&move, context->reply);
        return;
    }
    range.count = min_u64(move.count, length);
    range.first = move.from_head ? 0 : length - range.count;
    struct buf copies = {0};
    if (command_find_list(context, 2, &target) && copy_moved(context, &move, &range, &copies)) {
        const bool is_moved_up =
            move.to_head && slice_equals(context->arguments[1], context->arguments[2]);
        command_list_push(context, 2, move.to_head, buf_slice(&copies));
        command_list_take(context, 1, move.from_head, range.first + (is_moved_up ? range.count : 0),
                          range.count);
    }
    buf_deinit(&copies);
}

/* ---- From the first list that has elements ---- */

static void pop_one(struct command_context *context, bool at_head)
{
    uint32_t keys_end = context->arguments_count - 1;
    int64_t timeout_ms = 0;
    if (!command_read_timeout(context, keys_end, &timeout_ms)) {
        return;
    }
    for (uint32_t i = 1; i < keys_end; i++) {
        const struct list_value *list = NULL;
        if (!command_find_list(context, i, &list)) {
            context->miss = COMMAND_MISS_WRONG_TYPE;
            return;
        }
        if (list != NULL) {
            reply_array(context->reply, 2);
            reply_bulk(context->reply, context->arguments[i]);
            command_list_pop(context, i, at_head, 1);
            return;
        }
    }
    context->miss = COMMAND_MISS_EMPTY;
    reply_null_array(context->reply);
}

void handle_blpop(struct command_context *context)
{
    pop_one(context, true);
}

void handle_brpop(struct command_context *context)
{
    pop_one(context, false);
}

/* Reads LEFT|RIGHT [COUNT count] behind the keys. */
static bool read_pop_options(struct command_context *context, uint32_t argument, bool *at_head,
                             int64_t *count)
{
    if (argument >= context->arguments_count) {
        command_refuse_syntax(context);
        return false;
    }
    *at_head = slice_is_word(context->arguments[argument], "left");
    if (!*at_head && !slice_is_word(context->arguments[argument], "right")) {
        command_refuse_syntax(context);
        return false;
    }
    *count = 1;
    if (argument + 1 == context->arguments_count) {
        return true;
    }
    if (argument + 3 > context->arguments_count ||
        !slice_is_word(context->arguments[argument + 1], "count")) {
        command_refuse_syntax(context);
        return false;
    }
    if (!number_parse_int64(context->arguments[argument + 2], count) || *count < 1) {
        reply_error(context->reply, "ERR count should be greater than 0");
        return false;
    }
    if (argument + 3 != context->arguments_count) {
        command_refuse_syntax(context);
        return false;
    }
    return true;
}

/* What LMPOP and BLMPOP take behind the timeout. */
struct pop_options {
    uint32_t keys_first;
    uint32_t keys_end;
    bool at_head;
    int64_t count;
};

static bool read_options(struct command_context *context, uint32_t numkeys,
                         struct pop_options *options)
{
    int64_t keys = 0;
    if (!number_parse_int64(context->arguments[numkeys], &keys) || keys < 1) {
        reply_error(context->reply, "ERR numkeys should be greater than 0");
        return false;
    }
    uint32_t behind = context->arguments_count;
    options->keys_first = numkeys + 1;
    options->keys_end = keys < behind - numkeys ? numkeys + 1 + (uint32_t)keys : behind;
    return read_pop_options(context, options->keys_end, &options->at_head, &options->count);
}

static void pop_several(struct command_context *context, const struct pop_options *options)
{
    for (uint32_t i = options->keys_first; i < options->keys_end; i++) {
        const struct list_value *list = NULL;
        if (!command_find_list(context, i, &list)) {
            context->miss = COMMAND_MISS_WRONG_TYPE;
            return;
        }
        if (list == NULL) {
            continue;
        }
        uint64_t there = command_list_count(list);
        uint64_t wanted = (uint64_t)options->count < there ? (uint64_t)options->count : there;
        reply_array(context->reply, 2);
        reply_bulk(context->reply, context->arguments[i]);
        reply_array(context->reply, wanted);
        command_list_pop(context, i, options->at_head, wanted);
        return;
    }
    context->miss = COMMAND_MISS_EMPTY;
    reply_null_array(context->reply);
}

void handle_lmpop(struct command_context *context)
{
    struct pop_options options;
    if (read_options(context, 1, &options)) {
        pop_several(context, &options);
    }
}

void handle_blmpop(struct command_context *context)
{
    struct pop_options options;
    int64_t timeout_ms = 0;
    if (read_options(context, 2, &options) && command_read_timeout(context, 1, &timeout_ms)) {
        pop_several(context, &options);
    }
}
