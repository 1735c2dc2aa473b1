/* schema_field.c -- see schema_internal.h. */
#include "search/schema_internal.h"

#include <math.h>

#include "base/bytes.h"
#include "base/min_max.h"
#include "base/number.h"

enum { DEFAULT_M = 16, DEFAULT_EF_CONSTRUCTION = 200, DEFAULT_EF_RUNTIME = 10 };

/* Each list is in the order of its enum, and ends with NULL. */
static const char *const type_names[] = {"TEXT", "NUMERIC", "GEO", "TAG", "VECTOR", NULL};
static const char *const algorithm_names[] = {"FLAT", "HNSW", "SVS-VAMANA", NULL};
static const char *const element_names[] = {"FLOAT32", "FLOAT64", "BFLOAT16", "FLOAT16",
                                            "INT8",    "UINT8",   NULL};
static const char *const metric_names[] = {"L2", "IP", "COSINE", NULL};

/* This algorithm is stored as HNSW. */
enum { ALGORITHM_VAMANA = VECTOR_HNSW + 1 };

/* These are refused by name below LEVEL_LATER_SEARCH. */
static const char *const later_words[] = {
    "GEOSHAPE", "SVS-VAMANA", "INT8", "UINT8", "RERANK", "COMPRESSION", "TRAINING_THRESHOLD", NULL};

/* A path with one of these spellings would be misread unless AS follows it. */
static const char *const reserved_words[] = {
    "AS",       "NOSTEM", "WEIGHT",  "PHONETIC",       "SEPARATOR",  "CASESENSITIVE",
    "SORTABLE", "UNF",    "NOINDEX", "WITHSUFFIXTRIE", "INDEXEMPTY", "INDEXMISSING",
    NULL};

const char *field_type_name(enum field_type type)
{
    return type_names[type];
}

const char *vector_algorithm_name(enum vector_algorithm algorithm)
{
    return algorithm_names[algorithm];
}

const char *vector_element_name(enum vector_element element)
{
    return element_names[element];
}

const char *vector_metric_name(enum vector_metric metric)
{
    return metric_names[metric];
}

/* -1: the word is none of the names. */
static int find_name(const char *const *names, struct slice word)
{
    for (int i = 0; names[i] != NULL; i++) {
        if (slice_is_same_word(word, slice_of_string(names[i]))) {
            return i;
        }
    }
    return -1;
}

/* Refuses the word if it names a feature of RediSearch that is left out. */
static bool check_supported(struct slice word, uint32_t grammar, struct search_error *error)
{
    if (grammar < LEVEL_LATER_SEARCH) {
        const int found = find_name(later_words, word);
        return found < 0 || search_refuse(error, later_words[found]);
    }
    if (slice_is_word(word, "compression") || slice_is_word(word, "training_threshold")) {
        return search_refuse_with(error,
                                  "COMPRESSION with its TRAINING_THRESHOLD, in HNSW or FLAT,",
                                  "to save memory, use TYPE FLOAT16 or INT8");
    }
    return slice_is_word(word, "geoshape") ? search_refuse_with(error, "GEOSHAPE", GEOSHAPE_REMEDY)
           : slice_is_word(word, "rerank") ? search_refuse_with(error, "RERANK", RERANK_REMEDY)
                                           : true;
}

/* Takes one of the names. */
static bool take_choice(struct search_arguments *arguments, uint32_t grammar,
                        const char *const *names, const char *choices, int *out)
{
    struct slice word;
    if (!arguments_take_text(arguments, &word) ||
        !check_supported(word, grammar, arguments->error)) {
        return false;
    }
    *out = find_name(names, word);
    return *out >= 0 ||
           search_fail(arguments->error,
                       "Bad arguments for vector similarity %s: Unknown argument `%.*s`; use %s",
                       names == algorithm_names ? "algorithm" : arguments->keyword,
                       SEARCH_SHOWN(word), choices);
}

static bool take_count(struct search_arguments *arguments, uint32_t min, uint32_t max,
                       uint32_t *out)
{
    int64_t count;
    if (!arguments_take_integer(arguments, min, max, &count)) {
        return false;
    }
    *out = (uint32_t)count;
    return true;
}

static bool take_factor(struct search_arguments *arguments, double *out)
{
    return arguments_take_double(arguments, out) &&
           ((*out >= 0 && isfinite(*out)) ||
            search_fail(arguments->error,
                        "Bad arguments for %s: Value is outside acceptable bounds; it has to be "
                        "finite and not negative",
                        arguments->keyword));
}

/* The element and the metric are -1 until they are given. */
struct vector_draft {
    struct vector_options options;
    uint32_t grammar;
    int algorithm;
    int element;
    int metric;
    int compression; /* a position in compression_names */
    bool has_threshold;
    bool reduces;
};

static const char *const compression_names[] = {
    "NO_COMPRESSION", "LVQ4", "LVQ8", "LVQ4x4", "LVQ4x8", "LeanVec4x8", "LeanVec8x8", NULL};
enum { COMPRESSION_NONE = 0, COMPRESSION_FIRST_LEANVEC = 5, TRAINING_THRESHOLD_MIN = 1024 };

/* Takes a parameter that only SVS-VAMANA has. Returns false for any other argument, or after an
 * error. The parameters for compression are validated, but have no effect. */
static bool take_vamana_parameter(struct search_arguments *arguments, struct vector_draft *draft)
{
    struct vector_options *options = &draft->options;
    uint32_t count = 0;
    if (arguments_take_keyword(arguments, "GRAPH_MAX_DEGREE")) {
        const bool is_valid = take_count(arguments, 1, 2 * SCHEMA_M_MAX, &count);
        options->m = max_u32(count / 2, 2); /* the lowest layer of HNSW has the degree 2 * M */
        return is_valid;
    }
    if (arguments_take_keyword(arguments, "CONSTRUCTION_WINDOW_SIZE")) {
        return take_count(arguments, 1, SCHEMA_EF_MAX, &options->ef_construction);
    }
    if (arguments_take_keyword(arguments, "SEARCH_WINDOW_SIZE")) {
        return take_count(arguments, 1, SCHEMA_EF_MAX, &options->ef_runtime);
    }
    if (arguments_take_keyword(arguments, "COMPRESSION")) {
        return take_choice(arguments, draft->grammar, compression_names,
                           "LVQ4, LVQ8, LVQ4x4, LVQ4x8, LeanVec4x8 or LeanVec8x8",
                           &draft->compression);
    }
    if (arguments_take_keyword(arguments, "TRAINING_THRESHOLD")) {
        draft->has_threshold = true;
        return take_count(arguments, TRAINING_THRESHOLD_MIN, UINT32_MAX, &count);
    }
    if (arguments_take_keyword(arguments, "REDUCE")) {
        draft->reduces = true;
        return take_count(arguments, 1, SCHEMA_DIMENSION_MAX, &count);
    }
    return false;
}

static bool check_compression(const struct vector_draft *draft, struct search_error *error)
{
    if (draft->has_threshold && draft->compression == COMPRESSION_NONE) {
        return search_fail(error,
                           "TRAINING_THRESHOLD is irrelevant without COMPRESSION; leave it out");
    }
    return !draft->reduces || draft->compression >= COMPRESSION_FIRST_LEANVEC ||
           search_fail(
               error,
               "REDUCE is irrelevant unless COMPRESSION is LeanVec4x8 or LeanVec8x8; leave it out");
}

static bool take_vector_parameter(struct search_arguments *arguments, struct vector_draft *draft)
{
    struct vector_options *options = &draft->options;
    if (arguments_take_keyword(arguments, "TYPE")) {
        return take_choice(arguments, draft->grammar, element_names,
                           draft->grammar < LEVEL_LATER_SEARCH
                               ? "FLOAT32, FLOAT64, FLOAT16 or BFLOAT16"
                               : "FLOAT32, FLOAT64, FLOAT16, BFLOAT16, INT8 or UINT8",
                           &draft->element);
    }
    if (arguments_take_keyword(arguments, "DISTANCE_METRIC")) {
        return take_choice(arguments, draft->grammar, metric_names, "L2, IP or COSINE",
                           &draft->metric);
    }
    if (arguments_take_keyword(arguments, "DIM")) {
        return take_count(arguments, 1, SCHEMA_DIMENSION_MAX, &options->dimension);
    }
    /* These two are hints for allocation, and memory here grows as it is needed. */
    if (arguments_take_keyword(arguments, "INITIAL_CAP") ||
        arguments_take_keyword(arguments, "BLOCK_SIZE")) {
        int64_t hint;
        return arguments_take_integer(arguments, 0, INT64_MAX, &hint);
    }
    if (draft->algorithm == VECTOR_HNSW) {
        if (arguments_take_keyword(arguments, "M")) {
            return take_count(arguments, 2, SCHEMA_M_MAX, &options->m);
        }
        if (arguments_take_keyword(arguments, "EF_CONSTRUCTION")) {
            return take_count(arguments, 1, SCHEMA_EF_MAX, &options->ef_construction);
        }
        if (arguments_take_keyword(arguments, "EF_RUNTIME")) {
            return take_count(arguments, 1, SCHEMA_EF_MAX, &options->ef_runtime);
        }
    }
    if (draft->algorithm != VECTOR_FLAT && arguments_take_keyword(arguments, "EPSILON")) {
        return take_factor(arguments, &options->epsilon);
    }
    if (draft->algorithm == ALGORITHM_VAMANA &&
        (take_vamana_parameter(arguments, draft) || arguments->error->text[0] != '\0')) {
        return arguments->error->text[0] == '\0';
    }
    const struct slice word = arguments->rest.items[0];
    return check_supported(word, draft->grammar, arguments->error) &&
           search_fail(arguments->error, "Bad arguments for algorithm %s: %.*s",
                       algorithm_names[draft->algorithm], SEARCH_SHOWN(word));
}

static bool take_vector(struct search_arguments *arguments, uint32_t grammar,
                        struct vector_options *out)
{
    int algorithm;
    struct search_arguments parameters = *arguments;
    if (!take_choice(arguments, grammar, algorithm_names, "FLAT or HNSW", &algorithm)) {
        return false;
    }
    arguments->keyword = "vector similarity number of parameters";
    if (!arguments_take_list(arguments, &parameters.rest)) {
        return false;
    }
    if (parameters.rest.count % 2 != 0) {
        return search_fail(arguments->error,
                           "Bad number of arguments for vector similarity index: got %u but "
                           "expected even number, which counts both names and values",
                           parameters.rest.count);
    }
    struct vector_draft draft = {
        .options = {.algorithm = algorithm == VECTOR_FLAT ? VECTOR_FLAT : VECTOR_HNSW,
                    .m = DEFAULT_M,
                    .ef_construction = DEFAULT_EF_CONSTRUCTION,
                    .ef_runtime = DEFAULT_EF_RUNTIME,
                    .epsilon = SCHEMA_DEFAULT_EPSILON},
        .grammar = grammar,
        .algorithm = algorithm,
        .element = -1,
        .metric = -1,
    };
    while (arguments_remain(&parameters)) {
        if (!take_vector_parameter(&parameters, &draft)) {
            return false;
        }
    }
    if (draft.element < 0 || draft.options.dimension == 0 || draft.metric < 0) {
        return search_fail(arguments->error,
                           "Missing mandatory parameter: cannot create %s index without "
                           "specifying %s argument",
                           algorithm_names[algorithm],
                           draft.element < 0              ? "TYPE"
                           : draft.options.dimension == 0 ? "DIM"
                                                          : "DISTANCE_METRIC");
    }
    *out = draft.options;
    out->element = (enum vector_element)draft.element;
    out->metric = (enum vector_metric)draft.metric;
    return check_compression(&draft, arguments->error);
}

/* Takes a keyword, unless it is the path of the next field, as in `weight AS w NUMERIC`. FT.ALTER
 * can add such a field after any other, and the definition has to remain readable. */
static bool take_option(struct search_arguments *arguments, const char *keyword)
{
    const struct text_list rest = arguments->rest;
    const bool begins_field = rest.count >= 4 && slice_is_word(rest.items[1], "as") &&
                              find_name(type_names, rest.items[3]) >= 0;
    return !begins_field && arguments_take_keyword(arguments, keyword);
}

static bool take_flag(struct search_arguments *arguments, const char *keyword, bool *flag)
{
    const bool is_taken = take_option(arguments, keyword);
    *flag = *flag || is_taken;
    return is_taken;
}

static bool take_separator(struct search_arguments *arguments, uint8_t *out)
{
    struct slice text;
    if (!arguments_take_text(arguments, &text)) {
        return false;
    }
    if (text.size != 1) {
        return search_fail(arguments->error, "Tag separator must be a single character. Got `%.*s`",
                           SEARCH_SHOWN(text));
    }
    *out = text.bytes[0];
    return true;
}

/* As in RediSearch, all matchers have the same rules. */
static bool take_matcher(struct search_arguments *arguments, struct schema_field *field)
{
    static const char *const matchers[] = {"dm:en", "dm:fr", "dm:pt", "dm:es", NULL};
    struct slice name;
    field->is_phonetic = true;
    return arguments_take_text(arguments, &name) &&
           (find_name(matchers, name) >= 0 ||
            search_fail(arguments->error,
                        "Matcher Format: `%.*s` is no matcher of PHONETIC; use dm:en, dm:fr, dm:pt "
                        "or dm:es",
                        SEARCH_SHOWN(name)));
}

/* False: the next argument is no option of the field's type, or there is an error. */
static bool take_option_of_type(struct search_arguments *arguments, const struct schema *schema,
                                struct schema_field *field)
{
    if (take_flag(arguments, "INDEXMISSING", &field->indexes_missing)) {
        return true;
    }
    if (field->type != FIELD_TEXT && field->type != FIELD_TAG) {
        return false;
    }
    if (take_flag(arguments, "INDEXEMPTY", &field->indexes_empty) ||
        take_flag(arguments, "WITHSUFFIXTRIE", &field->has_suffix_trie)) {
        return true;
    }
    if (field->type == FIELD_TAG) {
        return take_option(arguments, "SEPARATOR")
                   ? take_separator(arguments, &field->separator)
                   : take_flag(arguments, "CASESENSITIVE", &field->is_case_sensitive);
    }
    if (take_option(arguments, "PHONETIC")) {
        return schema->grammar < LEVEL_SEARCH_TEXT ? search_refuse(arguments->error, "PHONETIC")
                                                   : take_matcher(arguments, field);
    }
    return take_option(arguments, "WEIGHT") ? take_factor(arguments, &field->weight)
                                            : take_flag(arguments, "NOSTEM", &field->has_no_stems);
}

static bool is_before_type(const struct search_arguments *arguments)
{
    const struct text_list rest = arguments->rest;
    return rest.count >= 2 &&
           (slice_is_word(rest.items[1], "as") || find_name(type_names, rest.items[1]) >= 0);
}

/* RediSearch 2.10 wants SORTABLE and NOINDEX last, so `weight NUMERIC` after them is a field. Other
 * options may follow them too, because Redis OM sends SORTABLE CASESENSITIVE. */
static bool take_options(struct search_arguments *arguments, const struct schema *schema,
                         struct schema_field *field)
{
    while (take_option_of_type(arguments, schema, field)) {
    }
    while (field->type != FIELD_VECTOR && arguments->error->text[0] == '\0') {
        if (take_flag(arguments, "SORTABLE", &field->is_sortable)) {
            field->is_unnormalized = take_option(arguments, "UNF");
        } else if (!take_flag(arguments, "NOINDEX", &field->is_unindexed) &&
                   (is_before_type(arguments) || !take_option_of_type(arguments, schema, field))) {
            break;
        }
    }
    if (arguments->error->text[0] != '\0') {
        return false;
    }
    field->is_unnormalized |=
        field->is_sortable &&
        (schema->is_json || field->type == FIELD_NUMERIC || field->is_case_sensitive);
    return !field->is_unindexed || !field->indexes_missing ||
           search_fail(arguments->error,
                       "Field `%.*s` cannot be defined with both `NOINDEX` and `INDEXMISSING`",
                       SEARCH_SHOWN(field->name));
}

#define TYPE_REMEDY                                                                                \
    "; use TEXT, TAG, NUMERIC, GEO or VECTOR. If it is meant as an option, check its spelling, "   \
    "and the count after FLAT or HNSW"

static bool take_type(struct search_arguments *arguments, uint32_t grammar,
                      struct schema_field *field)
{
    struct slice word;
    if (!arguments_remain(arguments) || !arguments_take_text(arguments, &word)) {
        return search_fail(arguments->error, "Field `%.*s` does not have a type" TYPE_REMEDY,
                           SEARCH_SHOWN(field->name));
    }
    const int type = find_name(type_names, word);
    if (type < 0) {
        return check_supported(word, grammar, arguments->error) &&
               search_fail(arguments->error,
                           "Invalid field type for field `%.*s`: `%.*s`" TYPE_REMEDY,
                           SEARCH_SHOWN(field->name), SEARCH_SHOWN(word));
    }
    field->type = (enum field_type)type;
    arguments->keyword = type_names[type];
    return true;
}

static uint8_t default_separator(const struct schema_field *field, bool is_json)
{
    return field->type == FIELD_TAG && !is_json ? ',' : 0;
}

bool schema_field_parse(struct search_arguments *arguments, const struct schema *schema,
                        struct schema_field *out)
{
    *out = (struct schema_field){.weight = 1};
    if (!arguments_take_text(arguments, &out->path)) {
        return false;
    }
    out->name = out->path;
    if (arguments_take_keyword(arguments, "AS") && !arguments_take_text(arguments, &out->name)) {
        return false;
    }
    /* After an option, take_option could not tell where such a field begins. */
    if (slice_is_word(out->path, "as") && find_name(type_names, out->name) >= 0) {
        return search_fail(arguments->error,
                           "ERR the field `as` cannot be named like a type; choose another name");
    }
    if (!take_type(arguments, schema->grammar, out)) {
        return false;
    }
    out->separator = default_separator(out, schema->is_json);
    return (out->type != FIELD_VECTOR || take_vector(arguments, schema->grammar, &out->vector)) &&
           take_options(arguments, schema, out);
}

void schema_put_word(struct buf *out, const char *word)
{
    bytes_put_slice(out, slice_of_string(word));
}

void schema_put_flag(struct buf *out, const char *keyword, bool is_set)
{
    if (is_set) {
        schema_put_word(out, keyword);
    }
}

void schema_put_number(struct buf *out, const char *keyword, double number)
{
    char text[NUMBER_DOUBLE_BYTES];
    schema_put_word(out, keyword);
    bytes_put_slice(out, slice_of(text, number_format_double(number, text)));
}

static void encode_vector(const struct vector_options *options, struct buf *out)
{
    const bool is_graph = options->algorithm == VECTOR_HNSW;
    schema_put_number(out, algorithm_names[options->algorithm], is_graph ? 14 : 6);
    schema_put_word(out, "TYPE");
    schema_put_word(out, element_names[options->element]);
    schema_put_number(out, "DIM", options->dimension);
    schema_put_word(out, "DISTANCE_METRIC");
    schema_put_word(out, metric_names[options->metric]);
    if (is_graph) {
        schema_put_number(out, "M", options->m);
        schema_put_number(out, "EF_CONSTRUCTION", options->ef_construction);
        schema_put_number(out, "EF_RUNTIME", options->ef_runtime);
        schema_put_number(out, "EPSILON", options->epsilon);
    }
}

void schema_field_encode(const struct schema_field *field, bool is_json, struct buf *out)
{
    bytes_put_slice(out, field->path);
    if (!slice_equals(field->path, field->name) || find_name(reserved_words, field->path) >= 0) {
        schema_put_word(out, "AS");
        bytes_put_slice(out, field->name);
    }
    schema_put_word(out, type_names[field->type]);
    if (field->type == FIELD_VECTOR) {
        encode_vector(&field->vector, out);
    }
    if (field->type == FIELD_TEXT && field->weight != 1) {
        schema_put_number(out, "WEIGHT", field->weight);
    }
    if (field->separator != default_separator(field, is_json)) {
        schema_put_word(out, "SEPARATOR");
        bytes_put_slice(out, slice_of(&field->separator, 1));
    }
    if (field->is_phonetic) {
        schema_put_word(out, "PHONETIC");
        schema_put_word(out, "dm:en");
    }
    schema_put_flag(out, "NOSTEM", field->has_no_stems);
    schema_put_flag(out, "CASESENSITIVE", field->is_case_sensitive);
    schema_put_flag(out, "WITHSUFFIXTRIE", field->has_suffix_trie);
    schema_put_flag(out, "INDEXEMPTY", field->indexes_empty);
    schema_put_flag(out, "INDEXMISSING", field->indexes_missing);
    schema_put_flag(out, "SORTABLE", field->is_sortable);
    schema_put_flag(out, "UNF", field->is_sortable && field->is_unnormalized);
    schema_put_flag(out, "NOINDEX", field->is_unindexed);
}
