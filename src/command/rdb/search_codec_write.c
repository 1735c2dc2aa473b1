/* search_codec_write.c -- writes the definitions of indexes: see search_codec.h. */
#include "base/min_max.h"
#include "base/rdb.h"
#include "command/rdb/search_codec_internal.h"
#include "command/search/catalog.h"
#include "search/words/synonyms.h"
#include "search/words/tokenizer.h"

struct record {
    struct keyspace *keyspace;
    struct buf *out;
    uint32_t count; /* of the indexes in out */
};

/* The state while one index is written. */
struct writing {
    struct buf *out;
    uint32_t sortable_count;
    uint32_t text_count;
    uint32_t aliases_count;
    struct buf aliases;
};

static void put_text(struct buf *out, struct slice text)
{
    module_put_string_head(out, text.size + 1);
    buf_append_slice(out, text);
    buf_append_byte(out, '\0');
}

static void put_optional_text(struct buf *out, struct slice text, bool is_there)
{
    module_put_integer(out, is_there);
    if (is_there) {
        put_text(out, text);
    }
}

static uint64_t bit_if(bool is_set, uint64_t bit)
{
    return is_set ? bit : 0;
}

/* Whether a JSON path has a wildcard, a descent, a filter, a union or a slice. */
static bool may_match_several(struct slice path)
{
    bool is_in_brackets = false;
    for (size_t i = 0; i < path.size; i++) {
        const uint8_t byte = path.bytes[i];
        is_in_brackets = byte == '[' || (is_in_brackets && byte != ']');
        if (byte == '*' || (byte == '.' && i > 0 && path.bytes[i - 1] == '.') ||
            (is_in_brackets && (byte == '?' || byte == ',' || byte == ':'))) {
            return true;
        }
    }
    return false;
}

static void put_vector(struct buf *out, const struct vector_options *options, bool has_several)
{
    const bool is_graph = options->algorithm == VECTOR_HNSW;
    module_put_integer(out, vector_bytes(options));
    module_put_integer(out, is_graph ? ALGORITHM_TIERED : VECTOR_FLAT);
    if (is_graph) {
        module_put_integer(out, VECTOR_HNSW);
        module_put_integer(out, 0); /* the buffer is merged at the default size */
    }
    module_put_integer(out, options->element);
    module_put_integer(out, options->dimension);
    module_put_integer(out, options->metric);
    module_put_integer(out, has_several);
    module_put_integer(out, VECTOR_BLOCK);
    module_put_integer(out, is_graph ? options->m : VECTOR_BLOCK);
    if (is_graph) {
        module_put_integer(out, options->ef_construction);
        module_put_integer(out, options->ef_runtime);
    }
}

static void put_field(struct writing *writing, const struct schema_field *field, bool is_json)
{
    struct buf *out = writing->out;
    put_text(out, field->name);
    put_optional_text(out, field->path, !slice_equals(field->path, field->name));
    module_put_integer(out, 1U << field->type);
    module_put_integer(out, bit_if(field->is_sortable, OPTION_SORTABLE) |
                                bit_if(field->has_no_stems, OPTION_NO_STEMS) |
                                bit_if(field->is_phonetic, OPTION_PHONETIC) |
                                bit_if(field->is_unindexed, OPTION_UNINDEXED) |
                                bit_if(field->is_unnormalized, OPTION_UNNORMALIZED) |
                                bit_if(field->has_suffix_trie, OPTION_SUFFIX_TRIE) |
                                bit_if(field->indexes_empty, OPTION_EMPTY) |
                                bit_if(field->indexes_missing, OPTION_MISSING));
    module_put_integer(out, field->is_sortable ? writing->sortable_count++ : UINT64_MAX);
    if (field->type == FIELD_TEXT) {
        module_put_integer(out, field->is_unindexed ? NO_TEXT_ID : writing->text_count++);
        module_put_double(out, field->weight);
    } else if (field->type == FIELD_TAG) {
        module_put_integer(out, TAG_TRIMMED | bit_if(field->is_case_sensitive, TAG_CASE_SENSITIVE));
        module_put_string(out, slice_of(&field->separator, 1));
    } else if (field->type == FIELD_VECTOR) {
        put_vector(out, &field->vector, is_json && may_match_several(field->path));
    }
}

static uint64_t flags_of(const struct schema *schema)
{
    const bool is_wide =
        schema->has_max_text_fields || schema->text_fields_count > NARROW_TEXT_FIELDS_MAX;
    uint64_t flags = bit_if(!schema->has_no_offsets, INDEX_OFFSETS) |
                     bit_if(!schema->has_no_field_flags, INDEX_FIELD_FLAGS) |
                     bit_if(schema->has_own_stop_words, INDEX_STOP_WORDS) |
                     bit_if(!schema->has_no_frequencies, INDEX_FREQUENCIES) |
                     bit_if(!schema->has_no_highlights, INDEX_HIGHLIGHTS) |
                     bit_if(is_wide, INDEX_WIDE) |
                     bit_if(schema->phonetic_fields != 0, INDEX_PHONETIC) |
                     bit_if(schema->skips_initial_scan, INDEX_SKIPS_SCAN);
    for (uint32_t i = 0; i < schema->fields_count; i++) {
        const struct schema_field *field = &schema->fields[i];
        flags |= bit_if(!slice_equals(field->path, field->name), INDEX_RENAMES_FIELDS) |
                 bit_if(field->type == FIELD_VECTOR, INDEX_VECTORS) |
                 bit_if(field->type == FIELD_TEXT && field->has_suffix_trie, INDEX_SUFFIX_TRIE);
    }
    return flags;
}

static void put_rule(struct buf *out, const struct schema *schema)
{
    const struct slice texts[] = {schema->filter, schema->language_field, schema->score_field,
                                  schema->payload_field};
    put_text(out, slice_of_string(schema->is_json ? "JSON" : "HASH"));
    module_put_integer(out, schema->prefixes.count);
    for (uint32_t i = 0; i < schema->prefixes.count; i++) {
        put_text(out, schema->prefixes.items[i]);
    }
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        put_optional_text(out, texts[i], texts[i].size > 0);
    }
    module_put_double(out, schema->score);
    module_put_integer(out, schema->language);
}

/* RediSearch folds stop words when it creates an index, and not when it loads one. */
static void put_stop_words(struct buf *out, struct text_list words)
{
    struct buf folded = {0};
    module_put_integer(out, words.count);
    for (uint32_t i = 0; i < words.count; i++) {
        buf_clear(&folded);
        word_fold(words.items[i], &folded);
        module_put_string(out, buf_slice(&folded));
    }
    buf_deinit(&folded);
}

static void put_synonyms(struct buf *out, const struct synonyms *synonyms)
{
    struct buf words = {0};
    uint32_t count = 0;
    for (uint32_t rank = 0; rank < synonyms->count; count++) {
        const struct slice word = synonyms_at(synonyms, SYNONYMS_BY_WORD, rank).word;
        const uint32_t end = max_u32(rank + 1, synonyms_find(synonyms, SYNONYMS_BY_WORD, word).end);
        put_text(&words, word);
        module_put_integer(&words, end - rank);
        for (; rank < end; rank++) {
            put_text(&words, synonyms_at(synonyms, SYNONYMS_BY_WORD, rank).group);
        }
    }
    module_put_integer(out, count);
    buf_append_slice(out, buf_slice(&words));
    buf_deinit(&words);
}

static void note_alias(void *context, struct slice alias)
{
    struct writing *writing = context;
    put_text(&writing->aliases, alias);
    writing->aliases_count++;
}

static void put_index(void *context, const struct catalog_entry *entry)
{
    struct record *record = context;
    struct writing writing = {.out = record->out};
    struct search_error error = {""};
    struct schema *schema = schema_decode(entry->schema, &error);
    if (schema == NULL) {
        return;
    }
    const struct synonyms synonyms =
        synonyms_of(catalog_find_synonyms(record->keyspace, entry->name));
    record->count++;
    put_text(writing.out, schema->name);
    module_put_integer(writing.out, flags_of(schema) | bit_if(synonyms.count > 0, INDEX_SYNONYMS));
    module_put_integer(writing.out, schema->fields_count);
    for (uint32_t i = 0; i < schema->fields_count; i++) {
        put_field(&writing, &schema->fields[i], schema->is_json);
    }
    put_rule(writing.out, schema);
    if (schema->has_own_stop_words) {
        put_stop_words(writing.out, schema->stop_words);
    }
    if (synonyms.count > 0) {
        put_synonyms(writing.out, &synonyms);
    }
    module_put_integer(writing.out, (uint64_t)NO_TIMEOUT);
    catalog_visit_aliases(record->keyspace, entry->name, note_alias, &writing);
    module_put_integer(writing.out, writing.aliases_count);
    buf_append_slice(writing.out, buf_slice(&writing.aliases));
    buf_deinit(&writing.aliases);
    schema_destroy(schema);
}

bool search_codec_write(struct keyspace *keyspace, struct buf *out)
{
    struct buf indexes = {0};
    struct record record = {.keyspace = keyspace, .out = &indexes};
    catalog_visit(keyspace, put_index, &record);
    rdb_put_length(out, rdb_module_id(SEARCH_CODEC_NAME, SEARCH_CODEC_VERSION));
    module_put_integer(out, PHASE_BEFORE_KEYS);
    module_put_integer(out, record.count);
    buf_append_slice(out, buf_slice(&indexes));
    rdb_put_length(out, RDB_MODULE_END);
    buf_deinit(&indexes);
    return record.count == catalog_count_indexes(keyspace);
}
