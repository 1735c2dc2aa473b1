/* reference.h -- the baseline of the vector benchmark: hnswlib, with FLOAT32 and L2. */
#ifndef QUORUM_TESTS_BENCH_VECTORS_REFERENCE_H
#define QUORUM_TESTS_BENCH_VECTORS_REFERENCE_H

#include <stdbool.h>
#include <stdint.h>

enum { DIMENSION = 784, K = 10, M = 16, EF_CONSTRUCTION = 200 };

struct reference;

/* An HNSW graph, or else an exhaustive search. */
struct reference *reference_create(bool is_graph, uint32_t capacity);
void reference_destroy(struct reference *reference);
void reference_add(struct reference *reference, uint32_t doc, const float *vector);
void reference_find(struct reference *reference, const float *vector, uint32_t ef, uint32_t out[K]);
float reference_distance(const float *a, const float *b);

#endif
