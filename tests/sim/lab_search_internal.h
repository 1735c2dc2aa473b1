/* lab_search_internal.h -- what the files of the search property test (lab_search.h) share. */
#ifndef QUORUM_TESTS_SIM_LAB_SEARCH_INTERNAL_H
#define QUORUM_TESTS_SIM_LAB_SEARCH_INTERNAL_H

#include "base/buf.h"
#include "base/prng.h"
#include "sim/lab_search.h"

enum lab_field {
    LAB_TITLE, /* TEXT */
    LAB_BODY,  /* TEXT */
    LAB_COLOR, /* TAG */
    LAB_PRICE, /* NUMERIC */
    LAB_STOCK, /* NUMERIC */
    LAB_PLACE, /* GEO */
    LAB_POINT, /* VECTOR of two FLOAT32 */
    LAB_FIELDS,
};

extern const char *const lab_field_names[LAB_FIELDS];

/* FT.SYNUPDATE adds these to the index, one after the other. */
enum { LAB_SYNONYMS = 6 };
extern const struct lab_synonym {
    const char *group;
    const char *word;
} lab_synonyms[LAB_SYNONYMS];

enum lab_filter { LAB_NO_FILTER, LAB_HAS_PRICE, LAB_LACKS_STOCK, LAB_LOW_STOCK, LAB_FILTERS };

struct lab_schema {
    bool is_json;
    bool has_wildcard[LAB_FIELDS]; /* its JSON path ends in [*] */
    bool indexes_missing[LAB_FIELDS];
    bool is_case_sensitive; /* of the TAG field */
    bool splits_tags;
    bool folds_titles; /* for sorting */
    enum lab_filter filter;
};

enum lab_clause_kind {
    LAB_WORD,
    LAB_PREFIX,
    LAB_PHRASE,
    LAB_TAGS,
    LAB_RANGE,
    LAB_CIRCLE,
    LAB_NEAR,
    LAB_MISSING,
    LAB_NOT,
    LAB_AND,
    LAB_OR,
    LAB_ALL,
};

struct lab_clause {
    enum lab_clause_kind kind;
    enum lab_field field; /* LAB_FIELDS: both TEXT fields */
    const char *words[2];
    double numbers[3]; /* the ends of a range; a center and kilometers; a radius of vectors */
    bool is_open[2];   /* the range excludes this end */
};

enum { LAB_CLAUSES_MAX = 15, LAB_KEY_BYTES = 32, LAB_WRITES_MAX = 12, LAB_QUERIES_MAX = 6 };
enum lab_order { LAB_ANY_ORDER, LAB_BY_PRICE, LAB_BY_TITLE, LAB_BY_DISTANCE };

struct lab_query {
    struct lab_clause clauses[LAB_CLAUSES_MAX]; /* those of clause i are 2i + 1 and 2i + 2 */
    float vector[2];
    uint32_t nearest; /* 0: it has no KNN */
    bool is_verbatim;
    bool has_content;
    bool is_aggregation; /* its rows have their keys as __key */
    enum lab_order order;
    bool is_descending;
    uint32_t offset;
    uint32_t limit;
    uint32_t keys;   /* a bit for each key that INKEYS lets it find */
    struct buf text; /* of the command, for messages */
};

struct lab_search {
    struct lab_search_setup setup;
    struct prng prng;
    struct lab_schema schema;
    bool has_expiry;
    char keys[LAB_SEARCH_KEYS_MAX][LAB_KEY_BYTES];
    uint32_t names; /* that were given to keys; more than there are keys once one was abandoned */
    uint32_t early_rounds; /* that are left before the index is created */
    bool has_index;
    /* FT.ALTER number n adds a TEXT field that no key has, and price<n> as a second name of price.
     */
    uint32_t alters_count;
    uint32_t last_alter;   /* that was acknowledged, or 0 */
    struct buf definition; /* for messages */
    struct buf scan[LAB_SEARCH_KEYS_MAX];
    bool has_scan;           /* no write was sent after it */
    uint32_t synonyms_count; /* that were acknowledged */
    bool adds_synonym;       /* each round begins with the next one, until that is acknowledged */
    bool lacks_synonyms;     /* the feature level does */

    /* The round that is under way. */
    bool is_creating;
    bool is_altering;
    uint32_t writes_count;
    uint32_t written[LAB_WRITES_MAX]; /* a bit for each key that the write names */
    uint32_t queries_count;
    struct lab_query queries[LAB_QUERIES_MAX];

    struct buf command; /* the arguments so far, each as by bytes_put_slice */
    struct buf problem;
    struct lab_search_figures figures;
};

static inline uint32_t lab_search_below(struct lab_search *search, uint32_t bound)
{
    return (uint32_t)prng_below(&search->prng, bound);
}

/* ---- lab_search.c ---- */

/* Adds arguments to the next command: these bytes, or words that are separated by spaces. */
void lab_search_put(struct lab_search *search, struct slice argument);
void lab_search_put_words(struct lab_search *search, const char *format, ...) PRINTF_LIKE(2, 3);

/* Sends that command. Unless text is NULL, it gets the command in printable form. */
void lab_search_send(struct lab_search *search, struct buf *text);

/* ---- lab_search_draw.c ---- */

void lab_search_draw_schema(struct lab_search *search);
void lab_search_send_definition(struct lab_search *search);
void lab_search_send_alter(struct lab_search *search);
/* Returns a bit for each key that the write names. */
uint32_t lab_search_send_write(struct lab_search *search);
void lab_search_send_query(struct lab_search *search, struct lab_query *query);

/* ---- lab_search_oracle.c ---- */

/* Compares a reply with search->scan, and counts it. False: search->problem has the difference. */
bool lab_search_check(struct lab_search *search, const struct lab_query *query, struct slice reply);

#endif
