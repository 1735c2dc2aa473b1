/* json_path_operand.c -- the paths, literals and functions that a filter compares. */
#include "base/mem.h"
#include "command/json/json_path_evaluation.h"

enum {
    /* Of all operands together. That memory needs no check: see command_may_allocate. */
    LISTED_MAX = 512 * 1024,
    LISTED_STEPS = 3,
    FUNCTION_STEPS = 6,
    COUNTED_BYTES_A_STEP = 8,
};

/* The quirks keep the steps of level 5, and RedisJSON's meaning of a nested "$". */
struct memo *json_operand_memo(struct evaluation *evaluation, const struct path_node *node)
{
    if (node->is_relative || has_quirk(evaluation, QUIRK_OLD_COMPARISONS) ||
        has_quirk(evaluation, QUIRK_REDISJSON)) {
        return NULL;
    }
    if (evaluation->memos == NULL) {
        const uint32_t count = evaluation->search->path->count;
        evaluation->memos = mem_alloc_zeroed(count, sizeof(struct memo));
        (void)pay(evaluation, count);
    }
    return &evaluation->memos[node - evaluation->nodes];
}

static void walk_operand(const struct walk *walk, const struct path_node *node,
                         struct json_node current)
{
    struct evaluation *evaluation = walk->evaluation;
    const struct json_node root = evaluation->root;
    const struct json_trail start = {.child.value = node->kind == PATH_ROOT ? root : current};
    evaluation->root = has_quirk(evaluation, QUIRK_REDISJSON) ? start.child.value : root;
    (void)json_path_follow(walk, node->next, &start);
    evaluation->root = root;
}

bool json_operand_read(struct evaluation *evaluation, struct operand *operand, struct buf *text)
{
    struct path_scalar *scalar = &operand->scalar;
    if (operand->count != 1 || operand->is_literal) {
        return operand->count == 1;
    }
    scalar->kind = json_kind_of(operand->node);
    if (scalar->kind == JSON_KIND_STRING) {
        if (!pay(evaluation, json_count(operand->node) / METER_BYTES_A_STEP)) {
            return false;
        }
        scalar->text = json_get_string(operand->node, text);
    } else if (scalar->kind == JSON_KIND_BOOLEAN) {
        scalar->integer = json_get_boolean(operand->node);
    } else if (scalar->kind == JSON_KIND_INTEGER) {
        scalar->integer = json_get_integer(operand->node);
    } else if (scalar->kind == JSON_KIND_UNSIGNED) {
        scalar->large = json_get_unsigned(operand->node);
    } else if (scalar->kind == JSON_KIND_DOUBLE) {
        scalar->real = json_get_double(operand->node);
    }
    return true;
}

/* ---- Finding the value ---- */

static bool note_operand(void *argument, const struct json_trail *match)
{
    struct operand *operand = argument;
    operand->node = match->child.value;
    return ++operand->count < 2;
}

static bool count_match(void *count, const struct json_trail *match)
{
    (void)match;
    ++*(int64_t *)count;
    return true;
}

static struct operand operand_of_integer(int64_t integer)
{
    return (struct operand){1, true, .scalar = {JSON_KIND_INTEGER, .integer = integer}};
}

/* The characters of a string, or the children of an array or object. */
static struct operand find_length(struct evaluation *evaluation, struct operand argument)
{
    if (!json_operand_read(evaluation, &argument, &evaluation->texts[0]) ||
        argument.scalar.kind < JSON_KIND_STRING) {
        return (struct operand){0};
    }
    if (argument.scalar.kind != JSON_KIND_STRING) {
        (void)pay(evaluation, json_lookup_steps(argument.node));
        return operand_of_integer(json_count(argument.node));
    }
    const struct slice text = argument.scalar.text;
    int64_t count = 0;
    for (size_t i = 0; i < text.size; i++) {
        count += (text.bytes[i] & 0xc0) != 0x80;
    }
    (void)pay(evaluation, text.size / COUNTED_BYTES_A_STEP);
    return operand_of_integer(count);
}

static struct operand call(struct evaluation *evaluation, const struct path_node *function,
                           struct json_node current)
{
    const struct path_node *argument = &evaluation->nodes[function->child];
    if (function->kind == PATH_COUNT) {
        int64_t count = 0;
        walk_operand(&(struct walk){evaluation, 0, count_match, &count}, argument, current);
        return operand_of_integer(count);
    }
    const struct operand found = json_operand_find(evaluation, argument, current);
    return function->kind == PATH_LENGTH ? find_length(evaluation, found)
           : found.count == 1            ? found
                                         : (struct operand){0};
}

struct operand json_operand_find(struct evaluation *evaluation, const struct path_node *node,
                                 struct json_node current)
{
    struct operand operand = {0};
    if (node->kind == PATH_LITERAL) {
        return (struct operand){.count = 1, .is_literal = true, .scalar = node->literal};
    }
    if (node->kind == PATH_PATTERN) {
        return operand;
    }
    struct memo *memo = json_operand_memo(evaluation, node);
    if (memo != NULL && memo->is_known) {
        return memo->operand;
    }
    if (node->kind < PATH_LENGTH) {
        walk_operand(&(struct walk){evaluation, 0, note_operand, &operand}, node, current);
    } else if (pay(evaluation, FUNCTION_STEPS)) {
        operand = call(evaluation, node, current);
    }
    if (memo != NULL) {
        *memo = (struct memo){.is_known = true, .operand = operand};
    }
    return operand;
}

/* ---- Visiting several values ---- */

struct listing {
    struct evaluation *evaluation;
    struct memo *memo;
};

static bool list_match(void *argument, const struct json_trail *match)
{
    const struct listing *listing = argument;
    struct memo *memo = listing->memo;
    if (listing->evaluation->listed == LISTED_MAX) {
        listing->evaluation->listed -= memo->count;
        mem_free(memo->matches);
        memo->matches = NULL;
        return false;
    }
    listing->evaluation->listed++;
    memo->matches = mem_grow(memo->matches, memo->count, &memo->capacity, sizeof(*memo->matches));
    memo->matches[memo->count++] = match->child.value;
    return true;
}

void json_operand_visit(const struct walk *walk, const struct path_node *node,
                        struct json_node current)
{
    struct evaluation *evaluation = walk->evaluation;
    struct memo *memo = json_operand_memo(evaluation, node);
    if (memo != NULL && !memo->is_listed) {
        memo->is_listed = true;
        walk_operand(&(struct walk){evaluation, 0, list_match, &(struct listing){evaluation, memo}},
                     node, current);
    }
    if (memo == NULL || memo->matches == NULL) {
        walk_operand(walk, node, current);
        return;
    }
    for (uint32_t i = 0; i < memo->count && pay(evaluation, LISTED_STEPS); i++) {
        if (!walk->visit(walk->argument, &(struct json_trail){.child.value = memo->matches[i]})) {
            return;
        }
    }
}
