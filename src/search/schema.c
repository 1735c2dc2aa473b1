/* schema.c -- see schema.h. */
#include "search/schema.h"

#include "base/bytes.h"
#include "base/mem.h"
#include "search/schema_internal.h"

/* No encoded definition has more arguments. */
enum { WORDS_MAX = 64 + SCHEMA_PREFIXES_MAX + SCHEMA_STOP_WORDS_MAX + 32 * SCHEMA_FIELDS_MAX };

/* A schema is built as a draft that borrows its texts and lists. Then it copies them. */
struct storage {
    uint16_t *by_name; /* the positions of the fields, in the order of their names */
    uint32_t capacity; /* of by_name and of the fields */
    struct slice *lists;
    uint8_t *texts;
};

static struct schema *create_draft(const struct schema *model)
{
    struct schema *schema = mem_alloc(sizeof(*schema));
    *schema = *model;
    schema->fields = NULL;
    schema->fields_count = 0;
    schema->text_fields_count = 0;
    schema->storage = mem_alloc_zeroed(1, sizeof(struct storage));
    return schema;
}

void schema_destroy(struct schema *schema)
{
    if (schema == NULL) {
        return;
    }
    struct storage *storage = schema->storage;
    mem_free(storage->by_name);
    mem_free(storage->lists);
    mem_free(storage->texts);
    mem_free(storage);
    mem_free(schema->fields);
    mem_free(schema);
}

/* Also gives the position that the name has, or would have, in by_name. */
static const struct schema_field *find_rank(const struct schema *schema, struct slice name,
                                            uint32_t *rank)
{
    const struct storage *storage = schema->storage;
    *rank = 0;
    for (uint32_t end = schema->fields_count; *rank < end;) {
        const uint32_t middle = (*rank + end) / 2;
        const struct schema_field *field = &schema->fields[storage->by_name[middle]];
        const int order = slice_compare(name, field->name);
        if (order == 0) {
            *rank = middle;
            return field;
        }
        if (order < 0) {
            end = middle;
        } else {
            *rank = middle + 1;
        }
    }
    return NULL;
}

const struct schema_field *schema_find_field(const struct schema *schema, struct slice name)
{
    uint32_t rank;
    return find_rank(schema, name, &rank);
}

static bool add_field(struct schema *schema, struct schema_field field, struct search_error *error)
{
    struct storage *storage = schema->storage;
    const uint32_t count = schema->fields_count;
    uint32_t rank;
    if (find_rank(schema, field.name, &rank) != NULL) {
        return search_fail(error, "Duplicate field in schema - %.*s", SEARCH_SHOWN(field.name));
    }
    if (count == SCHEMA_FIELDS_MAX) {
        return search_fail(error, "Schema is limited to %d fields", SCHEMA_FIELDS_MAX);
    }
    if (field.type == FIELD_TEXT) {
        if (schema->text_fields_count == SCHEMA_TEXT_FIELDS_MAX) {
            return search_fail(error, "Schema is limited to %d TEXT fields",
                               SCHEMA_TEXT_FIELDS_MAX);
        }
        field.text_id = schema->text_fields_count++;
        schema->phonetic_fields |= (text_mask)field.is_phonetic << field.text_id;
    }
    if (count == storage->capacity) {
        schema->fields = mem_grow(schema->fields, count, &storage->capacity, sizeof(field));
        storage->by_name = mem_realloc(storage->by_name, storage->capacity * sizeof(uint16_t));
    }
    memmove(storage->by_name + rank + 1, storage->by_name + rank,
            (count - rank) * sizeof(uint16_t));
    storage->by_name[rank] = (uint16_t)count;
    schema->fields[schema->fields_count++] = field;
    return true;
}

static bool take_fields(struct search_arguments *arguments, struct schema *schema)
{
    if (!arguments_remain(arguments)) {
        return search_fail(arguments->error, "Fields arguments are missing");
    }
    while (arguments_remain(arguments)) {
        struct schema_field field;
        if (!schema_field_parse(arguments, schema, &field) ||
            !add_field(schema, field, arguments->error)) {
            return false;
        }
    }
    return true;
}

/* Copies a text to an offset in texts, or only counts it if texts is NULL. */
static void copy_text(struct slice *text, uint8_t *texts, size_t *offset)
{
    if (texts != NULL) {
        if (text->size > 0) {
            memcpy(texts + *offset, text->bytes, text->size);
        }
        text->bytes = texts + *offset;
    }
    *offset += text->size;
}

/* Returns the size of all texts. */
static size_t copy_texts(struct schema *schema, uint8_t *texts)
{
    const struct storage *storage = schema->storage;
    size_t offset = 0;
    copy_text(&schema->name, texts, &offset);
    copy_text(&schema->filter, texts, &offset);
    copy_text(&schema->language_field, texts, &offset);
    copy_text(&schema->score_field, texts, &offset);
    copy_text(&schema->payload_field, texts, &offset);
    for (uint32_t i = 0; i < schema->prefixes.count + schema->stop_words.count; i++) {
        copy_text(&storage->lists[i], texts, &offset);
    }
    for (uint32_t i = 0; i < schema->fields_count; i++) {
        copy_text(&schema->fields[i].path, texts, &offset);
        copy_text(&schema->fields[i].name, texts, &offset);
    }
    return offset;
}

static void copy_list(struct text_list *list, struct slice *items)
{
    for (uint32_t i = 0; i < list->count; i++) {
        items[i] = list->items[i];
    }
    list->items = items;
}

/* Makes a draft own what it has borrowed. */
static bool copy_borrowed(struct schema *schema, struct search_error *error)
{
    struct storage *storage = schema->storage;
    storage->lists = mem_alloc_zeroed((size_t)schema->prefixes.count + schema->stop_words.count,
                                      sizeof(struct slice));
    copy_list(&schema->prefixes, storage->lists);
    copy_list(&schema->stop_words, storage->lists + schema->prefixes.count);
    const size_t size = copy_texts(schema, NULL);
    if (size > SCHEMA_TEXT_BYTES_MAX) {
        return search_fail(error,
                           "ERR the names and other texts of the index have %zu bytes, and the "
                           "limit is %d; shorten them",
                           size, SCHEMA_TEXT_BYTES_MAX);
    }
    storage->texts = mem_alloc(size);
    (void)copy_texts(schema, storage->texts);
    return true;
}

/* Adds the remaining arguments to a draft as its fields, or else destroys it. */
static struct schema *finish_draft(struct schema *schema, struct search_arguments *arguments)
{
    if (take_fields(arguments, schema) && copy_borrowed(schema, arguments->error)) {
        return schema;
    }
    schema_destroy(schema);
    return NULL;
}

static bool take_key_type(struct search_arguments *arguments, struct schema *schema)
{
    struct slice type;
    if (!arguments_take_text(arguments, &type)) {
        return false;
    }
    schema->is_json = slice_is_word(type, "json");
    return schema->is_json || slice_is_word(type, "hash") ||
           search_fail(arguments->error, "Invalid rule type `%.*s`; use ON HASH or ON JSON",
                       SEARCH_SHOWN(type));
}

static bool take_bounded_list(struct search_arguments *arguments, uint32_t max,
                              struct text_list *out)
{
    return arguments_take_list(arguments, out) &&
           (out->count <= max ||
            search_fail(arguments->error, "Bad arguments for %s: the limit is %u items",
                        arguments->keyword, max));
}

static bool take_score(struct search_arguments *arguments, double *out)
{
    return arguments_take_double(arguments, out) &&
           ((*out >= 0 && *out <= 1) ||
            search_fail(arguments->error, "Invalid score: it has to be between 0 and 1"));
}

static bool take_flag_or_text(struct search_arguments *arguments, struct schema *schema)
{
    const struct {
        const char *keyword;
        bool *flag;
        struct slice *text;
    } options[] = {
        {"MAXTEXTFIELDS", &schema->has_max_text_fields, NULL},
        {"NOOFFSETS", &schema->has_no_offsets, NULL},
        {"NOHL", &schema->has_no_highlights, NULL},
        {"NOFIELDS", &schema->has_no_field_flags, NULL},
        {"NOFREQS", &schema->has_no_frequencies, NULL},
        {"SKIPINITIALSCAN", &schema->skips_initial_scan, NULL},
        {"FILTER", NULL, &schema->filter},
        {"LANGUAGE_FIELD", NULL, &schema->language_field},
        {"SCORE_FIELD", NULL, &schema->score_field},
        {"PAYLOAD_FIELD", NULL, &schema->payload_field},
    };
    for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++) {
        if (!arguments_take_keyword(arguments, options[i].keyword)) {
            continue;
        }
        if (options[i].flag == NULL) {
            return arguments_take_text(arguments, options[i].text);
        }
        *options[i].flag = true;
        return true;
    }
    return search_fail(arguments->error,
                       "Unknown argument `%.*s`; put SCHEMA before the fields, and check the "
                       "counts of the options before it",
                       SEARCH_SHOWN(arguments->rest.items[0]));
}

static bool take_index_option(struct search_arguments *arguments, struct schema *schema)
{
    if (arguments_take_keyword(arguments, "ON")) {
        return take_key_type(arguments, schema);
    }
    if (arguments_take_keyword(arguments, "PREFIX")) {
        return take_bounded_list(arguments, SCHEMA_PREFIXES_MAX, &schema->prefixes);
    }
    if (arguments_take_keyword(arguments, "STOPWORDS")) {
        schema->has_own_stop_words = true;
        return take_bounded_list(arguments, SCHEMA_STOP_WORDS_MAX, &schema->stop_words);
    }
    if (arguments_take_keyword(arguments, "LANGUAGE")) {
        struct slice name;
        return arguments_take_text(arguments, &name) &&
               language_find(name, &schema->language, arguments->error) &&
               (schema->grammar >= LEVEL_SEARCH_TEXT || schema->language != LANGUAGE_CHINESE ||
                search_refuse(arguments->error, "LANGUAGE chinese"));
    }
    if (arguments_take_keyword(arguments, "SCORE")) {
        return take_score(arguments, &schema->score);
    }
    if (schema->grammar >= LEVEL_LATER_SEARCH && arguments_take_keyword(arguments, "TEMPORARY")) {
        return search_refuse_with(arguments->error, "TEMPORARY",
                                  "leave it out, and remove the index with FT.DROPINDEX");
    }
    if (arguments_take_keyword(arguments, "TEMPORARY") ||
        arguments_take_keyword(arguments, "ASYNC") ||
        arguments_take_keyword(arguments, "INDEXALL")) {
        return search_refuse(arguments->error, arguments->keyword);
    }
    return take_flag_or_text(arguments, schema);
}

struct schema *schema_parse_at(struct text_list words, uint32_t grammar, struct search_error *error)
{
    static const struct slice all_keys = {NULL, 0};
    struct search_arguments arguments = {words, error, "FT.CREATE"};
    struct schema model = {.language = LANGUAGE_ENGLISH, .score = 1, .grammar = grammar};
    if (words.count > WORDS_MAX) {
        search_fail(error, "ERR a definition is limited to %d arguments", WORDS_MAX);
        return NULL;
    }
    if (!arguments_take_text(&arguments, &model.name)) {
        return NULL;
    }
    while (!arguments_take_keyword(&arguments, "SCHEMA")) {
        if (!arguments_remain(&arguments)) {
            search_fail(error, "No schema found");
            return NULL;
        }
        if (!take_index_option(&arguments, &model)) {
            return NULL;
        }
    }
    if (model.prefixes.count == 0) {
        model.prefixes = (struct text_list){&all_keys, 1};
    }
    model.has_no_highlights = model.has_no_highlights || model.has_no_offsets;
    return finish_draft(create_draft(&model), &arguments);
}

struct schema *schema_parse(struct text_list words, struct search_error *error)
{
    return schema_parse_at(words, LEVEL_LATEST, error);
}

struct schema *schema_extend(const struct schema *schema, struct text_list words,
                             struct search_error *error)
{
    struct search_arguments arguments = {words, error, "FT.ALTER"};
    struct schema *draft = create_draft(schema);
    for (uint32_t i = 0; i < schema->fields_count; i++) {
        (void)add_field(draft, schema->fields[i], error); /* they were accepted before */
    }
    return finish_draft(draft, &arguments);
}

static void put_text(struct buf *out, const char *keyword, struct slice text)
{
    if (text.size > 0) {
        schema_put_word(out, keyword);
        bytes_put_slice(out, text);
    }
}

static void put_list(struct buf *out, const char *keyword, struct text_list list)
{
    schema_put_number(out, keyword, list.count);
    bytes_put_slices(out, list.items, list.count);
}

void schema_encode(const struct schema *schema, struct buf *out)
{
    bytes_put_slice(out, schema->name);
    put_text(out, "ON", slice_of_string(schema->is_json ? "JSON" : "HASH"));
    put_list(out, "PREFIX", schema->prefixes);
    put_text(out, "FILTER", schema->filter);
    if (schema->language != LANGUAGE_ENGLISH) {
        put_text(out, "LANGUAGE", slice_of_string(language_name(schema->language)));
    }
    put_text(out, "LANGUAGE_FIELD", schema->language_field);
    if (schema->score != 1) {
        schema_put_number(out, "SCORE", schema->score);
    }
    put_text(out, "SCORE_FIELD", schema->score_field);
    put_text(out, "PAYLOAD_FIELD", schema->payload_field);
    schema_put_flag(out, "MAXTEXTFIELDS", schema->has_max_text_fields);
    schema_put_flag(out, "NOOFFSETS", schema->has_no_offsets);
    schema_put_flag(out, "NOHL", schema->has_no_highlights);
    schema_put_flag(out, "NOFIELDS", schema->has_no_field_flags);
    schema_put_flag(out, "NOFREQS", schema->has_no_frequencies);
    schema_put_flag(out, "SKIPINITIALSCAN", schema->skips_initial_scan);
    if (schema->has_own_stop_words) {
        put_list(out, "STOPWORDS", schema->stop_words);
    }
    schema_put_word(out, "SCHEMA");
    for (uint32_t i = 0; i < schema->fields_count; i++) {
        schema_field_encode(&schema->fields[i], schema->is_json, out);
    }
}

struct schema *schema_decode(struct slice bytes, struct search_error *error)
{
    struct bytes_reader reader = bytes_reader_of(bytes);
    struct slice *words = NULL;
    uint32_t count = 0;
    uint32_t capacity = 0;
    while (!reader.bad && bytes_left(&reader) > 0 && count <= WORDS_MAX) {
        words = mem_grow(words, count, &capacity, sizeof(*words));
        words[count++] = bytes_get_slice(&reader);
    }
    struct schema *schema = NULL;
    if (reader.bad) {
        search_fail(error, "ERR the stored definition of the index is damaged");
    } else {
        schema = schema_parse((struct text_list){words, count}, error);
    }
    mem_free(words);
    return schema;
}

/* RediSearch's FT.ADD adds __score and similar fields to the definition. A write to a key cannot do
 * that here, and those names would change the replies about existing hashes that have them. */
struct slice schema_option_field(const struct schema *schema, enum document_option option)
{
    const struct slice own = option == DOCUMENT_LANGUAGE ? schema->language_field
                             : option == DOCUMENT_SCORE  ? schema->score_field
                                                         : schema->payload_field;
    return own.size > 0 || schema->is_json ? own
           : option == DOCUMENT_LANGUAGE   ? SLICE_LITERAL("__ft_language")
           : option == DOCUMENT_SCORE      ? SLICE_LITERAL("__ft_score")
                                           : SLICE_LITERAL("__ft_payload");
}

bool schema_is_option_field(const struct schema *schema, struct slice name)
{
    return name.size > 0 && (slice_equals(name, schema_option_field(schema, DOCUMENT_LANGUAGE)) ||
                             slice_equals(name, schema_option_field(schema, DOCUMENT_SCORE)) ||
                             slice_equals(name, schema_option_field(schema, DOCUMENT_PAYLOAD)));
}

bool schema_covers_key(const struct schema *schema, struct slice key)
{
    for (uint32_t i = 0; i < schema->prefixes.count; i++) {
        const struct slice prefix = schema->prefixes.items[i];
        if (key.size >= prefix.size && slice_equals(prefix, slice_of(key.bytes, prefix.size))) {
            return true;
        }
    }
    return false;
}
