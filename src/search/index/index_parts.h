/* index_parts.h -- the parts of a search_index. Private to this directory. */
#ifndef QUORUM_SEARCH_INDEX_INDEX_PARTS_H
#define QUORUM_SEARCH_INDEX_INDEX_PARTS_H

#include "search/index/doc_table.h"
#include "search/index/range_index.h"
#include "search/index/sort_column.h"
#include "search/terms/term_index.h"
#include "search/vector/vector_index.h"

/* What a field has beside its terms. The parts that its type does not need stay empty. */
struct field_parts {
    struct range_index ranges;
    struct sort_column column;
    struct doc_set missing;
    struct vector_index *vectors;
};

/* Dead documents, and the sum of their weights. */
struct dead_docs {
    struct doc_set set;
    uint64_t weight;
};

/* Removes dead documents from the terms and then from the ranges of each field. */
struct sweep {
    struct dead_docs docs; /* without weight: no sweep is under way */
    uint32_t part;         /* 0: the terms; otherwise 1 more than the position of a field */
    uint64_t cursor;
};

struct search_index {
    const struct schema *schema;
    struct doc_table table;
    struct term_index *terms;
    struct field_parts *fields;
    uint64_t live_weight;
    struct dead_docs dead; /* they wait for the next sweep */
    struct sweep sweep;
    struct buf failed_key;
    struct buf failure;
    struct search_memory term_memory;
    struct search_memory vector_memory;
    struct search_memory column_memory;
    struct search_history history;
    struct index_view *view; /* of the present state, or NULL */
};

/* Every change begins with this, so that it leaves the open views as they are. */
void index_view_detach(struct search_index *index);

#endif
