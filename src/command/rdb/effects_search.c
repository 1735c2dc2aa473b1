/* effects_search.c -- changes of search indexes and suggestions, as commands for RediSearch.
 *
 * RediSearch drops all indexes on any flush, and aliases with their index. So removals have the
 * forms that RediSearch itself replicates, which accept a name that is already gone.
 */
#include "command/rdb/effects_internal.h"

#include "base/bytes.h"
#include "command/search/catalog.h"
#include "command/search/suggestions.h"
#include "kv/value.h"
#include "search/schema.h"
#include "search/words/synonyms.h"

/* Begins a command whose last arguments are the encoded ones, which put_encoded adds. */
static void begin_encoded(struct effects *effects, const char *name, uint32_t before,
                          struct slice encoded)
{
    uint32_t count = 1 + before;
    for (struct bytes_reader words = bytes_reader_of(encoded); !words.bad && bytes_left(&words) > 0;
         count++) {
        (void)bytes_get_slice(&words);
    }
    effects_begin(effects, 0, name, count);
}

static void put_encoded(struct effects *effects, struct slice encoded)
{
    for (struct bytes_reader words = bytes_reader_of(encoded);
         !words.bad && bytes_left(&words) > 0;) {
        effects_put(effects, bytes_get_slice(&words));
    }
}

static void put_removal(struct effects *effects, const char *command, struct slice name)
{
    effects_begin(effects, 0, command, 2);
    effects_put(effects, name);
}

static void put_alias(struct effects *effects, struct slice alias, struct slice index)
{
    effects_begin(effects, 0, "FT.ALIASUPDATE", 3);
    effects_put(effects, alias);
    effects_put(effects, index);
}

static bool find_index(const struct effects *effects, struct slice name, struct catalog_entry *out)
{
    return catalog_find(effects->keyspace, name, out) && slice_equals(out->name, name);
}

struct creation {
    struct effects *effects;
    struct slice index;
};

static void put_alias_of_row(const struct item *item, void *context)
{
    const struct creation *creation = context;
    const struct slice key = keyspace_item_key(item);
    struct catalog_row row;
    if (catalog_row_is_shared(key) &&
        catalog_read_row(key, keyspace_row_value(item).string, &row) && row.is_alias &&
        slice_equals(row.content, creation->index)) {
        put_alias(creation->effects, row.name, creation->index);
    }
}

/* One command adds each run of synonyms that have the same group. */
static void put_synonyms(struct effects *effects, struct slice index, struct slice added)
{
    for (struct bytes_reader reader = bytes_reader_of(added);
         !reader.bad && bytes_left(&reader) > 0;) {
        struct bytes_reader ahead = reader;
        const struct synonym first = synonyms_take(&ahead);
        uint32_t count = 1;
        while (!ahead.bad && bytes_left(&ahead) > 0 &&
               slice_equals(synonyms_take(&ahead).group, first.group)) {
            count++;
        }
        const bool is_like_option = slice_is_word(first.word, "skipinitialscan");
        effects_begin(effects, 0, "FT.SYNUPDATE", 3 + is_like_option + count);
        effects_put(effects, index);
        effects_put(effects, first.group);
        if (is_like_option) {
            effects_put(effects, SLICE_LITERAL("SKIPINITIALSCAN"));
        }
        for (; count > 0; count--) {
            effects_put(effects, synonyms_take(&reader).word);
        }
    }
}

static struct slice find_synonyms(const struct effects *effects, struct slice index)
{
    return synonyms_of(catalog_find_synonyms(effects->keyspace, index)).added;
}

static void set_synonyms(struct effects *effects, struct slice index, struct slice row)
{
    const struct slice former = find_synonyms(effects, index);
    struct slice added = synonyms_of(row).added;
    if (added.size >= former.size && former.size > 0 &&
        memcmp(added.bytes, former.bytes, former.size) == 0) {
        added = slice_of(added.bytes + former.size, added.size - former.size);
    }
    put_synonyms(effects, index, added);
}

static void put_creation(struct effects *effects, struct slice name, struct slice schema)
{
    begin_encoded(effects, "FT.CREATE", 0, schema);
    put_encoded(effects, schema);
    put_synonyms(effects, name, find_synonyms(effects, name));
}

/* Whether the fields of the former schema, which end its encoding, begin those of the other one. */
static bool is_extension(struct slice former, struct slice schema)
{
    if (schema.size <= former.size || !slice_equals(former, slice_of(schema.bytes, former.size))) {
        return false;
    }
    /* The added words could also be options of the last field. */
    struct search_error error = {""};
    struct schema *before = schema_decode(former, &error);
    struct schema *after = schema_decode(schema, &error);
    struct buf shortened = {0};
    if (before != NULL && after != NULL && after->fields_count > before->fields_count) {
        after->fields_count = before->fields_count;
        schema_encode(after, &shortened);
    }
    const bool is_equal = slice_equals(buf_slice(&shortened), former);
    buf_deinit(&shortened);
    schema_destroy(before);
    schema_destroy(after);
    return is_equal;
}

/* A shard that copies the rows of shard 0 may skip versions, and get an alias before its index. */
static void set_index(struct effects *effects, struct slice name, struct slice schema)
{
    struct catalog_entry former;
    const bool exists = find_index(effects, name, &former);
    if (exists && slice_equals(former.schema, schema)) {
        return;
    }
    if (exists && is_extension(former.schema, schema)) {
        const struct slice fields =
            slice_of(schema.bytes + former.schema.size, schema.size - former.schema.size);
        begin_encoded(effects, "FT.ALTER", 3, fields);
        effects_put(effects, name);
        effects_put_word(effects, "SCHEMA");
        effects_put_word(effects, "ADD");
        put_encoded(effects, fields);
        return;
    }
    if (exists) {
        put_removal(effects, "FT._DROPINDEXIFX", name);
    }
    put_creation(effects, name, schema);
    keyspace_for_each(effects->keyspace, KEYSPACE_LIBRARY, put_alias_of_row,
                      &(struct creation){effects, name});
}

void effects_of_catalog(struct effects *effects, const struct mutation *mutation)
{
    const bool is_there = mutation->kind == MUTATION_SET;
    struct catalog_row row;
    struct catalog_entry index;
    if (!catalog_row_is_shared(mutation->key) ||
        !catalog_read_row(mutation->key, is_there ? mutation->value->string : slice_of(NULL, 0),
                          &row)) {
        return;
    }
    if (row.is_synonyms) { /* only a drop removes them */
        if (is_there && find_index(effects, row.name, &index)) {
            set_synonyms(effects, row.name, row.content);
        }
    } else if (!is_there) {
        put_removal(effects, row.is_alias ? "FT._ALIASDELIFX" : "FT._DROPINDEXIFX", row.name);
    } else if (!row.is_alias) {
        set_index(effects, row.name, row.content);
    } else if (find_index(effects, row.content, &index)) {
        put_alias(effects, row.name, row.content);
    }
}

static void put_listed_alias(void *context, struct slice alias)
{
    const struct creation *creation = context;
    put_alias(creation->effects, alias, creation->index);
}

static void create_again(void *context, const struct catalog_entry *entry)
{
    struct effects *effects = context;
    put_creation(effects, entry->name, entry->schema);
    catalog_visit_aliases(effects->keyspace, entry->name, put_listed_alias,
                          &(struct creation){effects, entry->name});
}

void effects_keep_indexes(struct effects *effects, uint32_t flushed_database)
{
    if (flushed_database != 0 || catalog_is_copy(effects->keyspace)) {
        catalog_visit(effects->keyspace, create_again, effects);
    }
}

/* ---- Suggestions ---- */

static void put_suggestion(struct effects *effects, const struct element_change *change,
                           struct suggestion suggestion, bool increments)
{
    char score[NUMBER_DOUBLE_BYTES];
    const bool has_payload = suggestion.payload.size > 0;
    effects_begin(effects, change->database, "FT.SUGADD", 4u + increments + 2u * has_payload);
    effects_put(effects, change->key);
    effects_put(effects, suggestion.text);
    effects_put(effects, slice_of(score, number_format_double(suggestion.score, score)));
    if (increments) {
        effects_put_word(effects, "INCR");
    }
    if (has_payload) {
        effects_put_word(effects, "PAYLOAD");
        effects_put(effects, suggestion.payload);
    }
}

void effects_of_suggestions(struct effects *effects, const struct element_change *change)
{
    struct suggestion suggestion = suggestion_of_member(change->element);
    uint64_t rank;
    if (change->kind == CONTAINER_REMOVE) {
        if (suggestions_find(change->container, suggestion.text, &rank) < 2) { /* not replaced */
            effects_begin(effects, change->database, "FT.SUGDEL", 3);
            effects_put(effects, change->key);
            effects_put(effects, suggestion.text);
        }
    } else if (suggestion.score != 0) {
        put_suggestion(effects, change, suggestion, false);
    } else { /* FT.SUGADD ignores this score, unless it is a sum */
        suggestion.score = 1;
        put_suggestion(effects, change, suggestion, false);
        suggestion.score = -1;
        put_suggestion(effects, change, suggestion, true);
    }
}
