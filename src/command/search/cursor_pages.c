/* cursor_pages.c -- see cursor_pages.h. */
#include "command/search/cursor_pages.h"

#include "base/min_max.h"
#include "command/search/search_fetch.h"

enum {
    USUAL_ROWS = 1000,
    /* FT.CURSOR READ replies without a pause, so a page ends early once it has this many bytes.
     * Many small rows take longer than a few large ones. */
    PAGE_BYTES_MAX = 8 * 1024 * 1024,
    LONG_PAGE_BYTES_MAX = 1024 * 1024,
};

/* FT.AGGREGATE can pause, so the first page has all its rows. */
static size_t find_bytes_max(const struct cursor *cursor)
{
    return cursor->id == 0                   ? SIZE_MAX
           : cursor->page_rows <= USUAL_ROWS ? PAGE_BYTES_MAX
                                             : LONG_PAGE_BYTES_MAX;
}

struct aggregate_page cursor_find_page(const struct cursor *cursor, struct search_work *work)
{
    struct aggregate_page page = ft_aggregate_find_page(buf_slice(&cursor->rows), cursor->page_rows,
                                                        find_bytes_max(cursor), work);
    page.is_last &= !cursor_has_unloaded_rows(cursor);
    return page;
}

static struct slice find_first_keys(struct slice keys, uint64_t count, size_t bytes_max,
                                    struct search_work *work)
{
    struct bytes_reader reader = bytes_reader_of(keys);
    size_t size = 0;
    for (; count > 0 && size < min_u64(keys.size, bytes_max); count--) {
        (void)bytes_get_slice(&reader);
        (void)bytes_get_slice(&reader);
        size = keys.size - bytes_left(&reader);
        search_charge(work, 4);
    }
    return slice_of(keys.bytes, size);
}

void cursor_consume(struct cursor *cursor, struct aggregate_page page)
{
    const struct slice keys = find_first_keys(buf_slice(&cursor->row_keys), page.count, SIZE_MAX,
                                              &(struct search_work){0});
    buf_consume(&cursor->row_keys, keys.size);
    buf_consume(&cursor->rows, page.bytes.size);
}

bool cursor_ask(const struct cursor *cursor, struct search_inquiry *inquiry,
                struct search_work *work)
{
    if (!cursor_has_unloaded_rows(cursor)) {
        return false;
    }
    const struct aggregate_page page = cursor_find_page(cursor, work);
    if (page.count == cursor->page_rows || page.bytes.size >= find_bytes_max(cursor)) {
        return false;
    }
    struct search_brief brief = {.number = cursor->changes};
    if (buf_size(&cursor->keys) == 0) {
        brief.task = ROUND_KEYS;
        brief.first_key = buf_slice(&cursor->first_key);
    } else {
        brief.task = ROUND_LOAD;
        brief.wanted = cursor->page_rows - page.count;
        brief.bytes_max = min_u64(find_bytes_max(cursor) - page.bytes.size, PAGE_BYTES_MAX);
        brief.keys = find_first_keys(buf_slice(&cursor->keys), max_u64(brief.wanted, USUAL_ROWS),
                                     FETCH_KEYS_BYTES_MAX, work);
    }
    search_inquiry_ask(inquiry, &brief);
    return true;
}

bool cursor_begin_refill(const struct cursor *cursor, struct search_inquiry *inquiry)
{
    if (!cursor_ask(cursor, inquiry, &(struct search_work){0})) {
        return false;
    }
    inquiry->cursor_id = cursor->id;
    buf_append_slice(&inquiry->command, buf_slice(&cursor->command));
    return search_inquiry_advance(inquiry);
}
