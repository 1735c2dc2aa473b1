/* t_json_delete.c -- JSON.DEL, JSON.FORGET and JSON.CLEAR. */
#include "command/command_handlers.h"
#include "command/command_support.h"
#include "command/json/json_write.h"
#include "kv/json/json_pack.h"

/* Replies with the number of changed matches. */
static void change_outermost(struct command_context *context, uint32_t kinds, json_changer *change,
                             const char *event)
{
    struct json_write write;
    json_write_begin(&write, context, 1, kinds);
    const bool is_done = json_write_find(&write, json_path_argument(context, 2)) &&
                         json_write_each(&write, JSON_ORDER_OUTERMOST, change, NULL);
    if (json_write_end(&write, is_done, event)) {
        reply_integer(context->reply, write.changes);
    }
}

static void delete_key(struct command_context *context)
{
    (void)keyspace_delete(context->keyspace, context->database, context->arguments[1]);
}

static bool delete_match(struct json_write *write, void *argument)
{
    (void)argument;
    struct json_target *target = &write->target;
    write->changes++;
    if (target->depth == 0) { /* a filter can match a scalar root */
        delete_key(target->context);
        return true;
    }
    target->node = write->parent;
    target->depth--;
    return json_edit_apply(
        target,
        &(struct json_edit){JSON_EDIT_REMOVE, .position = target->positions[target->depth]});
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
        change_outermost(context, JSON_ANY, delete_match, "json.del");
    }
}

static bool clear_match(struct json_write *write, void *argument)
{
    (void)argument;
    const struct json_node node = write->target.node;
    struct json_edit edit = {.kind = JSON_EDIT_KEEP};
    if (json_is(node, JSON_NUMBERS) ? json_get_double(node) == 0 : json_count(node) == 0) {
        return true;
    }
    if (json_is(node, JSON_NUMBERS)) {
        buf_clear(&write->scratch);
        json_pack_integer(&write->scratch, 0);
        edit = (struct json_edit){JSON_EDIT_REPLACE, .values = buf_slice(&write->scratch)};
    }
    write->changes++;
    return json_edit_apply(&write->target, &edit);
}

void handle_json_clear(struct command_context *context)
{
    const struct container *document;
    if (json_find_document(context, 1, &document) &&
        (document != NULL || json_refuse(context, JSON_ERROR_NO_KEY))) {
        change_outermost(context, JSON_NUMBERS | JSON_ARRAYS | JSON_OBJECTS, clear_match,
                         "json.clear");
    }
}
