/* t_ft_document.c -- FT.ADD, FT.DEL, FT.GET and FT.MGET, the commands of RediSearch 1 for hashes.
 *
 * They use the definition of an index, but not its contents. Their keys decide what a user may do.
 */
#include "command/command_events.h"
#include "command/command_handlers.h"
#include "command/command_support.h"
#include "command/meter.h"
#include "command/search/catalog.h"
#include "command/search/document_filter.h"
#include "command/search/document_reader.h"
#include "command/search/ft_define.h"
#include "kv/keyspace/keyspace_limits.h"
#include "kv/types/hash_table.h"
#include "search/language.h"

enum { KEY_ARGUMENT = 2, SCORE_ARGUMENT, CONDITION_STEPS_A_BYTE = 16 };

/* FT.ADD alone spells "index" without a capital. */
static bool find_index(struct command_context *context, struct catalog_entry *out)
{
    if (catalog_find(context->keyspace, context->arguments[1], out)) {
        return true;
    }
    reply_error(context->reply, context->command->id == COMMAND_FT_ADD ? "Unknown index name"
                                                                       : "Unknown Index name");
    return false;
}

static void delete_document(struct command_context *context)
{
    (void)keyspace_delete(context->keyspace, context->database, context->arguments[KEY_ARGUMENT]);
    command_notify(context, NOTIFY_GENERIC, "del", context->arguments[KEY_ARGUMENT]);
}

/* ---- FT.ADD ---- */

struct addition {
    bool replaces;
    bool is_partial;
    bool must_exist;
    struct slice condition;
    bool has_option[DOCUMENT_OPTIONS];
    struct slice options[DOCUMENT_OPTIONS];
    struct text_list fields; /* names and values in turn */
};

static bool take_option(struct search_arguments *arguments, struct addition *addition)
{
    uint8_t language;
    if (arguments_take_keyword(arguments, "REPLACE")) {
        addition->replaces = true;
    } else if (arguments_take_keyword(arguments, "PARTIAL")) {
        addition->is_partial = true;
    } else if (arguments_take_keyword(arguments, "NOCREATE")) {
        addition->must_exist = true;
    } else if (arguments_take_keyword(arguments, "IF")) {
        return arguments_take_text(arguments, &addition->condition);
    } else if (arguments_take_keyword(arguments, "PAYLOAD")) {
        addition->has_option[DOCUMENT_PAYLOAD] = true;
        return arguments_take_text(arguments, &addition->options[DOCUMENT_PAYLOAD]);
    } else if (arguments_take_keyword(arguments, "LANGUAGE")) {
        struct slice *name = &addition->options[DOCUMENT_LANGUAGE];
        addition->has_option[DOCUMENT_LANGUAGE] = true;
        return arguments_take_text(arguments, name) &&
               language_find(*name, &language, arguments->error);
    } else if (arguments_remain(arguments)) {
        return search_fail(arguments->error, "Unknown keyword `%.*s` provided",
                           SEARCH_SHOWN(arguments->rest.items[0]));
    } else {
        return search_fail(arguments->error, "No field list found");
    }
    return true;
}

static bool parse_addition(const struct command_context *context, struct addition *out,
                           struct search_error *error)
{
    struct search_arguments arguments = {
        {context->arguments + SCORE_ARGUMENT + 1, context->arguments_count - SCORE_ARGUMENT - 1},
        error,
        "FT.ADD"};
    double score;
    *out = (struct addition){.options[DOCUMENT_SCORE] = context->arguments[SCORE_ARGUMENT]};
    if (!number_parse_double(out->options[DOCUMENT_SCORE], &score)) {
        return search_fail(error, "Could not parse document score");
    }
    if (score < 0 || score > 1) {
        return search_fail(error, "Score must be between 0 and 1");
    }
    while (!arguments_take_keyword(&arguments, "FIELDS")) {
        if (!take_option(&arguments, out)) {
            return false;
        }
    }
    out->has_option[DOCUMENT_SCORE] = score != 1 || out->is_partial;
    out->fields = arguments.rest;
    const bool is_empty = out->fields.count == 0 && !out->has_option[DOCUMENT_SCORE] &&
                          !out->has_option[DOCUMENT_LANGUAGE] && !out->has_option[DOCUMENT_PAYLOAD];
    return (out->fields.count % 2 == 0 && !is_empty) ||
           search_fail(error, "Fields must be specified in FIELD VALUE pairs");
}

/* False: the command has its reply. */
static bool meets_condition(struct command_context *context, const struct schema *schema,
                            struct slice condition, const struct item *item)
{
    if (!command_spend(context, condition.size * CONDITION_STEPS_A_BYTE)) {
        return false;
    }
    struct search_error error = {""};
    struct schema filtered = *schema;
    filtered.filter = condition;
    /* Below LEVEL_LATER_SEARCH, the condition has always been compiled with level 0. */
    filtered.level =
        keyspace_level(context->keyspace) < LEVEL_LATER_SEARCH ? 0 : LEVEL_LATER_SEARCH;
    struct document_filter *filter = document_filter_create(&filtered, &error);
    if (filter == NULL) {
        reply_error(context->reply, error.text);
        return false;
    }
    const struct value value = keyspace_item_value(context->keyspace, item);
    uint64_t steps = 0;
    const bool is_met = document_filter_accepts(filter, keyspace_item_key(item), &value, &steps);
    document_filter_destroy(filter);
    if (!is_met) {
        reply_status(context->reply, "NOADD");
    }
    return command_spend(context, steps) && is_met;
}

static void store(struct command_context *context, const struct schema *schema,
                  const struct addition *addition, bool exists)
{
    const struct container_limits *limits = keyspace_limits(context->keyspace);
    struct pause_scope *scope = pause_enter(NULL); /* only blocks may pause within a change */
    if (exists && !addition->is_partial) {
        delete_document(context);
    }
    struct keyspace_change change;
    struct hash_table *hash =
        hash_table_of(command_change_begin(context, KEY_ARGUMENT, VALUE_TYPE_HASH, &change));
    for (uint32_t i = 0; i < addition->fields.count; i += 2) {
        (void)hash_table_set(hash, addition->fields.items[i], addition->fields.items[i + 1],
                             limits);
    }
    for (enum document_option option = 0; option < DOCUMENT_OPTIONS; option++) {
        if (addition->has_option[option]) {
            (void)hash_table_set(hash, schema_option_field(schema, option),
                                 addition->options[option], limits);
        }
    }
    (void)keyspace_change_end(&change);
    (void)pause_enter(scope);
    command_notify(context, NOTIFY_HASH, "hset", context->arguments[KEY_ARGUMENT]);
    reply_ok(context->reply);
}

static void add(struct command_context *context, const struct schema *schema,
                const struct addition *addition)
{
    const struct item *item = command_find(context, KEY_ARGUMENT);
    if (schema->is_json) {
        reply_error(context->reply,
                    "ERR FT.ADD writes a hash, but this index covers JSON documents: use JSON.SET");
    } else if (item != NULL && keyspace_item_type(item) != VALUE_TYPE_HASH) {
        command_refuse_type(context);
    } else if (item == NULL && addition->must_exist) {
        reply_error(context->reply, "Document does not exist");
    } else if (item != NULL && !addition->replaces) {
        reply_error(context->reply, "Document already exists");
    } else if (item == NULL || addition->condition.size == 0 ||
               meets_condition(context, schema, addition->condition, item)) {
        store(context, schema, addition, item != NULL);
    }
}

void handle_ft_add(struct command_context *context)
{
    struct search_error error = {""};
    struct addition addition;
    struct catalog_entry entry;
    if (!parse_addition(context, &addition, &error)) {
        reply_error(context->reply, error.text);
        return;
    }
    struct schema *schema =
        find_index(context, &entry) ? ft_decode_schema(context, entry.schema) : NULL;
    if (schema != NULL) {
        add(context, schema, &addition);
    }
    schema_destroy(schema);
}

/* ---- The other commands ---- */

/* As in RediSearch 2, it deletes the key with or without DD. */
void handle_ft_del(struct command_context *context)
{
    struct catalog_entry entry;
    if (context->arguments_count > 4) {
        command_refuse_count(context->command, context->reply);
    } else if (find_index(context, &entry)) {
        const bool exists = command_find(context, KEY_ARGUMENT) != NULL;
        if (exists) {
            delete_document(context);
        }
        reply_integer(context->reply, exists);
    }
}

/* False: a budget has stopped the command. */
static bool reply_document(struct command_context *context, const struct schema *schema,
                           struct document_reader *reader, uint32_t argument)
{
    const struct item *item = command_find(context, argument);
    struct search_work work = {0};
    if (item == NULL || keyspace_item_type(item) != VALUE_TYPE_HASH ||
        !document_reader_covers(reader, context->keyspace, item, &work.steps)) {
        reply_null(context->reply);
        return command_spend(context, work.steps);
    }
    const struct value hash = keyspace_item_value(context->keyspace, item);
    const size_t begin = reply_deferred_begin(context->reply);
    uint64_t count = 0;
    struct element_walk walk;
    element_walk_begin(&walk, hash.container, 0);
    for (const struct element *field; (field = element_walk_next(&walk)) != NULL;) {
        if (hash_table_is_living(hash_table_of_const(hash.container), field->member) &&
            !schema_is_option_field(schema, field->member)) {
            reply_bulk(context->reply, field->member);
            reply_bulk(context->reply, field->value);
            count += 2;
        }
        if (!command_spend(context, METER_LOOKUP_STEPS)) {
            return false;
        }
    }
    reply_deferred_array(context->reply, begin, count);
    return command_spend(context, work.steps);
}

void handle_ft_get(struct command_context *context)
{
    struct catalog_entry entry;
    struct schema *schema =
        find_index(context, &entry) ? ft_decode_schema(context, entry.schema) : NULL;
    if (schema == NULL) {
        return;
    }
    struct search_error error = {""};
    schema->level = keyspace_level(context->keyspace);
    struct document_reader *reader = document_reader_create(schema, &error);
    if (reader == NULL) {
        reply_error(context->reply, error.text);
    } else if (context->command->id == COMMAND_FT_MGET) {
        reply_array(context->reply, context->arguments_count - KEY_ARGUMENT);
    }
    for (uint32_t i = KEY_ARGUMENT; reader != NULL && i < context->arguments_count &&
                                    reply_document(context, schema, reader, i);
         i++) {
    }
    document_reader_destroy(reader);
    schema_destroy(schema);
}
