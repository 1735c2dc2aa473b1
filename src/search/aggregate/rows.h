/* rows.h -- sorting, selecting and deduplicating rows. A row is an array of values.
 *
 * Zeroed memory is an empty collection. False or NULL means that the work was stopped.
 */
#ifndef QUORUM_SEARCH_AGGREGATE_ROWS_H
#define QUORUM_SEARCH_AGGREGATE_ROWS_H

#include "search/aggregate/datum.h"

/* Missing values come last in both directions. */
struct row_key {
    uint32_t column;
    bool is_descending;
};

struct row_order {
    const struct row_key *keys;
    uint32_t count;
};

int rows_compare(const struct datum *a, const struct datum *b, struct row_order order,
                 struct search_work *work);

MUST_CHECK bool row_put(struct buf *out, const struct datum *row, uint32_t width,
                        struct search_work *work);

/* Clears the store, and reads the values as datum_get does. */
MUST_CHECK bool row_get(struct bytes_reader *reader, struct datum *row, uint32_t width,
                        struct datum_store *store, struct search_work *work);

/* ---- Lists, which borrow their rows ---- */

struct ranked_row {
    uint64_t rank; /* decides most comparisons without a look at the row */
    struct datum *row;
};

struct row_list {
    struct ranked_row *items;
    size_t count;
    size_t capacity;
};

MUST_CHECK bool row_list_add(struct row_list *list, struct datum *row, struct search_work *work);
MUST_CHECK bool row_list_sort(struct row_list *list, struct row_order order,
                              struct search_work *work);
void row_list_deinit(struct row_list *list, struct search_work *work);

/* ---- The first rows in an order ---- */

struct top_rows {
    /* The owner sets these three. */
    struct row_order order;
    uint32_t width;
    uint64_t wanted;

    uint64_t offered;
    struct row_list list;
    struct datum_store store;
    const struct datum *last; /* of the wanted rows so far, once there are more */
};

/* Copies a row if it may be among the first. */
MUST_CHECK bool top_rows_offer(struct top_rows *top, const struct datum *row,
                               struct search_work *work);

/* Sorts the list, and leaves only the wanted rows in it. */
MUST_CHECK bool top_rows_settle(struct top_rows *top, struct search_work *work);
void top_rows_deinit(struct top_rows *top, struct search_work *work);

/* ---- Sets, which copy their rows ---- */

struct row_node {
    void *link;        /* for the caller; NULL at first */
    const void *scope; /* rows of different scopes are never equal */
    struct datum row[];
};

static inline struct row_node *row_node_of(struct datum *row)
{
    return (void *)((uint8_t *)row - offsetof(struct row_node, row));
}

struct row_node *row_node_create(struct datum_store *store, const struct datum *row, uint32_t width,
                                 struct search_work *work);

/* All its rows have one width. */
struct row_set {
    struct row_slot *slots;
    size_t count;
    size_t capacity;
    struct datum_store store;
};

/* Finds an equal row, or else adds a copy, which increases the count. */
struct row_node *row_set_add(struct row_set *set, const void *scope, const struct datum *row,
                             uint32_t width, struct search_work *work);
void row_set_deinit(struct row_set *set, struct search_work *work);

#endif
