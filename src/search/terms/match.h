/* match.h -- the tree of iterators that the matcher makes of a query.
 *
 * Each node is at its first match from the start, and only moves forward.
 */
#ifndef QUORUM_SEARCH_TERMS_MATCH_H
#define QUORUM_SEARCH_TERMS_MATCH_H

#include "search/terms/matcher_setup.h"
#include "search/terms/term_store.h"

#define POSITION_NONE UINT64_MAX

enum match_kind { MATCH_TERM, MATCH_SET, MATCH_AND, MATCH_OR, MATCH_NOT, MATCH_OPTIONAL };

/* It matches only live documents. */
struct match_term {
    struct posting_reader postings;
    struct occurrence_reader occurrences;
    text_mask fields;   /* TEXT_MASK_ALL if none is left out, and for a tag */
    uint32_t languages; /* of the documents; UINT32_MAX if none is left out */
};

struct match_set {
    struct doc_set docs;
    double *scores; /* for each document, or NULL: all score as the following says */
    enum { SET_UNSCORED, SET_FILTER, SET_EVERYTHING } meaning;
};

/* How the children of a MATCH_OR make its score. */
enum match_union {
    UNION_SUM,
    UNION_BEST,
    UNION_STEM,  /* one term with all their occurrences, which count less */
    UNION_ALIKE, /* one term with all occurrences of synonyms, or of words with one sound */
};

struct match_group {
    struct match **children; /* in the order of the query; MATCH_NOT and MATCH_OPTIONAL have one */
    uint32_t count;
    uint32_t capacity;
    /* The children that are at the current document, in their order. */
    struct match **present;
    uint32_t present_count;
    /* Of MATCH_AND */
    uint64_t slop; /* POSITION_NONE: any */
    bool is_in_order;
    /* Of MATCH_OR */
    enum match_union score;
    uint64_t *heap; /* of a wide one: the other children, as a document and a child's position */
    uint32_t heap_count;
};

/* What FT.PROFILE shows of a node. */
struct match_profile {
    struct profile_measure measure;
    bool has_node; /* else it is a term of a word, or a group of such terms */
    struct query_node node;
    struct slice term;
    uint64_t size;
};

struct match {
    enum match_kind kind;
    uint32_t doc;
    double weight;
    double idf;                    /* of MATCH_TERM, UNION_STEM and UNION_ALIKE */
    uint64_t position;             /* for its parent's check of the slop */
    struct match_profile *profile; /* usually NULL */
    union {
        struct match_term term;
        struct match_set set;
        struct match_group group;
    };
};

struct matcher {
    struct matcher_setup setup;
    struct match *root;
    bool has_begun;
    bool scores_distance; /* between the root's children */
    double average_length;
    struct match_chunk *chunks; /* which hold all nodes and arrays */
};

/* ---- match_walk.c ---- */

/* Takes a complete node to its first match. A MATCH_OR of more than MATCH_NARROW_MAX children needs
 * a heap. */
enum { MATCH_NARROW_MAX = 8 };
void match_begin(const struct matcher *matcher, struct match *match);

/* Moves a node that is below a document to its first match from there on, and returns that. */
uint32_t match_advance(const struct matcher *matcher, struct match *match, uint32_t doc);

static inline uint32_t match_seek(const struct matcher *matcher, struct match *match, uint32_t doc)
{
    return match->doc >= doc ? match->doc : match_advance(matcher, match, doc);
}

/* The first position of a node's words in its document, or POSITION_NONE. */
uint64_t match_first_position(const struct matcher *matcher, struct match *match);

/* The first position from this one on, which is not below the last that was asked for. */
uint64_t match_position_from(const struct matcher *matcher, struct match *match, uint64_t from);

/* ---- match_score.c ---- */

bool scorer_uses_idf(enum scorer scorer);
bool scorer_uses_distance(enum scorer scorer);

/* Of a term that this many live documents contain. It never grows with their number. */
double match_idf(const struct matcher *matcher, uint32_t documents);

/* The name of a term of a tree in the statistics. Terms that score as one have a class above 0. */
uint64_t match_name_term(const struct matcher *matcher, const struct term_tree *tree,
                         uint64_t class, struct slice text);

/* Finds the IDF of such a term in setup.statistics. False: they do not have it. */
bool match_recall_idf(const struct matcher *matcher, uint64_t term, double *idf);

/* A node's part of the score of its document. */
double match_score(const struct matcher *matcher, struct match *match);

/* ---- match_profile.c ---- */

/* match_advance for a node that has a profile. */
uint32_t match_advance_measured(const struct matcher *matcher, struct match *match, uint32_t doc);

/* Notes which node of the query a node stands for, and returns it. It may be NULL. */
struct match *match_label(struct match *match, const struct query_node *node);

/* Writes the records of all nodes to setup.profile, if the nodes have profiles. */
void match_describe(const struct matcher *matcher);

/* ---- match_memory.c ---- */

/* Zeroed memory that lasts until match_free_all. NULL: the query was stopped. */
void *match_alloc(struct matcher *matcher, size_t size);
void match_free_all(struct matcher *matcher);

/* NULL or false: the query was stopped. */
struct match *match_create(struct matcher *matcher, enum match_kind kind);
struct match *match_create_set(struct matcher *matcher);
MUST_CHECK bool match_add_child(struct matcher *matcher, struct match *group, struct match *child);

/* Completes a group that has its children, and begins it. NULL: the query was stopped. */
struct match *match_finish_group(struct matcher *matcher, struct match *group);

/* ---- match_words.c ---- */

/* What will be asked of a node besides its documents. */
struct match_needs {
    bool has_scores;
    bool has_positions;
};

/* The node of a word or a pattern in a tree of the index. NULL: the query was stopped. */
struct match *match_word(struct matcher *matcher, const struct term_tree *tree,
                         const struct query_node *word, struct match_needs needs);

#endif
