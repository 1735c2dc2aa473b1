/* json_edit.c -- see json_edit.h. */
#include "command/json/json_edit.h"

#include "base/min_max.h"
#include "command/json/json_support.h"
#include "command/meter.h"
#include "kv/json/json_pack.h"

enum { ELEMENT_STEPS = 4, DRAFT_STEPS = 15, INDEX_STEPS = 800, LEAF_SCANS = 4 };

/* ---- Checking and paying ---- */

bool json_edit_may_grow(const struct command_context *context, uint64_t size, uint64_t bytes)
{
    const char *shortage = command_find_shortage(context);
    if (shortage != NULL && json_is_sure_deletion(context)) {
        return json_refuse(context, shortage);
    }
    return size + bytes > JSON_DOCUMENT_BYTES_MAX
               ? json_refuse(context, "ERR the document would exceed 256 MB: split it into several "
                                      "keys")
               : command_may_grow(context, bytes);
}

static bool pay_for_children(const struct json_target *target, uint32_t first, uint32_t end)
{
    struct json_iterator children = json_iterate(target->node, first);
    struct json_child child;
    for (uint32_t i = first; i < end && json_next(&children, &child); i++) {
        const uint64_t bytes = json_count(child.name) + json_size(child.value);
        if (!command_spend(target->context, ELEMENT_STEPS + bytes / JSON_BYTES_A_STEP)) {
            return false;
        }
    }
    return true;
}

static uint64_t count_added_bytes(const struct json_edit *edit)
{
    return edit->text.size + (edit->values.size > 0 ? json_growth(edit->values) : 0);
}

static bool check(struct json_target *target, const struct json_edit *edit, uint64_t added,
                  uint64_t replaced)
{
    const bool is_within = edit->kind == JSON_EDIT_ADD || edit->kind == JSON_EDIT_INSERT;
    if (target->cursor.depth + is_within + edit->depth > JSON_DEPTH_MAX) {
        return json_refuse(target->context,
                           "ERR recursion limit exceeded: a document may nest at most 128 "
                           "levels, so store the inner part under another key");
    }
    const uint64_t credit = min_u64(target->credit, minus_u64(added, replaced));
    target->credit -= credit;
    replaced += credit;
    return added <= replaced ||
           (target->is_sure && target->context->command->id != COMMAND_JSON_MERGE) ||
           json_edit_may_grow(target->context, container_text_bytes(target->cursor.document),
                              added - replaced);
}

bool json_edit_check(struct json_target *target, const struct json_edit *edit)
{
    return check(target, edit, count_added_bytes(edit), 0);
}

/* What an edit within a large array or object costs beyond finding that value. */
static uint64_t count_tree_steps(const struct json_target *target, const struct json_edit *edit)
{
    if (!target->is_bulk || !json_is_tree(target->node) || edit->kind == JSON_EDIT_REPLACE ||
        edit->kind == JSON_EDIT_APPEND) {
        return 0;
    }
    const bool is_at_end =
        edit->kind == JSON_EDIT_ADD || edit->position >= json_count(target->node);
    return (json_is(target->node, JSON_OBJECTS) ? INDEX_STEPS : 0) +
           (is_at_end ? 0
                      : LEAF_SCANS *
                            json_cursor_child_steps(&target->cursor, edit->position + edit->count));
}

static bool pay(const struct json_target *target, const struct json_edit *edit, uint64_t bytes)
{
    /* An inline array or object is scanned several times. */
    const uint64_t scanned = target->is_bulk ? json_packed_bytes(target->node).size : 0;
    if (!command_spend(target->context, json_target_change_steps(target) +
                                            count_tree_steps(target, edit) +
                                            (bytes + scanned) / JSON_BYTES_A_STEP)) {
        return false;
    }
    if (edit->kind == JSON_EDIT_KEEP) {
        return pay_for_children(target, 0, edit->position) &&
               pay_for_children(target, edit->position + edit->count, UINT32_MAX);
    }
    return edit->kind != JSON_EDIT_REMOVE ||
           pay_for_children(target, edit->position, edit->position + 1);
}

/* ---- Edits in the draft ---- */

/* What an edit makes of a value that has no trees. */
static struct slice pack_edited(struct json_target *target, const struct json_edit *edit)
{
    struct buf *out = &target->scratch;
    buf_clear(out);
    if (edit->kind == JSON_EDIT_APPEND) {
        struct buf text = {0};
        buf_append_slice(&text, json_get_string(target->node, NULL));
        buf_append_slice(&text, edit->text);
        json_pack_string(out, buf_slice(&text));
        buf_deinit(&text);
        return buf_slice(out);
    }
    const bool is_insert = edit->kind == JSON_EDIT_INSERT;
    const size_t mark = json_pack_begin(out, json_kind_of(target->node));
    struct json_iterator elements = json_iterate(target->node, 0);
    struct json_child element;
    for (uint32_t i = 0; is_insert || i < edit->position + edit->count; i++) {
        if (is_insert && i == edit->position) {
            buf_append_slice(out, edit->values);
        }
        if (!json_next(&elements, &element)) {
            break;
        }
        if (is_insert || i >= edit->position) {
            buf_append_slice(out, json_packed_bytes(element.value));
        }
        command_charge(target->context, ELEMENT_STEPS);
    }
    json_pack_end(out, mark);
    return buf_slice(out);
}

/* False: the edit does not suit the draft, and nothing has changed. */
static bool edit_draft(struct json_target *target, const struct json_edit *edit)
{
    enum { STRING_HEAD_BYTES = 5 };
    struct json_cursor *cursor = &target->cursor;
    const uint32_t depth = cursor->depth;
    if (edit->kind == JSON_EDIT_REMOVE && json_is(target->node, JSON_ARRAYS)) {
        if (!json_target_descend(target, edit->position) || !json_cursor_can_draft(cursor, 0)) {
            json_target_ascend(target, depth);
            return false;
        }
        json_cursor_remove(cursor);
    } else {
        const bool is_replace = edit->kind == JSON_EDIT_REPLACE;
        const uint64_t kept =
            is_replace ? 0 : json_packed_bytes(target->node).size + STRING_HEAD_BYTES;
        if (edit->kind == JSON_EDIT_REMOVE || edit->kind == JSON_EDIT_ADD ||
            !json_cursor_can_draft(cursor, kept + edit->values.size + edit->text.size)) {
            return false;
        }
        json_cursor_replace(cursor, is_replace ? edit->values : pack_edited(target, edit));
    }
    json_target_describe(target, edit);
    return true;
}

/* ---- Edits in the document ---- */

bool json_edit_apply(struct json_target *target, const struct json_edit *edit)
{
    const uint64_t added = count_added_bytes(edit);
    const uint64_t replaced = edit->kind == JSON_EDIT_REPLACE ? json_size(target->node) : 0;
    if (!check(target, edit, added, replaced)) {
        return false;
    }
    if (target->may_draft) {
        if (edit_draft(target, edit)) {
            return command_spend(target->context,
                                 DRAFT_STEPS + target->name_bytes / METER_BYTES_A_STEP);
        }
        json_target_save(target);
        json_target_refresh(target);
    }
    if (!pay(target, edit, added + replaced)) {
        return false;
    }
    const struct json_location location = json_cursor_location(&target->cursor);
    const bool is_array = json_kind_of(target->node) == JSON_KIND_ARRAY;
    const uint32_t count = edit->kind == JSON_EDIT_KEEP ? json_count(target->node) : 0;
    struct keyspace_change change;
    json_target_describe(target, edit);
    struct container *document = json_target_change_begin(target, &change);
    switch (edit->kind) {
    case JSON_EDIT_REPLACE:
        json_replace(document, location, edit->values);
        break;
    case JSON_EDIT_ADD:
        json_add_member(document, location, edit->text, edit->values);
        break;
    case JSON_EDIT_INSERT:
        json_insert(document, location, edit->position, edit->values);
        break;
    case JSON_EDIT_APPEND:
        json_append_text(document, location, edit->text);
        break;
    case JSON_EDIT_REMOVE:
        if (is_array) {
            json_remove_elements(document, location, edit->position, 1);
        } else {
            json_remove_member(document, location, edit->position);
        }
        break;
    case JSON_EDIT_KEEP:
        if (edit->count == 0) {
            json_clear_children(document, location);
        } else {
            const uint32_t end = edit->position + edit->count;
            json_remove_elements(document, location, end, count - end);
            json_remove_elements(document, location, 0, edit->position);
        }
        break;
    }
    json_target_change_end(target, &change);
    return true;
}

bool json_edit_store(struct command_context *context, uint32_t key, struct slice value)
{
    const uint64_t bytes = json_growth(value);
    if (!json_edit_may_grow(context, 0, bytes) ||
        !command_spend(context, json_change_steps(0) + bytes / JSON_BYTES_A_STEP)) {
        return false;
    }
    struct container *document = keyspace_create_container(context->keyspace, VALUE_TYPE_JSON);
    json_replace(document, (struct json_location){0}, value);
    keyspace_set_container(context->keyspace, context->database, context->arguments[key], document,
                           KEYSPACE_KEEP_EXPIRY);
    return true;
}
