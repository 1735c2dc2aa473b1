/* t_zset_algebra.c -- what combines several sorted sets, sets among them: union, intersection and
 * difference, listed, stored and counted.
 */
#include <math.h>

#include "base/mem.h"
#include "base/sort.h"
#include "command/collection/zset_support.h"
#include "command/command_handlers.h"
#include "command/later_commands.h"
#include "command/meter.h"
#include "kv/keyspace/keyspace_limits.h"

enum aggregate { AGGREGATE_SUM, AGGREGATE_MIN, AGGREGATE_MAX, AGGREGATE_COUNT };

struct operand {
    const struct container *container; /* NULL: no such key */
    double weight;
    bool is_set;       /* whose members all count with a score of 1 */
    uint32_t position; /* among the arguments */
};

struct combination {
    const struct command_context *context;
    struct operand *operands;
    uint32_t count;
    enum aggregate aggregate;
    bool weighs; /* takes WEIGHTS and AGGREGATE */
    bool stores; /* and takes no WITHSCORES */
    bool with_scores;
    struct container *result;
    const struct container_limits *limits; /* that it grows by */
};

static bool read_keys(struct command_context *context, uint32_t numkeys,
                      struct combination *combination)
{
    int64_t count = 0;
    if (!command_read_int64(context, numkeys, &count)) {
        return false;
    }
    if (count < 1) {
        reply_error_format(context->reply, "ERR at least 1 input key is needed for '%s' command",
                           context->command->name);
        return false;
    }
    if (count > context->arguments_count - numkeys - 1) {
        command_refuse_syntax(context);
        return false;
    }
    combination->context = context;
    combination->count = (uint32_t)count;
    combination->operands = mem_alloc_zeroed((size_t)count, sizeof(*combination->operands));
    for (uint32_t i = 0; i < combination->count; i++) {
        struct operand *operand = &combination->operands[i];
        const struct item *item = command_find(context, numkeys + 1 + i);
        operand->weight = 1;
        if (item == NULL) {
            continue;
        }
        struct value value = keyspace_item_value(context->keyspace, item);
        operand->is_set = value.type == VALUE_TYPE_SET;
        if (!operand->is_set && value.type != VALUE_TYPE_ZSET) {
            command_refuse_type(context);
            return false;
        }
        operand->container = value.container;
    }
    return true;
}

static bool read_weights(struct command_context *context, uint32_t first,
                         struct combination *combination)
{
    for (uint32_t i = 0; i < combination->count; i++) {
        if (!number_parse_double(context->arguments[first + i], &combination->operands[i].weight)) {
            reply_error(context->reply, "ERR weight value is not a float");
            return false;
        }
    }
    return true;
}

static bool read_aggregate(struct command_context *context, struct slice word,
                           enum aggregate *aggregate)
{
    if (slice_is_word(word, "sum")) {
        *aggregate = AGGREGATE_SUM;
    } else if (slice_is_word(word, "min")) {
        *aggregate = AGGREGATE_MIN;
    } else if (slice_is_word(word, "max")) {
        *aggregate = AGGREGATE_MAX;
    } else if (slice_is_word(word, "count") && command_knows_small_options(context)) {
        *aggregate = AGGREGATE_COUNT;
    } else {
        command_refuse_syntax(context);
        return false;
    }
    return true;
}

static bool read_options(struct command_context *context, uint32_t first,
                         struct combination *combination)
{
    for (uint32_t i = first; i < context->arguments_count; i++) {
        struct slice word = context->arguments[i];
        uint32_t left = context->arguments_count - i - 1;
        if (combination->weighs && left >= combination->count && slice_is_word(word, "weights")) {
            if (!read_weights(context, i + 1, combination)) {
                return false;
            }
            i += combination->count;
        } else if (combination->weighs && left >= 1 && slice_is_word(word, "aggregate")) {
            if (!read_aggregate(context, context->arguments[++i], &combination->aggregate)) {
                return false;
            }
        } else if (!combination->stores && slice_is_word(word, "withscores")) {
            combination->with_scores = true;
        } else {
            command_refuse_syntax(context);
            return false;
        }
    }
    return true;
}

/* ---- Combining ---- */

/* May be NaN, of an infinity and 0. */
static double weigh(const struct operand *operand, const struct element *element)
{
    return operand->weight * (operand->is_set ? 1 : element->score);
}

static double score_of(const struct operand *operand, const struct element *element)
{
    double score = weigh(operand, element);
    return isnan(score) ? 0 : score;
}

static double join(enum aggregate aggregate, double a, double b)
{
    switch (aggregate) {
    case AGGREGATE_MIN:
        return b < a ? b : a;
    case AGGREGATE_MAX:
        return b > a ? b : a;
    case AGGREGATE_SUM:
    case AGGREGATE_COUNT:
        break;
    }
    double sum = a + b;
    return isnan(sum) ? 0 : sum;
}

/* NULL, too, once a budget has stopped the command. */
static const struct element *find(const struct combination *combination, uint32_t i,
                                  struct slice member, struct element *out)
{
    const struct container *container = combination->operands[i].container;
    return command_spend(combination->context,
                         container == NULL ? 1 : meter_lookup_steps(member)) &&
                   container != NULL
               ? elements_find(container, member, out)
               : NULL;
}

static bool has(const struct combination *combination, uint32_t i, struct slice member)
{
    struct element element;
    return find(combination, i, member, &element) != NULL;
}

static void put(const struct combination *combination, struct slice member, double score)
{
    if (command_may_add(combination->context, combination->result, member)) {
        (void)sorted_set_put(sorted_set_of(combination->result), member, score,
                             combination->limits);
    }
}

/* The next element at the price of a step; NULL, too, once a budget has stopped the command. */
static const struct element *next_paid(const struct combination *combination,
                                       struct element_walk *walk)
{
    const struct element *element = element_walk_next(walk);
    return element != NULL && command_spend(combination->context, 1) ? element : NULL;
}

typedef void combine_sets(struct combination *combination);

static uint64_t count_of(const struct operand *operand)
{
    return operand->container == NULL ? 0 : container_count(operand->container);
}

static int compare_operands(const void *left, const void *right)
{
    const struct operand *a = left;
    const struct operand *b = right;
    if (count_of(a) != count_of(b)) {
        return count_of(a) < count_of(b) ? -1 : 1;
    }
    return a->position < b->position ? -1 : 1;
}

/* The order of Redis, which sums of doubles depend on: the smallest first, else as they were given.
 */
static void put_smallest_first(struct combination *combination)
{
    for (uint32_t i = 0; i < combination->count; i++) {
        combination->operands[i].position = i;
    }
    sort_stable(combination->operands, combination->count, sizeof(combination->operands[0]),
                compare_operands);
}

static void unite(struct combination *combination)
{
    put_smallest_first(combination);
    struct sorted_set *result = sorted_set_of(combination->result);
    for (uint32_t i = 0; i < combination->count; i++) {
        const struct operand *operand = &combination->operands[i];
        struct element_walk walk;
        element_walk_begin(&walk, operand->container, 0);
        for (const struct element *element; (element = next_paid(combination, &walk)) != NULL;) {
            struct slice member = element->member;
            double score = score_of(operand, element);
            double before = 0;
            if (sorted_set_score(result, member, &before)) {
                score = join(combination->aggregate, before, score);
            }
            put(combination, member, score);
        }
    }
}

static bool are_all_there(const struct combination *combination)
{
    for (uint32_t i = 0; i < combination->count; i++) {
        if (combination->operands[i].container == NULL) {
            return false;
        }
    }
    return true;
}

static void intersect(struct combination *combination)
{
    if (!are_all_there(combination)) {
        return;
    }
    put_smallest_first(combination);
    const struct operand *smallest = &combination->operands[0];
    struct element_walk walk;
    element_walk_begin(&walk, smallest->container, 0);
    for (const struct element *element; (element = next_paid(combination, &walk)) != NULL;) {
        struct slice member = element->member;
        double score = score_of(smallest, element);
        uint32_t i = 1;
        for (; i < combination->count; i++) {
            struct element other;
            if (find(combination, i, member, &other) == NULL) {
                break;
            }
            /* Unlike a union, as in Redis: a sum with what is no number is 0 as a whole. */
            score = join(combination->aggregate, score, weigh(&combination->operands[i], &other));
        }
        if (i == combination->count) {
            put(combination, member, score);
        }
    }
}

static void subtract(struct combination *combination)
{
    const struct operand *first = &combination->operands[0];
    struct element_walk walk;
    element_walk_begin(&walk, first->container, 0);
    for (const struct element *element; (element = next_paid(combination, &walk)) != NULL;) {
        struct slice member = element->member;
        uint32_t i = 1;
        while (i < combination->count && !has(combination, i, member)) {
            i++;
        }
        if (i == combination->count) {
            put(combination, member, score_of(first, element));
        }
    }
}

/* ---- Commands ---- */

/* Reads and combines; false: has replied with an error. The caller frees operands in either case,
 * and takes over the result. */
static bool run(struct command_context *context, uint32_t numkeys, combine_sets *combine,
                struct combination *combination)
{
    if (!read_keys(context, numkeys, combination) ||
        !read_options(context, numkeys + 1 + combination->count, combination)) {
        return false;
    }
    for (uint32_t i = 0; combination->aggregate == AGGREGATE_COUNT && i < combination->count; i++) {
        combination->operands[i].is_set = true; /* every score counts as 1 */
    }
    combination->result = keyspace_create_container(context->keyspace, VALUE_TYPE_ZSET);
    combination->limits = keyspace_limits(context->keyspace);
    combine(combination);
    if (command_is_stopped(context)) {
        container_free(combination->result);
        return false;
    }
    return true;
}

static void list(struct command_context *context, bool weighs, combine_sets *combine)
{
    struct combination combination = {.weighs = weighs};
    if (run(context, 1, combine, &combination)) {
        const struct sorted_set *result = sorted_set_of_const(combination.result);
        struct sorted_walk walk;
        sorted_walk_begin(&walk, result, 0, false);
        zset_reply_begin(context->reply, command_zset_count(result), combination.with_scores);
        for (const struct element *element; (element = sorted_walk_next(&walk)) != NULL;) {
            zset_reply_member(context, element, combination.with_scores);
        }
        container_free(combination.result);
    }
    mem_free(combination.operands);
}

static void store(struct command_context *context, bool weighs, combine_sets *combine,
                  const char *event)
{
    struct combination combination = {.weighs = weighs, .stores = true};
    if (run(context, 2, combine, &combination)) {
        zset_store(context, 1, combination.result, event);
    }
    mem_free(combination.operands);
}

void handle_zunion(struct command_context *context)
{
    list(context, true, unite);
}

void handle_zinter(struct command_context *context)
{
    list(context, true, intersect);
}

void handle_zdiff(struct command_context *context)
{
    list(context, false, subtract);
}

void handle_zunionstore(struct command_context *context)
{
    store(context, true, unite, "zunionstore");
}

void handle_zinterstore(struct command_context *context)
{
    store(context, true, intersect, "zinterstore");
}

void handle_zdiffstore(struct command_context *context)
{
    store(context, false, subtract, "zdiffstore");
}

static bool read_limit(struct command_context *context, uint32_t first, int64_t *limit)
{
    for (uint32_t i = first; i < context->arguments_count; i += 2) {
        if (!slice_is_word(context->arguments[i], "limit") || i + 1 >= context->arguments_count) {
            command_refuse_syntax(context);
            return false;
        }
        if (!number_parse_int64(context->arguments[i + 1], limit) || *limit < 0) {
            reply_error(context->reply, "ERR LIMIT can't be negative");
            return false;
        }
    }
    return true;
}

void handle_zintercard(struct command_context *context)
{
    struct combination combination = {0};
    int64_t limit = 0;
    int64_t count = 0;
    if (read_keys(context, 1, &combination) && read_limit(context, 2 + combination.count, &limit)) {
        if (are_all_there(&combination)) {
            put_smallest_first(&combination);
            struct element_walk walk;
            element_walk_begin(&walk, combination.operands[0].container, 0);
            for (const struct element *element;
                 (limit == 0 || count < limit) &&
                 (element = next_paid(&combination, &walk)) != NULL;) {
                uint32_t i = 1;
                while (i < combination.count && has(&combination, i, element->member)) {
                    i++;
                }
                count += i == combination.count;
            }
        }
        reply_integer(context->reply, count);
    }
    mem_free(combination.operands);
}
