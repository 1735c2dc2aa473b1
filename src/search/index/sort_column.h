/* sort_column.h -- the value by which each document of an index sorts in one field. */
#ifndef QUORUM_SEARCH_INDEX_SORT_COLUMN_H
#define QUORUM_SEARCH_INDEX_SORT_COLUMN_H

#include "search/document.h"
#include "search/index/hits.h"
#include "search/record_array.h"

/* Only a NUMERIC field and a SORTABLE TEXT or TAG field keep values. */
struct sort_column {
    enum sort_kind kind;
    bool folds;
    struct record_array cells; /* by document, up to the last one that had a value */
};

/* Borrows the memory. */
void sort_column_init(struct sort_column *column, const struct schema_field *field,
                      struct search_memory *memory);
void sort_column_deinit(struct sort_column *column, struct search_work *work);

/* Stores the first of the values for a document that has none in the column. */
void sort_column_set(struct sort_column *column, uint32_t doc, const struct field_values *values,
                     struct search_work *work);
void sort_column_clear(struct sort_column *column, uint32_t doc);

/* Frees the memory for documents from this number on, which have no values. */
void sort_column_trim(struct sort_column *column, uint32_t numbers, struct search_work *work);

/* A text is borrowed until the next change. */
struct sort_value sort_column_get(const struct sort_column *column, uint32_t doc);

#endif
