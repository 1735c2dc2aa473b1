/* json_path_filter.c -- decides whether a filter's condition holds for a value. */
#include "base/mem.h"
#include "base/min_max.h"
#include "command/json/json_path_evaluation.h"
#include "command/json/regex.h"

enum { CONDITION_STEPS = 6 };

/* The last pattern that came from the document, and its program if it is valid. */
struct kept_pattern {
    bool is_set;
    enum path_matcher matcher;
    struct buf text;
    struct regex *regex;
};

static uint32_t outcome_of(bool is_less, bool is_greater)
{
    return is_less ? PATH_LESS : is_greater ? PATH_GREATER : PATH_EQUAL;
}

static bool is_number(const struct path_scalar *scalar)
{
    return scalar->kind == JSON_KIND_INTEGER || scalar->kind == JSON_KIND_UNSIGNED ||
           scalar->kind == JSON_KIND_DOUBLE;
}

static double round_number(const struct path_scalar *number)
{
    return number->kind == JSON_KIND_INTEGER    ? (double)number->integer
           : number->kind == JSON_KIND_UNSIGNED ? (double)number->large
                                                : number->real;
}

__extension__ typedef __int128 wide_integer;

/* A double must have the value of a rounded 64-bit integer. */
static wide_integer widen_number(const struct path_scalar *number)
{
    return number->kind == JSON_KIND_INTEGER    ? number->integer
           : number->kind == JSON_KIND_UNSIGNED ? (wide_integer)number->large
                                                : (wide_integer)number->real;
}

/* Rounding keeps the order of numbers, but can make different ones equal. */
static uint32_t compare_numbers(const struct path_scalar *a, const struct path_scalar *b,
                                bool is_exact)
{
    const double x = round_number(a);
    const double y = round_number(b);
    const bool refines = is_exact ? a->kind != JSON_KIND_DOUBLE || b->kind != JSON_KIND_DOUBLE
                                  : a->kind == JSON_KIND_INTEGER && b->kind == JSON_KIND_INTEGER;
    return x == y && refines
               ? outcome_of(widen_number(a) < widen_number(b), widen_number(b) < widen_number(a))
               : outcome_of(x < y, y < x);
}

static uint32_t compare_scalars(struct evaluation *evaluation, const struct path_scalar *a,
                                const struct path_scalar *b, bool is_exact)
{
    if (is_number(a) && is_number(b)) {
        return compare_numbers(a, b, is_exact);
    }
    if (a->kind != b->kind) {
        return PATH_UNORDERED;
    }
    if (a->kind == JSON_KIND_STRING) {
        const int order = slice_compare(a->text, b->text);
        (void)pay(evaluation, min_u64(a->text.size, b->text.size) / METER_BYTES_A_STEP);
        return outcome_of(order < 0, 0 < order);
    }
    return a->kind == JSON_KIND_NULL || a->integer == b->integer ? PATH_EQUAL
           : is_exact                                            ? PATH_UNORDERED
                      : outcome_of(a->integer < b->integer, b->integer < a->integer);
}

/* Deep equality in which 1 equals 1.0, unlike that of json_equals. */
static bool are_equal(struct evaluation *evaluation, struct json_node a, struct json_node b)
{
    const enum json_kind kind = json_kind_of(a);
    if (!pay(evaluation, VISIT_STEPS)) {
        return false;
    }
    if (kind < JSON_KIND_ARRAY || kind != json_kind_of(b)) {
        struct operand x = {.count = 1, .node = a};
        struct operand y = {.count = 1, .node = b};
        return json_operand_read(evaluation, &x, &evaluation->texts[0]) &&
               json_operand_read(evaluation, &y, &evaluation->texts[1]) &&
               compare_scalars(evaluation, &x.scalar, &y.scalar, true) == PATH_EQUAL;
    }
    bool is_equal = pay(evaluation, json_lookup_steps(a) + json_lookup_steps(b)) &&
                    json_count(a) == json_count(b);
    struct json_iterator in_a = json_iterate(a, 0);
    struct json_iterator in_b = json_iterate(b, 0);
    struct json_child x;
    struct json_child y;
    while (is_equal && json_next(&in_a, &x) && json_next(&in_b, &y)) {
        if (kind == JSON_KIND_OBJECT && !are_equal(evaluation, x.name, y.name)) {
            is_equal = pay(evaluation, json_lookup_steps(b)) &&
                       json_find(b, json_get_string(x.name, &evaluation->texts[0]), &y);
        }
        is_equal = is_equal && are_equal(evaluation, x.value, y.value);
    }
    return is_equal;
}

static bool are_identical(struct evaluation *evaluation, struct json_node a, struct json_node b)
{
    uint64_t left = evaluation->steps_left;
    const bool is_equal = json_equals(a, b, &left);
    return pay(evaluation, evaluation->steps_left - left) && is_equal;
}

/* Whether two values, which json_operand_read has read, have one of these outcomes. */
static bool have_outcome(struct evaluation *evaluation, const struct operand *a,
                         const struct operand *b, uint32_t outcomes)
{
    const bool is_exact = !has_quirk(evaluation, QUIRK_OLD_COMPARISONS) ||
                          (has_quirk(evaluation, QUIRK_REDISJSON) && outcomes == PATH_EQUAL &&
                           !a->is_literal && !b->is_literal);
    if (a->scalar.kind < JSON_KIND_ARRAY || a->scalar.kind != b->scalar.kind) {
        return (outcomes & compare_scalars(evaluation, &a->scalar, &b->scalar, is_exact)) != 0;
    }
    return is_exact ? (outcomes & PATH_EQUAL) != 0 && are_equal(evaluation, a->node, b->node)
                    : outcomes == PATH_EQUAL && are_identical(evaluation, a->node, b->node);
}

/* As in RedisJSON, an invalid pattern in a document matches nothing. */
static struct regex *compile_pattern(struct evaluation *evaluation,
                                     const struct path_node *condition, struct slice pattern)
{
    if (evaluation->patterns == NULL) {
        evaluation->patterns = mem_alloc_zeroed(PATH_PATTERN_SLOTS, sizeof(struct kept_pattern));
    }
    struct kept_pattern *kept = &evaluation->patterns[condition->pattern_slot];
    if (!kept->is_set || kept->matcher != condition->matcher ||
        !slice_equals(pattern, buf_slice(&kept->text))) {
        struct regex_outcome outcome;
        regex_free(kept->regex);
        kept->regex = json_path_compile_pattern(pattern, condition->matcher, &outcome);
        if (outcome.is_unsupported) {
            (void)fail(evaluation,
                       "ERR a regular expression in the document is too large, or has "
                       "\\p, nested classes or set operations: simplify it" JSON_LIMIT_IS
                       "16384 instructions)");
        } else if (pay(evaluation, outcome.steps)) {
            kept->is_set = true;
            kept->matcher = condition->matcher;
            buf_clear(&kept->text);
            buf_append_slice(&kept->text, pattern);
        }
    }
    return kept->regex;
}

/* A comparison holds if it does for any pair of values of its two operands. */
struct comparison {
    struct evaluation *evaluation;
    const struct path_node *node;
    struct json_node root;
    struct json_node current;
    uint32_t outcomes;
    const struct path_node *sides[2];
    struct operand operands[2];
    uint32_t side; /* whose matches are being visited */
    bool is_true;
};

/* The operands are read only now, because a nested filter uses the same buffers. */
static bool pair_holds(struct comparison *comparison)
{
    struct evaluation *evaluation = comparison->evaluation;
    const struct path_node *second = comparison->sides[1];
    struct operand *a = &comparison->operands[0];
    struct operand *b = &comparison->operands[1];
    const bool has_a = json_operand_read(evaluation, a, &evaluation->texts[0]);
    const bool has_b = json_operand_read(evaluation, b, &evaluation->texts[1]);
    if (comparison->node->kind == PATH_MATCHES) {
        if (!has_a || a->scalar.kind != JSON_KIND_STRING) {
            return false;
        }
        struct regex *regex = second->kind == PATH_PATTERN ? second->pattern
                              : has_b && b->scalar.kind == JSON_KIND_STRING
                                  ? compile_pattern(evaluation, comparison->node, b->scalar.text)
                                  : NULL;
        if (regex != NULL && has_quirk(evaluation, QUIRK_REDISJSON) &&
            !regex_is_exact(regex, a->scalar.text)) {
            return fail(evaluation, "ERR RedisJSON's Unicode tables may match this text in another "
                                    "way: " JSON_REPLAY_REMEDY);
        }
        return regex != NULL && pay(evaluation, a->scalar.text.size) &&
               regex_matches(regex, a->scalar.text, evaluation->search->context);
    }
    if (!has_a || !has_b) {
        return a->count == 0 && b->count == 0 && (comparison->outcomes & PATH_EQUAL) != 0 &&
               !has_quirk(evaluation, QUIRK_OLD_COMPARISONS);
    }
    return have_outcome(evaluation, a, b, comparison->outcomes);
}

static bool try_match(void *argument, const struct json_trail *match);

/* Tries each value of the first operand that still has several. */
static void try_pairs(struct comparison *comparison)
{
    const uint32_t outer = comparison->side;
    const uint32_t side = comparison->operands[0].count > 1 ? 0 : 1;
    struct operand *operand = &comparison->operands[side];
    if (operand->count < 2 || has_quirk(comparison->evaluation, QUIRK_OLD_FILTERS)) {
        comparison->is_true = pair_holds(comparison);
        return;
    }
    comparison->side = side;
    operand->count = 1;
    json_operand_visit(&(struct walk){comparison->evaluation, 0, try_match, comparison},
                       comparison->sides[side], comparison->current);
    operand->count = 2;
    comparison->side = outer;
}

static bool try_match(void *argument, const struct json_trail *match)
{
    struct comparison *comparison = argument;
    struct evaluation *evaluation = comparison->evaluation;
    const struct json_node root = evaluation->root;
    comparison->operands[comparison->side].node = match->child.value;
    evaluation->root = comparison->root;
    try_pairs(comparison);
    evaluation->root = root;
    return !comparison->is_true;
}

/* != is the negation of ==, so it holds only if no pair is equal. */
static bool compare(struct evaluation *evaluation, const struct path_node *node,
                    struct json_node current)
{
    const struct path_node *first = &evaluation->nodes[node->child];
    const bool is_negated = (node->outcomes & PATH_UNORDERED) != 0;
    struct comparison comparison = {evaluation,
                                    node,
                                    evaluation->root,
                                    current,
                                    is_negated ? PATH_EQUAL : node->outcomes,
                                    .sides = {first, &evaluation->nodes[first->sibling]}};
    for (size_t i = 0; i < 2; i++) {
        comparison.operands[i] = json_operand_find(evaluation, comparison.sides[i], current);
    }
    try_pairs(&comparison);
    const struct operand *a = &comparison.operands[0];
    const struct operand *b = &comparison.operands[1];
    return comparison.is_true != is_negated &&
           (!has_quirk(evaluation, QUIRK_EARLY_FILTERS) ||
            (a->count > 0 && (a->scalar.kind == b->scalar.kind ||
                              (is_number(&a->scalar) && is_number(&b->scalar)))));
}

static bool holds(struct evaluation *evaluation, uint32_t condition, struct json_node current);

static bool evaluate(struct evaluation *evaluation, const struct path_node *node,
                     struct json_node current)
{
    if (node->kind == PATH_OR || node->kind == PATH_AND) {
        const bool decisive = node->kind == PATH_OR;
        for (uint32_t i = node->child; i != 0; i = evaluation->nodes[i].sibling) {
            if (holds(evaluation, i, current) == decisive || evaluation->has_failed) {
                return decisive;
            }
        }
        return !decisive;
    }
    if (node->kind == PATH_EXISTS) {
        const struct operand found =
            json_operand_find(evaluation, &evaluation->nodes[node->child], current);
        if (found.is_literal && !has_quirk(evaluation, QUIRK_OLD_COMPARISONS)) {
            return found.scalar.kind != JSON_KIND_BOOLEAN || found.scalar.integer != 0;
        }
        return has_quirk(evaluation, QUIRK_OLD_FILTERS) ? found.count == 1 : found.count > 0;
    }
    return node->kind == PATH_NOT ? !holds(evaluation, node->child, current)
                                  : compare(evaluation, node, current);
}

/* The result means nothing once the evaluation has failed. The next payment notices that. */
static bool holds(struct evaluation *evaluation, uint32_t condition, struct json_node current)
{
    const struct path_node *node = &evaluation->nodes[condition];
    if (!pay(evaluation, CONDITION_STEPS)) {
        return false;
    }
    struct memo *memo = json_operand_memo(evaluation, node);
    if (memo == NULL) {
        return evaluate(evaluation, node, current);
    }
    if (!memo->is_known) {
        memo->is_true = evaluate(evaluation, node, current);
        memo->is_known = true;
    }
    return memo->is_true;
}

bool json_filter_passes(struct evaluation *evaluation, const struct path_node *filter,
                        struct json_node value)
{
    const bool is_true = holds(evaluation, filter->child, value);
    if (!is_true || !has_quirk(evaluation, QUIRK_EARLY_FILTERS) ||
        evaluation->nodes[filter->child].kind > PATH_AND) {
        return is_true;
    }
    struct json_node earlier;
    for (size_t at = 0; at < buf_size(&evaluation->selected); at += sizeof(earlier)) {
        memcpy(&earlier, buf_slice(&evaluation->selected).bytes + at, sizeof(earlier));
        if (are_equal(evaluation, earlier, value) || evaluation->has_failed) {
            return false;
        }
    }
    buf_append(&evaluation->selected, &value, sizeof(value));
    return true;
}

void json_filter_deinit(struct evaluation *evaluation)
{
    for (uint32_t i = 0; evaluation->patterns != NULL && i < PATH_PATTERN_SLOTS; i++) {
        buf_deinit(&evaluation->patterns[i].text);
        regex_free(evaluation->patterns[i].regex);
    }
    for (uint32_t i = 0; evaluation->memos != NULL && i < evaluation->search->path->count; i++) {
        mem_free(evaluation->memos[i].matches);
    }
    mem_free(evaluation->patterns);
    mem_free(evaluation->memos);
    buf_deinit(&evaluation->texts[0]);
    buf_deinit(&evaluation->texts[1]);
    buf_deinit(&evaluation->selected);
}
