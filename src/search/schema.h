/* schema.h -- the definition of an index: which keys it covers, and which of their fields.
 *
 * A definition is stored and exported as the arguments of FT.CREATE, so there is one parser. What
 * it accepts is replicated behaviour. It does not check JSON paths or the filter expression.
 */
#ifndef QUORUM_SEARCH_SCHEMA_H
#define QUORUM_SEARCH_SCHEMA_H

#include "base/buf.h"
#include "base/level.h"
#include "search/language.h"
#include "search/search_arguments.h"

enum {
    SCHEMA_FIELDS_MAX = 1024,
    SCHEMA_TEXT_FIELDS_MAX = 128,
    SCHEMA_DIMENSION_MAX = 32768,
    SCHEMA_PREFIXES_MAX = 1024,
    SCHEMA_STOP_WORDS_MAX = 1024,
    SCHEMA_M_MAX = 512,
    SCHEMA_EF_MAX = 65536,             /* of EF_CONSTRUCTION and EF_RUNTIME */
    SCHEMA_TEXT_BYTES_MAX = 256 << 10, /* all names, paths, prefixes and other texts together */
};

#define SCHEMA_DEFAULT_EPSILON 0.01

/* A bit for each text_id. */
__extension__ typedef unsigned __int128 text_mask;
#define TEXT_MASK_ALL (~(text_mask)0)

enum field_type { FIELD_TEXT, FIELD_NUMERIC, FIELD_GEO, FIELD_TAG, FIELD_VECTOR };

/* These three are numbered as in RediSearch's RDB files. */
enum vector_element {
    VECTOR_FLOAT32,
    VECTOR_FLOAT64,
    VECTOR_BFLOAT16,
    VECTOR_FLOAT16,
    VECTOR_INT8,
    VECTOR_UINT8
};
enum vector_metric { VECTOR_L2, VECTOR_IP, VECTOR_COSINE };
enum vector_algorithm { VECTOR_FLAT, VECTOR_HNSW };

struct vector_options {
    enum vector_algorithm algorithm;
    enum vector_element element;
    enum vector_metric metric;
    uint32_t dimension;
    /* Of HNSW, with the defaults filled in. */
    uint32_t m;
    uint32_t ef_construction;
    uint32_t ef_runtime;
    double epsilon;
};

enum { VECTOR_ELEMENTS = VECTOR_UINT8 + 1 };

static inline bool vector_element_is_integer(enum vector_element element)
{
    return element >= VECTOR_INT8;
}

/* Of one vector, as clients send it. */
static inline size_t vector_bytes(const struct vector_options *options)
{
    return (size_t)options->dimension * (options->element == VECTOR_FLOAT32            ? 4
                                         : options->element == VECTOR_FLOAT64          ? 8
                                         : vector_element_is_integer(options->element) ? 1
                                                                                       : 2);
}

struct schema_field {
    struct slice path; /* a hash's field, or a JSON path */
    struct slice name; /* given with AS, or else the path */
    enum field_type type;
    bool is_sortable;
    bool is_unnormalized; /* UNF */
    bool is_unindexed;    /* NOINDEX */
    bool indexes_empty;
    bool indexes_missing;
    bool has_suffix_trie; /* only reported, because suffixes can be searched without one */
    /* TEXT */
    bool has_no_stems;
    bool is_phonetic;
    uint32_t text_id; /* counts the TEXT fields from 0 */
    double weight;
    /* TAG */
    bool is_case_sensitive;
    uint8_t separator; /* 0: values are not split, which is the default for JSON */
    struct vector_options vector;
};

/* It owns all its texts and arrays. An absent text is empty. */
struct schema {
    struct slice name;
    bool is_json;
    struct text_list prefixes; /* at least one, which may be empty */
    struct slice filter;
    uint8_t language;
    struct slice language_field;
    double score;
    struct slice score_field;
    struct slice payload_field;
    bool has_max_text_fields;
    bool has_no_offsets;
    bool has_no_highlights;
    bool has_no_field_flags;
    bool has_no_frequencies;
    bool skips_initial_scan;
    bool has_own_stop_words;
    struct text_list stop_words; /* as given; only with has_own_stop_words */
    struct schema_field *fields;
    uint32_t fields_count;
    uint32_t text_fields_count;
    text_mask phonetic_fields;
    uint32_t grammar; /* the feature level that decides which arguments are accepted */
    uint32_t level;   /* the feature level for its paths, filter and words; set by its user */
    void *storage;    /* private */
};

/* Parses the arguments of FT.CREATE from the index's name on, and copies them. NULL: an error. */
struct schema *schema_parse(struct text_list words, struct search_error *error);

/* As schema_parse, with the arguments and errors of a feature level. */
struct schema *schema_parse_at(struct text_list words, uint32_t grammar,
                               struct search_error *error);

/* A new schema with further fields: the arguments of FT.ALTER after ADD. NULL: an error. */
struct schema *schema_extend(const struct schema *schema, struct text_list words,
                             struct search_error *error);

/* Accepts NULL. */
void schema_destroy(struct schema *schema);

/* Appends canonical arguments from which schema_parse makes an equal schema, each as by
 * bytes_put_slice. Redis accepts them too. */
void schema_encode(const struct schema *schema, struct buf *out);

/* Parses such bytes. NULL: an error. */
struct schema *schema_decode(struct slice bytes, struct search_error *error);

/* The field with this name, in this case; NULL: there is none. */
const struct schema_field *schema_find_field(const struct schema *schema, struct slice name);

enum document_option { DOCUMENT_LANGUAGE, DOCUMENT_SCORE, DOCUMENT_PAYLOAD, DOCUMENT_OPTIONS };

/* The field or path that holds an option of a document; empty: there is none. An index of hashes
 * that names no field has a reserved one, which FT.ADD fills. */
struct slice schema_option_field(const struct schema *schema, enum document_option option);

/* Whether a field holds such an option. As in RediSearch, replies leave those out. */
bool schema_is_option_field(const struct schema *schema, struct slice name);

static inline bool schema_may_be_chinese(const struct schema *schema)
{
    return schema->language == LANGUAGE_CHINESE || schema->language_field.size > 0;
}

/* The value of tokenizer.folds_width for the TEXT fields, and for queries of them. */
static inline bool schema_folds_width(const struct schema *schema)
{
    return schema->level >= LEVEL_LATER_SEARCH && schema_may_be_chinese(schema);
}

/* Whether the key begins with one of the prefixes. */
bool schema_covers_key(const struct schema *schema, struct slice key);

/* In upper case, as in FT.CREATE. */
const char *field_type_name(enum field_type type);
const char *vector_algorithm_name(enum vector_algorithm algorithm);
const char *vector_element_name(enum vector_element element);
const char *vector_metric_name(enum vector_metric metric);

#endif
