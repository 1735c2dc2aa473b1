/* ft_info_schema.c -- see ft_info_schema.h. */
#include "command/search/ft_info_schema.h"

#include "search/language.h"

struct flag {
    const char *name;
    bool is_set;
};

/* Each put function returns the number of fields or elements that it has appended. */

static uint64_t put_flags(struct reply *reply, const struct flag *flags, size_t flags_count)
{
    uint64_t count = 0;
    for (size_t i = 0; i < flags_count; i++) {
        if (flags[i].is_set) {
            reply_status(reply, flags[i].name);
            count++;
        }
    }
    return count;
}

static uint64_t put_text(struct reply *reply, const char *name, struct slice text)
{
    reply_status(reply, name);
    reply_bulk(reply, text);
    return 1;
}

static uint64_t put_optional(struct reply *reply, const char *name, struct slice text)
{
    return text.size == 0 ? 0 : put_text(reply, name, text);
}

static uint64_t put_word(struct reply *reply, const char *name, const char *word)
{
    return put_text(reply, name, slice_of_string(word));
}

static uint64_t put_integer(struct reply *reply, const char *name, uint32_t value)
{
    reply_status(reply, name);
    reply_integer(reply, value);
    return 1;
}

static uint64_t put_double(struct reply *reply, const char *name, double value)
{
    reply_status(reply, name);
    reply_shortest_double(reply, value);
    return 1;
}

void ft_info_put_texts(struct reply *reply, const char *name, struct text_list texts)
{
    reply_status(reply, name);
    reply_array(reply, texts.count);
    for (uint32_t i = 0; i < texts.count; i++) {
        reply_bulk(reply, texts.items[i]);
    }
}

void ft_info_put_names(struct reply *reply, const struct schema_field *field)
{
    put_text(reply, "identifier", field->path);
    put_text(reply, "attribute", field->name);
}

static void put_options(struct reply *reply, const struct schema *schema)
{
    const struct flag flags[] = {{"NOFREQS", schema->has_no_frequencies},
                                 {"NOFIELDS", schema->has_no_field_flags},
                                 {"NOOFFSETS", schema->has_no_offsets},
                                 {"NOHL", schema->has_no_highlights},
                                 {"MAXTEXTFIELDS", schema->has_max_text_fields}};
    reply_status(reply, "index_options");
    const size_t begin = reply_deferred_begin(reply);
    reply_deferred_array(reply, begin, put_flags(reply, flags, sizeof(flags) / sizeof(flags[0])));
}

static void put_definition(struct reply *reply, const struct schema *schema)
{
    reply_status(reply, "index_definition");
    const size_t begin = reply_deferred_begin(reply);
    uint64_t count = put_word(reply, "key_type", schema->is_json ? "JSON" : "HASH") + 1;
    ft_info_put_texts(reply, "prefixes", schema->prefixes);
    count += put_optional(reply, "filter", schema->filter);
    if (schema->language != LANGUAGE_ENGLISH) {
        count += put_word(reply, "default_language", language_name(schema->language));
    }
    count += put_optional(reply, "language_field", schema->language_field);
    count += put_double(reply, "default_score", schema->score);
    count += put_optional(reply, "score_field", schema->score_field);
    count += put_optional(reply, "payload_field", schema->payload_field);
    reply_deferred_map(reply, begin, count);
}

static uint64_t put_vector(struct reply *reply, const struct vector_options *vector)
{
    uint64_t count = put_word(reply, "algorithm", vector_algorithm_name(vector->algorithm));
    count += put_word(reply, "data_type", vector_element_name(vector->element));
    count += put_integer(reply, "dim", vector->dimension);
    count += put_word(reply, "distance_metric", vector_metric_name(vector->metric));
    if (vector->algorithm == VECTOR_HNSW) {
        count += put_integer(reply, "M", vector->m);
        count += put_integer(reply, "ef_construction", vector->ef_construction);
    }
    return count;
}

/* In RESP2 the flags follow the pairs, and RESP3 has them in an array. */
static void put_attribute(struct reply *reply, const struct schema_field *field)
{
    const struct flag flags[] = {{"CASESENSITIVE", field->is_case_sensitive},
                                 {"SORTABLE", field->is_sortable},
                                 {"UNF", field->is_unnormalized},
                                 {"NOSTEM", field->has_no_stems},
                                 {"NOINDEX", field->is_unindexed},
                                 {"WITHSUFFIXTRIE", field->has_suffix_trie},
                                 {"INDEXEMPTY", field->indexes_empty},
                                 {"INDEXMISSING", field->indexes_missing}};
    const size_t flags_count = sizeof(flags) / sizeof(flags[0]);
    const size_t begin = reply_deferred_begin(reply);
    ft_info_put_names(reply, field);
    uint64_t count = 2 + put_word(reply, "type", field_type_name(field->type));
    if (field->type == FIELD_TEXT) {
        count += put_double(reply, "WEIGHT", field->weight);
    } else if (field->type == FIELD_TAG) {
        count += put_text(reply, "SEPARATOR", slice_of(&field->separator, field->separator != 0));
    } else if (field->type == FIELD_VECTOR) {
        count += put_vector(reply, &field->vector);
    }
    if (reply->protocol == REPLY_RESP2) {
        reply_deferred_array(reply, begin, 2 * count + put_flags(reply, flags, flags_count));
        return;
    }
    reply_status(reply, "flags");
    const size_t flags_begin = reply_deferred_begin(reply);
    reply_deferred_array(reply, flags_begin, put_flags(reply, flags, flags_count));
    reply_deferred_map(reply, begin, count + 1);
}

void ft_info_put_schema(struct reply *reply, const struct schema *schema)
{
    put_text(reply, "index_name", schema->name);
    put_options(reply, schema);
    put_definition(reply, schema);
    reply_status(reply, "attributes");
    reply_array(reply, schema->fields_count);
    for (uint32_t i = 0; i < schema->fields_count; i++) {
        put_attribute(reply, &schema->fields[i]);
    }
}
