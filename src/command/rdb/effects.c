/* effects.c -- what happened to keys, and how all effects are written: see effects.h. */
#include "command/rdb/effects.h"

#include "base/assert.h"
#include "base/hash.h"
#include "base/limits.h"
#include "base/mem.h"
#include "command/rdb/dump.h"
#include "command/rdb/effects_internal.h"
#include "command/scripting/function_store.h"
#include "command/stream/stream_support.h"
#include "command/value_types.h"
#include "kv/keyspace/keyspace.h"
#include "kv/keyspace/keyspace_peek.h"
#include "wire/reply.h"

/* Before the first command, to be passed over if it remains the only one. */
#define BEGIN SLICE_LITERAL("*1\r\n$5\r\nMULTI\r\n")
#define END SLICE_LITERAL("*1\r\n$4\r\nEXEC\r\n")

#define NO_DATABASE UINT32_MAX

enum {
    /* One command gets no more arguments. */
    OPEN_ARGUMENTS_MAX = 1000,
    OPEN_BYTES_MAX = 64 * 1024,
    KEEP_BYTES = 256 * 1024,
};

/* ---- Writing ---- */

static void put_argument(struct effects *effects, struct buf *out, struct slice argument)
{
    effects->is_too_much =
        effects->is_too_much || argument.size + buf_size(&effects->commands) > effects->bytes_max;
    if (!effects->is_too_much) {
        reply_bulk(&(struct reply){.out = out}, argument);
    }
}

static void begin(struct effects *effects, uint32_t database, struct slice name, uint32_t count)
{
    struct buf *out = &effects->commands;
    struct reply command = {.out = out};
    if (buf_size(out) == 0) {
        buf_append_slice(out, BEGIN);
    }
    if (database != effects->database) {
        char text[NUMBER_INT64_BYTES];
        reply_array(&command, 2);
        put_argument(effects, out, SLICE_LITERAL("SELECT"));
        put_argument(effects, out, slice_of(text, number_format_uint64(database, text)));
        effects->database = database;
    }
    reply_array(&command, count);
    put_argument(effects, out, name);
    effects->commands_count++;
}

/* The last command gets no more arguments. */
static void close_open(struct effects *effects)
{
    if (effects->open.name != NULL) {
        begin(effects, effects->open.database, slice_of_string(effects->open.name),
              effects->open.arguments_count + 1);
        buf_append_slice(&effects->commands, buf_slice(&effects->open.arguments));
        buf_clear_and_shrink(&effects->open.arguments, KEEP_BYTES);
        effects->open.name = NULL;
    }
}

void effects_begin_named(struct effects *effects, uint32_t database, struct slice name,
                         uint32_t count)
{
    close_open(effects);
    begin(effects, database, name, count);
}

void effects_begin(struct effects *effects, uint32_t database, const char *name, uint32_t count)
{
    effects_begin_named(effects, database, slice_of_string(name), count);
}

void effects_put(struct effects *effects, struct slice argument)
{
    put_argument(effects, &effects->commands, argument);
}

void effects_put_word(struct effects *effects, const char *word)
{
    effects_put(effects, slice_of_string(word));
}

void effects_put_number(struct effects *effects, int64_t number)
{
    char text[NUMBER_INT64_BYTES];
    effects_put(effects, slice_of(text, number_format_int64(number, text)));
}

void effects_put_id(struct effects *effects, struct stream_id id)
{
    char text[STREAM_ID_TEXT_BYTES];
    effects_put(effects, command_format_stream_id(id, text));
}

/* ---- Commands that take any number of arguments ---- */

/* Whether the last command is of the kind; key without bytes: it has none. */
static bool is_open(const struct effects *effects, uint32_t database, const char *name,
                    struct slice key)
{
    const struct buf *arguments = &effects->open.arguments;
    if (effects->open.name != name || effects->open.database != database ||
        effects->open.arguments_count >= OPEN_ARGUMENTS_MAX ||
        buf_size(arguments) >= OPEN_BYTES_MAX || effects->open.key_bytes != key.size) {
        return false;
    }
    /* It stands behind "$size\r\n", and is as long as this one. */
    const uint8_t *first = buf_slice(arguments).bytes;
    return key.bytes == NULL ||
           memcmp((const uint8_t *)memchr(first, '\n', buf_size(arguments)) + 1, key.bytes,
                  key.size) == 0;
}

static void open_command(struct effects *effects, uint32_t database, const char *name,
                         struct slice key)
{
    close_open(effects);
    effects->open.name = name;
    effects->open.database = database;
    effects->open.key_bytes = key.size;
    effects->open.arguments_count = 0;
    if (key.bytes != NULL) {
        put_argument(effects, &effects->open.arguments, key);
        effects->open.arguments_count = 1;
    }
}

static void put_open(struct effects *effects, struct slice argument)
{
    put_argument(effects, &effects->open.arguments, argument);
    effects->open.arguments_count++;
}

void effects_add(struct effects *effects, const struct element_change *change, const char *name,
                 struct slice first, struct slice second)
{
    struct slice key = change->key.size == 0 ? SLICE_LITERAL("") : change->key;
    if (!is_open(effects, change->database, name, key)) {
        open_command(effects, change->database, name, key);
    }
    put_open(effects, first);
    if (second.bytes != NULL) {
        put_open(effects, second);
    }
}

void effects_add_key(struct effects *effects, uint32_t database, const char *name, struct slice key)
{
    struct slice none = slice_of(NULL, 0);
    if (!is_open(effects, database, name, none)) {
        open_command(effects, database, name, none);
    }
    put_open(effects, key);
}

void effects_add_message(struct effects *effects, const char *name, struct slice channel,
                         struct slice message)
{
    effects_begin(effects, effects->database == NO_DATABASE ? 0 : effects->database, name, 3);
    effects_put(effects, channel);
    effects_put(effects, message);
}

/* ---- Keys ---- */

static const char unlink_name[] = "UNLINK";

static int64_t unix_ms(const struct effects *effects, int64_t time_ms)
{
    return time_ms - keyspace_epoch(effects->keyspace);
}

static void set(struct effects *effects, const struct mutation *mutation)
{
    char scratch[NUMBER_INT64_BYTES];
    bool expires = mutation->expiry_ms != KEYSPACE_NEVER;
    effects_begin(effects, mutation->database, "SET", expires ? 5 : 3);
    effects_put(effects, mutation->key);
    effects_put(effects, value_text(mutation->value, scratch));
    if (expires) {
        effects_put_word(effects, "PXAT");
        effects_put_number(effects, unix_ms(effects, mutation->expiry_ms));
    }
}

static void set_container(struct effects *effects, const struct mutation *mutation)
{
    if (effects->is_too_much) {
        return;
    }
    struct buf payload = {0};
    bool expires = mutation->expiry_ms != KEYSPACE_NEVER;
    dump_write_plain(mutation->value, &payload);
    effects_begin(effects, mutation->database, "RESTORE", 6);
    effects_put(effects, mutation->key);
    effects_put_number(effects, expires ? unix_ms(effects, mutation->expiry_ms) : 0);
    effects_put(effects, buf_slice(&payload));
    effects_put_word(effects, "REPLACE");
    effects_put_word(effects, "ABSTTL");
    buf_deinit(&payload);
}

static void set_expiry(struct effects *effects, const struct mutation *mutation)
{
    bool expires = mutation->expiry_ms != KEYSPACE_NEVER;
    effects_begin(effects, mutation->database, expires ? "PEXPIREAT" : "PERSIST", expires ? 3 : 2);
    effects_put(effects, mutation->key);
    if (expires) {
        effects_put_number(effects, unix_ms(effects, mutation->expiry_ms));
    }
}

static bool is_inexact(const struct effects *effects, struct slice key)
{
    return effects->inexact.count > 0 &&
           name_table_find(&effects->inexact, name_table_key(&effects->inexact, 0, key)) != NULL;
}

void effects_note_inexact(struct effects *effects, struct slice key)
{
    effects->has_new_inexact = true;
    if (!is_inexact(effects, key)) {
        name_table_add(&effects->inexact, mem_alloc(sizeof(struct name_entry) + key.size),
                       name_table_key(&effects->inexact, 0, key));
    }
}

void effects_correct(struct effects *effects)
{
    struct name_entry *entry = name_table_any(&effects->inexact);
    const struct slice key = name_entry_name(entry);
    for (uint32_t database = 0; database < LIMIT_DATABASES; database++) {
        const struct item *item = keyspace_peek_stored(effects->keyspace, database, key);
        if (item != NULL && keyspace_item_type(item) == VALUE_TYPE_TOP_K) {
            const struct value value = keyspace_item_value(effects->keyspace, item);
            set_container(effects, &(struct mutation){.database = database,
                                                      .key = key,
                                                      .value = &value,
                                                      .expiry_ms = keyspace_item_expiry(item)});
        }
    }
    name_table_remove(&effects->inexact, entry);
    mem_free(entry);
}

/* RENAME goes within a database, and MOVE leaves the name. */
static void move(struct effects *effects, const struct mutation *arrival)
{
    bool is_renamed = effects->moved_from == arrival->database;
    ASSERT(is_renamed || slice_equals(effects->moved, arrival->key));
    effects_begin(effects, effects->moved_from, is_renamed ? "RENAME" : "MOVE", 3);
    effects_put(effects, effects->moved);
    if (is_renamed) {
        effects_put(effects, arrival->key);
        if (is_inexact(effects, effects->moved)) {
            effects_note_inexact(effects, arrival->key);
        }
    } else {
        effects_put_number(effects, arrival->database);
    }
}

/* Takes back the commands that were written for the elements of the current container. */
static void forget_elements(struct effects *effects)
{
    effects_rewind(effects,
                   &(struct effects_place){effects->before.bytes, effects->before.commands_count,
                                           effects->before.database, effects->is_too_much});
}

/* The changes of a container's elements were written one by one. One command replaces them if no
 * element is left, or if the reader would refuse one of them. */
static void end_elements(struct effects *effects, const struct mutation *mutation)
{
    ASSERT(effects->before.is_known);
    if (mutation->value == NULL) {
        forget_elements(effects);
        effects_add_key(effects, mutation->database, unlink_name, mutation->key);
        return;
    }
    const struct value_operations *type = value_operations_of(mutation->value->type);
    if (type->end_effects != NULL) {
        type->end_effects(effects, mutation);
    }
    if (effects->before.needs_restore) {
        struct mutation whole = *mutation;
        whole.expiry_ms = keyspace_recorded_expiry(effects->keyspace, mutation);
        forget_elements(effects);
        set_container(effects, &whole);
    }
}

/* Functions; scripts are called by nobody there. */
static void change_library(struct effects *effects, const struct mutation *mutation)
{
    struct function_library library;
    bool is_there = mutation->kind == MUTATION_SET;
    struct slice kept = is_there ? mutation->value->string : slice_of(NULL, 0);
    if (!function_store_read_row(mutation->key, kept, is_there, &library)) {
        return;
    }
    uint32_t database = effects->database == NO_DATABASE ? 0 : effects->database;
    effects_begin(effects, database, "FUNCTION", is_there ? 4 : 3);
    effects_put_word(effects, is_there ? "LOAD" : "DELETE");
    if (is_there) {
        effects_put_word(effects, "REPLACE");
    }
    effects_put(effects, is_there ? library.code : library.name);
}

static void on_mutation(void *context, const struct mutation *mutation)
{
    struct effects *effects = context;
    if (mutation->is_undo) {
        return; /* effects_rewind follows */
    }
    if (mutation->database == KEYSPACE_LIBRARY) {
        change_library(effects, mutation);
        effects_of_catalog(effects, mutation);
        return;
    }
    if (mutation->database == KEYSPACE_RETRIES) {
        return; /* Redis has nothing like it */
    }
    switch (mutation->kind) {
    case MUTATION_SET:
        set(effects, mutation);
        break;
    case MUTATION_APPEND:
        effects_begin(effects, mutation->database, "APPEND", 3);
        effects_put(effects, mutation->key);
        effects_put(effects, mutation->bytes);
        break;
    case MUTATION_SET_RANGE:
        effects_begin(effects, mutation->database, "SETRANGE", 4);
        effects_put(effects, mutation->key);
        effects_put_number(effects, mutation->number);
        effects_put(effects, mutation->bytes);
        break;
    case MUTATION_DELETE:
    case MUTATION_EXPIRED:
        effects_add_key(effects, mutation->database, unlink_name, mutation->key);
        break;
    case MUTATION_SET_EXPIRY:
        set_expiry(effects, mutation);
        break;
    case MUTATION_MOVE_FROM:
        effects->moved = mutation->key; /* until the next one, which is its arrival */
        effects->moved_from = mutation->database;
        break;
    case MUTATION_MOVE_TO:
        move(effects, mutation);
        break;
    case MUTATION_SWAP_DATABASES:
        effects_begin(effects, mutation->database, "SWAPDB", 3);
        effects_put_number(effects, mutation->database);
        effects_put_number(effects, mutation->number);
        break;
    case MUTATION_FLUSH:
        effects_begin(effects, mutation->database, "FLUSHDB", 1);
        effects_keep_indexes(effects, mutation->database);
        break;
    case MUTATION_ELEMENTS:
        end_elements(effects, mutation);
        break;
    case MUTATION_SET_CONTAINER:
        set_container(effects, mutation);
        break;
    }
    effects->before.is_known = false;
}

static void on_element(void *context, const struct element_change *change)
{
    struct effects *effects = context;
    if (change->database == KEYSPACE_LIBRARY) {
        return;
    }
    if (change->kind == CONTAINER_COMMAND && change->element.size == 0) {
        forget_elements(effects); /* nothing has changed, so no mutation follows */
        effects->before.is_known = false;
        return;
    }
    if (!effects->before.is_known) {
        close_open(effects);
        effects->before.is_known = true;
        effects->before.bytes = buf_size(&effects->commands);
        effects->before.commands_count = effects->commands_count;
        effects->before.database = effects->database;
        effects->before.deleted_id = STREAM_ID_MIN;
        effects->before.needs_restore = false;
        effects->before.has_command = false;
        effects->before.group = slice_of(NULL, 0);
    }
    value_operations_of(change->container->type)->put_effect(effects, change);
}

/* ---- Units ---- */

void effects_init(struct effects *effects, struct keyspace *keyspace,
                  const uint8_t mark[EFFECTS_MARK_BYTES])
{
    *effects = (struct effects){.recorder = {effects, on_element, on_mutation, NULL},
                                .bytes_max = EFFECTS_BYTES_MAX,
                                .keyspace = keyspace,
                                .database = NO_DATABASE};
    memcpy(effects->mark, mark, EFFECTS_MARK_BYTES);
    effects->inexact.seed = hash_bytes(0, slice_of(mark, EFFECTS_MARK_BYTES));
}

void effects_deinit(struct effects *effects)
{
    buf_deinit(&effects->commands);
    buf_deinit(&effects->open.arguments);
    for (struct name_entry *entry; (entry = name_table_any(&effects->inexact)) != NULL;) {
        name_table_remove(&effects->inexact, entry);
        mem_free(entry);
    }
    name_table_deinit(&effects->inexact);
}

void effects_forget_database(struct effects *effects)
{
    ASSERT(buf_size(&effects->commands) == 0);
    effects->database = NO_DATABASE;
}

struct effects_place effects_place(struct effects *effects)
{
    close_open(effects);
    return (struct effects_place){buf_size(&effects->commands), effects->commands_count,
                                  effects->database, effects->is_too_much};
}

void effects_rewind(struct effects *effects, const struct effects_place *place)
{
    effects->open.name = NULL;
    buf_clear_and_shrink(&effects->open.arguments, KEEP_BYTES);
    buf_truncate(&effects->commands, place->bytes);
    effects->commands_count = place->commands_count;
    effects->database = place->database;
    effects->is_too_much = place->is_too_much;
}

bool effects_end(struct effects *effects, struct slice *out)
{
    close_open(effects);
    struct slice commands = buf_slice(&effects->commands);
    if (effects->commands_count > 1) {
        buf_append_slice(&effects->commands, END);
        *out = buf_slice(&effects->commands);
    } else if (effects->commands_count == 1) {
        *out = slice_of(commands.bytes + BEGIN.size, commands.size - BEGIN.size);
    } else {
        *out = slice_of(NULL, 0);
    }
    return !effects->is_too_much;
}

void effects_clear(struct effects *effects)
{
    buf_clear_and_shrink(&effects->commands, KEEP_BYTES);
    effects->commands_count = 0;
    effects->is_too_much = false;
    effects->before.is_known = false;
}
