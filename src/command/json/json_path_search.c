/* json_path_search.c -- evaluates a compiled path on a document, depth first. */
#include "base/mem.h"
#include "base/min_max.h"
#include "command/json/json_path.h"
#include "command/json/regex.h"
#include "command/meter.h"

enum {
    VISIT_STEPS = 6,
    CONDITION_STEPS = 6,
    /* Each operand with "$" starts at the root again, so the document's depth is no bound. */
    RECURSION_MAX = 4 * JSON_DEPTH_MAX,
    /* A search may take these steps, plus some for each byte of the document and for each node of
     * the path. Only a path that passes the same values again and again needs more, and the budget
     * of the command would let it run for many seconds. */
    FREE_STEPS = 20 * 1000 * 1000,
    BYTE_STEPS = 16,
    NODE_BYTE_STEPS = 8,
};

struct evaluation {
    const struct json_search *search;
    const struct path_node *nodes;
    struct json_node root;
    uint32_t quirks;
    uint64_t steps_left;
    uint32_t recursion;
    bool has_failed;
    const char *error;
    struct buf texts[2]; /* long strings of the left and the right operand */
    /* The last pattern that came from the document, and its program if it is valid. */
    bool has_pattern;
    struct buf pattern;
    struct regex *regex;
    struct root_operand *root_operands; /* NULL, or one for each node of the path */
    struct buf selected;                /* struct json_node, for QUIRK_EARLY_FILTERS */
};

/* The walk along the whole path, or along an operand. */
struct walk {
    struct evaluation *evaluation;
    uint32_t end; /* the segment at which a value is a match */
    json_visitor *visit;
    void *argument;
};

static bool fail(struct evaluation *evaluation, const char *error)
{
    evaluation->error = evaluation->has_failed ? evaluation->error : error;
    evaluation->has_failed = true;
    return false;
}

static bool pay(struct evaluation *evaluation, uint64_t steps)
{
    if (steps >= evaluation->steps_left) {
        return fail(evaluation, "ERR the path would take too long, because it passes the same "
                                "values many times: use fewer '..', unions or nested filters");
    }
    evaluation->steps_left -= steps;
    return !evaluation->has_failed &&
           (command_spend(evaluation->search->context, steps) || fail(evaluation, NULL));
}

static bool has_quirk(const struct evaluation *evaluation, enum path_quirk quirk)
{
    return (evaluation->quirks & quirk) != 0;
}

static bool follow(const struct walk *walk, uint32_t segment, const struct json_trail *trail);

/* ---- Filters ---- */

struct operand {
    uint32_t count; /* of values, up to 2 */
    bool is_literal;
    struct json_node node;
    struct path_scalar scalar;
};

/* An operand that begins with "$" is the same for every child that a filter tests. */
struct root_operand {
    bool is_known;
    uint32_t count;
    struct json_node node;
};

static bool note_operand(void *argument, const struct json_trail *match)
{
    struct operand *operand = argument;
    operand->node = match->child.value;
    return ++operand->count < 2;
}

/* Visits the matches of an operand that begins with "$" or "@". */
static void walk_operand(const struct walk *walk, const struct path_node *node,
                         struct json_node current)
{
    struct evaluation *evaluation = walk->evaluation;
    const struct json_node root = evaluation->root;
    const struct json_trail start = {.child.value = node->kind == PATH_ROOT ? root : current};
    evaluation->root = has_quirk(evaluation, QUIRK_REDISJSON) ? start.child.value : root;
    (void)follow(walk, node->next, &start);
    evaluation->root = root;
}

static struct operand find_root_operand(struct evaluation *evaluation, const struct path_node *node)
{
    if (evaluation->root_operands == NULL) {
        const uint32_t count = evaluation->search->path->count;
        evaluation->root_operands = mem_alloc_zeroed(count, sizeof(struct root_operand));
        (void)pay(evaluation, count);
    }
    struct root_operand *known = &evaluation->root_operands[node - evaluation->nodes];
    if (!known->is_known) {
        struct operand found = {0};
        walk_operand(&(struct walk){evaluation, 0, note_operand, &found}, node, evaluation->root);
        *known = (struct root_operand){true, found.count, found.node};
    }
    return (struct operand){.count = known->count, .node = known->node};
}

static struct operand find_operand(struct evaluation *evaluation, const struct path_node *node,
                                   struct json_node current)
{
    struct operand operand = {0};
    if (node->kind == PATH_LITERAL) {
        operand = (struct operand){.count = 1, .is_literal = true, .scalar = node->literal};
    } else if (node->kind == PATH_ROOT && !has_quirk(evaluation, QUIRK_OLD_COMPARISONS) &&
               !has_quirk(evaluation, QUIRK_REDISJSON)) {
        operand = find_root_operand(evaluation, node);
    } else if (node->kind != PATH_PATTERN) {
        walk_operand(&(struct walk){evaluation, 0, note_operand, &operand}, node, current);
    }
    return operand;
}

/* Fills in the scalar of an operand from the document. False: the operand has no single value. */
static bool read_operand(struct evaluation *evaluation, struct operand *operand, struct buf *text)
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
        return read_operand(evaluation, &x, &evaluation->texts[0]) &&
               read_operand(evaluation, &y, &evaluation->texts[1]) &&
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

/* Whether two values, which read_operand has read, have one of these outcomes. */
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
static struct regex *compile_pattern(struct evaluation *evaluation, struct slice pattern)
{
    if (!evaluation->has_pattern || !slice_equals(pattern, buf_slice(&evaluation->pattern))) {
        struct regex_outcome outcome;
        regex_free(evaluation->regex);
        evaluation->regex = regex_compile(pattern, &outcome);
        if (outcome.is_unsupported) {
            (void)fail(evaluation, "ERR a regular expression in the document is too large, or has "
                                   "\\p, nested classes or set operations: simplify it");
        } else if (pay(evaluation, outcome.steps)) {
            evaluation->has_pattern = true;
            buf_clear(&evaluation->pattern);
            buf_append_slice(&evaluation->pattern, pattern);
        }
    }
    return evaluation->regex;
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
    const bool has_a = read_operand(evaluation, a, &evaluation->texts[0]);
    const bool has_b = read_operand(evaluation, b, &evaluation->texts[1]);
    if (comparison->node->kind == PATH_MATCHES) {
        if (!has_a || a->scalar.kind != JSON_KIND_STRING) {
            return false;
        }
        struct regex *regex = second->kind == PATH_PATTERN ? second->pattern
                              : has_b && b->scalar.kind == JSON_KIND_STRING
                                  ? compile_pattern(evaluation, b->scalar.text)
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
    walk_operand(&(struct walk){comparison->evaluation, 0, try_match, comparison},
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
        comparison.operands[i] = find_operand(evaluation, comparison.sides[i], current);
    }
    try_pairs(&comparison);
    const struct operand *a = &comparison.operands[0];
    const struct operand *b = &comparison.operands[1];
    return comparison.is_true != is_negated &&
           (!has_quirk(evaluation, QUIRK_EARLY_FILTERS) ||
            (a->count > 0 && (a->scalar.kind == b->scalar.kind ||
                              (is_number(&a->scalar) && is_number(&b->scalar)))));
}

/* The result means nothing once the evaluation has failed. The next payment notices that. */
static bool holds(struct evaluation *evaluation, uint32_t condition, struct json_node current)
{
    const struct path_node *node = &evaluation->nodes[condition];
    if (!pay(evaluation, CONDITION_STEPS)) {
        return false;
    }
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
            find_operand(evaluation, &evaluation->nodes[node->child], current);
        if (found.is_literal && !has_quirk(evaluation, QUIRK_OLD_COMPARISONS)) {
            return found.scalar.kind != JSON_KIND_BOOLEAN || found.scalar.integer != 0;
        }
        return has_quirk(evaluation, QUIRK_OLD_FILTERS) ? found.count == 1 : found.count > 0;
    }
    return node->kind == PATH_NOT ? !holds(evaluation, node->child, current)
                                  : compare(evaluation, node, current);
}

/* Whether a filter selects a value. */
static bool passes(struct evaluation *evaluation, const struct path_node *filter,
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

/* ---- Selectors ---- */

/* A bound of a slice. */
static uint32_t clamp(int64_t index, uint32_t count)
{
    return (uint32_t)(index >= 0 ? min_u64((uint64_t)index, count)
                                 : minus_u64(count, (uint64_t)-index));
}

static bool find_element(const struct walk *walk, struct json_node array, int64_t index,
                         struct json_child *out)
{
    const uint32_t count = json_count(array);
    return (index >= -(int64_t)count || has_quirk(walk->evaluation, QUIRK_REDISJSON)) &&
           json_child_at(array, clamp(index, count), out);
}

/* Goes to each child that a wildcard, a descent or a filter selects. */
static bool select_children(const struct walk *walk, const struct path_node *selector,
                            uint32_t next, const struct json_trail *trail)
{
    struct json_iterator children = json_iterate(trail->child.value, 0);
    struct json_trail step = {.parent = trail};
    const bool is_filter = selector->kind == PATH_FILTER;
    const bool flattens = is_filter && has_quirk(walk->evaluation, QUIRK_EARLY_FILTERS);
    while (json_next(&children, &step.child)) {
        if (flattens && json_kind_of(step.child.value) == JSON_KIND_ARRAY &&
            !select_children(walk, selector, next, &step)) {
            return false;
        }
        const bool is_selected = !is_filter || passes(walk->evaluation, selector, step.child.value);
        if (is_selected ? !follow(walk, next, &step) : !pay(walk->evaluation, VISIT_STEPS)) {
            return false;
        }
    }
    return true;
}

static bool select_slice(const struct walk *walk, const struct path_node *selector, uint32_t next,
                         const struct json_trail *trail)
{
    const struct json_node array = trail->child.value;
    const uint32_t count = json_count(array);
    const uint32_t start = clamp(selector->slice.start, count);
    const uint32_t end = clamp(selector->slice.end, count);
    struct json_iterator children = json_iterate(array, start);
    struct json_trail step = {.parent = trail};
    for (int64_t i = start; i < end && json_next(&children, &step.child); i++) {
        if ((i - start) % selector->slice.step == 0 ? !follow(walk, next, &step)
                                                    : !pay(walk->evaluation, VISIT_STEPS)) {
            return false;
        }
    }
    return true;
}

static bool apply_selector(const struct walk *walk, const struct path_node *selector, uint32_t next,
                           const struct json_trail *trail)
{
    const struct json_node value = trail->child.value;
    const enum json_kind kind = json_kind_of(value);
    const bool is_filter = selector->kind == PATH_FILTER;
    if (kind < JSON_KIND_ARRAY || (is_filter && kind == JSON_KIND_OBJECT &&
                                   has_quirk(walk->evaluation, QUIRK_EARLY_FILTERS))) {
        return is_filter && has_quirk(walk->evaluation, QUIRK_OLD_FILTERS) &&
                       passes(walk->evaluation, selector, value)
                   ? follow(walk, next, trail)
                   : pay(walk->evaluation, 1);
    }
    if (selector->kind >= PATH_ALL) {
        return pay(walk->evaluation, 1) && select_children(walk, selector, next, trail);
    }
    if (kind != (selector->kind == PATH_NAME ? JSON_KIND_OBJECT : JSON_KIND_ARRAY)) {
        return pay(walk->evaluation, 1);
    }
    const size_t name_size = selector->kind == PATH_NAME ? selector->name.size : 0;
    if (!pay(walk->evaluation, json_lookup_steps(value) + name_size / METER_BYTES_A_STEP)) {
        return false;
    }
    if (selector->kind == PATH_SLICE) {
        return select_slice(walk, selector, next, trail);
    }
    struct json_trail step = {.parent = trail};
    const bool is_found = selector->kind == PATH_NAME
                              ? json_find(value, selector->name, &step.child)
                              : find_element(walk, value, selector->index, &step.child);
    return !is_found || follow(walk, next, &step);
}

/* Applies a segment and all later ones to a value. False ends the walk. */
static bool follow(const struct walk *walk, uint32_t segment, const struct json_trail *trail)
{
    struct evaluation *evaluation = walk->evaluation;
    if (!pay(evaluation, VISIT_STEPS)) {
        return false;
    }
    if (segment == walk->end) {
        return walk->visit(walk->argument, trail);
    }
    if (evaluation->recursion == RECURSION_MAX) {
        return fail(evaluation, "ERR the path nests too deeply: use fewer filters");
    }
    evaluation->recursion++;
    const struct path_node *first = &evaluation->nodes[segment];
    bool continues = true;
    if (first->kind == PATH_DESCEND) {
        continues = follow(walk, first->next, trail) && apply_selector(walk, first, segment, trail);
    } else {
        for (uint32_t i = segment; i != 0 && continues; i = evaluation->nodes[i].sibling) {
            continues = apply_selector(walk, &evaluation->nodes[i], first->next, trail);
        }
    }
    evaluation->recursion--;
    return continues;
}

const char *json_path_walk(const struct json_search *search, struct json_node root, uint32_t quirks)
{
    const struct json_path *path = search->path;
    const struct json_trail start = {.child.value = root};
    if (path->count == 1) {
        (void)search->visit(search->argument, &start);
        return NULL;
    }
    struct evaluation evaluation = {
        .search = search,
        .nodes = path->nodes,
        .root = root,
        .quirks = quirks,
        .steps_left = FREE_STEPS + json_size(root) * (BYTE_STEPS + NODE_BYTE_STEPS * path->count)};
    const struct walk walk = {&evaluation,
                              search->left_out > 0 ? path->count - search->left_out : 0,
                              search->visit, search->argument};
    (void)follow(&walk, path->nodes[0].next, &start);
    if (!path->is_static) {
        buf_deinit(&evaluation.texts[0]);
        buf_deinit(&evaluation.texts[1]);
        buf_deinit(&evaluation.pattern);
        regex_free(evaluation.regex);
        buf_deinit(&evaluation.selected);
        mem_free(evaluation.root_operands);
    }
    return evaluation.error;
}
