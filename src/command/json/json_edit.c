/* json_edit.c -- see json_edit.h. */
#include "command/json/json_edit.h"

#include <inttypes.h>

#include "base/mem.h"
#include "base/utf8.h"
#include "command/command_support.h"
#include "command/json/json_support.h"
#include "command/meter.h"
#include "kv/block/blocks.h"
#include "kv/json/json_change.h"
#include "kv/json/json_pack.h"
#include "kv/json/json_print.h"
#include "kv/keyspace/keyspace_peek.h"

enum { KEY_CHANGE_STEPS = 50, ELEMENT_STEPS = 4 };

/* The command has looked the key up already, and that has counted as the access. */
static const struct container *find_document(const struct json_target *target)
{
    const struct command_context *context = target->context;
    return keyspace_item_container(keyspace_peek_stored(context->keyspace, context->database,
                                                        context->arguments[target->key]));
}

static struct json_location location_of(const struct json_target *target)
{
    return (struct json_location){target->positions, target->depth};
}

void json_target_reset(struct json_target *target)
{
    target->node = json_root(find_document(target));
    target->depth = 0;
    target->name_bytes = 0;
}

void json_target_descend(struct json_target *target, const struct json_child *child)
{
    ASSERT(target->depth < JSON_DEPTH_MAX);
    target->positions[target->depth++] = child->position;
    target->name_bytes += json_count(child->name);
    target->node = child->value;
}

void json_target_refresh(struct json_target *target)
{
    command_charge(target->context, json_change_steps(target->depth));
    if (!json_locate(find_document(target), location_of(target), &target->node)) {
        target->node = json_node_of(slice_of(NULL, 0));
    }
}

/* ---- The same change as a command for Redis replicas ---- */

/* False: RedisJSON cannot write to this name, because it mishandles escapes in paths. */
static bool append_name(struct buf *path, struct slice name)
{
    const bool has_quote = name.size > 0 && memchr(name.bytes, '"', name.size) != NULL;
    if (name.size > 0 && (memchr(name.bytes, '\\', name.size) != NULL ||
                          (has_quote && memchr(name.bytes, '\'', name.size) != NULL))) {
        return false;
    }
    buf_append(path, has_quote ? "['" : "[\"", 2);
    buf_append_slice(path, name);
    buf_append(path, has_quote ? "']" : "\"]", 2);
    return true;
}

static bool append_path(struct buf *path, struct json_node node, const struct json_target *target,
                        const struct json_edit *edit)
{
    struct buf scratch = {0};
    bool is_valid = true;
    buf_append_byte(path, '$');
    for (uint32_t i = 0; is_valid && i < target->depth + (edit->kind == JSON_EDIT_REMOVE); i++) {
        struct json_child child;
        if (!json_child_at(node, i < target->depth ? target->positions[i] : edit->position,
                           &child)) {
            is_valid = false;
            break;
        }
        if (json_kind_of(node) == JSON_KIND_ARRAY) {
            buf_append_format(path, "[%" PRIu32 "]", child.position);
        } else {
            is_valid = append_name(path, json_get_string(child.name, &scratch));
        }
        node = child.value;
    }
    buf_deinit(&scratch);
    return is_valid && (edit->kind != JSON_EDIT_ADD || append_name(path, edit->text));
}

/* Words that follow each other in one buffer. Only their sizes are set until they are complete. */
struct words {
    struct buf bytes;
    size_t end; /* of the last complete one */
    struct slice *all;
    uint32_t count;
    uint32_t capacity;
};

static void end_word(struct words *words)
{
    words->all = mem_grow(words->all, words->count, &words->capacity, sizeof(*words->all));
    words->all[words->count++].size = buf_size(&words->bytes) - words->end;
    words->end = buf_size(&words->bytes);
}

static void add_number(struct words *words, uint32_t number)
{
    buf_append_format(&words->bytes, "%" PRIu32, number);
    end_word(words);
}

/* Adds the arguments after the path, and returns the command's name. */
static const char *add_arguments(struct words *words, const struct json_edit *edit)
{
    const bool is_trim = edit->kind == JSON_EDIT_KEEP && edit->count > 0;
    if (edit->kind == JSON_EDIT_INSERT || is_trim) {
        add_number(words, edit->position);
    }
    if (is_trim) {
        add_number(words, edit->position + edit->count - 1);
        return "JSON.ARRTRIM";
    }
    if (edit->kind == JSON_EDIT_APPEND) {
        utf8_append_json(&words->bytes, edit->text);
        end_word(words);
    }
    const struct json_printer printer = {.out = &words->bytes, .size_max = SIZE_MAX};
    for (size_t at = 0; at < edit->values.size; end_word(words)) {
        const struct json_node value =
            json_node_of(slice_of(edit->values.bytes + at, edit->values.size - at));
        const bool is_printed = json_print(&printer, value);
        ASSERT(is_printed);
        at += json_packed_bytes(value).size;
    }
    static const char *const NAMES[] = {
        [JSON_EDIT_REPLACE] = "JSON.SET",      [JSON_EDIT_ADD] = "JSON.SET",
        [JSON_EDIT_INSERT] = "JSON.ARRINSERT", [JSON_EDIT_APPEND] = "JSON.STRAPPEND",
        [JSON_EDIT_REMOVE] = "JSON.DEL",       [JSON_EDIT_KEEP] = "JSON.CLEAR"};
    return NAMES[edit->kind];
}

/* Without a command, a replica gets the whole document. */
static void report(const struct container *document, const struct json_target *target,
                   const struct json_edit *edit)
{
    struct words words = {0};
    if (append_path(&words.bytes, json_root(document), target, edit)) {
        end_word(&words);
        const char *name = add_arguments(&words, edit);
        const uint8_t *bytes = buf_slice(&words.bytes).bytes;
        for (uint32_t i = 0; i < words.count; bytes += words.all[i++].size) {
            words.all[i].bytes = bytes;
        }
        blocks_tell_command(document, name, words.all, words.count);
    }
    buf_deinit(&words.bytes);
    mem_free(words.all);
}

/* ---- Checking and paying ---- */

bool json_edit_may_grow(const struct command_context *context, uint64_t size, uint64_t bytes)
{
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

static bool check(const struct json_target *target, const struct json_edit *edit)
{
    const struct command_context *context = target->context;
    const bool is_within = edit->kind == JSON_EDIT_ADD || edit->kind == JSON_EDIT_INSERT;
    if (target->depth + is_within + edit->depth > JSON_DEPTH_MAX) {
        return json_refuse(context, "ERR recursion limit exceeded: a document may nest at most 128 "
                                    "levels, so store the inner part under another key");
    }
    const uint64_t added =
        edit->text.size + (edit->values.size > 0 ? json_growth(edit->values) : 0);
    const uint64_t replaced = edit->kind == JSON_EDIT_REPLACE ? json_size(target->node) : 0;
    if ((added > replaced &&
         !json_edit_may_grow(context, container_text_bytes(find_document(target)),
                             added - replaced)) ||
        !command_spend(context, KEY_CHANGE_STEPS + json_change_steps(target->depth) +
                                    2 * meter_lookup_steps(context->arguments[target->key]) +
                                    target->name_bytes / METER_BYTES_A_STEP +
                                    (added + replaced) / JSON_BYTES_A_STEP)) {
        return false;
    }
    if (edit->kind == JSON_EDIT_KEEP) {
        return pay_for_children(target, 0, edit->position) &&
               pay_for_children(target, edit->position + edit->count, UINT32_MAX);
    }
    return edit->kind != JSON_EDIT_REMOVE ||
           pay_for_children(target, edit->position, edit->position + 1);
}

bool json_edit_apply(const struct json_target *target, const struct json_edit *edit)
{
    if (!check(target, edit)) {
        return false;
    }
    const struct json_location location = location_of(target);
    const bool is_array = json_kind_of(target->node) == JSON_KIND_ARRAY;
    const uint32_t count = edit->kind == JSON_EDIT_KEEP ? json_count(target->node) : 0;
    struct keyspace_change change;
    struct container *document =
        command_change_begin(target->context, target->key, VALUE_TYPE_JSON, &change);
    if (container_is_heard(document)) {
        report(document, target, edit);
    }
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
    keyspace_change_end(&change);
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
