/* term_index.h -- the inverted index of all TEXT and TAG fields of a schema. */
#ifndef QUORUM_SEARCH_TERMS_TERM_INDEX_H
#define QUORUM_SEARCH_TERMS_TERM_INDEX_H

#include "search/doc_set.h"
#include "search/document.h"
#include "search/search_memory.h"
#include "search/search_work.h"

struct term_index;

/* Borrows the schema and the memory. */
struct term_index *term_index_create(const struct schema *schema, struct search_memory *memory);
void term_index_destroy(struct term_index *index, struct search_work *work);

/* As search_index_extend. */
void term_index_extend(struct term_index *index, const struct schema *schema);

/* A copy for a view, which shares all blocks (search_memory.h). Free it with mem_free. */
struct term_index *term_index_copy_top(const struct term_index *index);

/* Adds the TEXT and TAG values of a document, apart from those of NOINDEX fields. */
void term_index_add(struct term_index *index, uint32_t doc, const struct document *document,
                    struct search_work *work);

/* Takes a document out of the statistics. Its entries remain until a sweep. */
void term_index_remove(struct term_index *index, uint32_t doc);

/* Removes these dead documents from a few terms, and frees terms that have no others. Begin with
 * cursor 0; 0 is returned at the end. Documents may be added and queries may run between calls. */
uint64_t term_index_sweep(struct term_index *index, const struct doc_set *dead, uint64_t cursor,
                          struct search_work *work);

/* Both functions have to report their steps, and may stop the work. */
struct tag_visitor {
    bool (*counts)(void *context, uint32_t doc);
    void (*visit)(void *context, struct slice tag);
    void *context;
};

/* Visits each tag of a TAG field that a counting document has, in the order of their bytes. */
void term_index_visit_tags(const struct term_index *index, uint32_t field,
                           const struct tag_visitor *visitor, struct search_work *work);

struct term_figures {
    uint64_t terms;
    uint64_t records; /* pairs of a term and a document, dead ones included */
};
struct term_figures term_index_figures(const struct term_index *index);

#endif
