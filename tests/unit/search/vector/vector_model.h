/* vector_model.h -- a vector index beside a plain copy of its documents, to check its answers. */
#ifndef QUORUM_TESTS_UNIT_SEARCH_VECTOR_VECTOR_MODEL_H
#define QUORUM_TESTS_UNIT_SEARCH_VECTOR_VECTOR_MODEL_H

#include "search/vector/vector_index_internal.h"

enum { MODEL_DOCS = 3008, MODEL_DIMENSION = 6, MODEL_VALUES_MAX = 4 };

struct model_vector {
    double elements[MODEL_DIMENSION];
};

struct vector_model {
    struct vector_options options;
    struct vector_index *index;
    struct search_memory memory;
    struct search_work work;
    struct prng prng;
    struct model_vector vectors[MODEL_DOCS][MODEL_VALUES_MAX];
    uint32_t counts[MODEL_DOCS];
};

struct model_query {
    struct model_vector vector;
    uint64_t count; /* 0: a range query */
    double radius;
    uint32_t ef;
    bool is_exact;
    bool has_no_margin; /* EPSILON is 0 instead of 0.01 */
    const struct doc_set *allowed;
};

struct vector_model *model_create(enum vector_algorithm algorithm, enum vector_element element,
                                  enum vector_metric metric);
/* Checks that the index returns all its memory. */
void model_destroy(struct vector_model *model);

/* Every element type holds its numbers exactly. */
struct model_vector model_random_vector(struct vector_model *model);

/* Replaces the vectors of a document. With NULL, they are random. */
void model_put(struct vector_model *model, uint32_t doc, const struct model_vector *vectors,
               uint32_t count);
void model_settle(struct vector_model *model);

/* Runs the query and nothing else. At equal distances, higher documents come first. */
bool model_find(const struct vector_model *model, const struct model_query *query,
                struct search_work *work, struct neighbors *out);

/* Checks the count of the results, their distances and the filter. Returns the recall. */
double model_check(const struct vector_model *model, const struct model_query *query);

/* The mean recall of random queries with these other members. */
double model_recall(struct vector_model *model, struct model_query query);

/* Checks that the ring holds all live nodes, and that no link leads to a node that was freed. */
void model_check_graph(const struct vector_model *model);

#endif
