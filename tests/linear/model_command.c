/* model_command.c -- single commands, as Redis documents them. */
#include "linear/model_command.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/number.h"
#include "linear/heard.h"

/* ---- Compiling ---- */

/* How the arguments behind the name are laid out. */
enum shape {
    SHAPE_KEYS,
    SHAPE_KEY_VALUE,
    SHAPE_PAIRS,
    SHAPE_KEY_NUMBER,
    SHAPE_SET,
    SHAPE_COPY,
    SHAPE_LISTS,
};

static const struct {
    const char *name;
    enum model_kind kind;
    enum shape shape;
    uint32_t arguments_min, arguments_max; /* the name included */
    int64_t sign;                          /* of the increment */
} commands[] = {
    {"get", MODEL_GET, SHAPE_KEYS, 2, 2, 0},
    {"mget", MODEL_MGET, SHAPE_KEYS, 2, UINT32_MAX, 0},
    {"exists", MODEL_EXISTS, SHAPE_KEYS, 2, UINT32_MAX, 0},
    {"strlen", MODEL_STRLEN, SHAPE_KEYS, 2, 2, 0},
    {"getdel", MODEL_GETDEL, SHAPE_KEYS, 2, 2, 0},
    {"del", MODEL_DEL, SHAPE_KEYS, 2, UINT32_MAX, 0},
    {"set", MODEL_SET, SHAPE_SET, 3, 5, 0},
    {"setnx", MODEL_SETNX, SHAPE_KEY_VALUE, 3, 3, 0},
    {"getset", MODEL_GETSET, SHAPE_KEY_VALUE, 3, 3, 0},
    {"append", MODEL_APPEND, SHAPE_KEY_VALUE, 3, 3, 0},
    {"mset", MODEL_MSET, SHAPE_PAIRS, 3, UINT32_MAX, 0},
    {"msetnx", MODEL_MSETNX, SHAPE_PAIRS, 3, UINT32_MAX, 0},
    {"incr", MODEL_INCRBY, SHAPE_KEYS, 2, 2, 1},
    {"decr", MODEL_INCRBY, SHAPE_KEYS, 2, 2, -1},
    {"incrby", MODEL_INCRBY, SHAPE_KEY_NUMBER, 3, 3, 1},
    {"decrby", MODEL_INCRBY, SHAPE_KEY_NUMBER, 3, 3, -1},
    {"rename", MODEL_RENAME, SHAPE_KEYS, 3, 3, 0},
    {"renamenx", MODEL_RENAMENX, SHAPE_KEYS, 3, 3, 0},
    {"copy", MODEL_COPY, SHAPE_COPY, 3, 4, 0},
    {"lmove", MODEL_LMOVE, SHAPE_LISTS, 5, 5, 0},
    {"blpop", MODEL_BLPOP, SHAPE_LISTS, 3, UINT32_MAX, 0},
    {"lmpop", MODEL_LMPOP, SHAPE_LISTS, 4, UINT32_MAX, 0},
    {"flush", MODEL_FLUSH, SHAPE_KEYS, 2, UINT32_MAX, 0},
    {"swap", MODEL_SWAP, SHAPE_KEYS, 3, UINT32_MAX, 0},
    {"watch", MODEL_WATCH, SHAPE_KEYS, 2, 2, 0},
    {"watch", MODEL_WATCH, SHAPE_KEY_VALUE, 3, 3, 0},
};

static bool read_set_options(const struct history_operation *source, struct model_command *out)
{
    for (uint32_t i = 3; i < source->arguments_count; i++) {
        struct slice word = source->arguments[i];
        bool *option = slice_is_word(word, "nx")    ? &out->if_absent
                       : slice_is_word(word, "xx")  ? &out->if_present
                       : slice_is_word(word, "get") ? &out->wants_old
                                                    : NULL;
        if (option == NULL || *option) {
            return false;
        }
        *option = true;
    }
    return !(out->if_absent && out->if_present);
}

static void take_pairs(const struct history_operation *source, struct values *keys,
                       struct values *values, struct model_command *out)
{
    for (uint32_t i = 0; i < out->keys_count; i++) {
        out->keys[i] = values_number(keys, source->arguments[1 + 2 * i]);
        out->values[i] = values_number(values, source->arguments[2 + 2 * i]);
    }
}

static bool take_lists(const struct history_operation *source, struct values *keys,
                       struct model_command *out)
{
    uint32_t first = out->kind == MODEL_LMPOP ? 2 : 1;
    uint32_t end = source->arguments_count - (out->kind == MODEL_LMOVE ? 2 : 1);
    out->keys_count = end - first;
    for (uint32_t i = first; i < end; i++) {
        out->keys[i - first] = values_number(keys, source->arguments[i]);
    }
    return out->kind == MODEL_BLPOP ||
           (slice_is_word(source->arguments[end], "left") &&
            (out->kind == MODEL_LMPOP || slice_is_word(source->arguments[end + 1], "right") ||
             slice_is_word(source->arguments[end + 1], "left")));
}

static bool take_arguments(enum shape shape, const struct history_operation *source,
                           struct values *keys, struct values *values, struct model_command *out)
{
    uint32_t behind = source->arguments_count - 1;
    out->keys = mem_alloc_zeroed(behind, sizeof(*out->keys));
    out->values = mem_alloc_zeroed(behind, sizeof(*out->values));
    out->keys_count = 1;
    switch (shape) {
    case SHAPE_KEYS:
        out->keys_count = behind;
        for (uint32_t i = 0; i < behind; i++) {
            out->keys[i] = values_number(keys, source->arguments[1 + i]);
        }
        return true;
    case SHAPE_SET:
        take_pairs(source, keys, values, out);
        return read_set_options(source, out);
    case SHAPE_KEY_VALUE:
        take_pairs(source, keys, values, out);
        return true;
    case SHAPE_PAIRS:
        out->keys_count = behind / 2;
        take_pairs(source, keys, values, out);
        return behind % 2 == 0;
    case SHAPE_KEY_NUMBER: {
        int64_t number;
        out->keys[0] = values_number(keys, source->arguments[1]);
        if (!number_parse_int64(source->arguments[2], &number) || number == INT64_MIN) {
            return false;
        }
        out->increment *= number;
        return true;
    }
    case SHAPE_COPY:
        out->keys_count = 2;
        out->keys[0] = values_number(keys, source->arguments[1]);
        out->keys[1] = values_number(keys, source->arguments[2]);
        out->replaces = behind == 3;
        return !out->replaces || slice_is_word(source->arguments[3], "replace");
    case SHAPE_LISTS:
        return take_lists(source, keys, out);
    }
    return false;
}

enum result model_command_compile(const struct history_operation *source, struct values *keys,
                                  struct values *values, struct model_command *out)
{
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        if (!slice_is_word(source->arguments[0], commands[i].name) ||
            source->arguments_count < commands[i].arguments_min ||
            source->arguments_count > commands[i].arguments_max) {
            continue;
        }
        *out = (struct model_command){
            .kind = commands[i].kind, .increment = commands[i].sign, .source = source};
        if (!take_arguments(commands[i].shape, source, keys, values, out)) {
            model_command_deinit(out);
            return RESULT_INVALID;
        }
        return RESULT_OK;
    }
    const struct model_container_command *container = model_container_find(source);
    if (container == NULL) {
        return RESULT_INVALID;
    }
    *out = (struct model_command){
        .kind = MODEL_CONTAINER, .container = container, .keys_count = 1, .source = source};
    out->keys = mem_alloc_zeroed(1, sizeof(*out->keys));
    out->values = mem_alloc_zeroed(1, sizeof(*out->values));
    out->keys[0] = values_number(keys, source->arguments[1]);
    return RESULT_OK;
}

void model_command_deinit(struct model_command *command)
{
    mem_free(command->keys);
    mem_free(command->values);
    *command = (struct model_command){.keys = NULL};
}

bool model_command_is_read(const struct model_command *command)
{
    return command->kind <= MODEL_WATCH ||
           (command->kind == MODEL_CONTAINER && model_container_is_read(command->container));
}

static bool has_same_arguments(const struct history_operation *a, const struct history_operation *b)
{
    bool is_same = a->arguments_count == b->arguments_count;
    for (uint32_t i = 0; is_same && i < a->arguments_count; i++) {
        is_same = slice_equals(a->arguments[i], b->arguments[i]);
    }
    return is_same;
}

bool model_command_is_same(const struct model_command *a, const struct model_command *b)
{
    size_t bytes = a->keys_count * sizeof(*a->keys);
    if (a->kind == MODEL_CONTAINER) {
        return a->container == b->container && has_same_arguments(a->source, b->source);
    }
    return a->kind == b->kind && a->if_absent == b->if_absent && a->if_present == b->if_present &&
           a->wants_old == b->wants_old && a->replaces == b->replaces &&
           a->increment == b->increment && a->keys_count == b->keys_count &&
           memcmp(a->keys, b->keys, bytes) == 0 && memcmp(a->values, b->values, bytes) == 0;
}

/* ---- Running ---- */

/* One run: what it is about, and the reply that was heard. */
struct run {
    const struct model_command *command;
    struct values *values;
    const uint32_t *places;
    uint32_t *state;
};

static uint32_t *value_at(const struct run *run, uint32_t i)
{
    return &run->state[run->places[run->command->keys[i]]];
}

/* Whether the value is what was heard. */
static bool is_value(const struct run *run, uint32_t value)
{
    const struct history_operation *source = run->command->source;
    return value == VALUE_NONE ? heard_nil(source)
                               : heard_text(source, values_text(run->values, value));
}

/* MGET: what is no string counts as not there. */
static bool are_values(const struct run *run)
{
    const struct history_operation *source = run->command->source;
    uint32_t count = run->command->keys_count;
    if (source->reply_count == 0) {
        return true;
    }
    if (source->reply[0].kind != HISTORY_ARRAY || source->reply_count != count + 1) {
        return false;
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct history_reply *heard = &source->reply[1 + i];
        struct slice text = values_text(run->values, *value_at(run, i));
        bool is_nil = *value_at(run, i) == VALUE_NONE || model_container_is(text);
        if (is_nil ? heard->kind != HISTORY_NIL
                   : heard->kind != HISTORY_TEXT || !slice_equals(heard->text, text)) {
            return false;
        }
    }
    return true;
}

static int64_t count_present(const struct run *run)
{
    int64_t present = 0;
    for (uint32_t i = 0; i < run->command->keys_count; i++) {
        present += *value_at(run, i) == VALUE_NONE ? 0 : 1;
    }
    return present;
}

static void put_all(const struct run *run)
{
    for (uint32_t i = 0; i < run->command->keys_count; i++) {
        *value_at(run, i) = run->command->values[i];
    }
}

static bool run_set(const struct run *run)
{
    const struct model_command *command = run->command;
    uint32_t *value = value_at(run, 0);
    uint32_t old = *value;
    bool is_done = command->if_absent    ? old == VALUE_NONE
                   : command->if_present ? old != VALUE_NONE
                                         : true;
    *value = is_done ? command->values[0] : old;
    return command->wants_old ? is_value(run, old)
           : is_done          ? heard_ok(command->source)
                              : heard_nil(command->source);
}

static bool run_append(const struct run *run)
{
    struct slice old = values_text(run->values, *value_at(run, 0));
    struct slice added = values_text(run->values, run->command->values[0]);
    if (!heard_integer(run->command->source, (int64_t)(old.size + added.size))) {
        return false;
    }
    struct buf text = {0};
    buf_append_slice(&text, old);
    buf_append_slice(&text, added);
    *value_at(run, 0) = values_number(run->values, buf_slice(&text));
    buf_deinit(&text);
    return true;
}

static bool run_increment(const struct run *run)
{
    struct slice old = values_text(run->values, *value_at(run, 0));
    int64_t number = 0;
    if ((*value_at(run, 0) != VALUE_NONE && !number_parse_int64(old, &number)) ||
        __builtin_add_overflow(number, run->command->increment, &number)) {
        return heard_error(run->command->source, "ERR");
    }
    if (!heard_integer(run->command->source, number)) {
        return false;
    }
    char text[32];
    int size = snprintf(text, sizeof(text), "%" PRId64, number);
    *value_at(run, 0) = values_number(run->values, slice_of(text, (size_t)size));
    return true;
}

/* DEL, key by key: one named twice is there only once. */
static bool run_delete(const struct run *run)
{
    int64_t removed = 0;
    for (uint32_t i = 0; i < run->command->keys_count; i++) {
        removed += *value_at(run, i) == VALUE_NONE ? 0 : 1;
        *value_at(run, i) = VALUE_NONE;
    }
    return heard_integer(run->command->source, removed);
}

/* SETNX, MSETNX. */
static bool run_put_absent(const struct run *run)
{
    bool is_free = count_present(run) == 0;
    if (is_free) {
        put_all(run);
    }
    return heard_integer(run->command->source, is_free ? 1 : 0);
}

/* RENAME, RENAMENX: a value of any type moves; one that is renamed to itself stays. */
static bool run_rename(const struct run *run)
{
    const struct history_operation *source = run->command->source;
    uint32_t value = *value_at(run, 0);
    if (value == VALUE_NONE) {
        return heard_error(source, "ERR");
    }
    bool may_replace = run->command->kind == MODEL_RENAME;
    if (!may_replace && *value_at(run, 1) != VALUE_NONE) {
        return heard_integer(source, 0);
    }
    *value_at(run, 0) = VALUE_NONE;
    *value_at(run, 1) = value;
    return may_replace ? heard_ok(source) : heard_integer(source, 1);
}

static bool run_copy(const struct run *run)
{
    const struct model_command *command = run->command;
    uint32_t value = *value_at(run, 0);
    uint32_t *destination = value_at(run, 1);
    if (command->keys[0] == command->keys[1]) {
        return heard_error(command->source, "ERR");
    }
    bool is_done = value != VALUE_NONE && (command->replaces || *destination == VALUE_NONE);
    *destination = is_done ? value : *destination;
    return heard_integer(command->source, is_done ? 1 : 0);
}

static bool run_lmove(const struct run *run)
{
    const struct history_operation *source = run->command->source;
    if (*value_at(run, 0) == VALUE_NONE) {
        return heard_nil(source);
    }
    if (!model_list_fits(run->values, *value_at(run, 0)) ||
        !model_list_fits(run->values, *value_at(run, 1))) {
        return heard_error(source, "WRONGTYPE");
    }
    struct slice element = model_list_pop(run->values, value_at(run, 0));
    model_list_push(run->values, value_at(run, 1), element,
                    slice_is_word(source->arguments[4], "left"));
    return heard_text(source, element);
}

/* BLPOP answers [ key element ], and LMPOP answers [ key [ element ] ]. */
static bool run_pop(const struct run *run)
{
    const struct history_operation *source = run->command->source;
    uint32_t nested = run->command->kind == MODEL_LMPOP;
    for (uint32_t i = 0; i < run->command->keys_count; i++) {
        if (!model_list_fits(run->values, *value_at(run, i))) {
            return heard_error(source, "WRONGTYPE");
        }
        if (*value_at(run, i) != VALUE_NONE) {
            struct slice element = model_list_pop(run->values, value_at(run, i));
            return source->reply_count == 0 ||
                   (source->reply_count == 3 + nested &&
                    slice_equals(source->reply[1].text, source->arguments[1 + nested + i]) &&
                    slice_equals(source->reply[2 + nested].text, element));
        }
    }
    return heard_nil(source);
}

static bool run_flush(const struct run *run)
{
    for (uint32_t i = 0; i < run->command->keys_count; i++) {
        *value_at(run, i) = VALUE_NONE;
    }
    return heard_ok(run->command->source);
}

static bool run_swap(const struct run *run)
{
    for (uint32_t i = 1; i < run->command->keys_count; i += 2) {
        uint32_t value = *value_at(run, i);
        *value_at(run, i) = *value_at(run, i - 1);
        *value_at(run, i - 1) = value;
    }
    return heard_ok(run->command->source);
}

/* Whether the command has an error for a value that is no string. */
static bool needs_string(const struct model_command *command)
{
    static const enum model_kind kinds[] = {MODEL_GET,    MODEL_STRLEN, MODEL_GETSET,
                                            MODEL_GETDEL, MODEL_APPEND, MODEL_INCRBY};
    bool does_need = command->kind == MODEL_SET && command->wants_old;
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        does_need = does_need || command->kind == kinds[i];
    }
    return does_need;
}

bool model_command_run(const struct model_command *command, struct values *values,
                       const uint32_t *places, uint32_t *state)
{
    struct run run = {command, values, places, state};
    uint32_t *value = value_at(&run, 0);
    uint32_t old = *value;
    if (needs_string(command) && model_container_is(values_text(values, old))) {
        return heard_error(command->source, "WRONGTYPE");
    }
    switch (command->kind) {
    case MODEL_GET:
        return is_value(&run, old);
    case MODEL_MGET:
        return are_values(&run);
    case MODEL_EXISTS:
        return heard_integer(command->source, count_present(&run));
    case MODEL_STRLEN:
        return heard_integer(command->source, (int64_t)values_text(values, old).size);
    case MODEL_WATCH:
        return old == command->values[0];
    case MODEL_SET:
        return run_set(&run);
    case MODEL_GETDEL:
        *value = VALUE_NONE;
        return is_value(&run, old);
    case MODEL_GETSET:
        *value = command->values[0];
        return is_value(&run, old);
    case MODEL_MSET:
        put_all(&run);
        return heard_ok(command->source);
    case MODEL_SETNX:
    case MODEL_MSETNX:
        return run_put_absent(&run);
    case MODEL_DEL:
        return run_delete(&run);
    case MODEL_APPEND:
        return run_append(&run);
    case MODEL_INCRBY:
        return run_increment(&run);
    case MODEL_RENAME:
    case MODEL_RENAMENX:
        return run_rename(&run);
    case MODEL_COPY:
        return run_copy(&run);
    case MODEL_LMOVE:
        return run_lmove(&run);
    case MODEL_BLPOP:
    case MODEL_LMPOP:
        return run_pop(&run);
    case MODEL_FLUSH:
        return run_flush(&run);
    case MODEL_SWAP:
        return run_swap(&run);
    case MODEL_CONTAINER:
        return model_container_run(command->container, command->source, values, value);
    }
    return false;
}
