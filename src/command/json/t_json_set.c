/* t_json_set.c -- JSON.SET, JSON.MSET and JSON.MERGE. */
#include "base/level.h"
#include "base/mem.h"
#include "command/command_handlers.h"
#include "command/command_support.h"
#include "command/json/json_merge.h"
#include "command/json/json_write.h"
#include "command/left_out.h"
#include "command/meter.h"
#include "kv/json/json_pack.h"

#define ERROR_NOT_ROOT "ERR new objects must be created at the root"

/* One key, path and value. */
struct assignment {
    uint32_t key; /* the path and the value follow it */
    const char *event;
    bool if_absent;
    bool if_present;
    bool is_merge;
    bool is_lenient; /* a path at which nothing can be set is no error */
    struct json_values value;
    struct slice name; /* of the member that is added */
    struct buf object; /* that has only that member, if it is added to many objects */
    bool is_made;
    bool is_replayed; /* as its path has turned out to be */
};

/* What JSON.MSET has found out about a path before its first change. */
struct forecast {
    bool is_replayed;
    uint64_t places; /* of a replayed path: see hash_places */
};

/* ---- Assignments ---- */

static bool replace(struct json_write *write, void *argument)
{
    const struct assignment *assignment = argument;
    const struct json_edit edit = {JSON_EDIT_REPLACE, buf_slice(&assignment->value.packed),
                                   .depth = assignment->value.depth};
    write->changes++;
    return assignment->is_merge ? json_merge(write, json_node_of(edit.values))
                                : json_edit_apply(&write->target, &edit);
}

static bool add_member(struct json_write *write, void *argument)
{
    struct assignment *assignment = argument;
    const struct json_edit edit = {JSON_EDIT_ADD, buf_slice(&assignment->value.packed),
                                   assignment->value.depth, .text = assignment->name};
    struct json_child member;
    if (!json_is(write->target.node, JSON_OBJECTS) ||
        json_find(write->target.node, edit.text, &member)) {
        return true;
    }
    write->changes++;
    if (!write->target.may_draft) {
        return json_edit_apply(&write->target, &edit);
    }
    if (buf_size(&assignment->object) == 0) {
        const size_t mark = json_pack_begin(&assignment->object, JSON_KIND_OBJECT);
        json_pack_string(&assignment->object, edit.text);
        buf_append_slice(&assignment->object, edit.values);
        json_pack_end(&assignment->object, mark);
    }
    const struct json_member_changes changes = {(const uint32_t[]){JSON_NEW_MEMBER}, 1, 1,
                                                json_node_of(buf_slice(&assignment->object))};
    return json_edit_members(&write->target, &changes);
}

/* As add_member, for one of the several parents of a path. */
static bool add_to_parent(struct json_write *write, void *argument)
{
    const struct assignment *assignment = argument;
    return command_spend(write->target.context, json_lookup_steps(write->target.node) +
                                                    meter_lookup_steps(assignment->name)) &&
           add_member(write, argument);
}

/* RedisJSON has no such command, so a path that is replayed for it adds nothing. */
static bool has_parents(const struct command_context *context, const struct json_path *path)
{
    return !path->is_static && (!path->is_replayed || (path->quirks & QUIRK_ADDS_MEMBERS) != 0) &&
           json_path_ends_in_member(path) &&
           keyspace_level(context->keyspace) >= LEVEL_FULL_JSON_PATHS;
}

/* Finds the values to replace, or else the objects that get a member. *out is NULL for neither. */
static bool find_places(struct json_write *write, const struct json_path *path,
                        struct assignment *assignment, json_changer **out)
{
    *out = NULL;
    if ((!assignment->if_absent || path->is_static) && !json_write_search(write, path, false)) {
        return false;
    }
    if (write->count > 0 || assignment->if_present) {
        *out = assignment->if_absent ? NULL : replace;
        return true;
    }
    if (has_parents(write->target.context, path)) {
        assignment->name = json_path_last(path)->name;
        write->kinds = JSON_OBJECTS;
        *out = add_to_parent;
        return json_write_search(write, path, true);
    }
    if (!path->is_static || json_path_last(path)->kind == PATH_INDEX) {
        return assignment->is_lenient ||
               json_refuse(write->target.context, path->is_static ? "ERR array index out of range"
                                                                  : "Err wrong static path");
    }
    assignment->name = json_path_last(path)->name;
    *out = add_member;
    return json_write_search(write, path, true);
}

/* Without a value, it only checks the path. */
static bool assign_at(struct command_context *context, const struct json_path *path,
                      struct assignment *assignment)
{
    const uint64_t size = buf_size(&assignment->value.packed);
    struct json_write write;
    json_changer *change;
    json_write_begin(&write, context, assignment->key, JSON_ANY);
    const bool is_done =
        find_places(&write, path, assignment, &change) &&
        (change == NULL || size == 0 ||
         ((assignment->if_absent || json_write_may_add(&write, size)) &&
          json_write_each(&write,
                          assignment->is_merge || change == add_to_parent ? JSON_ORDER_FOUND
                                                                          : JSON_ORDER_OUTERMOST,
                          change, assignment)));
    buf_deinit(&assignment->object);
    assignment->is_made |= write.changes > 0;
    return json_write_end(&write, is_done, assignment->event);
}

static bool assign_within(struct command_context *context, struct assignment *assignment)
{
    struct json_path path;
    if (!json_read_path(context, context->arguments[assignment->key + 1], &path)) {
        return false;
    }
    const bool does_both = path.is_replayed && has_parents(context, &path) &&
                           !assignment->if_absent && !assignment->if_present;
    assignment->is_replayed = path.is_replayed;
    assignment->if_present |= does_both;
    bool is_done = assign_at(context, &path, assignment);
    if (does_both) {
        assignment->if_present = false;
        assignment->if_absent = true;
        is_done = is_done && assign_at(context, &path, assignment);
        assignment->if_absent = false;
    }
    json_path_deinit(&path);
    return is_done;
}

static bool assign(struct command_context *context, struct assignment *assignment)
{
    const uint32_t key = assignment->key;
    const struct container *document;
    if (!json_find_document(context, key, &document) ||
        !json_read_value(context, key + 2, &assignment->value)) {
        return false;
    }
    const bool is_root = json_path_is_root(context->arguments[key + 1]);
    if (document != NULL && (!is_root || assignment->is_merge)) {
        return assign_within(context, assignment);
    }
    if (document == NULL ? assignment->if_present : assignment->if_absent) {
        return true;
    }
    if (!is_root) {
        return json_refuse(context, ERROR_NOT_ROOT);
    }
    if (!json_edit_store(context, key, buf_slice(&assignment->value.packed))) {
        return false;
    }
    assignment->is_made = true;
    command_notify(context, NOTIFY_MODULE, assignment->event, context->arguments[key]);
    return true;
}

static bool read_input_format(struct command_context *context, uint32_t argument)
{
    if (argument == context->arguments_count) {
        command_refuse_count(context->command, context->reply);
        return false;
    }
    const struct slice format = context->arguments[argument];
    return slice_is_word(format, "json") || slice_is_word(format, "string") ||
           json_refuse(context, slice_is_word(format, "bson")
                                    ? "ERR FORMAT BSON is not supported: send JSON text"
                                    : "ERR wrong format");
}

static void set_or_merge(struct command_context *context, bool is_merge)
{
    struct assignment assignment = {
        .key = 1, .event = context->command->name, .is_merge = is_merge};
    for (uint32_t i = 4; i < context->arguments_count; i++) {
        const struct slice word = context->arguments[i];
        const bool takes_condition = !is_merge && !assignment.if_absent && !assignment.if_present;
        if (takes_condition && slice_is_word(word, "nx")) {
            assignment.if_absent = true;
        } else if (takes_condition && slice_is_word(word, "xx")) {
            assignment.if_present = true;
        } else if (!slice_is_word(word, "format")) {
            command_refuse_syntax(context);
            left_out_explain_command(context);
            return;
        } else if (!read_input_format(context, ++i)) {
            return;
        }
    }
    if (assign(context, &assignment)) {
        (assignment.is_made ? reply_ok : reply_null)(context->reply);
    }
    buf_deinit(&assignment.value.packed);
}

void handle_json_set(struct command_context *context)
{
    set_or_merge(context, false);
}

void handle_json_merge(struct command_context *context)
{
    set_or_merge(context, true);
}

/* ---- JSON.MSET ---- */

static bool add_object(void *sum, const struct json_trail *match)
{
    return !json_is(match->child.value, JSON_OBJECTS) || json_match_sum_add(sum, match);
}

/* Hashes the values that a path would replace, or else the object that would get a member. The
 * hash is 0 if there is neither. The key must hold a document. */
static bool hash_places(struct command_context *context, uint32_t key, const struct json_path *path,
                        uint64_t *out)
{
    const struct container *document;
    struct json_match_sum sum = {context, 0};
    struct json_search search = {path, false, context, json_match_sum_add, &sum};
    bool is_done = json_find_document(context, key, &document) &&
                   json_run_search(&search, json_root(document));
    if (is_done && sum.hash == 0 && path->is_static && path->count > 1) {
        search = (struct json_search){path, true, context, add_object, &sum};
        is_done = json_run_search(&search, json_root(document));
    }
    *out = sum.hash;
    return is_done;
}

/* RedisJSON finds the places of all paths first, and skips those that are gone when their turn
 * comes. A replayed path therefore fails if an earlier value has given it other places. */
static bool check_replay(struct command_context *context, uint32_t key, struct forecast *forecast)
{
    struct json_path path;
    uint64_t places = 0;
    if (!json_read_path(context, context->arguments[key + 1], &path)) {
        return false;
    }
    const bool is_done =
        hash_places(context, key, &path, &places) &&
        (!forecast->is_replayed || places == forecast->places || (places == 0 && path.is_static) ||
         json_refuse(context, "ERR an earlier value changes what this path matches, which "
                              "RedisJSON ignores: " JSON_REPLAY_REMEDY));
    *forecast = (struct forecast){true, places};
    json_path_deinit(&path);
    return is_done;
}

/* As in RedisJSON, every path has to suit the document as it was before the command. */
static bool check_paths(struct command_context *context, struct forecast *forecasts)
{
    for (uint32_t key = 1; key < context->arguments_count; key += 3) {
        const struct container *document;
        struct assignment trial = {.key = key};
        if (json_path_is_root(context->arguments[key + 1])) {
            continue;
        }
        if (!json_find_document(context, key, &document) ||
            (document == NULL ? !json_refuse(context, ERROR_NOT_ROOT)
                              : !assign_within(context, &trial)) ||
            (trial.is_replayed && !check_replay(context, key, &forecasts[key / 3]))) {
            return false;
        }
    }
    return true;
}

/* False: it has replied, and the earlier values have to be taken back. */
static bool assign_next(struct command_context *context, uint32_t key, struct forecast *forecast)
{
    struct assignment assignment = {key, context->command->name,
                                    .is_lenient =
                                        forecast->is_replayed ||
                                        keyspace_level(context->keyspace) < LEVEL_EXACT_JSON};
    const bool is_done = (!forecast->is_replayed || check_replay(context, key, forecast)) &&
                         assign(context, &assignment);
    buf_deinit(&assignment.value.packed);
    if (is_done && !assignment.is_made && !assignment.is_lenient) {
        reply_null(context->reply);
        return false;
    }
    return is_done;
}

void handle_json_mset(struct command_context *context)
{
    if (context->arguments_count % 3 != 1) {
        command_refuse_count(context->command, context->reply);
        return;
    }
    struct forecast *forecasts = mem_alloc_zeroed(context->arguments_count / 3, sizeof(*forecasts));
    if (check_paths(context, forecasts)) {
        struct undo_section undo;
        bool is_done = true;
        command_undo_begin(&undo, context->keyspace, context->events);
        for (uint32_t key = 1; is_done && key < context->arguments_count; key += 3) {
            is_done = assign_next(context, key, &forecasts[key / 3]);
        }
        if (is_done) {
            command_undo_keep(&undo);
            reply_ok(context->reply);
        } else {
            command_undo_revert(&undo);
        }
    }
    mem_free(forecasts);
}
