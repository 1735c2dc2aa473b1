/* json_path_search.c -- evaluates a compiled path on a document, depth first. */
#include "base/mem.h"
#include "base/min_max.h"
#include "command/json/json_path_evaluation.h"

enum {
    /* Each operand with "$" starts at the root again, so the document's depth is no bound. */
    RECURSION_MAX = 4 * JSON_DEPTH_MAX,
    /* A search may take these steps, plus some for each byte of the document and for each node of
     * the path. Only a path that passes the same values again and again needs more, and the budget
     * of the command would let it run for many seconds. */
    FREE_STEPS = 20 * 1000 * 1000,
    BYTE_STEPS = 16,
    NODE_BYTE_STEPS = 8,
};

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
        const bool is_selected =
            !is_filter || json_filter_passes(walk->evaluation, selector, step.child.value);
        if (is_selected ? !json_path_follow(walk, next, &step)
                        : !pay(walk->evaluation, VISIT_STEPS)) {
            return false;
        }
    }
    return true;
}

/* Arrays can be read only forwards, so it reads one stretch of the elements at a time. */
static bool select_backwards(const struct walk *walk, const struct path_node *selector,
                             uint32_t next, const struct json_trail *trail)
{
    enum { STRETCH = 256, SKIP_STEPS = 2 };
    const struct json_node array = trail->child.value;
    const int64_t count = json_count(array);
    const int64_t stride = -selector->slice.step;
    const int64_t start = selector->slice.start + (selector->slice.start < 0 ? count : 0);
    const int64_t end = selector->slice.end + (selector->slice.end < 0 ? count : 0);
    const int64_t lowest = end < 0 ? 0 : end + 1;
    struct json_child *found = mem_alloc(min_u64((uint64_t)count + 1, STRETCH) * sizeof(*found));
    bool continues = true;
    for (int64_t high = start < count ? start : count - 1; continues && high >= lowest;) {
        const int64_t span =
            (high - lowest < STRETCH ? high - lowest : STRETCH - 1) / stride * stride;
        struct json_iterator children = json_iterate(array, (uint32_t)(high - span));
        struct json_trail step = {.parent = trail};
        uint32_t size = 0;
        continues = pay(walk->evaluation, json_lookup_steps(array) + (uint64_t)span * SKIP_STEPS);
        for (int64_t i = 0; i <= span && json_next(&children, &step.child); i++) {
            if (i % stride == 0) {
                found[size++] = step.child;
            }
        }
        while (continues && size > 0) {
            step.child = found[--size];
            continues = json_path_follow(walk, next, &step);
        }
        high -= span + stride;
    }
    mem_free(found);
    return continues;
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
        if ((i - start) % selector->slice.step == 0 ? !json_path_follow(walk, next, &step)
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
                       json_filter_passes(walk->evaluation, selector, value)
                   ? json_path_follow(walk, next, trail)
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
        return selector->slice.step == 0 ||
               (selector->slice.step > 0 ? select_slice : select_backwards)(walk, selector, next,
                                                                            trail);
    }
    struct json_trail step = {.parent = trail};
    const bool is_found = selector->kind == PATH_NAME
                              ? json_find(value, selector->name, &step.child)
                              : find_element(walk, value, selector->index, &step.child);
    return !is_found || json_path_follow(walk, next, &step);
}

bool json_path_follow(const struct walk *walk, uint32_t segment, const struct json_trail *trail)
{
    struct evaluation *evaluation = walk->evaluation;
    if (!pay(evaluation, VISIT_STEPS)) {
        return false;
    }
    if (segment == walk->end) {
        return walk->visit(walk->argument, trail);
    }
    if (evaluation->recursion == RECURSION_MAX) {
        return fail(evaluation,
                    "ERR the path nests too deeply: use fewer filters" JSON_LIMIT_IS "512 levels)");
    }
    evaluation->recursion++;
    const struct path_node *first = &evaluation->nodes[segment];
    bool continues = true;
    if (first->kind == PATH_DESCEND) {
        continues = json_path_follow(walk, first->next, trail) &&
                    apply_selector(walk, first, segment, trail);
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
    (void)json_path_follow(&walk, path->nodes[0].next, &start);
    if (!path->is_static) {
        json_filter_deinit(&evaluation);
    }
    return evaluation.error;
}
