/* t_json_delete.c -- JSON.DEL, JSON.FORGET and JSON.CLEAR. */
#include "base/mem.h"
#include "command/command_handlers.h"
#include "command/command_support.h"
#include "command/json/json_write.h"
#include "command/meter.h"
#include "kv/json/json_pack.h"

enum { MATCH_STEPS = 10, COMPARISON_STEPS = 8 };

static bool delete_match(struct json_write *write, void *argument)
{
    (void)argument;
    struct json_target *target = &write->target;
    const struct command_context *context = target->context;
    const uint32_t depth = target->cursor.depth;
    const uint64_t name_bytes = target->name_bytes;
    write->changes++;
    if (depth == 0) {
        (void)keyspace_delete(context->keyspace, context->database, context->arguments[1]);
        return true;
    }
    json_target_ascend(target, depth - 1);
    target->name_bytes = name_bytes; /* the price includes the name of the match */
    return json_edit_apply(
        target,
        &(struct json_edit){JSON_EDIT_REMOVE, .position = target->cursor.positions[depth - 1]});
}

/* ---- Many matches, in document order. An element is removed at once. A member waits for the other
 * matches in its object, because members have to be removed in the order of their names. ---- */

struct deletion {
    struct json_write *write;
    uint32_t counts[JSON_DEPTH_MAX]; /* of the matches so far in each value above the target */
    /* The waiting members, innermost last: the position in the low half, and the offset in names in
     * the high half. */
    uint64_t *members;
    uint32_t count;
    uint32_t capacity;
    struct buf names; /* each stored by bytes_put_slice */
};

static struct slice name_of(const struct deletion *deletion, uint64_t member)
{
    struct bytes_reader reader = bytes_reader_of(buf_slice(&deletion->names));
    reader.at += member >> 32;
    return bytes_get_slice(&reader);
}

static bool is_deleted_earlier(const void *argument, uint64_t a, uint64_t b)
{
    const struct deletion *deletion = argument;
    const struct slice name = name_of(deletion, a);
    command_charge(deletion->write->target.context,
                   COMPARISON_STEPS + name.size / METER_BYTES_A_STEP);
    return json_compare_deletions(name, name_of(deletion, b)) < 0;
}

/* Removes the last waiting members from the target. */
static bool remove_members(struct deletion *deletion, uint32_t count)
{
    struct json_target *target = &deletion->write->target;
    const struct json_sort sort = {target->context, is_deleted_earlier, deletion};
    deletion->count -= count;
    uint64_t *members = deletion->members + deletion->count;
    const size_t names_size = members[0] >> 32;
    json_target_refresh(target);
    const bool is_all = count == json_count(target->node);
    if (!is_all && !json_sort(&sort, members, count)) {
        return false;
    }
    buf_truncate(&deletion->names, names_size);
    if (is_all) {
        return json_edit_apply(target, &(struct json_edit){.kind = JSON_EDIT_KEEP});
    }
    uint32_t *positions = mem_alloc(count * sizeof(*positions));
    for (uint32_t i = 0; i < count; i++) {
        positions[i] = (uint32_t)members[i];
    }
    const struct json_member_changes changes = {positions, count,
                                                .added = json_node_of(slice_of(NULL, 0))};
    const bool is_done = json_edit_members(target, &changes);
    mem_free(positions);
    return is_done;
}

/* Completes the values on the target's path, from the target up to and including a depth. */
static bool complete(struct deletion *deletion, uint32_t last)
{
    struct json_target *target = &deletion->write->target;
    for (uint32_t depth = target->cursor.depth + 1; depth-- > last;) {
        const uint32_t count = deletion->counts[depth];
        deletion->counts[depth] = 0;
        if (count > 0) {
            json_target_ascend(target, depth);
            if (json_is(target->node, JSON_OBJECTS) && !remove_members(deletion, count)) {
                return false;
            }
        }
    }
    return true;
}

/* Leaves the target at the parent of the match. */
static bool delete_route(struct deletion *deletion, const struct json_route *route)
{
    struct json_write *write = deletion->write;
    struct json_target *target = &write->target;
    const uint32_t parent = route->depth - 1;
    if (!command_spend(target->context, MATCH_STEPS) || !complete(deletion, route->shared + 1)) {
        return false;
    }
    json_target_ascend(target, route->shared);
    bool is_element = false;
    bool exists = true;
    for (uint32_t depth = route->shared; depth <= parent; depth++) {
        is_element = json_is(target->node, JSON_ARRAYS);
        exists = json_target_descend(target, route->positions[depth] -
                                                 (is_element ? deletion->counts[depth] : 0));
    }
    deletion->counts[parent] += exists;
    if (exists && is_element) {
        return delete_match(write, NULL);
    }
    if (exists) {
        deletion->members = mem_grow(deletion->members, deletion->count, &deletion->capacity,
                                     sizeof(*deletion->members));
        deletion->members[deletion->count++] =
            (uint64_t)buf_size(&deletion->names) << 32 | route->positions[parent];
        const struct slice name =
            json_get_string(target->cursor.levels[route->depth].child.name, &write->scratch);
        bytes_put_slice(&deletion->names, name);
        command_charge(target->context, name.size / METER_BYTES_A_STEP);
        write->changes++;
    }
    json_target_ascend(target, parent);
    return true;
}

static bool delete_all(struct json_write *write)
{
    struct json_target *target = &write->target;
    if (!target->is_bulk || write->kind_count < 2) {
        return json_write_each(write, JSON_ORDER_OUTERMOST, delete_match, NULL);
    }
    if (!json_routes_sort(&write->routes, target->context)) {
        return false;
    }
    if (write->routes.last.depth == 0) { /* the root, and so nothing else */
        return delete_match(write, NULL);
    }
    json_write_allow_undo(write);
    target->may_draft = write->kind_count >= JSON_DRAFT_EDITS_MIN;
    struct deletion deletion = {.write = write};
    struct json_route_reader reader = json_routes_read(&write->routes);
    bool is_done = true;
    while (is_done && json_routes_next(&reader)) {
        is_done = delete_route(&deletion, &reader.route);
    }
    is_done = is_done && complete(&deletion, 0) && json_target_finish(target);
    mem_free(deletion.members);
    buf_deinit(&deletion.names);
    return is_done;
}

/* ---- The commands ---- */

/* Replies with the number of changed matches. */
static void run(struct command_context *context, bool (*change_all)(struct json_write *write),
                const char *event)
{
    struct json_path path;
    if (!json_read_path(context, json_path_argument(context, 2), &path)) {
        return;
    }
    struct json_write write;
    json_write_begin(&write, context, 1,
                     change_all == delete_all ? JSON_ANY : json_cleared_kinds(path.quirks));
    const bool is_done = json_write_search(&write, &path, false) && change_all(&write);
    json_path_deinit(&path);
    if (json_write_end(&write, is_done, event)) {
        reply_integer(context->reply, write.changes);
    }
}

void handle_json_del(struct command_context *context)
{
    const struct container *document;
    if (!json_find_document(context, 1, &document)) {
        return;
    }
    if (document == NULL) {
        reply_integer(context->reply, 0);
    } else {
        run(context, delete_all, "json.del");
    }
}

static bool clear_match(struct json_write *write, void *argument)
{
    (void)argument;
    const struct json_node node = write->target.node;
    struct json_edit edit = {.kind = JSON_EDIT_KEEP};
    if (json_is(node, JSON_NUMBERS)    ? json_get_double(node) == 0
        : json_is(node, JSON_BOOLEANS) ? !json_get_boolean(node)
                                       : json_count(node) == 0) {
        return true;
    }
    if (!json_is(node, JSON_ARRAYS | JSON_OBJECTS)) {
        buf_clear(&write->scratch);
        if (json_is(node, JSON_NUMBERS)) {
            json_pack_integer(&write->scratch, 0);
        } else if (json_is(node, JSON_BOOLEANS)) {
            json_pack_boolean(&write->scratch, false);
        } else {
            json_pack_string(&write->scratch, SLICE_LITERAL(""));
        }
        edit = (struct json_edit){JSON_EDIT_REPLACE, .values = buf_slice(&write->scratch)};
    }
    write->changes++;
    return json_edit_apply(&write->target, &edit);
}

static bool clear_all(struct json_write *write)
{
    return json_write_each(write, JSON_ORDER_OUTERMOST, clear_match, NULL);
}

void handle_json_clear(struct command_context *context)
{
    const struct container *document;
    if (json_find_document(context, 1, &document) &&
        (document != NULL || json_refuse(context, JSON_ERROR_NO_KEY))) {
        run(context, clear_all, "json.clear");
    }
}
