/* t_ft_define.c -- FT.CREATE, FT.ALTER, FT._LIST, and the commands for aliases and synonyms. */
#include "command/search/ft_define.h"

#include "command/command_handlers.h"
#include "command/command_modules.h"
#include "command/command_support.h"
#include "command/meter.h"
#include "command/search/catalog.h"
#include "command/search/document_reader.h"
#include "command/search/search_access.h"
#include "search/words/synonyms.h"

/* Part of the replicated behaviour. */
enum {
    SCHEMA_STEPS = 1000,
    SCHEMA_STEPS_A_BYTE = 16,
    SYNONYM_STEPS = 200,
    SYNONYM_BYTES_A_STEP = 4
};

bool ft_changes_catalog(const struct command *command)
{
    return command->across == ACROSS_DEFINITION && command_module(command) != NULL;
}

bool ft_may_skip_scan(const struct command *command, const struct slice *arguments, uint32_t count)
{
    for (uint32_t i = 2; command->id == COMMAND_FT_CREATE && i < count; i++) {
        if (slice_is_word(arguments[i], "skipinitialscan")) {
            return true;
        }
    }
    return false;
}

struct ft_feature ft_find_feature(const struct command *command, const struct slice *arguments,
                                  uint32_t count)
{
    /* Two arguments that follow each other. NULL stands for any. The highest levels come first. */
    static const struct {
        bool is_option;
        const char *first;
        const char *second;
        struct ft_feature feature;
    } pairs[] = {
        {true, "default_scorer", NULL, {"DEFAULT_SCORER", LEVEL_LATER_SEARCH}},
        {true, "default_dialect", "3", {"DEFAULT_DIALECT 3", LEVEL_LATER_SEARCH}},
        {true, "default_dialect", "4", {"DEFAULT_DIALECT 4", LEVEL_LATER_SEARCH}},
        {false, "vector", "svs-vamana", {"SVS-VAMANA", LEVEL_LATER_SEARCH}},
        {false, "type", "int8", {"INT8", LEVEL_LATER_SEARCH}},
        {false, "type", "uint8", {"UINT8", LEVEL_LATER_SEARCH}},
        {false, "language", "chinese", {"LANGUAGE chinese", LEVEL_SEARCH_TEXT}},
        {false, "phonetic", "dm:en", {"PHONETIC", LEVEL_SEARCH_TEXT}},
        {false, "phonetic", "dm:es", {"PHONETIC", LEVEL_SEARCH_TEXT}},
        {false, "phonetic", "dm:fr", {"PHONETIC", LEVEL_SEARCH_TEXT}},
        {false, "phonetic", "dm:pt", {"PHONETIC", LEVEL_SEARCH_TEXT}},
    };
    const bool defines = command->id == COMMAND_FT_CREATE || command->id == COMMAND_FT_ALTER;
    const bool sets = command->id == COMMAND_FT_CONFIG_SET;
    for (size_t k = 0; (defines || sets) && k < sizeof(pairs) / sizeof(pairs[0]); k++) {
        for (uint32_t i = 3; pairs[k].is_option == sets && i < count; i++) {
            if (slice_is_word(arguments[i - 1], pairs[k].first) &&
                (pairs[k].second == NULL || slice_is_word(arguments[i], pairs[k].second))) {
                return pairs[k].feature;
            }
        }
    }
    return (struct ft_feature){0};
}

/* ---- Schemas ---- */

/* Pays for parsing or compiling a definition of this size, or refuses it. */
static bool pay_for_schema(struct command_context *context, uint64_t bytes)
{
    if (bytes > CATALOG_SCHEMA_BYTES_MAX) {
        reply_error_format(context->reply,
                           "ERR the definition of an index may have at most %d bytes: use fewer "
                           "fields, prefixes or stop words",
                           CATALOG_SCHEMA_BYTES_MAX);
        return false;
    }
    return command_spend(context, SCHEMA_STEPS + bytes * SCHEMA_STEPS_A_BYTE);
}

static bool pay_for_words(struct command_context *context, struct text_list words)
{
    uint64_t bytes = words.count;
    for (uint32_t i = 0; i < words.count; i++) {
        bytes += words.items[i].size;
    }
    return pay_for_schema(context, bytes);
}

struct schema *ft_decode_schema(struct command_context *context, struct slice bytes)
{
    if (!pay_for_schema(context, bytes.size)) {
        return NULL;
    }
    struct search_error error = {""};
    struct schema *schema = schema_decode(bytes, &error);
    if (schema == NULL) {
        reply_error(context->reply, error.text);
    }
    return schema;
}

struct schema *ft_open_schema(struct command_context *context, struct slice bytes, bool writes)
{
    struct schema *schema = ft_decode_schema(context, bytes);
    if (schema != NULL && !search_access_allows(context, schema, writes)) {
        schema_destroy(schema);
        return NULL;
    }
    return schema;
}

static bool compiles(struct command_context *context, struct schema *schema)
{
    struct search_error error = {""};
    schema->level = keyspace_level(context->keyspace);
    struct document_reader *reader = document_reader_create(schema, &error);
    if (reader == NULL) {
        reply_error(context->reply, error.text);
        return false;
    }
    document_reader_destroy(reader);
    return true;
}

/* Checks and stores the result of parsing, which may be NULL, and destroys it. */
static void store_schema(struct command_context *context, struct schema *schema,
                         const struct search_error *error)
{
    if (schema == NULL) {
        reply_error(context->reply, error->text);
        return;
    }
    struct buf bytes = {0};
    schema_encode(schema, &bytes);
    if (search_access_allows(context, schema, false) && pay_for_schema(context, buf_size(&bytes)) &&
        compiles(context, schema) && command_may_grow(context, buf_size(&bytes))) {
        if (context->command->id == COMMAND_FT_CREATE) {
            catalog_add(context->keyspace, schema->name, buf_slice(&bytes),
                        schema->skips_initial_scan);
        } else {
            catalog_alter(context->keyspace, schema->name, buf_slice(&bytes));
        }
        reply_ok(context->reply);
    }
    buf_deinit(&bytes);
    schema_destroy(schema);
}

/* ---- Indexes ---- */

static bool check_new_name(struct command_context *context, struct slice name, bool is_alias)
{
    const uint32_t count = is_alias ? catalog_count_aliases(context->keyspace)
                                    : catalog_count_indexes(context->keyspace);
    const uint32_t count_max = is_alias ? CATALOG_ALIASES_MAX : CATALOG_INDEXES_MAX;
    command_charge(context, (uint64_t)count * METER_LOOKUP_STEPS);
    if (name.size > CATALOG_NAME_BYTES_MAX) {
        reply_error_format(context->reply,
                           "ERR the name of an index or an alias may have at most %d bytes",
                           CATALOG_NAME_BYTES_MAX);
        return false;
    }
    if (count >= count_max) {
        reply_error_format(
            context->reply, "ERR a cluster may have at most %u %s: remove one with %s", count_max,
            is_alias ? "aliases" : "indexes", is_alias ? "FT.ALIASDEL" : "FT.DROPINDEX");
        return false;
    }
    return true;
}

void handle_ft_create(struct command_context *context)
{
    const struct text_list words = {context->arguments + 1, context->arguments_count - 1};
    const struct slice name = words.items[0];
    struct catalog_entry entry;
    struct search_error error = {""};
    if (context->database != 0) {
        reply_error(context->reply, "Cannot create index on db != 0");
    } else if (catalog_find(context->keyspace, name, &entry)) {
        reply_error(context->reply, slice_equals(entry.name, name)
                                        ? "Index already exists"
                                        : "Index already exists as an alias: remove it with "
                                          "FT.ALIASDEL, or choose another name");
    } else if (check_new_name(context, name, false) && pay_for_words(context, words)) {
        store_schema(context, schema_parse_at(words, keyspace_level(context->keyspace), &error),
                     &error);
    }
}

/* Takes the words between the index and the fields. */
static bool take_alter_action(struct search_arguments *arguments)
{
    if (arguments_take_keyword(arguments, "SKIPINITIALSCAN")) {
        return search_refuse(arguments->error, "SKIPINITIALSCAN in FT.ALTER");
    }
    if (!arguments_take_keyword(arguments, "SCHEMA")) {
        return search_fail(arguments->error, "ALTER must be followed by SCHEMA");
    }
    return arguments_take_keyword(arguments, "ADD") ||
           search_fail(arguments->error, "Unknown action passed to ALTER SCHEMA");
}

void handle_ft_alter(struct command_context *context)
{
    struct search_error error = {""};
    struct search_arguments arguments = {
        {context->arguments + 2, context->arguments_count - 2}, &error, "FT.ALTER"};
    struct catalog_entry entry;
    if (!catalog_find(context->keyspace, context->arguments[1], &entry)) {
        reply_error(context->reply, "Unknown index name");
        return;
    }
    if (!take_alter_action(&arguments)) {
        reply_error(context->reply, error.text);
        return;
    }
    struct schema *former = ft_open_schema(context, entry.schema, false);
    if (former != NULL && pay_for_words(context, arguments.rest)) {
        former->grammar = keyspace_level(context->keyspace);
        store_schema(context, schema_extend(former, arguments.rest, &error), &error);
    }
    schema_destroy(former);
}

static bool fits_status(struct slice name)
{
    for (size_t i = 0; i < name.size; i++) {
        if (name.bytes[i] == '\0' || name.bytes[i] == '\r' || name.bytes[i] == '\n') {
            return false;
        }
    }
    return true;
}

/* RediSearch replies with simple strings, which cannot hold every name. */
static void list_index(void *context, const struct catalog_entry *entry)
{
    char text[CATALOG_NAME_BYTES_MAX + 1] = "";
    if (fits_status(entry->name)) {
        memcpy(text, entry->name.bytes, entry->name.size);
        reply_status(context, text);
    } else {
        reply_bulk(context, entry->name);
    }
}

void handle_ft_list(struct command_context *context)
{
    const uint32_t count = catalog_count_indexes(context->keyspace);
    if (command_spend(context, (uint64_t)count * METER_LOOKUP_STEPS)) {
        reply_set(context->reply, count);
        catalog_visit(context->keyspace, list_index, context->reply);
    }
}

/* ---- Aliases ---- */

static bool may_read_index(struct command_context *context, const struct catalog_entry *entry)
{
    struct schema *schema = ft_open_schema(context, entry->schema, false);
    const bool may_read = schema != NULL;
    schema_destroy(schema);
    return may_read;
}

static void set_alias(struct command_context *context, bool may_move)
{
    const struct slice alias = context->arguments[1];
    const struct slice index = context->arguments[2];
    struct catalog_entry target;
    struct catalog_entry former;
    const bool exists = catalog_find(context->keyspace, alias, &former);
    if (!catalog_find(context->keyspace, index, &target) || !slice_equals(target.name, index)) {
        reply_error(context->reply, "Unknown index name (or name is an alias itself)");
    } else if (exists && slice_equals(former.name, alias)) {
        reply_error(context->reply, "Alias conflicts with an existing index name");
    } else if (exists && !may_move) {
        reply_error(context->reply, "Alias already exists");
    } else if (may_read_index(context, &target) &&
               (exists ? may_read_index(context, &former) : check_new_name(context, alias, true))) {
        catalog_set_alias(context->keyspace, alias, index);
        reply_ok(context->reply);
    }
}

void handle_ft_aliasadd(struct command_context *context)
{
    set_alias(context, false);
}

void handle_ft_aliasupdate(struct command_context *context)
{
    set_alias(context, true);
}

void handle_ft_aliasdel(struct command_context *context)
{
    const struct slice alias = context->arguments[1];
    struct catalog_entry entry;
    if (!catalog_find(context->keyspace, alias, &entry) || slice_equals(entry.name, alias)) {
        reply_error(context->reply, "Alias does not exist");
    } else if (may_read_index(context, &entry)) {
        command_charge(context,
                       (uint64_t)catalog_count_aliases(context->keyspace) * METER_LOOKUP_STEPS);
        catalog_remove_alias(context->keyspace, alias);
        reply_ok(context->reply);
    }
}

struct alias_list {
    struct reply *reply;
    uint64_t count;
};

static void list_alias(void *context, struct slice alias)
{
    struct alias_list *list = context;
    reply_bulk(list->reply, alias);
    list->count++;
}

void handle_ft_aliaslist(struct command_context *context)
{
    const struct slice name = context->arguments[1];
    struct catalog_entry entry;
    if (!catalog_find(context->keyspace, name, &entry) || !slice_equals(entry.name, name)) {
        command_refuse_argument(context->reply, "SEARCH_INDEX_NOT_FOUND Index not found: %.*s",
                                name);
    } else if (may_read_index(context, &entry) &&
               command_spend(context, (uint64_t)catalog_count_aliases(context->keyspace) *
                                          METER_LOOKUP_STEPS)) {
        struct alias_list list = {context->reply, 0};
        const size_t begin = reply_deferred_begin(context->reply);
        catalog_visit_aliases(context->keyspace, name, list_alias, &list);
        reply_deferred_set(context->reply, begin, list.count);
    }
}

/* ---- Synonyms ---- */

static bool find_readable(struct command_context *context, struct catalog_entry *out)
{
    if (!catalog_find(context->keyspace, context->arguments[1], out)) {
        reply_error(context->reply, "Unknown index name");
        return false;
    }
    return may_read_index(context, out);
}

static bool fits_synonyms(struct command_context *context, uint64_t bytes)
{
    if (bytes > CATALOG_SYNONYMS_BYTES_MAX) {
        reply_error_format(context->reply,
                           "ERR the synonyms of an index may have at most %d bytes, where each has "
                           "%d besides its word and its group's name: use fewer, or shorter names",
                           CATALOG_SYNONYMS_BYTES_MAX, SYNONYM_OVERHEAD_BYTES);
    }
    return bytes <= CATALOG_SYNONYMS_BYTES_MAX;
}

/* Queries look synonyms up, so they apply to all documents at once, also with SKIPINITIALSCAN. */
void handle_ft_synupdate(struct command_context *context)
{
    const struct slice group = context->arguments[2];
    const uint32_t first = slice_is_word(context->arguments[3], "skipinitialscan") ? 4 : 3;
    const struct text_list words = {context->arguments + first, context->arguments_count - first};
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < words.count; i++) {
        bytes += SYNONYM_OVERHEAD_BYTES + words.items[i].size + group.size;
    }
    struct catalog_entry entry;
    if (!find_readable(context, &entry) || !fits_synonyms(context, bytes)) {
        return;
    }
    const struct slice former = catalog_find_synonyms(context->keyspace, entry.name);
    if (!command_spend(context, (uint64_t)words.count * SYNONYM_STEPS + bytes +
                                    former.size / SYNONYM_BYTES_A_STEP)) {
        return;
    }
    const struct synonyms synonyms = synonyms_of(former);
    struct buf name = {0};
    struct buf updated = {0};
    buf_append_slice(&name, entry.name);
    synonyms_add(&synonyms, group, words, &updated);
    if (synonyms_of(buf_slice(&updated)).count == synonyms.count) {
        reply_ok(context->reply);
    } else if (fits_synonyms(context, buf_size(&updated)) && command_may_grow(context, bytes)) {
        catalog_set_synonyms(context->keyspace, buf_slice(&name), buf_slice(&updated));
        reply_ok(context->reply);
    }
    buf_deinit(&name);
    buf_deinit(&updated);
}

void handle_ft_syndump(struct command_context *context)
{
    struct catalog_entry entry;
    if (!find_readable(context, &entry)) {
        return;
    }
    const struct synonyms synonyms =
        synonyms_of(catalog_find_synonyms(context->keyspace, entry.name));
    const size_t begin = reply_deferred_begin(context->reply);
    uint32_t words_count = 0;
    for (uint32_t rank = 0, end = 0; rank < synonyms.count; words_count++) {
        const struct slice word = synonyms_at(&synonyms, SYNONYMS_BY_WORD, rank).word;
        while (++end < synonyms.count &&
               slice_equals(synonyms_at(&synonyms, SYNONYMS_BY_WORD, end).word, word)) {
        }
        if (!command_spend(context, (uint64_t)(end - rank) * METER_LOOKUP_STEPS)) {
            return;
        }
        reply_bulk(context->reply, word);
        reply_array(context->reply, end - rank);
        for (; rank < end; rank++) {
            reply_bulk(context->reply, synonyms_at(&synonyms, SYNONYMS_BY_WORD, rank).group);
        }
    }
    reply_deferred_map(context->reply, begin, words_count);
}
