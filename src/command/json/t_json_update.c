/* t_json_update.c -- the commands that change each match of one kind and return a result for it:
 * JSON.NUMINCRBY, NUMMULTBY, NUMPOWBY, TOGGLE, STRAPPEND, ARRAPPEND, ARRINSERT, ARRPOP and ARRTRIM.
 *
 * A JSONPath gets an array with null for each match of the wrong kind. A legacy path changes all
 * its matches too, but gets only the last result.
 */
#include <math.h>

#include "base/elementary.h"
#include "base/level.h"
#include "base/number.h"
#include "command/command_handlers.h"
#include "command/json/json_reply.h"
#include "command/json/json_write.h"
#include "command/meter.h"
#include "kv/json/json_pack.h"

enum { POWER_STEPS = 400, RESULT_STEPS = 10, RESULT_BYTES = 32 };

struct update {
    json_changer *change; /* its argument is this struct */
    uint32_t kinds;
    const char *mismatch; /* ends the error for a legacy path without a match of these kinds */
    struct slice path;
    enum json_format format; /* of the results */
    struct json_values values;
    uint32_t values_count;
    int64_t index;
    int64_t stop;
    bool has_bad_index;
    struct json_reply reply;
};

static struct json_node result_of(const struct json_write *write, uint32_t outcome)
{
    const struct slice results = buf_slice(&write->results);
    return json_node_of(outcome >= JSON_NO_RESULT
                            ? slice_of(NULL, 0)
                            : slice_of(results.bytes + outcome, results.size - outcome));
}

/* Lets the command pause in a long reply. A legacy path pays nothing, because the number of its
 * results depends on the protocol. */
static bool pay_for_result(const struct update *update, const struct json_write *write)
{
    return !write->target.is_bulk || write->count == 1 ||
           json_is_legacy(update->reply.context, update->path) ||
           command_spend(update->reply.context, RESULT_STEPS);
}

static bool reply_result(struct update *update, const struct json_write *write, uint32_t outcome)
{
    if (outcome >= JSON_NO_RESULT) {
        reply_null(update->reply.context->reply);
        return true;
    }
    return json_reply_value(&update->reply, result_of(write, outcome), update->format);
}

static bool reply_all(struct update *update, const struct json_write *write)
{
    reply_array(update->reply.context->reply, write->count);
    for (uint32_t i = 0; i < write->count; i++) {
        if (!pay_for_result(update, write) || !reply_result(update, write, write->outcomes[i])) {
            return false;
        }
    }
    return true;
}

static uint32_t last_of_kind(const struct json_write *write)
{
    const uint32_t *outcome = &write->outcomes[write->count - 1];
    while (*outcome == JSON_WRONG_KIND) {
        outcome--;
    }
    return *outcome;
}

/* Numbers are a JSON text in RESP2, and an array in RESP3 even for a legacy path. Only one node has
 * the client's protocol, so both must take the same steps. */
static bool reply_numbers(struct update *update, const struct json_write *write)
{
    struct reply *out = update->reply.context->reply;
    const bool is_text = out->protocol == REPLY_RESP2;
    struct json_reply *reply = &update->reply;
    reply->granted = UINT32_MAX;
    if (is_text && json_is_legacy(update->reply.context, update->path)) {
        return json_reply_value(reply, result_of(write, last_of_kind(write)), JSON_FORMAT_TEXT);
    }
    if (!is_text) {
        return reply_all(update, write);
    }
    bool is_done = true;
    const size_t begin = reply_bulk_begin(out);
    for (uint32_t i = 0; is_done && i < write->count; i++) {
        is_done = pay_for_result(update, write) && json_reply_child(reply, '[', i) &&
                  json_reply_print(reply, result_of(write, write->outcomes[i]));
    }
    is_done = is_done && json_reply_close(reply, '[', write->count);
    reply_bulk_end(out, begin);
    return is_done;
}

static bool reply_results(struct update *update, const struct json_write *write)
{
    const struct command_context *context = update->reply.context;
    const bool is_legacy = json_is_legacy(update->reply.context, update->path);
    const bool is_number = update->kinds == JSON_NUMBERS;
    if (is_legacy && write->kind_count == 0 &&
        !(is_number && context->reply->protocol == REPLY_RESP3)) {
        json_refuse_path(context, update->path, context->command->id == COMMAND_JSON_ARRAPPEND,
                         update->mismatch);
        return false;
    }
    if (is_number) {
        return reply_numbers(update, write);
    }
    return is_legacy ? reply_result(update, write, last_of_kind(write)) : reply_all(update, write);
}

/* Runs the update if its arguments are valid, and frees it. */
static void run(struct command_context *context, struct update *update, bool is_valid)
{
    const struct container *document;
    if (is_valid && json_find_document(context, 1, &document) &&
        (document != NULL || json_refuse(context, JSON_ERROR_NO_KEY))) {
        const bool shifts = update->kinds == JSON_ARRAYS;
        struct json_write write;
        json_write_begin(&write, context, 1, update->kinds);
        json_reply_init(&update->reply, context);
        const bool is_done = json_write_find(&write, update->path) &&
                             json_may_allocate(context, (uint64_t)write.count * RESULT_BYTES) &&
                             (update->kinds == JSON_NUMBERS ||
                              json_write_may_add(&write, buf_size(&update->values.packed))) &&
                             json_write_each(&write, shifts ? JSON_ORDER_DEEPEST : JSON_ORDER_FOUND,
                                             update->change, update) &&
                             reply_results(update, &write);
        json_write_end(&write, is_done, context->command->name);
        json_reply_deinit(&update->reply);
    }
    buf_deinit(&update->values.packed);
}

static bool apply(struct json_write *write, const struct json_edit *edit)
{
    write->changes++;
    return json_edit_apply(&write->target, edit);
}

/* ---- Scalars ---- */

/* It holds every int64 and uint64. */
__extension__ typedef __int128 integer;

static bool get_integer(struct json_node node, integer *out)
{
    const enum json_kind kind = json_kind_of(node);
    *out = kind == JSON_KIND_UNSIGNED ? (integer)json_get_unsigned(node) : json_get_integer(node);
    return kind == JSON_KIND_INTEGER || kind == JSON_KIND_UNSIGNED;
}

/* Appends the result. Returns false on overflow, where RedisJSON 2.8 would store a wrong number.
 * Signed operands must give a signed result, because clients read it into such a variable. */
static bool calculate_integer(enum command_id id, integer a, integer b, struct buf *out)
{
    const integer max = a > INT64_MAX || b > INT64_MAX ? (integer)UINT64_MAX : INT64_MAX;
    integer result = id == COMMAND_JSON_NUMINCRBY ? a + b : 1;
    bool overflows = id == COMMAND_JSON_NUMMULTBY && __builtin_mul_overflow(a, b, &result);
    for (; id == COMMAND_JSON_NUMPOWBY && b > 0 && !overflows; b /= 2) {
        overflows = (b % 2 == 1 && __builtin_mul_overflow(result, a, &result)) ||
                    (b > 1 && __builtin_mul_overflow(a, a, &a));
    }
    if (overflows || result < INT64_MIN || result > max) {
        return false;
    }
    if (result < 0) {
        json_pack_integer(out, (int64_t)result);
    } else {
        json_pack_unsigned(out, (uint64_t)result);
    }
    return true;
}

static bool calculate(struct json_write *write, void *argument)
{
    const struct update *update = argument;
    const struct command_context *context = write->target.context;
    const enum command_id id = context->command->id;
    const struct json_node a = write->target.node;
    const struct json_node b = json_node_of(buf_slice(&update->values.packed));
    buf_clear(&write->scratch);
    command_charge(context, id == COMMAND_JSON_NUMPOWBY ? POWER_STEPS : 0);
    integer left;
    integer right;
    if (get_integer(a, &left) && get_integer(b, &right) &&
        (id != COMMAND_JSON_NUMPOWBY || right >= 0)) {
        if (!calculate_integer(id, left, right, &write->scratch)) {
            return json_refuse(context, "ERR numeric overflow: the result does not fit a 64-bit "
                                        "integer; use a number with a fraction, such as 1.0");
        }
    } else {
        const double x = json_get_double(a);
        const double y = json_get_double(b);
        const double result = id == COMMAND_JSON_NUMINCRBY   ? x + y
                              : id == COMMAND_JSON_NUMMULTBY ? x * y
                                                             : elementary_pow(x, y);
        if (!isfinite(result)) {
            return json_refuse(context, "result is not a number");
        }
        json_pack_double(&write->scratch, result);
    }
    buf_append_slice(&write->results, buf_slice(&write->scratch));
    return apply(write,
                 &(struct json_edit){JSON_EDIT_REPLACE, .values = buf_slice(&write->scratch)});
}

void handle_json_arithmetic(struct command_context *context)
{
    struct update update = {calculate, JSON_NUMBERS, "does not contains a number",
                            context->arguments[2], .format = JSON_FORMAT_EXPAND};
    run(context, &update,
        json_read_value(context, 3, &update.values) &&
            (json_is(json_node_of(buf_slice(&update.values.packed)), JSON_NUMBERS) ||
             json_refuse(context, "bad input number")));
}

static bool toggle(struct json_write *write, void *argument)
{
    const struct update *update = argument;
    const bool value = !json_get_boolean(write->target.node);
    if (update->format == JSON_FORMAT_TEXT) {
        json_pack_boolean(&write->results, value);
    } else {
        json_pack_integer(&write->results, value);
    }
    buf_clear(&write->scratch);
    json_pack_boolean(&write->scratch, value);
    return apply(write,
                 &(struct json_edit){JSON_EDIT_REPLACE, .values = buf_slice(&write->scratch)});
}

void handle_json_toggle(struct command_context *context)
{
    const struct slice path = context->arguments[2];
    struct update update = {toggle, JSON_BOOLEANS, "not a bool", path,
                            .format = json_is_legacy(context, path) ? JSON_FORMAT_TEXT
                                                                    : JSON_FORMAT_EXPAND};
    run(context, &update, true);
}

static bool append_text(struct json_write *write, void *argument)
{
    const struct update *update = argument;
    const struct slice text =
        json_get_string(json_node_of(buf_slice(&update->values.packed)), &write->scratch);
    json_pack_integer(&write->results, json_count(write->target.node) + (int64_t)text.size);
    return apply(write, &(struct json_edit){JSON_EDIT_APPEND, .text = text});
}

void handle_json_strappend(struct command_context *context)
{
    const uint32_t value = context->arguments_count == 3 ? 2 : 3;
    struct update update = {append_text, JSON_STRINGS, "not a string",
                            value == 2 ? SLICE_LITERAL(".") : context->arguments[2],
                            .format = JSON_FORMAT_EXPAND};
    bool is_valid = json_read_value(context, value, &update.values);
    if (is_valid && !json_is(json_node_of(buf_slice(&update.values.packed)), JSON_STRINGS)) {
        json_refuse_kind(context, JSON_KIND_STRING, context->arguments[value]);
        is_valid = false;
    }
    run(context, &update, is_valid);
}

/* ---- Arrays ---- */

static struct update array_update(struct slice path, json_changer *change)
{
    return (struct update){change, JSON_ARRAYS, "not an array", path, .format = JSON_FORMAT_EXPAND};
}

static bool insert(struct json_write *write, void *argument)
{
    const struct update *update = argument;
    const int64_t count = json_count(write->target.node);
    const int64_t position = write->target.context->command->id == COMMAND_JSON_ARRAPPEND ? count
                             : update->index < 0 ? count + update->index
                                                 : update->index;
    if (position < 0 || position > count) {
        return json_refuse(write->target.context, "ERR index out of bounds");
    }
    json_pack_integer(&write->results, count + update->values_count);
    return apply(write, &(struct json_edit){JSON_EDIT_INSERT, buf_slice(&update->values.packed),
                                            update->values.depth, .position = (uint32_t)position});
}

static bool read_values(struct command_context *context, uint32_t first, struct update *update)
{
    for (uint32_t i = first; i < context->arguments_count; i++, update->values_count++) {
        if (!json_read_value(context, i, &update->values)) {
            return false;
        }
    }
    return true;
}

void handle_json_arrappend(struct command_context *context)
{
    struct update update = array_update(context->arguments[2], insert);
    run(context, &update, read_values(context, 3, &update));
}

void handle_json_arrinsert(struct command_context *context)
{
    struct update update = array_update(context->arguments[2], insert);
    run(context, &update,
        json_read_integer(context, 3, &update.index) && read_values(context, 4, &update));
}

static bool trim(struct json_write *write, void *argument)
{
    const struct update *update = argument;
    const uint32_t count = json_count(write->target.node);
    struct json_edit edit = {.kind = JSON_EDIT_KEEP};
    if (count > 0 && update->index < count) {
        const uint32_t first = json_clamp_index(update->index, count);
        const uint32_t last = json_clamp_index(update->stop, count);
        edit.position = first <= last ? first : 0;
        edit.count = first <= last ? last - first + 1 : 0;
    }
    json_pack_integer(&write->results, edit.count);
    return apply(write, &edit);
}

void handle_json_arrtrim(struct command_context *context)
{
    struct update update = array_update(context->arguments[2], trim);
    run(context, &update,
        json_read_integer(context, 3, &update.index) &&
            json_read_integer(context, 4, &update.stop));
}

static bool pop(struct json_write *write, void *argument)
{
    struct update *update = argument;
    const uint32_t count = json_count(write->target.node);
    struct json_child element;
    if (update->has_bad_index) {
        return json_refuse(write->target.context, JSON_ERROR_INTEGER);
    }
    if (count == 0 ||
        !json_child_at(write->target.node, json_clamp_index(update->index, count), &element)) {
        return true;
    }
    if (!json_reply_expect(&update->reply, element.value)) {
        return false;
    }
    /* The meter may still refuse the reply, unless that is the text of a small value. */
    enum { SMALL_BYTES = 1024 };
    if (update->format != JSON_FORMAT_TEXT || update->reply.expected > SMALL_BYTES) {
        json_write_allow_undo(write);
    }
    json_pack_node(&write->results, element.value);
    return apply(write, &(struct json_edit){JSON_EDIT_REMOVE, .position = element.position});
}

/* RedisJSON refuses FORMAT in RESP2. Here the other nodes do not know the client's protocol, and
 * have to pop all the same. RedisJSON also takes an index that is no integer for -1. Here that is
 * an error, but only if an array matches. */
void handle_json_arrpop(struct command_context *context)
{
    const bool has_format =
        context->arguments_count > 3 && slice_is_word(context->arguments[2], "format");
    const uint32_t path = has_format ? 4 : 2;
    struct update update = array_update(json_path_argument(context, path), pop);
    update.format = JSON_FORMAT_TEXT;
    update.index = -1;
    update.has_bad_index = path + 1 < context->arguments_count &&
                           !number_parse_int64(context->arguments[path + 1], &update.index);
    run(context, &update,
        (!has_format || json_read_format(context, 3, "strings", &update.format)) &&
            (!update.has_bad_index || keyspace_level(context->keyspace) >= LEVEL_STACK_REPLIES ||
             json_refuse(context, JSON_ERROR_INTEGER)) &&
            (update.format == JSON_FORMAT_TEXT || !json_is_legacy(context, update.path) ||
             json_refuse(context, "Legacy paths are supported only with FORMAT STRINGS")));
}
