/* json_write.c -- see json_write.h. */
#include "command/json/json_write.h"

#include "base/mem.h"
#include "base/min_max.h"
#include "command/json/json_write_level5.h"
#include "command/meter.h"

enum { MATCH_STEPS = 10, ROUTE_STEPS = 3 };

void json_write_begin(struct json_write *write, struct command_context *context, uint32_t key,
                      uint32_t kinds)
{
    *write = (struct json_write){.kinds = kinds};
    json_target_init(&write->target, context, key);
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
    json_target_deinit(&write->target);
    mem_free(write->outcomes);
    buf_deinit(&write->routes.bytes);
    buf_deinit(&write->names);
    buf_deinit(&write->old_matches);
    buf_deinit(&write->results);
    buf_deinit(&write->scratch);
    return is_done;
}

/* ---- Finding the matches ---- */

/* A merge moves the members of its match, so the matches within that one need their names. */
static bool needs_names(const struct json_write *write)
{
    return write->target.context->command->id == COMMAND_JSON_MERGE;
}

/* For each position that a route does not share: 0 for an element, or else the size of the name
 * plus 1, as a varint, and the name. */
static void append_names(struct json_write *write, const struct json_trail *trail, uint32_t count)
{
    if (count == 0) {
        return;
    }
    append_names(write, trail->parent, count - 1);
    const struct slice name = json_get_string(trail->child.name, &write->scratch);
    bytes_put_varint(&write->names, name.size + json_is(trail->parent->child.value, JSON_OBJECTS));
    buf_append_slice(&write->names, name);
}

static uint64_t count_match_bytes(const struct json_write *write)
{
    return buf_size(&write->routes.bytes) + buf_size(&write->names);
}

/* Deep matches that repeat have routes far larger than the document. */
static bool has_too_many(const struct json_write *write)
{
    enum { FREE_BYTES = 32 * 1024 * 1024, FACTOR = 64 };
    const uint64_t bytes = count_match_bytes(write);
    return write->count > JSON_MATCHES_MAX ||
           (bytes > FREE_BYTES && bytes > FREE_BYTES + FACTOR * json_size(write->target.node));
}

/* Twice the bytes, because buffers double, and for sorting. A deletion has to ask only if repeats
 * have made its matches much larger than the document. */
static bool may_keep_matches(const struct json_write *write)
{
    enum { SURE_FACTOR = 8 };
    const uint64_t bytes = 2 * count_match_bytes(write);
    return (write->target.is_sure && bytes <= SURE_FACTOR * json_size(write->target.node)) ||
           command_may_allocate(write->target.context, bytes);
}

static bool collect(void *argument, const struct json_trail *trail)
{
    struct json_write *write = argument;
    if (has_too_many(write)) {
        return false;
    }
    if (!write->target.is_bulk) {
        return json_level5_collect(write, trail);
    }
    const uint32_t depth = trail->child.value.depth;
    const size_t names = buf_size(&write->names);
    write->count++;
    if (json_is(trail->child.value, write->kinds)) {
        uint32_t positions[JSON_DEPTH_MAX];
        const struct json_trail *step = trail;
        for (uint32_t i = depth; i > 0; step = step->parent) {
            positions[--i] = step->child.position;
        }
        json_routes_append(&write->routes, positions, depth);
        append_names(write, trail, needs_names(write) ? depth - write->routes.last.shared : 0);
        write->kind_count++;
    } else {
        json_routes_append_gap(&write->routes);
    }
    return command_spend(write->target.context,
                         MATCH_STEPS + depth +
                             (buf_size(&write->names) - names) / METER_BYTES_A_STEP) &&
           may_keep_matches(write);
}

/* Fails if the result depends on the doubts of a replayed path. Results are compared only if the
 * matches differ, because that costs as much as the whole document. */
static bool check_doubts(struct json_write *write, const struct json_search *search)
{
    json_target_reset(&write->target);
    const char *error = json_path_compare_matches(search, write->target.node);
    return error == NULL ||
           (search->context->command->id != COMMAND_JSON_MSET &&
            json_path_compare_results(search->context, search->path)) ||
           json_refuse(search->context, error);
}

bool json_write_search(struct json_write *write, const struct json_path *path, bool finds_parent)
{
    const struct json_search search = {path, finds_parent, write->target.context, collect, write};
    if (write->count > 0) {
        write->count = write->kind_count = 0;
        buf_deinit(&write->routes.bytes);
        write->routes = (struct json_routes){0};
        buf_clear(&write->names);
        buf_clear(&write->old_matches);
    }
    if (path->doubts != 0 && !check_doubts(write, &search)) {
        return false;
    }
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
    return write->kind_count < 2 || write->target.is_sure ||
           json_edit_may_grow(write->target.context, 0, write->kind_count * bytes);
}

/* ---- Changing the matches ---- */

/* Moves to the child with the next name, which is at the position unless a merge has moved it.
 * The caller ascends again if that fails. */
static bool descend_by_name(struct json_write *write, uint32_t position, uint64_t head,
                            struct slice name)
{
    struct json_target *target = &write->target;
    if (!json_is(target->node, head == 0 ? JSON_ARRAYS : JSON_OBJECTS)) {
        return false;
    }
    const uint32_t depth = target->cursor.depth;
    if (json_target_descend(target, position) &&
        slice_equals(
            name, json_get_string(target->cursor.levels[depth + 1].child.name, &write->scratch))) {
        return true;
    }
    struct json_child member;
    json_target_ascend(target, depth);
    json_target_refresh(target);
    command_charge(target->context, json_lookup_steps(target->node));
    return head > 0 && json_find(target->node, name, &member) &&
           json_target_descend(target, member.position);
}

/* Moves the target from the previous match to a route that shares some positions with it. False:
 * the value no longer exists, and the target is at the last value on the way that does. */
static bool seek(struct json_write *write, const struct json_route *route, uint32_t shared,
                 struct bytes_reader *names)
{
    struct json_target *target = &write->target;
    bool exists = shared <= target->cursor.depth;
    json_target_ascend(target, min_u32(shared, target->cursor.depth));
    for (uint32_t depth = shared; depth < route->depth; depth++) {
        const uint64_t head = needs_names(write) ? bytes_get_varint(names) : 0;
        const struct slice name = bytes_get_bytes(names, minus_u64(head, 1));
        if (exists) {
            exists = needs_names(write)
                         ? descend_by_name(write, route->positions[depth], head, name)
                         : json_target_descend(target, route->positions[depth]);
            json_target_ascend(target, depth + exists);
        }
    }
    json_target_refresh(target);
    return exists && json_is(target->node, write->kinds);
}

enum { ANY_DEPTH = JSON_DEPTH_MAX + 1 };

/* Changes the matches of one depth, or of all, in the order of the list. */
static bool change_matches(struct json_write *write, uint32_t depth, json_changer *change,
                           void *argument)
{
    struct json_route_reader reader = json_routes_read(&write->routes);
    struct bytes_reader names = bytes_reader_of(buf_slice(&write->names));
    uint32_t shared = 0; /* with the last match that was sought */
    for (uint32_t i = 0; json_routes_next(&reader); i++) {
        uint32_t outcome = JSON_WRONG_KIND;
        if (!command_spend(write->target.context, ROUTE_STEPS)) {
            return false;
        }
        if (!reader.is_gap) {
            shared = min_u32(shared, reader.route.shared);
            if (depth != ANY_DEPTH && depth != reader.route.depth) {
                command_charge(write->target.context, reader.route.depth - reader.route.shared);
                continue;
            }
            const size_t result = buf_size(&write->results);
            command_charge(write->target.context, MATCH_STEPS);
            if (seek(write, &reader.route, shared, &names) && !change(write, argument)) {
                return false;
            }
            shared = reader.route.depth;
            outcome = buf_size(&write->results) > result ? (uint32_t)result : JSON_NO_RESULT;
        }
        if (write->outcomes != NULL) {
            write->outcomes[i] = outcome;
        }
    }
    return true;
}

static bool change_deepest_first(struct json_write *write, json_changer *change, void *argument)
{
    bool has_depth[JSON_DEPTH_MAX + 1] = {false};
    struct json_route_reader reader = json_routes_read(&write->routes);
    while (json_routes_next(&reader)) {
        has_depth[reader.route.depth] |= !reader.is_gap;
    }
    for (uint32_t depth = JSON_DEPTH_MAX + 1; depth-- > 0;) {
        if (has_depth[depth] && !change_matches(write, depth, change, argument)) {
            return false;
        }
    }
    return true;
}

bool json_write_each(struct json_write *write, enum json_order order, json_changer *change,
                     void *argument)
{
    struct json_target *target = &write->target;
    if (order != JSON_ORDER_OUTERMOST) {
        write->outcomes = mem_alloc((write->count + 1) * sizeof(*write->outcomes));
    }
    if (write->kind_count > 1) {
        json_write_allow_undo(write);
    }
    if (!target->is_bulk) {
        return json_level5_change_each(write, order, change, argument);
    }
    target->may_draft = write->kind_count >= JSON_DRAFT_EDITS_MIN;
    return (order != JSON_ORDER_OUTERMOST || json_routes_sort(&write->routes, target->context)) &&
           (order == JSON_ORDER_DEEPEST && write->kind_count > 1
                ? change_deepest_first(write, change, argument)
                : change_matches(write, ANY_DEPTH, change, argument)) &&
           json_target_finish(target);
}
