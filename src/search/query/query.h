/* query.h -- RediSearch's query language, parsed into a tree for one schema.
 *
 * In the tree, parameters are replaced and fields are resolved. Words are unescaped and folded,
 * except the tags of a case-sensitive field. Stop words are gone, except those in parameters.
 * Words have their synonyms, and Chinese words are split into their characters.
 */
#ifndef QUORUM_SEARCH_QUERY_QUERY_H
#define QUORUM_SEARCH_QUERY_QUERY_H

#include "search/document.h"
#include "search/search_work.h"

/* Parsing cannot pause within one word, so the limit on bytes also bounds that time. */
enum {
    QUERY_DEPTH_MAX = 128,   /* of the tree */
    QUERY_NODES_MAX = 65536, /* stop words and synonyms count too, and a fraction four times */
    /* Of the text, with each use of a parameter replaced. A vector counts a sixteenth. */
    QUERY_BYTES_MAX = 2 << 20,
    QUERY_PARAMETERS_MAX = 4096,
    QUERY_DISTANCES_MAX = 64,
    QUERY_DIALECT_MAX = 4,
};

enum query_kind {
    QUERY_NOTHING,
    QUERY_ALL,
    QUERY_AND,
    QUERY_OR,
    QUERY_NOT,      /* one child */
    QUERY_OPTIONAL, /* one child, which only adds to the score */
    QUERY_PHRASE,   /* its children are words that follow each other directly; none is stemmed */
    /* Words: in the TEXT fields of .fields, or as the children of QUERY_TAG. */
    QUERY_WORD, /* an empty one finds the empty values of INDEXEMPTY fields */
    QUERY_PREFIX,
    QUERY_SUFFIX,
    QUERY_INFIX,
    QUERY_WILDCARD, /* with * and ?, and with backslashes before literal ones and themselves */
    QUERY_FUZZY,
    /* About one .field. */
    QUERY_TAG, /* it has any of its children */
    QUERY_NUMERIC,
    QUERY_GEO,
    QUERY_MISSING,
    QUERY_VECTOR_RANGE,
};

struct numeric_range {
    double min;
    double max;
    bool excludes_min;
    bool excludes_max;
};

struct geo_circle {
    struct geo_point center;
    double meters;
};

struct vector_query {
    struct slice vector; /* it has the field's size, and no NaN */
    uint64_t count;      /* of KNN */
    double radius;       /* of a range */
    uint32_t ef_runtime; /* the field's own unless the query has one */
    double epsilon;      /* the field's own unless the query has one */
    bool is_exact;       /* HYBRID_POLICY ADHOC_BF */
    /* Its position in query.distance_names, or UINT32_MAX if the distance is not returned. */
    uint32_t distance;
    struct slice parameter; /* the name of the vector in the query */
};

/* A group of synonyms that has a word of the query. */
struct query_synonyms {
    struct slice name;
    struct text_list words;
    const struct query_synonyms *next;
};

struct query_node {
    enum query_kind kind;
    const struct query_node *child; /* the first one */
    const struct query_node *next;  /* child of the same parent */
    double weight;                  /* $weight; 1 by default */
    uint32_t field;                 /* a position in the schema */
    text_mask fields;               /* of a word or phrase, narrowed by all enclosing nodes */
    /* Of QUERY_AND: $slop and $inorder, or else those of the command. -1: any distance. */
    int32_t slop;
    bool is_in_order;
    bool is_verbatim; /* of QUERY_WORD: other words with its stem do not match */
    bool is_phonetic; /* of QUERY_WORD: words that sound like it match in PHONETIC fields */
    uint32_t edits;   /* of QUERY_FUZZY: 1 to 3 */
    const struct query_synonyms *synonyms; /* of QUERY_WORD; their words match too */
    union {
        struct slice text;
        struct numeric_range range; /* != becomes QUERY_NOT of a range */
        struct geo_circle circle;
        struct vector_query vector;
    };
};

/* It borrows from the schema and from the arguments. */
struct query {
    const struct query_node *root;
    /* The k nearest of the matches of root. It has a field and a vector, and no kind. NULL: all. */
    const struct query_node *nearest;
    /* The names under which distances are returned. That of KNN is the first. */
    struct text_list distance_names;
    uint8_t language;
    bool is_chinese;          /* its words may be in Chinese documents */
    struct slice scorer;      /* its own or the default */
    bool follows_redis_8;     /* in BM25STD and in reducers */
    bool has_weightless_tags; /* they add nothing to a score; set after parsing */
    void *storage;            /* private */
};

enum query_expander { EXPAND_ALL, EXPAND_STEMS, EXPAND_SYNONYMS, EXPAND_SOUNDS };

/* The options that FT.SEARCH and FT.AGGREGATE share. */
struct query_options {
    struct slice text;
    uint32_t dialect;            /* 0: the host's */
    struct text_list parameters; /* names and values in turn */
    struct slice language;       /* empty: that of the index */
    bool is_verbatim;
    enum query_expander expander;
    bool keeps_stop_words; /* NOSTOPWORDS */
    bool has_slop;
    int32_t slop;
    bool is_in_order;
    struct text_list in_fields; /* none: all */
    struct slice scorer;        /* empty: the default */
    uint64_t timeout_ms;        /* 0: none */
    /* The arguments after each FILTER (three) and each GEOFILTER (five) of FT.SEARCH. */
    const struct text_list *filters;
    uint32_t filters_count;
};

/* Takes one of DIALECT, PARAMS, LANGUAGE, VERBATIM, NOSTOPWORDS, SLOP, INORDER, INFIELDS, SCORER,
 * TIMEOUT and EXPANDER. False: the next argument is none of them, or there is an error. */
bool query_take_option(struct search_arguments *arguments, struct query_options *options);

/* What a query depends on besides its schema and its options. Any member may be zero. */
struct query_host {
    struct search_work *work;
    uint32_t dialect;    /* of queries without DIALECT; 0 means 1 */
    struct slice scorer; /* of queries without SCORER, if one is configured */
    bool follows_redis_8;
    /* Returns the bytes of words/synonyms.h. They are valid until the work pauses. */
    struct slice (*find_synonyms)(void *context, struct slice index);
    void *context;
};

/* The dialect of a query, or else the host's default. The result 0 stands for dialect 1. */
static inline uint32_t query_dialect(const struct query_options *options,
                                     const struct query_host *host)
{
    return options->dialect != 0 ? options->dialect : host->dialect;
}

static inline struct slice query_default_scorer(const struct query_host *host)
{
    return host->scorer.size > 0   ? host->scorer
           : host->follows_redis_8 ? SLICE_LITERAL("BM25STD")
                                   : SLICE_LITERAL("TFIDF");
}

/* The host may be NULL. A syntax error names the offset. Call query_deinit afterwards, also if this
 * fails. */
MUST_CHECK bool query_parse(const struct schema *schema, const struct query_options *options,
                            const struct query_host *host, struct query *out,
                            struct search_error *error);
void query_deinit(struct query *query);

#endif
