/* json_target.c -- see json_target.h. */
#include "command/json/json_target.h"

#include "base/level.h"
#include "command/command_support.h"
#include "command/json/json_support.h"
#include "command/meter.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/keyspace/recorder.h"

enum { KEY_CHANGE_STEPS = 50 };

void json_target_init(struct json_target *target, struct command_context *context, uint32_t key)
{
    target->context = context;
    target->key = key;
    target->is_bulk = keyspace_level(context->keyspace) >= LEVEL_JSON_BULK_WRITES;
    target->is_sure = json_is_sure_deletion(context);
}

void json_target_deinit(struct json_target *target)
{
    json_cursor_deinit(&target->cursor);
    buf_deinit(&target->effects.words);
    buf_deinit(&target->scratch);
}

static uint64_t key_steps(const struct json_target *target)
{
    return meter_lookup_steps(target->context->arguments[target->key]);
}

static void charge_cursor(struct json_target *target)
{
    command_charge(target->context, target->is_bulk ? target->cursor.steps : 0);
    target->cursor.steps = 0;
}

/* Opens the cursor again after a change, and takes the node from it. The command has looked the key
 * up already, and that has counted as the access. */
static void follow_cursor(struct json_target *target)
{
    struct json_cursor *cursor = &target->cursor;
    if (cursor->document == NULL) {
        const struct command_context *context = target->context;
        json_cursor_open(cursor, keyspace_item_container(
                                     context->keyspace,
                                     keyspace_peek_stored(context->keyspace, context->database,
                                                          context->arguments[target->key])));
        cursor->steps += key_steps(target);
    }
    target->node = json_cursor_node(cursor);
    target->name_bytes = cursor->levels[cursor->depth].name_bytes;
    charge_cursor(target);
}

void json_target_reset(struct json_target *target)
{
    json_cursor_close(&target->cursor);
    target->cursor.depth = 0;
    follow_cursor(target);
}

bool json_target_descend(struct json_target *target, uint32_t position)
{
    if (json_cursor_leaves_draft(&target->cursor, position)) {
        json_target_save(target);
    }
    if (target->cursor.document == NULL) {
        follow_cursor(target);
    }
    const bool is_found = json_cursor_descend(&target->cursor, position);
    follow_cursor(target);
    return is_found;
}

void json_target_ascend(struct json_target *target, uint32_t depth)
{
    target->cursor.depth = depth;
    follow_cursor(target);
}

void json_target_refresh(struct json_target *target)
{
    if (json_cursor_is_above_draft(&target->cursor)) {
        json_target_save(target);
    }
    follow_cursor(target);
}

void json_target_save(struct json_target *target)
{
    if (target->cursor.has_draft) {
        struct keyspace_change change;
        json_cursor_save(&target->cursor, json_target_change_begin(target, &change));
        json_target_change_end(target, &change);
        target->cursor.steps += KEY_CHANGE_STEPS + 2 * key_steps(target);
    }
}

bool json_target_finish(struct json_target *target)
{
    json_target_save(target);
    charge_cursor(target);
    return !command_is_stopped(target->context);
}

void json_target_describe(struct json_target *target, const struct json_edit *edit)
{
    if (keyspace_recorder(target->context->keyspace) != NULL) {
        json_effects_add(&target->effects, &target->cursor, edit);
    }
}

uint64_t json_target_change_steps(const struct json_target *target)
{
    return KEY_CHANGE_STEPS + json_change_steps(target->cursor.depth) + 2 * key_steps(target) +
           target->name_bytes / METER_BYTES_A_STEP +
           (target->is_bulk ? 2 * json_cursor_locate_steps(&target->cursor) : 0);
}

struct container *json_target_change_begin(struct json_target *target,
                                           struct keyspace_change *change)
{
    struct container *document =
        command_change_begin(target->context, target->key, VALUE_TYPE_JSON, change);
    json_effects_report(&target->effects, document);
    return document;
}

void json_target_change_end(struct json_target *target, struct keyspace_change *change)
{
    keyspace_change_end(change);
    json_cursor_close(&target->cursor);
}
