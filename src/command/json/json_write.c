/* json_write.c -- see json_write.h. */
#include "command/json/json_write.h"

#include "base/mem.h"
#include "base/min_max.h"
#include "base/number.h"
#include "command/meter.h"
#include "kv/json/json_change.h"

enum { MATCH_STEPS = 10, LEVEL_STEPS = 4, COMPARISON_STEPS = 4 };

void json_write_begin(struct json_write *write, struct command_context *context, uint32_t key,
                      uint32_t kinds)
{
    *write = (struct json_write){.target = {.context = context, .key = key}, .kinds = kinds};
}

void json_write_allow_undo(struct json_write *write)
{
    if (!write->is_undoable) {
        const struct command_context *context = write->target.context;
        command_undo_begin(&write->undo, context->keyspace, context->events);
        write->is_undoable = true;
    }
}

bool json_write_end(struct json_write *write, bool is_done, const char *event)
{
    struct command_context *context = write->target.context;
    if (is_done && write->changes > 0) {
        command_notify(context, NOTIFY_MODULE, event, context->arguments[write->target.key]);
    }
    if (write->is_undoable && is_done) {
        command_undo_keep(&write->undo);
    } else if (write->is_undoable) {
        command_undo_revert(&write->undo);
    }
    mem_free(write->matches);
    buf_deinit(&write->routes);
    buf_deinit(&write->results);
    buf_deinit(&write->scratch);
    return is_done;
}

/* ---- Routes: for each level a struct step_head, followed by the name of a member ---- */

struct step_head {
    uint32_t is_member : 1;
    uint32_t number : 31; /* the size of the name, or the index */
};

struct step {
    bool is_member;
    struct slice name;
    uint32_t index;
};

static struct slice route_of(const struct json_write *write, const struct json_match *match)
{
    return match->route_size == 0
               ? slice_of(NULL, 0)
               : slice_of(buf_slice(&write->routes).bytes + match->route, match->route_size);
}

static struct step take_step(struct slice *route)
{
    struct step_head head;
    memcpy(&head, route->bytes, sizeof(head));
    const struct slice name =
        slice_of(route->bytes + sizeof(head), head.is_member ? head.number : 0);
    *route = slice_of(name.bytes + name.size, route->size - sizeof(head) - name.size);
    return (struct step){head.is_member, name, head.number};
}

static void append_route(struct json_write *write, const struct json_trail *trail)
{
    if (trail->parent == NULL) {
        return;
    }
    append_route(write, trail->parent);
    const bool is_member = json_kind_of(trail->parent->child.value) == JSON_KIND_OBJECT;
    const struct slice name = json_get_string(trail->child.name, &write->scratch);
    const struct step_head head = {is_member,
                                   (is_member ? name.size : trail->child.position) & INT32_MAX};
    buf_append(&write->routes, &head, sizeof(head));
    buf_append(&write->routes, name.bytes, is_member ? name.size : 0);
}

/* Deep matches that repeat have routes far larger than the document, which take long to sort. */
static bool has_too_many(const struct json_write *write)
{
    enum { FREE_BYTES = 32 * 1024 * 1024, FACTOR = 64 };
    return write->count > JSON_MATCHES_MAX ||
           buf_size(&write->routes) > FREE_BYTES + FACTOR * json_size(write->target.node);
}

static bool collect(void *argument, const struct json_trail *trail)
{
    struct json_write *write = argument;
    if (has_too_many(write)) {
        return false;
    }
    struct json_match match = {.route = buf_size(&write->routes),
                               .result = JSON_NO_RESULT,
                               .depth = trail->child.value.depth,
                               .has_kind = json_is(trail->child.value, write->kinds)};
    if (match.has_kind) {
        append_route(write, trail);
        match.route_size = buf_size(&write->routes) - match.route;
        write->kind_count++;
    }
    write->matches = mem_grow(write->matches, write->count, &write->capacity, sizeof(match));
    write->matches[write->count++] = match;
    /* Twice the bytes, because arrays double, and for sorting and results. */
    return command_spend(write->target.context, MATCH_STEPS + match.route_size / LEVEL_STEPS) &&
           command_may_allocate(write->target.context,
                                2 * (buf_size(&write->routes) + write->count * sizeof(match)));
}

bool json_write_search(struct json_write *write, const struct json_path *path, bool finds_parent)
{
    const struct json_search search = {path, finds_parent, write->target.context, collect, write};
    write->count = write->kind_count = 0;
    buf_clear(&write->routes);
    json_target_reset(&write->target);
    return json_run_search(&search, write->target.node) &&
           (!has_too_many(write) || json_refuse(search.context, JSON_ERROR_MATCHES));
}

bool json_write_find(struct json_write *write, struct slice path)
{
    struct json_path compiled;
    if (!json_read_path(write->target.context, path, &compiled)) {
        return false;
    }
    const bool is_done = json_write_search(write, &compiled, false);
    json_path_deinit(&compiled);
    return is_done;
}

bool json_write_may_add(const struct json_write *write, uint64_t bytes)
{
    return write->kind_count < 2 ||
           json_edit_may_grow(write->target.context, 0, write->kind_count * bytes);
}

/* Moves the target to a match. False: it no longer exists, or is of another kind. */
static bool seek(struct json_write *write, struct slice route)
{
    struct json_target *target = &write->target;
    json_target_reset(target);
    while (route.size > 0) {
        const struct step step = take_step(&route);
        struct json_child child;
        write->parent = target->node;
        if (step.is_member ? !json_find(target->node, step.name, &child)
                           : !json_is(target->node, JSON_ARRAYS) ||
                                 !json_child_at(target->node, step.index, &child)) {
            return false;
        }
        json_target_descend(target, &child);
    }
    return json_is(target->node, write->kinds);
}

/* ---- Order ---- */

/* RedisJSON's order: names ascend, and then come numbers, which descend. It takes a name of digits
 * for a number too. */
static int compare_steps(struct step a, struct step b)
{
    uint64_t x = a.index;
    uint64_t y = b.index;
    const bool is_number_a = !a.is_member || number_parse_uint64(a.name, &x);
    const bool is_number_b = !b.is_member || number_parse_uint64(b.name, &y);
    if (is_number_a != is_number_b) {
        return is_number_a ? 1 : -1;
    }
    return is_number_a ? (x < y) - (x > y) : slice_compare(a.name, b.name);
}

/* Whether a has to come before b. A match comes before those within it. */
static bool precedes(const struct json_write *write, enum json_order order,
                     const struct json_match *a, const struct json_match *b)
{
    if (order == JSON_ORDER_DEEPEST) {
        return a->depth > b->depth;
    }
    struct slice route_a = route_of(write, a);
    struct slice route_b = route_of(write, b);
    command_charge(write->target.context, min_u64(route_a.size, route_b.size) / LEVEL_STEPS);
    while (route_a.size > 0 && route_b.size > 0) {
        const int relation = compare_steps(take_step(&route_a), take_step(&route_b));
        if (relation != 0) {
            return relation < 0;
        }
    }
    return route_b.size > 0;
}

/* A stable merge sort of the matches' numbers, since qsort cannot pause. */
static bool sort(const struct json_write *write, enum json_order order, uint32_t *numbers,
                 uint32_t count, uint32_t *spare)
{
    const uint32_t half = count / 2;
    if (count < 2) {
        return true;
    }
    if (!sort(write, order, numbers, half, spare) ||
        !sort(write, order, numbers + half, count - half, spare)) {
        return false;
    }
    memcpy(spare, numbers, half * sizeof(*numbers));
    for (uint32_t left = 0, right = half, to = 0; left < half; to++) {
        if (!command_spend(write->target.context, COMPARISON_STEPS)) {
            return false;
        }
        numbers[to] = right < count && precedes(write, order, &write->matches[numbers[right]],
                                                &write->matches[spare[left]])
                          ? numbers[right++]
                          : spare[left++];
    }
    return true;
}

static bool is_within(struct slice route, struct slice outer)
{
    return route.size >= outer.size && slice_equals(slice_of(route.bytes, outer.size), outer);
}

/* numbers: the matches that have the kind, in the order of their changes. */
static bool change_in_order(struct json_write *write, const uint32_t *numbers, bool is_outermost,
                            json_changer *change, void *argument)
{
    const struct command_context *context = write->target.context;
    struct slice previous = {0};
    for (uint32_t i = 0; i < write->kind_count; i++) {
        struct json_match *match = &write->matches[numbers[i]];
        const struct slice route = route_of(write, match);
        if (!command_spend(context, meter_lookup_steps(context->arguments[write->target.key]) +
                                        json_change_steps(match->depth) +
                                        route.size / METER_BYTES_A_STEP)) {
            return false;
        }
        if (is_outermost && i > 0 && is_within(route, previous)) {
            continue;
        }
        previous = route;
        const size_t result = buf_size(&write->results);
        if (seek(write, route) && !change(write, argument)) {
            return false;
        }
        match->result = buf_size(&write->results) > result ? (uint32_t)result : JSON_NO_RESULT;
    }
    return true;
}

bool json_write_each(struct json_write *write, enum json_order order, json_changer *change,
                     void *argument)
{
    const uint32_t count = write->kind_count;
    uint32_t only = 0;
    uint32_t *numbers = count < 2 ? &only : mem_alloc((count + count / 2) * sizeof(*numbers));
    for (uint32_t i = 0, to = 0; to < count; i++) {
        numbers[to] = i;
        to += write->matches[i].has_kind;
    }
    if (count > 1) {
        json_write_allow_undo(write);
    }
    const bool is_done =
        (order == JSON_ORDER_FOUND || sort(write, order, numbers, count, numbers + count)) &&
        change_in_order(write, numbers, order == JSON_ORDER_OUTERMOST, change, argument);
    if (count > 1) {
        mem_free(numbers);
    }
    return is_done;
}
