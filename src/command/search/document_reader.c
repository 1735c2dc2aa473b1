/* document_reader.c -- see document_reader.h. */
#include "command/search/document_reader.h"

#include <math.h>
#include <stdio.h>

#include "base/mem.h"
#include "command/json/json_support.h"
#include "command/meter.h"
#include "command/search/document_filter.h"
#include "command/search/document_load.h"
#include "command/search/document_path.h"
#include "kv/types/hash_table.h"
#include "search/language.h"
#include "search/vector_element.h"

enum {
    /* Of all indexed values of one key. Paths can name the same value any number of times. */
    VALUES_BYTES_MAX = 64 * 1024 * 1024,
    KEPT_BYTES_MAX = 64 * 1024,
    POINT_BYTES_MAX = 128,
    VALUE_STEPS = 8,
    PARSE_STEPS = 30,
};

struct document_reader {
    const struct schema *schema;
    struct json_path *paths; /* one for each field of a JSON schema */
    uint32_t paths_count;
    struct document_filter *filter;
    struct document_loader *language;
    struct document_loader *score;

    struct document document;
    struct field_values *fields;
    /* The values of all fields in order. Until the end, a text or vector has only its size. */
    struct buf values;
    struct buf bytes; /* of those texts and vectors in the same order */
    struct buf key;
    struct buf scratch;
    struct search_error failure;
    uint32_t field; /* that is being read */
    uint64_t steps;
};

static bool create_loader(struct document_reader *reader, struct slice name,
                          struct document_loader **out, struct search_error *error)
{
    if (name.size == 0) {
        return true;
    }
    *out = document_loader_create(reader->schema, name, 1, &reader->failure);
    return *out != NULL || search_fail(error, "%s", reader->failure.text);
}

struct document_reader *document_reader_create(const struct schema *schema,
                                               struct search_error *error)
{
    struct document_reader *reader = mem_alloc_zeroed(1, sizeof(*reader));
    reader->schema = schema;
    reader->fields = mem_alloc_zeroed(schema->fields_count, sizeof(*reader->fields));
    bool is_valid =
        create_loader(reader, schema_option_field(schema, DOCUMENT_LANGUAGE), &reader->language,
                      error) &&
        create_loader(reader, schema_option_field(schema, DOCUMENT_SCORE), &reader->score, error);
    if (schema->is_json) {
        reader->paths = mem_alloc_zeroed(schema->fields_count, sizeof(*reader->paths));
        while (is_valid && reader->paths_count < schema->fields_count) {
            const uint32_t i = reader->paths_count++;
            is_valid = document_path_compile(&reader->paths[i], schema->fields[i].path,
                                             schema->level, error);
        }
    }
    if (is_valid && schema->filter.size > 0) {
        reader->filter = document_filter_create(schema, error);
        is_valid = reader->filter != NULL;
    }
    if (!is_valid) {
        document_reader_destroy(reader);
        return NULL;
    }
    return reader;
}

void document_reader_destroy(struct document_reader *reader)
{
    if (reader == NULL) {
        return;
    }
    for (uint32_t i = 0; i < reader->paths_count; i++) {
        json_path_deinit(&reader->paths[i]);
    }
    document_filter_destroy(reader->filter);
    document_loader_destroy(reader->language);
    document_loader_destroy(reader->score);
    buf_deinit(&reader->values);
    buf_deinit(&reader->bytes);
    buf_deinit(&reader->key);
    buf_deinit(&reader->scratch);
    mem_free(reader->paths);
    mem_free(reader->fields);
    mem_free(reader);
}

static bool has_type_and_prefix(const struct schema *schema, const struct item *item,
                                uint64_t *steps)
{
    *steps += VALUE_STEPS + schema->prefixes.count;
    return keyspace_item_type(item) == (schema->is_json ? VALUE_TYPE_JSON : VALUE_TYPE_HASH) &&
           schema_covers_key(schema, keyspace_item_key(item));
}

static bool passes_filter(struct document_reader *reader, const struct keyspace *keyspace,
                          const struct item *item, uint64_t *steps)
{
    if (reader->filter == NULL) {
        return true;
    }
    const struct value value = keyspace_item_value(keyspace, item);
    return document_filter_accepts(reader->filter, keyspace_item_key(item), &value, steps);
}

bool document_reader_covers(struct document_reader *reader, const struct keyspace *keyspace,
                            const struct item *item, uint64_t *steps)
{
    return has_type_and_prefix(reader->schema, item, steps) &&
           passes_filter(reader, keyspace, item, steps);
}

/* ---- Values ---- */

static const struct schema_field *current_field(const struct document_reader *reader)
{
    return &reader->schema->fields[reader->field];
}

/* Records why the current field cannot be indexed, and returns false. */
static bool fail(struct document_reader *reader, const char *problem)
{
    const struct schema_field *field = current_field(reader);
    return search_fail(&reader->failure, "%s field '%.*s' %s", field_type_name(field->type),
                       SEARCH_SHOWN(field->name), problem);
}

static bool fail_for_steps(struct document_reader *reader)
{
    return fail(reader, "has a path that visits too many values; use narrower paths or smaller "
                        "documents");
}

static bool spend(struct document_reader *reader, uint64_t steps)
{
    return (reader->steps += steps) <= DOCUMENT_STEPS_MAX || fail_for_steps(reader);
}

static bool has_room(struct document_reader *reader, uint64_t bytes)
{
    return buf_size(&reader->bytes) + buf_size(&reader->values) + bytes <= VALUES_BYTES_MAX ||
           fail(reader, "takes the indexed values of the key beyond 64 MB; split the document");
}

static bool add_value(struct document_reader *reader, union field_value value)
{
    buf_append(&reader->values, &value, sizeof(value));
    reader->fields[reader->field].count++;
    return has_room(reader, 0) && spend(reader, VALUE_STEPS);
}

static bool add_bytes(struct document_reader *reader, struct slice bytes)
{
    if (!has_room(reader, bytes.size)) {
        return false;
    }
    buf_append_slice(&reader->bytes, bytes);
    reader->steps += bytes.size / METER_BYTES_A_STEP;
    return add_value(reader, (union field_value){.text.size = bytes.size});
}

static bool parse_coordinate(struct slice text, double *out)
{
    while (text.size > 0 && text.bytes[0] == ' ') {
        text = slice_of(text.bytes + 1, text.size - 1);
    }
    return number_parse_double(text, out);
}

/* The coordinates are separated by a comma or a space. */
static bool add_point(struct document_reader *reader, struct slice text)
{
    size_t end = 0;
    while (end < text.size && end < POINT_BYTES_MAX && text.bytes[end] != ',' &&
           text.bytes[end] != ' ') {
        end++;
    }
    struct geo_point point;
    if (end == text.size || text.size > POINT_BYTES_MAX ||
        !parse_coordinate(slice_of(text.bytes, end), &point.longitude) ||
        !parse_coordinate(slice_of(text.bytes + end + 1, text.size - end - 1), &point.latitude)) {
        return fail(reader, "has an invalid geo string; write it as 'longitude,latitude'");
    }
    if (!geo_is_valid(point)) {
        return fail(reader, "has invalid geo coordinates; the longitude must be within 180 degrees "
                            "and the latitude within 85.05112878");
    }
    reader->steps += 2 * PARSE_STEPS;
    return add_value(reader, (union field_value){.point = point});
}

/* ---- Hashes ---- */

static bool add_blob(struct document_reader *reader, struct slice blob)
{
    const struct vector_options *options = &current_field(reader)->vector;
    if (blob.size != vector_bytes(options)) {
        char problem[96];
        (void)snprintf(problem, sizeof(problem), "has a blob of %zu bytes, but needs %zu",
                       blob.size, vector_bytes(options));
        return fail(reader, problem);
    }
    return add_bytes(reader, blob);
}

static bool read_hash_field(struct document_reader *reader, const struct container *hash)
{
    const struct schema_field *field = current_field(reader);
    struct element_scratch scratch;
    struct slice text;
    reader->steps += meter_lookup_steps(field->path);
    if (!hash_table_get(hash_table_of_const(hash), field->path, &text, &scratch)) {
        return true;
    }
    reader->fields[reader->field].is_missing = false;
    if (field->type == FIELD_NUMERIC) {
        union field_value value = {0};
        reader->steps += PARSE_STEPS;
        return number_parse_double(text, &value.number)
                   ? add_value(reader, value)
                   : search_fail(&reader->failure,
                                 "Invalid numeric value: '%.*s' in field '%.*s'; write it like "
                                 "-1234.5, without spaces or commas, or leave the field out",
                                 SEARCH_SHOWN(text), SEARCH_SHOWN(field->name));
    }
    return field->type == FIELD_GEO      ? add_point(reader, text)
           : field->type == FIELD_VECTOR ? add_blob(reader, text)
                                         : add_bytes(reader, text);
}

/* ---- JSON ---- */

static bool fail_for_kind(struct document_reader *reader, struct json_node node)
{
    char problem[96];
    (void)snprintf(problem, sizeof(problem), "cannot index a JSON value of type %s",
                   json_type_name(json_kind_of(node)));
    return fail(reader, problem);
}

static bool add_vector(struct document_reader *reader, struct json_node array)
{
    const struct vector_options *options = &current_field(reader)->vector;
    if (json_count(array) != options->dimension) {
        char problem[96];
        (void)snprintf(problem, sizeof(problem), "has an array of %u elements, but needs %u",
                       json_count(array), options->dimension);
        return fail(reader, problem);
    }
    struct json_iterator elements = json_iterate(array, 0);
    struct json_child element;
    for (uint32_t i = 0; i < options->dimension; i++) {
        if (!json_next(&elements, &element) || !json_is(element.value, JSON_NUMBERS)) {
            return fail(reader, "has an element that is not a number");
        }
        const double number = json_get_double(element.value);
        if (!vector_element_fits(options->element, number)) {
            return fail(reader, options->element == VECTOR_INT8
                                    ? "has an element that is not an integer from -128 to 127"
                                    : "has an element that is not an integer from 0 to 255");
        }
        vector_element_put(options->element, number, &reader->bytes);
    }
    reader->steps += (uint64_t)options->dimension * VALUE_STEPS;
    return add_value(reader, (union field_value){.vector.size = vector_bytes(options)});
}

/* Adds one value of the field. A null adds nothing. */
static bool add_node(struct document_reader *reader, struct json_node node)
{
    const enum field_type type = current_field(reader)->type;
    const enum json_kind kind = json_kind_of(node);
    if (kind == JSON_KIND_NULL) {
        return spend(reader, VALUE_STEPS);
    }
    if (type == FIELD_NUMERIC && json_is(node, JSON_NUMBERS)) {
        return add_value(reader, (union field_value){.number = json_get_double(node)});
    }
    if (type == FIELD_VECTOR && kind == JSON_KIND_ARRAY) {
        return add_vector(reader, node);
    }
    if (type == FIELD_TAG && kind == JSON_KIND_BOOLEAN) {
        return add_bytes(reader, slice_of_string(json_get_boolean(node) ? "true" : "false"));
    }
    if (type == FIELD_NUMERIC || type == FIELD_VECTOR || kind != JSON_KIND_STRING) {
        return fail_for_kind(reader, node);
    }
    if (!has_room(reader, json_count(node))) {
        return false;
    }
    const struct slice text = json_get_string(node, &reader->scratch);
    return type == FIELD_GEO ? add_point(reader, text) : add_bytes(reader, text);
}

/* Whether an array is a list of values, and not one vector. */
static bool is_list(const struct document_reader *reader, struct json_node node)
{
    struct json_child first;
    return json_kind_of(node) == JSON_KIND_ARRAY &&
           (current_field(reader)->type != FIELD_VECTOR ||
            (json_child_at(node, 0, &first) && json_kind_of(first.value) == JSON_KIND_ARRAY));
}

static bool add_match(void *argument, const struct json_trail *match)
{
    struct document_reader *reader = argument;
    const struct json_node node = match->child.value;
    reader->fields[reader->field].is_missing = false;
    if (!is_list(reader, node)) {
        return add_node(reader, node);
    }
    struct json_iterator elements = json_iterate(node, 0);
    for (struct json_child element; json_next(&elements, &element);) {
        if (!add_node(reader, element.value)) {
            return false;
        }
    }
    return true;
}

static bool read_json_field(struct document_reader *reader, const struct container *document)
{
    return document_path_search(&reader->paths[reader->field], document, add_match, reader,
                                &reader->steps)
               ? reader->failure.text[0] == '\0'
               : fail_for_steps(reader);
}

/* ---- Documents ---- */

/* Points the fields and their values into the buffers, which no longer move. */
static void resolve_pointers(struct document_reader *reader)
{
    const uint8_t *bytes = reader->bytes.bytes;
    (void)buf_reserve(&reader->values, 1);
    union field_value *values = (void *)reader->values.bytes;
    for (uint32_t i = 0; i < reader->schema->fields_count; i++) {
        const enum field_type type = reader->schema->fields[i].type;
        struct field_values *field = &reader->fields[i];
        for (uint32_t k = 0; type != FIELD_NUMERIC && type != FIELD_GEO && k < field->count; k++) {
            values[k].text.bytes = bytes;
            bytes += values[k].text.size;
        }
        field->items = values;
        values += field->count;
    }
}

static bool load_option(struct document_reader *reader, struct document_loader *loader,
                        const struct value *value)
{
    struct search_work work = {0};
    buf_clear(&reader->scratch);
    const bool is_found =
        loader != NULL && document_load(loader, value, LOAD_FIRST_VALUE, &reader->scratch, &work);
    reader->steps += work.steps;
    return is_found;
}

/* As in RediSearch, an invalid language or score leaves the default of the index. */
static void read_options(struct document_reader *reader, const struct value *value)
{
    uint8_t language = 0;
    struct search_error ignored;
    ignored.text[0] = '\0';
    if (load_option(reader, reader->language, value) &&
        language_find(buf_slice(&reader->scratch), &language, &ignored)) {
        reader->document.language = language;
    }
    double score;
    if (load_option(reader, reader->score, value) &&
        number_parse_double(buf_slice(&reader->scratch), &score) && isfinite(score)) {
        reader->document.score = score;
    }
}

static int64_t find_expiry(const struct item *item, const struct value *value)
{
    const int64_t key_ms = keyspace_item_expiry(item);
    const struct field_expiry *fields =
        value->type == VALUE_TYPE_HASH ? hash_table_expiry(hash_table_of_const(value->container))
                                       : NULL;
    const int64_t field_ms = fields == NULL ? FIELD_NEVER : field_expiry_next_ahead(fields);
    return field_ms < key_ms ? field_ms : key_ms;
}

static void clear_values(struct document_reader *reader)
{
    buf_clear_and_shrink(&reader->values, KEPT_BYTES_MAX);
    buf_clear_and_shrink(&reader->bytes, KEPT_BYTES_MAX);
    (void)buf_reserve(&reader->bytes, 1);
}

static void read_values(struct document_reader *reader, const struct value *value)
{
    const struct schema *schema = reader->schema;
    reader->failure.text[0] = '\0';
    reader->steps = 0;
    read_options(reader, value);
    bool is_valid = reader->failure.text[0] == '\0';
    for (reader->field = 0; is_valid && reader->field < schema->fields_count; reader->field++) {
        reader->fields[reader->field] = (struct field_values){.is_missing = true};
        is_valid = schema->is_json ? read_json_field(reader, value->container)
                                   : read_hash_field(reader, value->container);
    }
    if (is_valid) {
        resolve_pointers(reader);
    } else {
        reader->document.failure = reader->failure.text;
        clear_values(reader);
    }
    buf_clear_and_shrink(&reader->scratch, KEPT_BYTES_MAX);
}

const struct document *document_reader_read(struct document_reader *reader,
                                            const struct keyspace *keyspace,
                                            const struct item *item, uint64_t *steps)
{
    const struct schema *schema = reader->schema;
    if (!has_type_and_prefix(schema, item, steps)) {
        return NULL;
    }
    const struct value value = keyspace_item_value(keyspace, item);
    const int64_t expiry_ms = find_expiry(item, &value);
    const bool is_excluded = !passes_filter(reader, keyspace, item, steps);
    if (is_excluded && expiry_ms == keyspace_item_expiry(item)) {
        return NULL;
    }
    clear_values(reader);
    buf_clear_and_shrink(&reader->key, KEPT_BYTES_MAX);
    buf_append_slice(&reader->key, keyspace_item_key(item));
    reader->document = (struct document){.key = buf_slice(&reader->key),
                                         .expiry_ms = expiry_ms,
                                         .is_excluded = is_excluded,
                                         .score = schema->score,
                                         .language = schema->language,
                                         .fields = reader->fields};
    if (!is_excluded) {
        read_values(reader, &value);
        *steps += reader->steps;
    }
    return &reader->document;
}
