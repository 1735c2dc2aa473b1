/* kernel.h -- the inner loops of distances, for each instruction set.
 *
 * Integers are summed exactly, FLOAT64 in doubles, and the other types in floats. The instruction
 * sets add in different orders, so their results can differ in the last digits.
 */
#ifndef QUORUM_SEARCH_VECTOR_KERNEL_H
#define QUORUM_SEARCH_VECTOR_KERNEL_H

#include "search/vector_element.h"

/* Sums over two unaligned vectors of size bytes. A sum of squares that exceeds the bound may stop
 * early, and then returns some number above the bound. A sum of products ignores the bound. */
typedef double distance_kernel(const uint8_t *a, const uint8_t *b, size_t size, double bound);

struct kernel_set {
    const char *name;
    /* Both are indexed by enum vector_element. */
    distance_kernel *squares[VECTOR_ELEMENTS]; /* of the differences */
    distance_kernel *products[VECTOR_ELEMENTS];
};

enum { KERNEL_SETS_MAX = 3 };

/* Lists the sets that this CPU can run, and returns their count. The fastest is the first, and the
 * scalar one is the last. */
uint32_t kernel_sets_list(const struct kernel_set *out[KERNEL_SETS_MAX]);

#endif
