/* sort.h -- a stable merge sort, which the pure layers use in place of qsort.
 *
 * The order in which qsort leaves equal items depends on the C library's version, and on the
 * machine's memory.
 */
#ifndef QUORUM_BASE_SORT_H
#define QUORUM_BASE_SORT_H

#include <stddef.h>

/* As qsort. Equal items keep their order. The comparison may pause (pause.h). */
void sort_stable(void *items, size_t count, size_t item_bytes,
                 int (*compare)(const void *a, const void *b));

/* As sort_stable, for a comparison that needs a context. */
void sort_stable_with(void *items, size_t count, size_t item_bytes,
                      int (*compare)(const void *a, const void *b, void *context), void *context);

#endif
