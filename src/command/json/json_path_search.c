/* json_path_search.c -- evaluates a compiled path on a document, depth first. */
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
    uint64_t steps_left;
    uint32_t recursion;
    bool has_failed;
    const char *error;
    struct buf texts[2]; /* long strings of the left and the right operand */
    /* The last pattern that came from the document, and its program if it is valid. */
    bool has_pattern;
    struct buf pattern;
    struct regex *regex;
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

static bool follow(const struct walk *walk, uint32_t segment, const struct json_trail *trail);

/* ---- Filters ---- */

struct operand {
    uint32_t count; /* of values, up to 2. As in RedisJSON, only a single value counts. */
    bool is_literal;
    struct json_node node;
    struct path_scalar scalar;
};

static bool note_operand(void *argument, const struct json_trail *match)
{
    struct operand *operand = argument;
    operand->node = match->child.value;
    return ++operand->count < 2;
}

static struct operand find_operand(struct evaluation *evaluation, const struct path_node *node,
                                   struct json_node current)
{
    struct operand operand = {0};
    if (node->kind == PATH_LITERAL) {
        operand = (struct operand){.count = 1, .is_literal = true, .scalar = node->literal};
    } else if (node->kind != PATH_PATTERN) {
        const struct walk walk = {evaluation, 0, note_operand, &operand};
        const struct json_trail start = {.child.value =
                                             node->kind == PATH_ROOT ? evaluation->root : current};
        (void)follow(&walk, node->next, &start);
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
    } else if (scalar->kind == JSON_KIND_UNSIGNED || scalar->kind == JSON_KIND_DOUBLE) {
        *scalar = (struct path_scalar){JSON_KIND_DOUBLE, .real = json_get_double(operand->node)};
    }
    return true;
}

static uint32_t outcome_of(bool is_less, bool is_greater)
{
    return is_less ? PATH_LESS : is_greater ? PATH_GREATER : PATH_EQUAL;
}

static uint32_t compare_scalars(struct evaluation *evaluation, const struct path_scalar *a,
                                const struct path_scalar *b)
{
    if ((a->kind == JSON_KIND_DOUBLE && (b->kind == a->kind || b->kind == JSON_KIND_INTEGER)) ||
        (a->kind == JSON_KIND_INTEGER && b->kind == JSON_KIND_DOUBLE)) {
        const double x = a->kind == JSON_KIND_DOUBLE ? a->real : (double)a->integer;
        const double y = b->kind == JSON_KIND_DOUBLE ? b->real : (double)b->integer;
        return outcome_of(x < y, y < x);
    }
    if (a->kind != b->kind || a->kind >= JSON_KIND_ARRAY) {
        return PATH_UNORDERED;
    }
    if (a->kind == JSON_KIND_STRING) {
        const int order = slice_compare(a->text, b->text);
        (void)pay(evaluation, min_u64(a->text.size, b->text.size) / METER_BYTES_A_STEP);
        return outcome_of(order < 0, 0 < order);
    }
    return a->kind == JSON_KIND_NULL ? PATH_EQUAL
                                     : outcome_of(a->integer < b->integer, b->integer < a->integer);
}

static bool are_equal(struct evaluation *evaluation, struct json_node a, struct json_node b)
{
    uint64_t left = evaluation->steps_left;
    const bool is_equal = json_equals(a, b, &left);
    return pay(evaluation, evaluation->steps_left - left) && is_equal;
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

static bool compare(struct evaluation *evaluation, const struct path_node *node,
                    struct json_node current)
{
    const struct path_node *first = &evaluation->nodes[node->child];
    const struct path_node *second = &evaluation->nodes[first->sibling];
    /* Both are found before either is read, because a nested filter uses the same buffers. */
    struct operand a = find_operand(evaluation, first, current);
    struct operand b = find_operand(evaluation, second, current);
    const bool has_a = read_operand(evaluation, &a, &evaluation->texts[0]);
    const bool has_b = read_operand(evaluation, &b, &evaluation->texts[1]);
    if (node->kind == PATH_MATCHES) {
        if (!has_a || a.scalar.kind != JSON_KIND_STRING) {
            return false;
        }
        struct regex *regex = second->kind == PATH_PATTERN ? second->pattern
                              : has_b && b.scalar.kind == JSON_KIND_STRING
                                  ? compile_pattern(evaluation, b.scalar.text)
                                  : NULL;
        return regex != NULL && pay(evaluation, a.scalar.text.size) &&
               regex_matches(regex, a.scalar.text, evaluation->search->context);
    }
    if (!has_a || !has_b) {
        return (node->outcomes & PATH_UNORDERED) != 0;
    }
    if (a.scalar.kind >= JSON_KIND_ARRAY && a.scalar.kind == b.scalar.kind) {
        return node->outcomes == PATH_EQUAL ? are_equal(evaluation, a.node, b.node)
                                            : (node->outcomes & PATH_UNORDERED) != 0 &&
                                                  !are_equal(evaluation, a.node, b.node);
    }
    return (node->outcomes & compare_scalars(evaluation, &a.scalar, &b.scalar)) != 0;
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
        return find_operand(evaluation, &evaluation->nodes[node->child], current).count == 1;
    }
    return node->kind == PATH_NOT ? !holds(evaluation, node->child, current)
                                  : compare(evaluation, node, current);
}

/* ---- Selectors ---- */

/* A bound of a slice. */
static uint32_t clamp(int64_t index, uint32_t count)
{
    return (uint32_t)(index >= 0 ? min_u64((uint64_t)index, count)
                                 : minus_u64(count, (uint64_t)-index));
}

/* RedisJSON takes an index before the start for the first element, and would change that one. */
static bool find_element(struct json_node array, int64_t index, struct json_child *out)
{
    const uint32_t count = json_count(array);
    return index >= -(int64_t)count && json_child_at(array, clamp(index, count), out);
}

/* Goes to each child that a wildcard, a descent or a filter selects. */
static bool select_children(const struct walk *walk, const struct path_node *selector,
                            uint32_t next, const struct json_trail *trail)
{
    struct json_iterator children = json_iterate(trail->child.value, 0);
    struct json_trail step = {.parent = trail};
    while (json_next(&children, &step.child)) {
        const bool is_selected = selector->kind != PATH_FILTER ||
                                 holds(walk->evaluation, selector->child, step.child.value);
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
    if (kind < JSON_KIND_ARRAY) {
        /* RedisJSON applies a filter to a scalar itself. */
        return selector->kind == PATH_FILTER && holds(walk->evaluation, selector->child, value)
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
                              : find_element(value, selector->index, &step.child);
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

const char *json_path_search(const struct json_search *search, struct json_node root)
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
        .steps_left = FREE_STEPS + json_size(root) * (BYTE_STEPS + NODE_BYTE_STEPS * path->count)};
    const struct walk walk = {&evaluation, search->finds_parent ? path->count - 1 : 0,
                              search->visit, search->argument};
    (void)follow(&walk, path->nodes[0].next, &start);
    if (!path->is_static) {
        buf_deinit(&evaluation.texts[0]);
        buf_deinit(&evaluation.texts[1]);
        buf_deinit(&evaluation.pattern);
        regex_free(evaluation.regex);
    }
    return evaluation.error;
}
