/* index_view.c -- the views of an index; see search_index.h. */
#include "search/index/search_index.h"

#include "base/mem.h"
#include "search/index/index_parts.h"

struct index_view {
    struct search_index copy;
    uint32_t readers;
    struct search_version *version; /* NULL until the index changes, which it seldom does */
    struct field_parts fields[];
};

const struct search_index *search_index_open_view(struct search_index *index)
{
    if (index->view == NULL) {
        const uint32_t count = index->schema->fields_count;
        struct index_view *view = mem_alloc(sizeof(*view) + count * sizeof(view->fields[0]));
        index->view = view;
        view->copy = *index;
        view->copy.terms = term_index_copy_top(index->terms);
        view->copy.fields = view->fields;
        view->readers = 0;
        view->version = NULL;
        for (uint32_t i = 0; i < count; i++) {
            view->fields[i] = index->fields[i];
            if (index->fields[i].vectors != NULL) {
                view->fields[i].vectors = vector_index_copy_top(index->fields[i].vectors);
            }
        }
    }
    index->view->readers++;
    return &index->view->copy;
}

void search_index_close_view(struct search_index *index, const struct search_index *opened)
{
    struct index_view *view = opened->view;
    if (--view->readers > 0) {
        return;
    }
    if (view->version == NULL) {
        index->view = NULL;
    } else {
        search_history_drop(&index->history, view->version);
    }
    for (uint32_t i = 0; i < opened->schema->fields_count; i++) {
        mem_free(view->fields[i].vectors);
    }
    mem_free(view->copy.terms);
    mem_free(view);
}

/* Bitmaps are small and change with every document, so they are copied at once. */
void index_view_detach(struct search_index *index)
{
    if (index->view == NULL) {
        return;
    }
    index->view->version = search_history_keep(&index->history);
    index->view = NULL;
    doc_set_own(&index->table.live, &index->table.memory);
    for (uint32_t i = 0; i < index->schema->fields_count; i++) {
        doc_set_own(&index->fields[i].missing, &index->column_memory);
        if (index->fields[i].vectors != NULL) {
            vector_index_own_sets(index->fields[i].vectors);
        }
    }
}

bool search_index_has_garbage(const struct search_index *index)
{
    return index->history.dropped != NULL;
}

bool search_index_free_garbage(struct search_index *index, struct search_work *work)
{
    return search_history_free_some(&index->history, work);
}
