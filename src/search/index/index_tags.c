/* index_tags.c -- lists the tags of a field; see search_index.h. */
#include "search/index/search_index.h"

#include "base/bytes.h"
#include "search/index/index_parts.h"

enum { DOC_STEPS = 4, TAG_STEPS = 20, BYTES_A_STEP = 16, PREFIX_BYTES_MAX = 8 };

struct tag_listing {
    const struct doc_table *table;
    const struct slot_set *hidden;
    struct buf *out;
    struct search_work *work;
};

static bool is_visible(void *context, uint32_t doc)
{
    const struct tag_listing *listing = context;
    search_charge(listing->work, DOC_STEPS);
    return doc_set_has(&listing->table->live, doc) &&
           (listing->hidden == NULL ||
            !slot_set_has(listing->hidden, doc_table_at(listing->table, doc)->slot));
}

static void put_tag(void *context, struct slice tag)
{
    const struct tag_listing *listing = context;
    if (search_reserve(listing->work, PREFIX_BYTES_MAX + tag.size) &&
        search_spend(listing->work, TAG_STEPS + tag.size / BYTES_A_STEP)) {
        bytes_put_slice(listing->out, tag);
    }
}

bool search_index_list_tags(const struct search_index *index, uint32_t field,
                            const struct slot_set *hidden, struct buf *out,
                            struct search_work *work)
{
    struct tag_listing listing = {&index->table, hidden, out, work};
    term_index_visit_tags(index->terms, field, &(struct tag_visitor){is_visible, put_tag, &listing},
                          work);
    return !work->is_stopped;
}
