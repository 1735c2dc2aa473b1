/* paged_array.h -- an array in pages: one item more or less moves no more than a page of them,
 * however many there are. For arrays that may grow to millions while clients wait.
 *
 * Who uses one knows how many items it holds and what they are; every call is told their size.
 * Zeroed memory has room for none.
 */
#ifndef QUORUM_BASE_PAGED_ARRAY_H
#define QUORUM_BASE_PAGED_ARRAY_H

#include <stddef.h>
#include <stdint.h>

#define PAGED_ARRAY_PAGE_ITEMS 1024u

struct paged_array {
    union {
        uint8_t *only;   /* the first page while there is no other, as large as it needs to be */
        uint8_t **pages; /* all of them, each full-sized */
    };
    uint32_t capacity; /* in items */
};

/* The place of an item, until the capacity changes. */
static inline void *paged_array_at(const struct paged_array *array, uint64_t position,
                                   size_t item_bytes)
{
    return array->capacity <= PAGED_ARRAY_PAGE_ITEMS
               ? array->only + position * item_bytes
               : array->pages[position / PAGED_ARRAY_PAGE_ITEMS] +
                     position % PAGED_ARRAY_PAGE_ITEMS * item_bytes;
}

/* Makes room for count items where there was enough for one less, or gives some back where there is
 * much more than that. */
void paged_array_fit(struct paged_array *array, uint32_t count, size_t item_bytes);

/* Takes the first PAGED_ARRAY_PAGE_ITEMS items out, where there is room for more than these: all
 * others move down by as many places, without being copied. */
void paged_array_remove_first_page(struct paged_array *array, size_t item_bytes);

/* Passes the page with a position below the capacity to cell_compact (cell.h), and with the first
 * page also the table of pages. */
void paged_array_compact(struct paged_array *array, uint32_t position, size_t item_bytes);

/* Gives all room back, at once. */
void paged_array_free(struct paged_array *array, size_t item_bytes);

#endif
